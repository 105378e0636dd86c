// Looks for a device on the dashboard; browser.mjs has the arguments, and tests/Mqtt/OperationTests.cs the devices.
import assert from "node:assert/strict";
import { address, browser, errors, look, page, row } from "./browser.mjs";

await page.setExtraHTTPHeaders({ Authorization: `Basic ${btoa("admin:a")}` });
await page.goto(address);
await page.getByRole("link", { name: "Devices" }).click();
await page.getByRole("link", { name: "FARM" }).click();
const cells = row("valve-7").locator("td");
await cells.nth(1).getByText("away since").waitFor();
assert.deepEqual((await cells.allTextContents()).slice(3), ["commands/valve-7 (QoS 1)", "0", "2"]);
await look("devices");

await page.getByRole("button", { name: "Next page" }).click();
await row("sensor-59").getByText("connected").waitFor();
await page.getByRole("button", { name: "Previous page" }).click();
await row("valve-7").waitFor();
await page.getByLabel("Filter").fill("sensor-59");
await row("sensor-59").waitFor();
assert.equal(await page.locator("#table tbody tr").count(), 1);
await browser.close();
assert.deepEqual(errors, []);
