// What a publisher can ask of a stream, and what it is told.
import assert from "node:assert/strict";
import { milliseconds, check, refused, sequences, stream, take, texts, until, withHeaders } from "./shared.mjs";

const ack = ({ seq, duplicate }) => [seq, duplicate];
const withHeader = (name, value) => withHeaders({ [name]: value });

await check({
  async message_ids({ js, jsm }) {
    const name = await stream({ js, jsm });
    assert.deepEqual(ack(await js.publish(`${name}.a`, "x", { msgID: "1" })), [1, false]);
    assert.deepEqual(ack(await js.publish(`${name}.b`, "y", { msgID: "1" })), [1, true]);
    assert.deepEqual(ack(await js.publish(`${name}.a`, "x", { msgID: "2" })), [2, false]);

    // The same in one batch.
    const acks = await Promise.all([3, 3, 4].map((id) => js.publish(`${name}.a`, "x", { msgID: `${id}` })));
    assert.deepEqual(acks.map(ack), [[3, false], [3, true], [4, false]]);

    const brief = await stream({ js, jsm }, 0, { duplicate_window: milliseconds(200) });
    assert.equal((await js.publish(`${brief}.a`, "x", { msgID: "1" })).seq, 1);
    await until(async () => (await js.publish(`${brief}.a`, "x", { msgID: "1" })).seq === 2, "the end of the window");
  },

  async expectations({ js, jsm }) {
    const name = await stream({ js, jsm });
    const expect = (subject, expected, msgID) => js.publish(`${name}.${subject}`, "x", { expect: expected, ...(msgID && { msgID }) });
    assert.equal((await expect("a", { lastSequence: 0 })).seq, 1);
    assert.equal((await expect("a", { lastSequence: 1 }, "first")).seq, 2);
    await refused(expect("a", { lastSequence: 1 }), 10071, "wrong last sequence: 2");
    assert.equal((await expect("b", { lastSubjectSequence: 0 })).seq, 3);
    await refused(expect("b", { lastSubjectSequence: 2 }), 10071, "wrong last sequence: 3");
    assert.equal((await expect("a", { lastSubjectSequence: 2 })).seq, 4);
    await refused(expect("a", { streamName: "other" }), 10060, "expected stream does not match");
    assert.equal((await expect("a", { streamName: name }, "second")).seq, 5);
    assert.equal((await expect("a", { lastMsgID: "second" }, "third")).seq, 6);
    await refused(expect("a", { lastMsgID: "second" }), 10070, "wrong last msg ID: third");

    // Of many that expect the same, one wins.
    const tries = await Promise.allSettled(Array.from({ length: 50 }, () => expect("race", { lastSubjectSequence: 0 })));
    assert.deepEqual(tries.filter((one) => one.status === "fulfilled").map((one) => one.value.seq), [7]);
    assert.ok(tries.filter((one) => one.status === "rejected").every((one) => one.reason.message === "wrong last sequence: 7"));

    // What was deleted is not the last of its subject any more.
    await jsm.streams.deleteMessage(name, 7);
    assert.equal((await expect("race", { lastSubjectSequence: 0 })).seq, 8);
  },

  async rollup({ js, jsm }) {
    const name = await stream({ js, jsm }, 9, { allow_rollup_hdrs: true });
    assert.equal((await js.publish(`${name}.a`, "sum", withHeader("Nats-Rollup", "sub"))).seq, 10);
    const subjects = async () => (await jsm.streams.info(name, { subjects_filter: ">" })).state.subjects;
    assert.deepEqual(await subjects(), { [`${name}.a`]: 1, [`${name}.b`]: 3, [`${name}.c`]: 3 });
    assert.equal((await js.publish(`${name}.b`, "sum", withHeader("Nats-Rollup", "all"))).seq, 11);
    assert.deepEqual(await subjects(), { [`${name}.b`]: 1 });
    const other = await stream({ js, jsm }, 1);
    await refused(js.publish(`${other}.a`, "x", withHeader("Nats-Rollup", "sub")), 10111, "rollup not permitted");
  },

  async without_a_reply_subject({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    for (let i = 1; i <= 100; i++) nc.publish(`${name}.a`, String(i), i % 2 ? withHeader("Odd", "yes") : undefined);
    await until(async () => (await jsm.streams.info(name)).state.messages === 100, "100 messages");
    const reader = await js.consumers.get(name);
    const messages = await take(await reader.fetch({ max_messages: 100 }));
    assert.deepEqual(texts(messages), Array.from({ length: 100 }, (_, i) => String(i + 1)));
    assert.deepEqual([messages[0].headers.get("Odd"), messages[1].headers], ["yes", undefined]);
  },

  async order_and_sequences_of_many({ js, jsm }) {
    const name = await stream({ js, jsm });
    const acks = await Promise.all(Array.from({ length: 2000 }, (_, i) => js.publish(`${name}.a`, String(i))));
    assert.deepEqual(sequences(acks), Array.from({ length: 2000 }, (_, i) => i + 1));
  },

  async a_stream_that_does_not_acknowledge({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { no_ack: true });
    await assert.rejects(nc.request(`${name}.a`, "x", { timeout: 200 }), /timeout/i);
    await until(async () => (await jsm.streams.info(name)).state.messages === 1, "the message");
  },

  async bytes_as_they_are({ js, jsm }) {
    const name = await stream({ js, jsm });
    const bytes = new Uint8Array(900_000).map((_, i) => (i * 31) >> 3);
    await js.publish(`${name}.big`, bytes);
    await js.publish(`${name}.empty`);
    const reader = await js.consumers.get(name);
    const [big, empty] = await take(await reader.fetch({ max_messages: 2 }));
    assert.ok(Buffer.from(big.data).equals(Buffer.from(bytes)));
    assert.equal(empty.data.length, 0);
    assert.deepEqual([big.subject, empty.subject], [`${name}.big`, `${name}.empty`]);
  },

  async subscribers_hear_it_too({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    const subscription = nc.subscribe(`${name}.*`, { max: 1 });
    await js.publish(`${name}.a`, "x");
    assert.deepEqual((await take(subscription)).map((message) => message.string()), ["x"]);
  },

  async updates_of_the_stream_leave_each_message_once_and_in_order({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    const acks = [];
    for (let update = 1; update <= 20; update++) {
      let isUpdated = false;
      const updating = jsm.streams.update(name, { subjects: [`${name}.${["*", ">", "a"][update % 3]}`] }).finally(() => (isUpdated = true));
      while (!isUpdated) {
        for (let i = 0; i < 200; i++) acks.push(js.publish(`${name}.a`, "x", { timeout: 60_000 }));
        await nc.flush();
      }
      await updating;
    }
    assert.equal((await Promise.all(acks)).findIndex(({ seq }, index) => seq !== index + 1), -1);
    assert.equal((await jsm.streams.info(name)).state.messages, acks.length);
  },

  async expectation_for_another_subject_needs_its_sequence({ js, jsm }) {
    const name = await stream({ js, jsm });
    const lacking = js.publish(`${name}.a`, "x", withHeader("Nats-Expected-Last-Subject-Sequence-Subject", `${name}.b`));
    await refused(lacking, 10193, "missing sequence for expected last sequence per subject");
  },

  async message_that_only_asks_for_its_way({ nc, js, jsm }) {
    // As nats-server has it from 2.11 on.
    const name = await stream({ js, jsm });
    const listener = nc.subscribe(`${name}.a`);
    const trace = withHeader("Nats-Trace-Only", "true");
    trace.headers.set("Nats-Trace-Dest", `${name}-trace`);
    nc.publish(`${name}.a`, "probe", trace);
    assert.equal((await js.publish(`${name}.a`, "real")).seq, 1);
    assert.deepEqual(texts(await take(listener, 1)), ["real"]);
  },
});
