// Two tenants who use the same names for everything, at the same time: node tenants.mjs <scenario> <port>. Their server is in AccountStreamingTests.cs.
import assert from "node:assert/strict";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { Objm } from "@nats-io/obj";
import { connect } from "@nats-io/transport-node";
import stan from "node-nats-streaming";
import { close, publish, subscribe } from "./stan.mjs";
import { once, patiently, range, run, timeLimit } from "./support.mjs";

const replicas = Number(process.env.BAYOU_REPLICAS ?? 1);

/** Has both do the same, side by side, over a connection for each protocol. */
const both = (port, act) => Promise.all(["east", "west"].map(async (user) => {
  const client = stan.connect("test-cluster", "client", { url: `nats://127.0.0.1:${port}`, user, pass: "p", connectTimeout: timeLimit });
  client.on("error", (error) => { throw error; });
  await once(client, "connect");
  const nc = await connect({ port, user, pass: "p" });
  await act({ user, client, nc, js: jetstream(nc), jsm: await jetstreamManager(nc) });
  await close(client);
  await nc.close();
}));

const durable = (client) => subscribe(client, "parcels", (options) => options.setDeliverAllAvailable().setDurableName("reader"));
const read = (messages) => messages.map((message) => [message.getSequence(), message.getData()]);

async function fetch(js, count) {
  const messages = [];
  const consumer = await js.consumers.get("ORDERS", "worker");
  // A request for messages ends early when another server takes the lead.
  for (const end = Date.now() + timeLimit; messages.length < count && Date.now() < end;) {
    for await (const message of await consumer.fetch({ max_messages: count - messages.length, expires: 5_000 })) {
      messages.push([message.seq, message.string()]);
      await message.ackAck();
    }
  }

  return messages;
}

await run({
  begin: (port) => both(port, async ({ user, client, nc, js, jsm }) => {
    const reader = await durable(client);
    for (const i of range(1, 3)) await publish(client, "parcels", `${user} ${i}`);
    assert.deepEqual(read(await reader.messages.reach(3)), range(1, 3).map((i) => [i, `${user} ${i}`]));
    reader.close();
    await once(reader, "closed");
    await publish(client, "parcels", `${user} 4`);

    const advisories = nc.subscribe("$JS.EVENT.ADVISORY.STREAM.CREATED.>", { max: 1 });
    await jsm.streams.add({ name: "ORDERS", subjects: ["orders.*"], num_replicas: replicas });
    for await (const message of advisories) assert.equal(message.subject, "$JS.EVENT.ADVISORY.STREAM.CREATED.ORDERS");
    await jsm.consumers.add("ORDERS", { durable_name: "worker", ack_policy: AckPolicy.Explicit });
    for (const i of range(1, 3)) assert.deepEqual(await js.publish("orders.new", `${user} ${i}`), { stream: "ORDERS", seq: i, duplicate: false });
    assert.deepEqual(await fetch(js, 2), range(1, 2).map((i) => [i, `${user} ${i}`]));
    assert.deepEqual((await jsm.streams.names().next()).sort(), ["ORDERS", "parcels"]);
    const { streams, consumers } = await jsm.getAccountInfo();
    assert.deepEqual([streams, consumers], [2, 1]);

    // Under which the server has those of the other one.
    const foreign = user === "east" ? "WEST/ORDERS" : "EAST/ORDERS";
    const ask = async (subject, body = "") => (await nc.request(`$JS.API.STREAM.${subject}`, body, patiently)).json().error.description;
    assert.equal(await ask(`INFO.${foreign}`), "stream not found");
    assert.equal(await ask("CREATE.COPY", JSON.stringify({ name: "COPY", mirror: { name: foreign } })), "mirrored stream name is invalid");
  }),

  go_on: (port) => both(port, async ({ user, client, js, jsm }) => {
    const reader = await durable(client);
    assert.deepEqual(read(await reader.messages.reach(1)), [[4, `${user} 4`]]);
    assert.deepEqual(await fetch(js, 1), [[3, `${user} 3`]]);
    const { config, state } = await jsm.streams.info("parcels", { subjects_filter: ">" });
    assert.deepEqual([config.name, config.subjects, state.messages, state.subjects], ["parcels", ["parcels"], 4, { parcels: 4 }]);

    // Whoever asks for messages by their subject finds them under the name of the channel, as without accounts.
    const newest = await jsm.streams.getMessage("parcels", { last_by_subj: "parcels" });
    assert.deepEqual([newest.subject, newest.seq], ["parcels", 4]);
    await jsm.consumers.add("parcels", { durable_name: "worker", filter_subject: "parcels", ack_policy: AckPolicy.None });
    const message = await (await js.consumers.get("parcels", "worker")).next({ expires: 5_000 });
    assert.deepEqual([message.subject, message.seq], ["parcels", 1]);
    await jsm.streams.add({ name: "COPY", num_replicas: replicas, sources: [{ name: "parcels", filter_subject: "parcels" }] });
    for (const end = Date.now() + timeLimit; (await jsm.streams.info("COPY")).state.messages < 4;) assert.ok(Date.now() < end, "COPY lacks messages");
  }),

  lend: async (port) => {
    const owner = await connect({ port, user: "south", pass: "p" });
    const jsm = await jetstreamManager(owner);
    await jsm.streams.add({ name: "LENT", subjects: ["lent"], num_replicas: replicas });
    await jsm.consumers.add("LENT", { durable_name: "worker", ack_policy: AckPolicy.Explicit });
    await jetstream(owner).publish("lent", "a");
    const borrower = await connect({ port, user: "north", pass: "p" });
    const message = await (await jetstream(borrower).consumers.get("LENT", "worker")).next({ expires: 5_000 });
    assert.deepEqual([message.seq, message.string(), await message.ackAck()], [1, "a", true]);
    await borrower.close();

    // An account with JetStream of its own leaves the answer to the owner of the consumer.
    const both = await connect({ port, user: "middle", pass: "p" });
    const lent = await jetstream(both, { apiPrefix: "south.API" }).consumers.get("LENT", "worker");
    for (const i of range(2, 6)) {
      await jetstream(owner).publish("lent", "b");
      const next = await lent.next({ expires: 5_000 });
      assert.deepEqual([next.seq, await next.ackAck()], [i, true]);
    }
    await both.close();
    await owner.close();

    // For the administrator they are the owner's.
    const admin = await connect({ port, user: "admin", pass: "p" });
    const { data } = (await admin.request("$SYS.REQ.ACCOUNT.SOUTH.JSZ", '{"streams":true}', { timeout: 60_000 })).json();
    assert.ok(data.stream_detail.some(({ name }) => name === "LENT"));
    await admin.close();
  },

  bucket: async (port) => {
    const nc = await connect({ port, user: "south", pass: "p" });
    await (await new Kvm(nc).create("config", { replicas })).put("colour", "blue");
    const files = await new Objm(nc).create("files", { replicas });
    await files.link("link", await files.putBlob({ name: "file" }, new TextEncoder().encode("content")));
    await nc.close();
  },
});
