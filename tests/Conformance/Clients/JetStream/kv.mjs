// Key-value buckets by @nats-io/kv.
import assert from "node:assert/strict";
import { Kvm } from "@nats-io/kv";
import { range, unique } from "../support.mjs";
import { FirstPage, check, take, until } from "./shared.mjs";

const create = async (nc, options, prefix = "bucket") => await new Kvm(nc).create(unique(prefix), options);
const entry = (one) => one && [one.key, one.string(), one.revision, one.operation];
const entries = (all) => all.map(entry);

await check({
  async put_get_and_delete({ nc }) {
    const bucket = await create(nc, { history: 5 });
    assert.equal(await bucket.get("a.b"), null);
    assert.equal(await bucket.put("a.b", "1"), 1);
    assert.equal(await bucket.put("a.b", "2"), 2);
    assert.deepEqual(entry(await bucket.get("a.b")), ["a.b", "2", 2, "PUT"]);
    assert.deepEqual(entry(await bucket.get("a.b", { revision: 1 })), ["a.b", "1", 1, "PUT"]);
    assert.equal(await bucket.get("other", { revision: 1 }), null);
    await bucket.delete("a.b");
    assert.deepEqual(entry(await bucket.get("a.b")), ["a.b", "", 3, "DEL"]);
    await assert.rejects(bucket.put("no key", "x"), /invalid key/);
    await assert.rejects(bucket.delete("a.b", { previousSeq: 2 }), /wrong last sequence: 3/);
  },

  async create_and_update({ nc }) {
    const bucket = await create(nc);
    assert.equal(await bucket.create("k", "1"), 1);
    await assert.rejects(bucket.create("k", "2"), /wrong last sequence: 1/);
    assert.equal(await bucket.update("k", "2", 1), 2);
    await assert.rejects(bucket.update("k", "3", 1), /wrong last sequence: 2/);
    await assert.rejects(bucket.update("new", "3", 1), /wrong last sequence: 0/);
    await bucket.delete("k");
    assert.equal(await bucket.create("k", "4"), 4);
    await bucket.purge("k");
    assert.equal(await bucket.create("k", "6"), 6);
    const tries = await Promise.allSettled(range(1, 20).map((i) => bucket.update("k", `${i}`, 6)));
    assert.equal(tries.filter((one) => one.status === "fulfilled").length, 1);
  },

  async history_and_purge({ nc }) {
    const bucket = await create(nc, { history: 3 });
    for (const i of range(1, 5)) await bucket.put("k", String(i));
    await bucket.put("l", "x");
    assert.deepEqual(entries(await take(await bucket.history({ key: "k" }), 3)), [["k", "3", 3, "PUT"], ["k", "4", 4, "PUT"], ["k", "5", 5, "PUT"]]);
    assert.equal((await take(await bucket.history())).length, 4);
    await bucket.purge("k");
    assert.deepEqual(entries(await take(await bucket.history({ key: "k" }))), [["k", "", 7, "PURGE"]]);
    assert.deepEqual(await take(await bucket.history({ key: "none" })), []);
  },

  async keys({ nc }) {
    const bucket = await create(nc);
    assert.deepEqual(await take(await bucket.keys()), []);
    for (const key of ["a.1", "a.2", "b.1", "gone"]) await bucket.put(key, "x");
    await bucket.delete("gone");
    assert.deepEqual((await take(await bucket.keys())).sort(), ["a.1", "a.2", "b.1"]);
    assert.deepEqual((await take(await bucket.keys("a.*"))).sort(), ["a.1", "a.2"]);
    assert.deepEqual((await take(await bucket.keys(["a.1", "b.>"]))).sort(), ["a.1", "b.1"]);
  },

  async watch({ nc }) {
    const bucket = await create(nc, { history: 2 });
    await bucket.put("a", "1");
    await bucket.put("a", "2");
    await bucket.put("b", "3");
    const all = await bucket.watch();
    const history = await bucket.watch({ include: "history" });
    const updates = await bucket.watch({ include: "updates" });
    const ofB = await bucket.watch({ key: "b" });
    const withoutDeletes = await bucket.watch({ ignoreDeletes: true });
    const withoutValues = await bucket.watch({ headers_only: true });
    const resumed = await bucket.watch({ resumeFromRevision: 3 });

    // The next change of "a" pushes its first value out of the history.
    await until(() => history.getReceived() === 3, "the history");
    await bucket.delete("a");
    await bucket.put("b", "5");
    const [a1, a2, b3, gone, b5] = [["a", "1", 1, "PUT"], ["a", "2", 2, "PUT"], ["b", "3", 3, "PUT"], ["a", "", 4, "DEL"], ["b", "5", 5, "PUT"]];
    const seen = await take(all, 4);
    assert.deepEqual([entries(seen), seen.map((one) => one.isUpdate)], [[a2, b3, gone, b5], [false, true, true, true]]);
    assert.deepEqual(entries(await take(history, 5)), [a1, a2, b3, gone, b5]);
    assert.deepEqual(entries(await take(updates, 2)), [gone, b5]);
    assert.deepEqual(entries(await take(ofB, 2)), [b3, b5]);
    assert.deepEqual(entries(await take(withoutDeletes, 3)), [a2, b3, b5]);
    assert.deepEqual((await take(withoutValues, 4)).map((one) => [one.value.length, one.length]), [[0, 1], [0, 1], [0, 0], [0, 1]]);
    assert.deepEqual(entries(await take(resumed, 3)), [b3, gone, b5]);
  },

  async values_that_end({ nc }) {
    const bucket = await create(nc, { ttl: 500 });
    await bucket.put("k", "x");
    await until(async () => (await bucket.get("k")) === null, "the end of its time");
  },

  async status_and_buckets({ nc }) {
    const kvm = new Kvm(nc);
    const bucket = await create(nc, { history: 4, description: "settings", max_bytes: 10_000, maxValueSize: 100, ttl: 60_000 }, FirstPage);
    await bucket.put("k", "x");
    const status = await bucket.status();
    assert.deepEqual(
      [status.values, status.history, status.description, status.max_bytes, status.maxValueSize, status.ttl, status.replicas],
      [1, 4, "settings", 10_000, 100, 60_000, 1]);
    assert.ok(status.size > 0);
    await assert.rejects(bucket.put("k", "x".repeat(200)), /message size exceeds maximum allowed/);
    const names = (await take(kvm.list())).map((one) => one.bucket);
    assert.ok(names.includes(status.bucket));
    const same = await kvm.open(status.bucket);
    assert.equal((await same.get("k")).string(), "x");
    assert.equal(await bucket.destroy(), true);
    await assert.rejects((await kvm.open(status.bucket)).status(), /stream not found/);
  },

  async a_thousand_keys({ nc }) {
    const bucket = await create(nc);
    await Promise.all(range(1, 1000).map((i) => bucket.put(`k.${i}`, String(i))));
    await Promise.all(range(1, 1000).map((i) => bucket.put(`k.${i}`, String(2 * i))));
    assert.equal((await take(await bucket.keys())).length, 1000);
    const values = await Promise.all(range(1, 1000).map(async (i) => Number((await bucket.get(`k.${i}`)).string())));
    assert.deepEqual(values, range(1, 1000).map((i) => 2 * i));
    assert.equal((await bucket.status()).values, 1000);
  },
});
