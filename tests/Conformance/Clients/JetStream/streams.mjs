// Streams: their configuration, their state, and what goes from them.
import assert from "node:assert/strict";
import { headers } from "@nats-io/transport-node";
import { DiscardPolicy, RetentionPolicy, StorageType } from "@nats-io/jetstream";
import { patiently, range, unique } from "../support.mjs";
import { FirstPage, check, fill, milliseconds, refused, seconds, stream, take, texts, until } from "./shared.mjs";

const stored = async (jsm, name) => {
  const { state } = await jsm.streams.info(name);
  return [state.messages, state.first_seq, state.last_seq];
};

await check({
  async create_info_and_delete({ jsm }) {
    const name = unique("S");
    const created = await jsm.streams.add({ name, subjects: [`${name}.>`], description: "all of it", metadata: { owner: "me" } });
    assert.deepEqual(
      { ...created.config, metadata: { owner: created.config.metadata.owner } },
      {
        name, description: "all of it", subjects: [`${name}.>`], retention: "limits", max_consumers: -1, max_msgs: -1, max_bytes: -1, max_age: 0,
        max_msgs_per_subject: -1, max_msg_size: -1, discard: "old", storage: "file", num_replicas: 1, duplicate_window: seconds(120),
        compression: "none", allow_direct: false, mirror_direct: false, sealed: false, deny_delete: false, deny_purge: false, allow_rollup_hdrs: false,
        allow_msg_ttl: false, consumer_limits: {}, metadata: { owner: "me" },
      },
    );
    assert.deepEqual([created.state.messages, created.state.first_seq, created.state.last_seq, created.state.consumer_count], [0, 0, 0, 0]);
    assert.ok(Math.abs(Date.parse(created.created) - Date.now()) < 60_000);

    // The same again is no mistake; another one of its name is.
    await jsm.streams.add({ name, subjects: [`${name}.>`], description: "all of it", metadata: { owner: "me" } });
    await refused(jsm.streams.add({ name, subjects: [`${name}.x`] }), 10058, "stream name already in use with a different configuration");
    assert.equal(await jsm.streams.delete(name), true);
    await refused(jsm.streams.info(name), 10059, "stream not found");
    await refused(jsm.streams.delete(name), 10059, "stream not found");
  },

  async a_stream_without_subjects_stores_its_name({ js, jsm }) {
    const name = unique("S");
    assert.deepEqual((await jsm.streams.add({ name })).config.subjects, [name]);
    assert.deepEqual(await js.publish(name, "x").then(({ stream, seq, duplicate }) => [stream, seq, duplicate]), [name, 1, false]);
  },

  async settings_that_contradict_each_other({ jsm }) {
    const name = unique("S");
    const add = (settings) => jsm.streams.add({ name, subjects: [name], ...settings });
    await refused(add({ subjects: [`${name}.*`, `${name}.a`] }), 10052, `subject "${name}.*" overlaps with "${name}.a"`);
    await refused(add({ max_age: 1000 }), 10052, "max age needs to be >= 100ms");
    await refused(add({ max_age: seconds(1), duplicate_window: seconds(2) }), 10052, "duplicates window can not be larger then max age");
    await refused(add({ discard_new_per_subject: true }), 10052, "discard new per subject requires discard new policy to be set");
    await refused(add({ deny_purge: true, allow_rollup_hdrs: true }), 10052, "roll-ups require the purge permission");
    await refused(add({ num_replicas: 3 }), 10074, "replicas > 1 not supported in non-clustered mode");
    await refused(jsm.streams.info(name), 10059, "stream not found");
  },

  async subjects_belong_to_one_stream({ js, jsm }) {
    const name = await stream({ js, jsm });
    await refused(jsm.streams.add({ name: unique("S"), subjects: [`${name}.a.*`] }), 10065, "subjects overlap with an existing stream");
    const other = await stream({ js, jsm });
    await refused(jsm.streams.update(other, { subjects: [`${other}.>`, `${name}.b`] }), 10065, "subjects overlap with an existing stream");
  },

  async update({ js, jsm }) {
    const name = await stream({ js, jsm }, 9);
    const updated = await jsm.streams.update(name, { max_msgs: 4, subjects: [`${name}.>`, `${name}`], description: "less" });
    assert.deepEqual([updated.config.max_msgs, updated.config.subjects, updated.config.description], [4, [`${name}.>`, name], "less"]);
    await until(async () => (await stored(jsm, name))[0] === 4, "the new limit");
    assert.deepEqual(await stored(jsm, name), [4, 6, 9]);
    assert.equal((await js.publish(name, "ten")).seq, 10);
    await refused(jsm.streams.update(unique("S"), { max_msgs: 4 }), 10059, "stream not found");
    await refused(
      jsm.streams.update(name, { retention: RetentionPolicy.Workqueue }), 10052,
      "stream configuration update can not change retention policy to/from workqueue");
    await refused(jsm.streams.update(name, { storage: StorageType.Memory }), 10052, "stream configuration update can not change storage type");

    // Subjects that a stream does not store any more are nobody's.
    await jsm.streams.update(name, { subjects: [`${name}.a`] });
    await assert.rejects(js.publish(name, "gone"), /jetstream is not enabled/);
  },

  // A consumer with much to read is entered into the stream's log in the background, so that can happen during the deletion.
  async deleted_while_ordered_consumers_begin({ js, jsm }) {
    for (let round = 0; round < 10; round++) {
      const name = await stream({ js, jsm });
      await Promise.all(range(1, 4).map(() => js.publish(`${name}.a`, new Uint8Array(500_000))));
      const ordered = { ack_policy: "none", mem_storage: true, num_replicas: 1, max_deliver: 1 };
      const creations = range(1, 30).map((i) => jsm.consumers.add(name, { ...ordered, deliver_subject: `${name}-inbox.${i}` }));
      await Promise.any(creations);
      const [deletion] = await Promise.allSettled([jsm.streams.delete(name), ...creations]);
      assert.deepEqual(deletion, { status: "fulfilled", value: true });
      await refused(jsm.streams.info(name), 10059, "stream not found");
    }
  },

  async lists_and_names({ js, jsm }) {
    const root = unique(FirstPage);
    for (const i of range(1, 3)) await jsm.streams.add({ name: `${root}-${i}`, subjects: [`${root}.${i}.>`] });
    const mine = (names) => names.filter((one) => one.startsWith(root)).sort();
    const all = range(1, 3).map((i) => `${root}-${i}`);
    assert.deepEqual(mine(await take(jsm.streams.names())), all);
    assert.deepEqual(mine((await take(jsm.streams.list())).map((info) => info.config.name)), all);
    assert.deepEqual(await take(jsm.streams.names(`${root}.2.x`)), [all[1]]);
    assert.deepEqual((await take(jsm.streams.names(`${root}.*.x`))).sort(), all);
    assert.deepEqual((await take(jsm.streams.list(`${root}.3.>`))).map((info) => info.config.name), [all[2]]);
    assert.equal(await jsm.streams.find(`${root}.1.y`), all[0]);
    const account = await jsm.getAccountInfo();
    assert.ok(account.streams >= 3);
    assert.ok(account.api.total >= 0 && account.limits.max_streams === -1);
  },

  async state_and_subjects({ js, jsm }) {
    const name = await stream({ js, jsm }, 10);
    const { state, total } = await jsm.streams.info(name, { subjects_filter: `${name}.*`, deleted_details: true });
    assert.deepEqual(state.subjects, { [`${name}.a`]: 4, [`${name}.b`]: 3, [`${name}.c`]: 3 });
    assert.deepEqual([state.num_subjects, state.num_deleted ?? 0, total], [3, 0, 3]);
    assert.ok(state.bytes > 10 * name.length);
    assert.ok(Date.parse(state.first_ts) <= Date.parse(state.last_ts));
    await jsm.streams.deleteMessage(name, 4);
    await jsm.streams.deleteMessage(name, 5, false);
    const after = (await jsm.streams.info(name, { subjects_filter: `${name}.a`, deleted_details: true })).state;
    assert.deepEqual([after.subjects, after.num_deleted, after.deleted, after.messages], [{ [`${name}.a`]: 3 }, 2, [4, 5], 8]);
  },

  async gets_and_deletes_messages({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 5);
    const withHeaders = headers();
    withHeaders.append("Color", "red");
    withHeaders.append("Color", "blue");
    await js.publish(`${name}.h`, "six", { headers: withHeaders });
    const first = await jsm.streams.getMessage(name, { seq: 1 });
    assert.deepEqual([first.seq, first.subject, first.string()], [1, `${name}.a`, "1"]);
    const last = await jsm.streams.getMessage(name, { last_by_subj: `${name}.h` });
    assert.deepEqual([last.seq, last.string(), last.header.values("Color")], [6, "six", ["red", "blue"]]);
    assert.equal((await jsm.streams.getMessage(name, { last_by_subj: `${name}.*` })).seq, 6);

    // The request that the client has no method for: the next of a subject from a sequence on.
    const ask = async (body) => (await nc.request(`$JS.API.STREAM.MSG.GET.${name}`, JSON.stringify(body), patiently)).json();
    assert.equal((await ask({ next_by_subj: `${name}.b` })).message.seq, 2);
    assert.equal((await ask({ seq: 3, next_by_subj: `${name}.b` })).message.seq, 5);
    assert.equal((await ask({ seq: 6, next_by_subj: `${name}.b` })).error.err_code, 10037);
    assert.equal((await ask({ seq: 3, last_by_subj: `${name}.b` })).error.err_code, 10003);

    assert.equal(await jsm.streams.deleteMessage(name, 2), true);
    assert.equal(await jsm.streams.getMessage(name, { seq: 2 }), null);
    await refused(jsm.streams.deleteMessage(name, 2), 10043, "sequence 2 not found");
    await refused(jsm.streams.deleteMessage(name, 99), 10057, "stream store EOF");
    assert.equal(await jsm.streams.getMessage(name, { last_by_subj: `${name}.none` }), null);
  },

  async purges({ js, jsm }) {
    const purge = async (options, count, expected) => {
      const name = await stream({ js, jsm }, 10);
      const settings = typeof options === "function" ? options(name) : options;
      assert.deepEqual([(await jsm.streams.purge(name, settings)).purged, ...await stored(jsm, name)], [count, ...expected], JSON.stringify(settings));
      await fill(js, name, 11, 11);
      assert.equal((await stored(jsm, name))[2], 11);
      return name;
    };
    await purge(undefined, 10, [0, 11, 10]);
    await purge({ seq: 4 }, 3, [7, 4, 10]);
    await purge({ keep: 2 }, 8, [2, 9, 10]);
    await purge((name) => ({ filter: `${name}.a` }), 4, [6, 2, 10]);
    await purge((name) => ({ filter: `${name}.a`, seq: 5 }), 2, [8, 2, 10]);
    const name = await purge((own) => ({ filter: `${own}.a`, keep: 1 }), 3, [7, 2, 10]);
    assert.equal((await jsm.streams.getMessage(name, { last_by_subj: `${name}.a` })).seq, 10);
    await purge((own) => ({ filter: `${own}.none` }), 0, [10, 1, 10]);
  },

  async purge_and_delete_can_be_denied({ js, jsm }) {
    const name = await stream({ js, jsm }, 2, { deny_purge: true, deny_delete: true });
    await refused(jsm.streams.purge(name), 10110, "stream purge not permitted");
    await refused(jsm.streams.deleteMessage(name, 1), 10057, "message delete not permitted");
    await refused(jsm.streams.update(name, { deny_purge: false }), 10052, "stream configuration update can not cancel deny purge");
  },

  async limits_discard_the_oldest({ js, jsm }) {
    const byCount = await stream({ js, jsm }, 10, { max_msgs: 3 });
    assert.deepEqual(await stored(jsm, byCount), [3, 8, 10]);
    const bySubject = await stream({ js, jsm }, 12, { max_msgs_per_subject: 2 });
    assert.deepEqual(await stored(jsm, bySubject), [6, 7, 12]);
    const byBytes = await stream({ js, jsm }, 0, { max_bytes: 5000 });
    for (const i of range(1, 10)) assert.equal((await js.publish(`${byBytes}.a`, "x".repeat(1000))).seq, i);
    const [count, , last] = await stored(jsm, byBytes);
    assert.deepEqual([count, last], [4, 10]);
    const byAge = await stream({ js, jsm }, 3, { max_age: milliseconds(300) });
    await until(async () => (await stored(jsm, byAge))[0] === 0, "their age");
    assert.deepEqual(await stored(jsm, byAge), [0, 4, 3]);
  },

  async limits_refuse_the_newest({ js, jsm }) {
    const discard = DiscardPolicy.New;
    const byCount = await stream({ js, jsm }, 3, { max_msgs: 3, discard });
    await refused(js.publish(`${byCount}.a`, "x"), 10077, "maximum messages exceeded");
    await jsm.streams.deleteMessage(byCount, 1);
    assert.equal((await js.publish(`${byCount}.a`, "x")).seq, 4);
    const byBytes = await stream({ js, jsm }, 0, { max_bytes: 2000, discard });
    await js.publish(`${byBytes}.a`, "x".repeat(1500));
    await refused(js.publish(`${byBytes}.a`, "x".repeat(1500)), 10077, "maximum bytes exceeded");
    const bySubject = await stream({ js, jsm }, 3, { max_msgs_per_subject: 1, discard, discard_new_per_subject: true });
    await refused(js.publish(`${bySubject}.a`, "x"), 10077, "maximum messages per subject exceeded");
    assert.equal((await js.publish(`${bySubject}.d`, "x")).seq, 4);

    // Without that a new one takes the place of the old one, as in a key-value bucket.
    const replacing = await stream({ js, jsm }, 6, { max_msgs_per_subject: 1, max_msgs: 3, discard });
    assert.deepEqual(await stored(jsm, replacing), [3, 4, 6]);
    await refused(js.publish(`${replacing}.d`, "x"), 10077, "maximum messages exceeded");
    const bySize = await stream({ js, jsm }, 0, { max_msg_size: 10 });
    await refused(js.publish(`${bySize}.a`, "x".repeat(11)), 10054, "message size exceeds maximum allowed");
  },

  async sealed_for_ever({ js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    assert.equal((await jsm.streams.update(name, { sealed: true })).config.sealed, true);
    await refused(js.publish(`${name}.a`, "x"), 10109, "invalid operation on sealed stream");
    await refused(jsm.streams.purge(name), 10109, "invalid operation on sealed stream");
    await refused(jsm.streams.deleteMessage(name, 1), 10109, "invalid operation on sealed stream");
    await refused(jsm.streams.update(name, { sealed: false }), 10052, "stream configuration update can not unseal a sealed stream");
    const reader = await js.consumers.get(name);
    assert.deepEqual(texts(await take(await reader.fetch({ max_messages: 3 }))), ["1", "2", "3"]);
  },

  async begins_at_another_sequence({ js, jsm }) {
    const name = unique("S");
    const { state } = await jsm.streams.add({ name, subjects: [`${name}.>`], first_seq: 1000 });
    assert.deepEqual([state.first_seq, state.last_seq], [1000, 999]);
    assert.equal((await js.publish(`${name}.a`, "x")).seq, 1000);
    assert.deepEqual(await stored(jsm, name), [1, 1000, 1000]);
  },

  async in_memory({ js, jsm }) {
    const name = await stream({ js, jsm }, 3, { storage: StorageType.Memory });
    const info = await jsm.streams.info(name);
    assert.deepEqual([info.config.storage, info.state.messages], ["memory", 3]);
  },

  async direct_get({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 9, { allow_direct: true });
    const get = async (query) => {
      const message = await jsm.direct.getMessage(name, query);
      return message && [message.seq, message.subject, message.string()];
    };
    assert.deepEqual(await get({ seq: 2 }), [2, `${name}.b`, "2"]);
    assert.deepEqual(await get({ last_by_subj: `${name}.a` }), [7, `${name}.a`, "7"]);
    assert.deepEqual(await get({ last_by_subj: `${name}.*` }), [9, `${name}.c`, "9"]);
    assert.deepEqual(await get({ next_by_subj: `${name}.b` }), [2, `${name}.b`, "2"]);
    assert.deepEqual(await get({ seq: 3, next_by_subj: `${name}.b` }), [5, `${name}.b`, "5"]);
    assert.equal(await get({ seq: 99 }), null);
    assert.equal(await get({ last_by_subj: `${name}.none` }), null);
    const raw = await nc.request(`$JS.API.DIRECT.GET.${name}.${name}.c`, "", patiently);
    assert.deepEqual([raw.headers.get("Nats-Stream"), raw.headers.get("Nats-Sequence"), raw.string()], [name, "9", "9"]);
    const closed = await stream({ js, jsm }, 1);
    await assert.rejects(jsm.direct.getMessage(closed, { seq: 1 }), /no.responders|503/i);
  },

  async purge_behind_the_end({ js, jsm }) {
    const name = await stream({ js, jsm }, 10);
    assert.equal((await jsm.streams.purge(name, { seq: 101 })).purged, 10);
    assert.deepEqual(await stored(jsm, name), [0, 101, 100]);
    assert.equal((await js.publish(`${name}.a`, "x")).seq, 101);
    assert.equal((await jsm.streams.purge(name, { seq: 5_000_000_000 })).purged, 1);
    assert.equal((await js.publish(`${name}.a`, "y")).seq, 5_000_000_000);
    assert.deepEqual(texts(await take(await (await js.consumers.get(name)).fetch({ max_messages: 1 }))), ["y"]);
  },

  async mirror_is_as_direct_as_its_origin({ js, jsm }) {
    for (const allow_direct of [true, false]) {
      const name = await stream({ js, jsm }, 0, { allow_direct });
      const { config } = await jsm.streams.add({ name: unique("M"), mirror: { name }, mirror_direct: !allow_direct });
      assert.equal(config.mirror_direct, allow_direct);
    }
  },

  async wrong_subjects_of_origins({ js, jsm }) {
    const name = await stream({ js, jsm });
    const add = (settings) => jsm.streams.add({ name: unique("M"), ...settings });
    const transformed = (src, dest) => ({ name, subject_transforms: [{ src, dest }] });
    await refused(add({ mirror: { name, filter_subject: "a..b" } }), 10049, "subject filter 'a..b' for the mirror invalid subject");
    await refused(add({ sources: [{ name, filter_subject: "a..b" }] }), 10049, "subject filter 'a..b' for the source: invalid subject");
    await refused(add({ mirror: transformed("a.>", "b") }), 10154, "mirror transform: invalid subject");
    await refused(add({ sources: [transformed("a.>", "b")] }), 10146, "source transform: invalid subject");
    await refused(add({ sources: [transformed("a", "b..c")] }), 10146, "source transform: invalid mapping destination: invalid transform");
  },

  async answers_of_the_server_are_stored({ nc, js, jsm }) {
    const [name, answers] = [await stream({ js, jsm }, 1), await stream({ js, jsm })];
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: "none" });
    const answer = async (seq, subject, body) => {
      nc.publish(subject, body, { reply: `${answers}.${seq}` });
      await until(async () => (await stored(jsm, answers))[2] === seq, `the answer to ${subject}`);
      return await jsm.streams.getMessage(answers, { seq });
    };
    assert.equal((await answer(1, `$JS.API.STREAM.INFO.${name}`, "")).json().config.name, name);
    assert.equal((await answer(2, `${name}.a`, "2")).json().seq, 2);
    const pulled = await answer(3, `$JS.API.CONSUMER.MSG.NEXT.${name}.c`, "1");
    assert.deepEqual([pulled.subject, pulled.string()], [`${name}.a`, "1"]);

    // The answer to a publish is stored in the same stream, and has no answer of its own.
    assert.equal((await answer(5, `${answers}.a`, "4")).json().seq, 4);
  },
});
