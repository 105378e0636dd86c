// Clicks through channels, buckets and servers on the dashboard; browser.mjs has the arguments.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { Kvm } from "@nats-io/kv";
import { Objm } from "@nats-io/obj";
import { connect } from "@nats-io/transport-node";
import { address, browser, dialogButton, errors, look, page, row, servers } from "./browser.mjs";

const answer = name => dialogButton(name).click();

// As people paste it, with a login in it.
await page.goto(address.replace("://", "://ada:secret@"));
await page.getByText("all well").waitFor();
await row("orders").getByText("3", { exact: true }).first().waitFor();

await page.getByRole("link", { name: "orders" }).click();
await page.getByText("The channel has messages 1 to 3.").waitFor();
assert.equal(await row("Download").count(), 3);
await page.getByRole("combobox", { name: "Messages" }).selectOption("from a sequence on");
await page.getByRole("spinbutton", { name: "Sequence" }).fill("3");
await page.getByRole("button", { name: "Show" }).click();
await row("Download").nth(1).waitFor({ state: "detached" });
await page.getByRole("combobox", { name: "Shown as" }).selectOption("bytes");
await page.getByText("0000  33").waitFor();
const markup = '<img src="nowhere" onerror="throw 1"> \u202e{"a": [1, 12345678901234567890]}';
await page.getByRole("button", { name: "Publish…" }).click();
await page.getByRole("textbox", { name: "Message", exact: true }).fill(markup);
await answer("Publish");
await page.getByRole("combobox", { name: "Shown as" }).selectOption("text");
await page.getByText(markup.replace("\u202e", "\\u202e")).waitFor();

await page.getByRole("link", { name: "Subscriptions" }).click();
await row("durable keeper").getByRole("button", { name: "Move…" }).click();
await page.getByLabel("Go on with").fill("newest");
await answer("Next");
await page.getByText("0 messages again, 3 messages skipped").waitFor();
await answer("Move");
await row("durable keeper").locator("td").nth(4).getByText("1", { exact: true }).waitFor();
await page.getByRole("link", { name: "Channels" }).click();

await page.getByRole("button", { name: "New channel…" }).click();
await page.getByLabel("Name", { exact: true }).fill("made.here");
await answer("Next");
await answer("Create");
await row("made.here").waitFor();

await row("orders").getByRole("button", { name: "Purge…" }).click();
await page.getByText("4 messages of channel orders would go").waitFor();
await look("purge");
await answer("Cancel");
assert.equal(await row("orders").locator("td").nth(1).textContent(), "4");
await row("orders").getByRole("button", { name: "Purge…" }).click();
await answer("Purge");
await row("orders").locator("td").nth(1).getByText("0", { exact: true }).waitFor();

await page.getByLabel("Filter").fill("made.*");
await row("orders").waitFor({ state: "detached" });
await page.getByLabel("Filter").fill("");

await page.getByRole("link", { name: "Subscriptions" }).click();
await row("durable keeper").getByText("offline").waitFor();
await row("durable keeper").getByRole("button", { name: "Delete…" }).click();
await answer("Delete");
await page.getByText("There are no subscriptions.").waitFor();

const nc = await connect({ servers });
const bucket = await new Kvm(nc).create("config", { history: 5, ttl: 3_600_000 });
await Promise.all([...Array(60).keys()].map(i => bucket.put(`k.${i}`, JSON.stringify({ number: i }))));
await bucket.put("colour", "blue");
await page.getByRole("link", { name: "Buckets" }).click();
await row("gone after 1 hour").getByText("61").waitFor();
await page.getByRole("link", { name: "config" }).click();
await row("colour").getByText("blue").waitFor();
assert.equal(await page.locator("tbody tr").count(), 50);
await page.getByRole("button", { name: "More" }).click();
await row("k.9").getByText('{"number":9}').waitFor();
assert.equal(await page.locator("tbody tr").count(), 11);
await page.getByRole("button", { name: "Back" }).click();
await row("colour").getByRole("button", { name: "Edit…" }).click();
assert.equal(await page.getByLabel("Value").inputValue(), "blue");
await bucket.put("colour", "green");
await page.getByLabel("Value").fill(markup);
await answer("Store");
await page.getByText("Key colour was changed meanwhile").waitFor();
assert.equal(await page.getByLabel("Value").inputValue(), markup);
await answer("Cancel");
await row("colour").getByText("green").waitFor();
await row("colour").getByRole("button", { name: "Edit…" }).click();
await page.getByLabel("Value").fill(markup);
await answer("Store");
await row("colour").getByText(markup.replace("\u202e", "\\u202e")).waitFor();
assert.equal((await bucket.get("colour")).string(), markup);
await row("colour").getByRole("button", { name: "Delete…" }).click();
await answer("Delete");
await row("colour").getByText("deleted").waitFor();
await page.getByRole("button", { name: "New key…" }).click();
await page.getByLabel("Key", { exact: true }).fill("colour");
await answer("Next");
await page.getByLabel("Value").fill("red");
await answer("Store");
await page.getByLabel("Keys", { exact: true }).fill("colour");
await page.getByRole("button", { name: "Show" }).click();
await row("k.1").first().waitFor({ state: "detached" });
await look("keys");
await page.getByRole("link", { name: "colour" }).click();
await row("blue").waitFor();
assert.equal(await page.locator("tbody tr").count(), 5);
await look("revisions");

const files = await new Objm(nc).create("files");
const content = Buffer.alloc(300_000, "content");
await files.putBlob({ name: "a b.txt" }, content);
await page.getByRole("link", { name: "Objects" }).click();
await page.getByRole("link", { name: "files" }).click();
const [download] = await Promise.all([page.waitForEvent("download"), row("a b.txt").getByRole("link", { name: "Download" }).click()]);
assert.equal(download.suggestedFilename(), "a b.txt");
assert.ok(content.equals(await readFile(await download.path())));
await look("objects");
await nc.close();

await page.getByRole("link", { name: "Clients" }).click();
await row("watcher").getByRole("button", { name: "Close…" }).click();
await answer("Close");
await row("watcher").getByRole("button").waitFor({ state: "detached" });
await page.getByRole("link", { name: "Servers" }).click();
await page.getByRole("columnheader", { name: "Leads" }).waitFor();
await look("servers");
await page.getByRole("link", { name: "Orleans" }).click();
await page.waitForURL("**/dashboard/**");
await browser.close();

// The change that came too late is one for the browser, too.
assert.match(errors.join("\n"), /^[^\n]*status of 409[^\n]*$/);
