// Looks for a device on the dashboard; browser.mjs has the arguments, and tests/Mqtt/OperationTests.cs the devices.
import assert from "node:assert/strict";
import { address, browser, errors, look, page, row } from "./browser.mjs";

await page.setExtraHTTPHeaders({ Authorization: `Basic ${btoa("admin:a")}` });
await page.goto(address);
await page.getByRole("link", { name: "Devices" }).click();
await page.getByRole("link", { name: "FARM" }).click();
const rows = page.locator("#table tbody tr");
const names = () => rows.locator("td:first-child").allTextContents();
await rows.nth(49).waitFor();
const first = await names();
await look("devices");
await page.getByRole("button", { name: "Next page" }).click();
await rows.nth(49).waitFor({ state: "detached" });
assert.equal(new Set([...first, ...await names()]).size, 61);
await page.getByRole("button", { name: "Previous page" }).click();
await rows.nth(49).waitFor();

await page.getByLabel("Filter").fill("valve-7");
await rows.nth(1).waitFor({ state: "detached" });
const cells = row("valve-7").locator("td");
await cells.nth(1).getByText("away since").waitFor();
assert.deepEqual((await cells.allTextContents()).slice(3), ["commands/valve-7 (QoS 1)", "0", "2"]);
await page.getByLabel("Filter").fill("sensor-59");
await row("sensor-59").getByText("connected").waitFor();
await browser.close();
assert.deepEqual(errors, []);
