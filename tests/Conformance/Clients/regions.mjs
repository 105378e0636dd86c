// Looks at the regions on the dashboard of the east, where the west has taken ORDERS too and the north is away; browser.mjs has the arguments.
import assert from "node:assert/strict";
import { address, browser, errors, look, page, row } from "./browser.mjs";

const line = region => page.locator("#lines tbody tr", { hasText: new RegExp(`^${region}`) });

await page.goto(address);
await page.getByRole("status").getByText(/region north is out of reach/).waitFor();
await page.getByRole("status").getByText("2 streams share a name or subjects across regions").waitFor();
await page.getByRole("link", { name: "Regions", exact: true }).click();
await line("east").getByText("this region").waitFor();
await line("west").getByText(/^[\d.,]+ ms$/).waitFor();
await line("west").getByText("west0").waitFor();
await line("north").getByText("out of reach").waitFor();

await row("AUDIT").getByText("west", { exact: true }).waitFor();
assert.deepEqual(await page.locator("#table tbody td:first-child").allTextContents(), ["ORDERS", "ORDERS", "AUDIT"]);
assert.equal(await row("clusters east and west both have a stream ORDERS").count(), 2);
await look("regions");

await page.getByLabel("Filter").fill("east");
await row("AUDIT").waitFor({ state: "detached" });
await page.getByRole("link", { name: "ORDERS" }).click();
await page.locator("#facts").getByText("east", { exact: true }).waitFor();
await browser.close();
assert.deepEqual(errors, []);
