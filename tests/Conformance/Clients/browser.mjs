// A real browser on the dashboard, for the scripts whose arguments are: <browser> <address> <address for clients>
import assert from "node:assert/strict";
import { chromium } from "playwright-core";

export const [executablePath, address, servers] = process.argv.slice(2);
const quiet = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"];
export const browser = await chromium.launch({ executablePath, args: process.getuid?.() === 0 ? ["--no-sandbox", ...quiet] : quiet });
export const page = await browser.newPage({ viewport: { width: 1400, height: 900 } });
page.setDefaultTimeout(60_000);

export const errors = [];
page.on("pageerror", error => errors.push(error.message));
page.on("console", message => message.type() === "error" && errors.push(message.text()));

export const row = text => page.locator("#table tbody tr", { hasText: text });
export const dialogButton = name => page.locator("dialog[open]").getByRole("button", { name });

/** Looks at the page on a wide and on a narrow screen, light and dark. Nothing is wider than the screen, and text stands out from its ground. */
export async function look(name) {
  for (const [width, colorScheme] of [[420, "dark"], [420, "light"], [1400, "dark"], [1400, "light"]]) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, `${name} is too wide`);
    const contrast = await page.evaluate(lowestContrast);
    assert.ok(contrast >= 4.5, `${name} has a contrast of ${contrast} when ${colorScheme}`);
    if (process.env.BAYOU_SCREENSHOTS) await page.screenshot({ path: `${process.env.BAYOU_SCREENSHOTS}/${name}-${width}-${colorScheme}.png` });
  }
}

/** In the browser: the lowest contrast of any text, as WCAG reckons it. */
function lowestContrast() {
  const channels = colour => colour.match(/[\d.]+/g).map(Number);
  const linear = value => value <= 10 ? value / 3294 : ((value / 255 + 0.055) / 1.055) ** 2.4;
  const light = ([red, green, blue]) => 0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue) + 0.05;
  const ground = element => (colour => colour[3] === 0 ? ground(element.parentElement) : colour)(channels(getComputedStyle(element).backgroundColor));
  const hasText = element => element.checkVisibility() && [...element.childNodes].some(node => node.nodeType === Node.TEXT_NODE && node.data.trim());
  return Math.min(...[...document.body.querySelectorAll("*")].filter(hasText).map(element => {
    const ratio = light(channels(getComputedStyle(element).color)) / light(ground(element));
    return Math.max(ratio, 1 / ratio);
  }));
}
