// Finds out on the dashboard, by the keyboard alone, why orders are late, and sends the message again; browser.mjs has the arguments.
// STREAMS in the environment says how many other streams there are.
import assert from "node:assert/strict";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect, headers } from "@nats-io/transport-node";
import { address, browser, dialogButton, errors, look, page, row, servers } from "./browser.mjs";

const count = Number(process.env.STREAMS ?? 5000);
const markup = '<img src="nowhere" onerror="throw 1">';
const scripts = ["注文", "заказы", "طلبات", "הזמנות", "ऑर्डर", "📦", "<b&amp;", "a%20#?"];

const nc = await connect({ servers });
const [js, jsm] = [jetstream(nc, { timeout: 60_000 }), await jetstreamManager(nc, { timeout: 60_000 })];
const names = [...Array(count).keys()].map(i => `${scripts[i % scripts.length]}-${i}`);
const waiting = [...names];
await Promise.all([...Array(32)].map(async () => {
  while (waiting.length > 0) await jsm.streams.add({ subjects: [`other.${waiting.length}`], name: waiting.pop() });
}));
await js.publish("other.7", "x".repeat(100_000));
await jsm.streams.add({ name: "ORDERS", subjects: ["orders.>"] });
await jsm.streams.add({ name: "DEAD", subjects: ["$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.>"] });
await jsm.consumers.add("ORDERS", { durable_name: "billing", ack_policy: "explicit", max_ack_pending: 1, filter_subject: "orders.new" });
for (const price of [1, 2, markup, 4, 5]) {
  const sender = headers();
  sender.set("Shop", `north ${markup}`);
  await js.publish("orders.new", JSON.stringify({ price }), { headers: sender, msgID: `order ${price}` });
}
await js.publish("orders.paid", "{}");

// The worker fails on the third order, twice, and stays connected.
const worker = await connect({ servers, name: `invoices ${markup}` });
const billing = await jetstream(worker).consumers.get("ORDERS", "billing");
const next = () => billing.next({ expires: 60_000 });
await (await next()).ackAck();
await (await next()).ackAck();
(await next()).nak();
const failing = await next();
assert.equal(failing.seq, 3);
await failing.working();

/** Goes to a control with the tab key, and presses a key there. */
async function press(control, key = "Enter") {
  await control.waitFor();
  const target = await control.elementHandle();
  for (let tabs = 0; !await target.evaluate(element => element === document.activeElement); tabs++) {
    assert.ok(tabs < 300, `The tab key does not reach ${control}`);
    await page.keyboard.press("Tab");
  }
  await page.keyboard.press(key);
}

async function type(label, text) {
  await press(page.getByLabel(label, { exact: true }), "Control+a");
  await page.keyboard.insertText(text);
}

const link = name => page.getByRole("link", { name, exact: true });
const button = name => page.getByRole("button", { name, exact: true });
const first = text => page.locator("#table tbody tr:first-child", { hasText: text }).waitFor();

/** In the browser: the number of lines that the text of an element takes. */
function lineCount(element) {
  const range = document.createRange();
  range.selectNodeContents(element);
  return range.getClientRects().length;
}

await page.goto(address);
await page.getByText(`1 to 50 of ${(count + 2).toLocaleString("en")}.`).waitFor();
await look("streams");

// One refresh, which asks for each page once.
const sizes = await page.evaluate(() => performance.getEntriesByType("resource").filter(one => one.initiatorType === "fetch")
  .map(one => [one.name, one.decodedBodySize]));
const refreshBytes = [...new Map(sizes).values()].reduce((sum, bytes) => sum + bytes);
assert.ok(refreshBytes > 1000 && refreshBytes < 100_000, `A refresh has ${refreshBytes} bytes`);

await press(button("Next page"));
await page.getByText("51 to 100 of").waitFor();
await press(page.locator("#shortcuts").getByRole("button", { name: "Largest" }));
await first(names[6]);
await press(page.getByRole("columnheader").getByRole("button", { name: "Messages" }));
await first("ORDERS");
for (const name of names.slice(8, 16)) {
  await type("Filter", name.toUpperCase());
  await link(name).waitFor();
}
await press(link(names[15]));
await page.getByRole("heading", { name: names[15] }).waitFor();

// Why are orders late, which client reads them, and what is in the message that fails?
await press(page.getByRole("navigation").getByRole("link", { name: "Consumers" }));
await first("billing");
await press(link("billing"));
await page.getByText("It has delivered 1 message more than once").waitFor();
await page.getByText("It delivers nothing new until an ack comes, because max_ack_pending is 1.").waitFor();
await row(`invoices ${markup}`).getByText("nats.js").waitFor();
await page.locator("#oldest").getByText(JSON.stringify({ price: markup })).waitFor();
await page.locator("#oldest").getByText(`Shop: north ${markup}`).waitFor();
await look("consumer");
assert.ok(await page.locator('#oldest td[data-head="Stored"]').evaluate(lineCount) <= 2, "A time is broken only between date and hour");

// The worker gives the message up, and is mended. The dead letter goes back to its subject, in spite of its message id.
failing.term();
await (await next()).ackAck();
await (await next()).ackAck();
await page.getByText("It has finished every message.").waitFor();
await page.locator("#failed").getByText(JSON.stringify({ price: markup })).waitFor();
assert.equal(await link("Messages from its position").getAttribute("href"), "#messages/stream/ORDERS/5");
await press(page.getByRole("navigation").getByRole("link", { name: "Messages" }));
await type("Stream or channel", "DEAD");
await page.keyboard.press("Enter");
await press(page.getByRole("checkbox", { name: "Select message 1" }), "Space");
await press(button("Send selected again…"));
await page.getByText("Publishes 1 message to orders.new in stream ORDERS.").waitFor();
await press(dialogButton("Send"));
await page.getByText("Sent 1 message to orders.new in stream ORDERS, stored as 7.").waitFor();
await press(dialogButton("Close"));
const again = await next();
assert.deepEqual([again.seq, again.json().price, again.headers.get("Shop")], [7, markup, `north ${markup}`]);
await again.ackAck();

await type("Stream or channel", "ORDERS");
await type("Text", "NOWHERE\\");
await page.keyboard.press("Enter");
await first("orders.new");
assert.deepEqual(await page.locator("#table tbody td:first-child").allTextContents(), ["7", "3"]);
await look("messages");
await type("Text", "{");
await type("Subject", "*.paid");
await page.keyboard.press("Enter");
await first("orders.paid");

await page.goto(`${address}#streams/ORDERS`);
await page.locator("#stream-rate .scale").getByText(/^[1-9] minutes? ago$/).waitFor();
await press(button("Settings…"));
await page.getByLabel("Largest message (max_msg_size)", { exact: true }).waitFor();
assert.equal(await page.getByLabel("Unit of largest message").inputValue(), `${2 ** 20}`);
await press(dialogButton("Next"));
await press(dialogButton("Back"));
assert.ok(await page.getByLabel("Configuration").evaluate(box => box.scrollTop === 0), "Settings open at their top");
await type("Configuration, in bytes and nanoseconds", JSON.stringify({ ...JSON.parse(await page.getByLabel("Configuration").inputValue()), max_msgs: 1000 }));
await press(dialogButton("Next"));
await page.getByText("changes max_msgs from -1 to 1000.").waitFor();
await press(dialogButton("Change"));
await page.getByText("1,000 messages").waitFor();
await press(button("Settings…"));
assert.equal(await page.getByLabel("Most messages (max_msgs)", { exact: true }).inputValue(), "1000");
for (const [text, isValid] of [["24h", false], ["1,5", false], ["-1", true], ["7", true]]) {
  await type("Greatest age", text);
  assert.equal(await page.evaluate(() => document.activeElement.checkValidity()), isValid, text);
}
await look("settings");
await page.keyboard.press("Enter");
await press(dialogButton("Change"));
await page.getByText("1,000 messages, 7 days").waitFor();
await look("stream");
await press(link("billing"));
await press(button("Pause…"));
await page.keyboard.press("Enter");
await press(dialogButton("Pause"));
await page.getByText("It is paused until").waitFor();

await press(page.getByRole("navigation").getByRole("link", { name: "Clients" }));
await row("invoices").waitFor();
await look("clients");
const status = worker.status()[Symbol.asyncIterator]().next();
await press(row("invoices").getByRole("button"));
await press(dialogButton("Close"));
assert.equal((await status).value.type, "disconnect");

// The advice for letters names the consumer's page, in place of the command that shows the same.
await jsm.streams.add({ name: "LETTERS" });
await jsm.consumers.add("ORDERS", { durable_name: "shipping", ack_policy: "explicit", metadata: { "bayou.dead_letters": "LETTERS" } });
(await (await js.consumers.get("ORDERS", "shipping")).next({ expires: 60_000 })).term();
await page.getByText("To do: repair the worker, then resend or drop them; see the linked page").waitFor();

await Promise.all([browser.close(), worker.close(), nc.close()]);
assert.deepEqual(errors, []);
