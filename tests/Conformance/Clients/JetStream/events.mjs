// Advisories, as nats-server 2.14 sends them.
import assert from "node:assert/strict";
import { AckPolicy, ask, check, milliseconds, stream, take } from "./shared.mjs";

/** The first event of a subscription that passes a test. */
async function first(subscription, isWanted = () => true) {
  for await (const message of subscription) if (isWanted(message.json())) return message.json();
}

await check({
  async audit_names_the_client_that_deleted_a_stream({ nc, js, jsm }) {
    const [name, audits] = [await stream({ js, jsm }), nc.subscribe("$JS.EVENT.ADVISORY.API")];
    await jsm.streams.delete(name);
    const audit = await first(audits, (event) => event.subject === `$JS.API.STREAM.DELETE.${name}`);
    assert.deepEqual([audit.client.id, audit.client.lang, JSON.parse(audit.response).success], [nc.info.client_id, "nats.js", true]);
  },

  async consumer_that_expires({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    const events = nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.DELETED.${name}.c`);
    await jsm.consumers.add(name, { name: "c", ack_policy: AckPolicy.None, inactive_threshold: milliseconds(100) });
    assert.equal((await first(events)).action, "delete");
  },

  async refused_and_terminated_messages({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit });
    const [events, consumer] = [nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.*.${name}.c`), await js.consumers.get(name, "c")];
    (await consumer.next()).nak();
    (await consumer.next()).term("too old");
    const seen = (await take(events, 2)).map((message) => message.json()).sort((a, b) => a.deliveries - b.deliveries);
    assert.deepEqual(
      seen.map((event) => [event.type.split(".").at(-1), event.stream_seq, event.consumer_seq, event.reason]),
      [["nak", 1, 1, undefined], ["terminated", 1, 2, "too old"]]);
  },

  async backup({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    const events = nc.subscribe(`$JS.EVENT.ADVISORY.STREAM.*.${name}`);
    nc.subscribe(`backup.${name}`, { callback: (_, chunk) => chunk.respond() });
    await ask(nc, `STREAM.SNAPSHOT.${name}`, { deliver_subject: `backup.${name}` });
    const [begun, ended] = (await take(events, 2)).map((message) => message.json());
    assert.deepEqual([begun.state.messages, ended.type], [2, "io.nats.jetstream.advisory.v1.snapshot_complete"]);
  },
});
