// What was answered has happened: reads, limits, positions and the order of pulls. As of nats-server 2.14.
import assert from "node:assert/strict";
import { range, unique } from "../support.mjs";
import { AckPolicy, ask, check, fill, milliseconds, seconds, stream, take, until, withHeaders } from "./shared.mjs";

const sequenceOf = (message) => Number(message.reply.split(".").at(-4));

/** Sends a pull, and returns the subscription that gets its answers. */
function pull(nc, name, consumer, request) {
  const inbox = nc.subscribe(unique("_INBOX.pull."));
  nc.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}.${consumer}`, JSON.stringify(request), { reply: inbox.getSubject() });
  return inbox;
}

await check({
  async read_sees_the_publish_before_it({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_direct: true, max_msgs: 1 });
    for (let i = 1; i <= 200; i++) {
      const { seq } = await js.publish(`${name}.a`, String(i));
      const [direct, stored] = await Promise.all([
        nc.request(`$JS.API.DIRECT.GET.${name}`, JSON.stringify({ seq }), { timeout: 30_000 }), ask(nc, `STREAM.MSG.GET.${name}`, { seq }),
      ]);
      assert.deepEqual([direct.string(), stored.message?.seq], [String(i), seq]);
    }
  },

  async newest_messages_are_of_one_batch({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_atomic: true, allow_direct: true, max_msgs_per_subject: 1 });
    const write = (round) => {
      const part = (i) => ({ "Nats-Batch-Id": `b${round}`, "Nats-Batch-Sequence": String(i) });
      for (const i of [1, 2, 3]) nc.publish(`${name}.${i}`, String(round).padEnd(300_000), withHeaders(part(i)));
      return nc.request(`${name}.4`, String(round), { timeout: 30_000, ...withHeaders({ ...part(4), "Nats-Batch-Commit": "1" }) });
    };
    await write(0);
    for (let round = 1; round <= 10; round++) {
      const [, read] = await Promise.all([write(round), take(await jsm.direct.getLastMessagesFor(name, { multi_last: [`${name}.*`] }))]);
      const rounds = read.map((message) => message.string().trim());
      assert.deepEqual(rounds, Array(4).fill(rounds[0]));
    }
  },

  async lower_limit_holds_with_the_answer({ js, jsm }) {
    for (const [change, left] of [[{ max_msgs: 4 }, 4], [{ max_bytes: 1 }, 1], [{ max_msgs_per_subject: 2 }, 6]]) {
      const name = await stream({ js, jsm }, 30);
      assert.ok((await jsm.streams.update(name, change)).state.messages <= left, JSON.stringify(change));
    }
  },

  async lower_age_holds_with_the_answer({ js, jsm }) {
    const name = await stream({ js, jsm }, 30);
    const stored = Date.now();
    await until(() => Date.now() > stored + 150, "the messages are older than the limit");
    assert.equal((await jsm.streams.update(name, { max_age: milliseconds(100), duplicate_window: milliseconds(100) })).state.messages, 0);
  },

  async overdue_message_goes_when_ttls_are_allowed({ js, jsm }) {
    const [origin, name] = [await stream({ js, jsm }, 0, { allow_msg_ttl: true }), unique("S")];
    await jsm.streams.add({ name, mirror: { name: origin } });
    await js.publish(`${origin}.a`, "lasting");
    await until(async () => (await jsm.streams.info(name)).state.messages === 1, "the mirror runs");
    await js.publish(`${origin}.a`, "brief", withHeaders({ "Nats-TTL": "2s" }));
    await until(async () => (await jsm.streams.info(origin)).state.messages === 1, "the message has expired at its origin");
    assert.equal((await jsm.streams.update(name, { allow_msg_ttl: true })).state.messages, 1);
  },

  async consumer_waits_beyond_the_end({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit, deliver_policy: "by_start_sequence", opt_start_seq: 3 });
    await fill(js, name, 1, 4);
    assert.deepEqual((await take(pull(nc, name, "c", { batch: 2 }), 2)).map(sequenceOf), [3, 4]);

    const reset = await jsm.consumers.reset(name, "c", 7);
    assert.deepEqual([reset.reset_seq, reset.num_pending], [7, 0]);
    const waiting = pull(nc, name, "c", { batch: 1 });
    await fill(js, name, 5, 8);
    assert.deepEqual((await take(waiting, 1)).map(sequenceOf), [7]);
  },

  async consumer_at_the_largest_sequence_gets_nothing({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    const config = '{"durable_name":"c","ack_policy":"explicit","deliver_policy":"by_start_sequence","opt_start_seq":18446744073709551615}';
    const created = await nc.request(`$JS.API.CONSUMER.CREATE.${name}.c`, `{"stream_name":"${name}","config":${config}}`, { timeout: 30_000 });
    assert.equal(created.json().num_pending, 0);
    assert.equal((await take(pull(nc, name, "c", { batch: 1, no_wait: true }), 1))[0].headers.code, 404);
  },

  async moved_consumer_sends_what_is_pending_first({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 4);
    const [old, moved] = [nc.subscribe(unique("_INBOX.old.")), unique("_INBOX.new.")];
    const config = { durable_name: "c", ack_policy: AckPolicy.Explicit, ack_wait: seconds(3600) };
    await jsm.consumers.add(name, { ...config, deliver_subject: old.getSubject() });
    await nc.request((await take(old, 4))[1].reply, "+ACK", { timeout: 30_000 });
    await until(async () => !(await jsm.consumers.info(name, "c")).push_bound, "nobody listens");
    await fill(js, name, 5, 6);
    const listener = nc.subscribe(moved);
    assert.equal((await ask(nc, `CONSUMER.CREATE.${name}.c`, { stream_name: name, config: { ...config, deliver_subject: moved } })).error, undefined);
    assert.deepEqual((await take(listener, 5)).map(sequenceOf), [1, 3, 4, 5, 6]);
  },

  async pulls_keep_their_order({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 8);
    for (const consumer of range(1, 15).map((i) => `c${i}`)) {
      await jsm.consumers.add(name, { durable_name: consumer, ack_policy: AckPolicy.Explicit });
      const answers = await Promise.all(range(1, 8).map(() => take(pull(nc, name, consumer, { batch: 1 }), 1)));
      assert.deepEqual(answers.flat().map(sequenceOf), range(1, 8));
    }
  },

  async no_event_has_a_message({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const events = nc.subscribe("$JS.EVENT.ADVISORY.API");
    await jsm.streams.getMessage(name, { seq: 1 });
    await jsm.streams.info(name);
    for await (const event of events) {
      if (event.json().subject.endsWith(`.${name}`)) return assert.equal(event.json().subject, `$JS.API.STREAM.INFO.${name}`);
    }
  },
});
