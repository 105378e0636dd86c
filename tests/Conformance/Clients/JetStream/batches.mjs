// Atomic batches (nats-server 2.12) and fast batches (2.14).
import assert from "node:assert/strict";
import { startFastIngest } from "@nats-io/jetstream/internal";
import { Objm } from "@nats-io/obj";
import { unique } from "../support.mjs";
import { check, refused, stream, take, texts, withHeaders } from "./shared.mjs";

const messageCount = async (jsm, name) => (await jsm.streams.info(name)).state.messages;
const part = (id, sequence, more = {}) => withHeaders({ "Nats-Batch-Id": id, "Nats-Batch-Sequence": `${sequence}`, ...more });
const commit = { "Nats-Batch-Commit": "1" };

await check({
  async atomic_batch_is_stored_at_its_commit({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_atomic: true });
    const batch = await js.startBatch(`${name}.a`, "1");
    await batch.add(`${name}.b`, "2", { ack: true });
    assert.equal((await js.publish(`${name}.c`, "between")).seq, 1);
    const ack = await batch.commit(`${name}.c`, "3");
    assert.deepEqual([ack.seq, ack.count, ack.batch], [4, 3, batch.id]);
    assert.deepEqual(texts(await take(await (await js.consumers.get(name)).consume(), 4)), ["between", "1", "2", "3"]);
  },

  async one_refused_message_refuses_the_batch({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_atomic: true });
    await js.publish(`${name}.a`, "x", { msgID: "taken" });
    const twoWith = (id, more) => {
      nc.publish(`${name}.b`, "x", part(id, 1));
      return js.publish(`${name}.a`, "x", part(id, 2, { ...commit, ...more }));
    };
    await refused(twoWith("expects", { "Nats-Expected-Last-Subject-Sequence": "7" }), 10071, "wrong last sequence: 1");
    await refused(twoWith("repeats", { "Nats-Msg-Id": "taken" }), 10201, "atomic publish batch contains duplicate message id");
    await refused(twoWith("asks", { "Nats-Expected-Last-Msg-Id": "taken" }), 10177, "atomic publish unsupported header used: Nats-Expected-Last-Msg-Id");
    assert.equal(await messageCount(jsm, name), 1);
    assert.equal((await twoWith("right", { "Nats-Expected-Last-Subject-Sequence": "1" })).seq, 3);
  },

  async batch_with_a_gap_is_abandoned({ nc, js, jsm }) {
    // Before the stream is made: a publish could overtake the subscription on the way to another region.
    const advisories = nc.subscribe("$JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED.*");
    const name = await stream({ js, jsm }, 0, { allow_atomic: true });
    nc.publish(`${name}.a`, "x", part("gap", 1));
    await refused(js.publish(`${name}.a`, "x", part("gap", 3, commit)), 10176, "atomic publish batch is incomplete");
    for await (const advisory of advisories) {
      if (!advisory.subject.endsWith(`.${name}`)) continue;
      const { batch, reason } = advisory.json();
      assert.deepEqual([batch, reason, await messageCount(jsm, name)], ["gap", "incomplete", 0]);
      break;
    }
    await refused(js.publish(`${await stream({ js, jsm })}.a`, "x", part("off", 1, commit)), 10174, "atomic publish is disabled");
  },

  async largest_batch({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_atomic: true });
    const send = (id, count, end) => {
      for (let i = 1; i < count; i++) nc.publish(`${name}.a`, new Uint8Array(4000), part(id, i));
      return js.publish(`${name}.a`, "", { ...part(id, count, { "Nats-Batch-Commit": end }), timeout: 30_000 });
    };
    await refused(send("over", 1001, "1"), 10199, "atomic publish batch is too large: 1000");
    assert.deepEqual([(await send("full", 1000, "1")).count, (await send("ended", 3, "eob")).count], [1000, 2]);
    assert.equal((await jsm.streams.getMessage(name, { seq: 1002 })).header.get("Nats-Batch-Commit"), "1");
  },

  async fast_batch({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_batched: true });
    const batch = await startFastIngest(nc, `${name}.a`, "1", { allowGaps: false, ackInterval: 50, timeout: 30_000 });
    for (let i = 2; i < 3000; i++) await batch.add(`${name}.a`, `${i}`);
    assert.equal((await batch.ping()).batchSeq, 2999);
    const ack = await batch.last(`${name}.a`, "3000");
    assert.deepEqual([ack.seq, ack.count, (await jsm.streams.getMessage(name, { seq: 1234 })).string()], [3000, 3000, "1234"]);
    await assert.rejects(startFastIngest(nc, `${await stream({ js, jsm })}.a`, "1", { allowGaps: false }), /batch publish is disabled/);
  },

  async fast_batch_ends_at_a_gap({ nc, js, jsm }) {
    const [name, inbox] = [await stream({ js, jsm }, 0, { allow_batched: true }), unique("inbox")];
    const answers = nc.subscribe(`${inbox}.>`);
    for (const [number, operation] of [[1, 0], [2, 1], [4, 1]]) nc.publish(`${name}.a`, "x", { reply: `${inbox}.id.10.fail.${number}.${operation}.$FI` });
    assert.deepEqual((await take(answers, 3)).map((answer) => answer.json()), [
      { type: "ack", seq: 0, msgs: 10 }, { type: "gap", last_seq: 3, seq: 4 }, { stream: name, seq: 2, batch: "id", count: 2 }]);
    assert.equal(await messageCount(jsm, name), 2);
  },

  async object_store_in_fast_batches({ js }) {
    const store = await new Objm(js).create(unique("O"), { allowBatched: true });
    const data = new Uint8Array(3_000_000).map((_, i) => (i * 31) >> 3);
    await store.putBlob({ name: "large" }, data);
    assert.ok(Buffer.from(await store.getBlob("large")).equals(Buffer.from(data)));
  },
});
