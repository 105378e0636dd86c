// Steering consumers: pause and priority groups (nats-server 2.11 and 2.12), reset (2.14).
import assert from "node:assert/strict";
import { unique } from "../support.mjs";
import { AckPolicy, ask, check, fill, milliseconds, refused, sequences, stream, take, until } from "./shared.mjs";

async function consumer(context, count, settings = {}) {
  const name = await stream(context, count);
  await context.jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit, ...settings });
  return name;
}

/** Sends a request for messages, and returns the subscription to its answers. */
function pull(nc, name, request) {
  const answers = nc.subscribe(unique("inbox"));
  nc.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}.c`, JSON.stringify(request), { reply: answers.getSubject() });
  return answers;
}

const first = async (answers) => (await take(answers, 1))[0];
const waiting = (jsm, name, count) => until(async () => (await jsm.consumers.info(name, "c")).num_waiting === count, "the requests");
const grouped = (policy, more) => ({ priority_policy: policy, priority_groups: ["g"], ...more });

await check({
  async pause_and_resume({ nc, js, jsm }) {
    const name = await consumer({ js, jsm }, 1);
    const advisories = nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.PAUSE.${name}.c`);
    assert.equal((await jsm.consumers.pause(name, "c", new Date(Date.now() + 3_600_000))).paused, true);
    const answers = pull(nc, name, { batch: 1 });
    await waiting(jsm, name, 1);
    const info = await jsm.consumers.update(name, "c", { description: "still paused" });
    assert.deepEqual([info.paused, info.pause_remaining > 0, info.delivered.stream_seq], [true, true, 0]);
    assert.equal((await jsm.consumers.resume(name, "c")).paused, false);
    assert.equal((await first(answers)).string(), "1");
    assert.deepEqual((await take(advisories, 2)).map((advisory) => advisory.json().paused), [true, false]);
  },

  async end_of_a_pause_keeps_its_nanoseconds({ nc, js, jsm }) {
    const [name, pause_until] = [await consumer({ js, jsm }, 0), "2100-01-01T00:00:59.771272903Z"];
    assert.equal((await ask(nc, `CONSUMER.PAUSE.${name}.c`, { pause_until })).pause_until, pause_until);
    assert.equal((await jsm.consumers.info(name, "c")).config.pause_until, pause_until);
  },

  async consumer_in_memory_is_counted({ js, jsm }) {
    const name = await stream({ js, jsm });
    await jsm.consumers.add(name, { ack_policy: AckPolicy.None, mem_storage: true, num_replicas: 1, inactive_threshold: milliseconds(600_000) });
    assert.equal((await jsm.streams.info(name)).state.consumer_count, 1);
  },

  async pause_ends_by_itself({ js, jsm }) {
    const end = new Date(Date.now() + 1500);
    const name = await consumer({ js, jsm }, 1, { pause_until: end.toISOString() });
    assert.equal((await (await js.consumers.get(name, "c")).next()).seq, 1);
    assert.ok(Date.now() >= end.getTime());
  },

  async overflow({ nc, js, jsm }) {
    const name = await consumer({ js, jsm }, 4, grouped("overflow"));
    const fetching = take(await (await js.consumers.get(name, "c")).fetch({ max_messages: 1, group: "g", min_pending: 5 }));
    await waiting(jsm, name, 1);
    await fill(js, name, 5, 6);
    assert.deepEqual(sequences(await fetching), [1]);
    assert.equal((await first(pull(nc, name, { batch: 1 }))).headers.description, "Bad Request - Priority Group missing");
    assert.equal((await first(pull(nc, name, { batch: 1, group: "h" }))).headers.description, "Bad Request - Invalid Priority Group");
  },

  async prioritized({ nc, js, jsm }) {
    const name = await consumer({ js, jsm }, 0, grouped("prioritized"));
    const [far, near] = [5, 1].map((priority) => pull(nc, name, { batch: 2, group: "g", priority }));
    await waiting(jsm, name, 2);
    await fill(js, name, 1, 3);
    assert.deepEqual([...(await take(near, 2)), await first(far)].map((message) => message.string()), ["1", "2", "3"]);
  },

  async pinned_client({ nc, js, jsm }) {
    const name = await consumer({ js, jsm }, 3, grouped("pinned_client"));
    const id = (await first(pull(nc, name, { batch: 1, group: "g" }))).headers.get("Nats-Pin-Id");
    const standby = pull(nc, name, { batch: 1, group: "g" });
    assert.equal((await first(pull(nc, name, { batch: 1, group: "g", id }))).string(), "2");
    assert.equal((await first(pull(nc, name, { batch: 1, group: "g", id: "other" }))).headers.code, 423);
    assert.equal((await jsm.consumers.info(name, "c")).priority_groups[0].pinned_client_id, id);
    await refused(jsm.consumers.unpin(name, "c", "h"), 10160, "Provided priority group does not exist for this consumer");
    await jsm.consumers.unpin(name, "c", "g");
    const next = await first(standby);
    assert.deepEqual([next.string(), next.headers.get("Nats-Pin-Id") === id], ["3", false]);
  },

  async pin_of_a_silent_client_goes_to_the_next({ nc, js, jsm }) {
    const name = await consumer({ js, jsm }, 2, grouped("pinned_client", { priority_timeout: milliseconds(500) }));
    const advisories = nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.UNPINNED.${name}.c`);
    await first(pull(nc, name, { batch: 1, group: "g" }));
    assert.deepEqual(sequences(await take(await (await js.consumers.get(name, "c")).consume({ group: "g" }), 1)), [2]);
    assert.equal((await first(advisories)).json().reason, "timeout");
  },

  async reset({ js, jsm }) {
    const name = await consumer({ js, jsm }, 10);
    const reader = await js.consumers.get(name, "c");
    const messages = await take(await reader.fetch({ max_messages: 6 }));
    await Promise.all(messages.slice(0, 3).map((message) => message.ackAck()));
    const { reset_seq, num_ack_pending, num_pending } = await jsm.consumers.reset(name, "c");
    assert.deepEqual([reset_seq, num_ack_pending, num_pending], [4, 0, 7]);
    const again = await reader.next();
    assert.deepEqual([again.seq, again.info.deliverySequence, again.info.deliveryCount], [4, 1, 1]);
    await jsm.consumers.reset(name, "c", 2);
    assert.deepEqual(sequences(await take(await reader.fetch({ max_messages: 3 }))), [2, 3, 4]);

    const late = await consumer({ js, jsm }, 10, { deliver_policy: "by_start_sequence", opt_start_seq: 5 });
    await refused(jsm.consumers.reset(late, "c", 4), 10204, "invalid reset: below start seq");
  },
});
