// Messages that go or come by time: TTLs and markers (nats-server 2.11), schedules (2.12 and 2.14).
import assert from "node:assert/strict";
import { Kvm } from "@nats-io/kv";
import stan from "node-nats-streaming";
import { close, publish, subscribe } from "../stan.mjs";
import { once, timeLimit, unique } from "../support.mjs";
import { check, refused, seconds, stream, take, texts, until, withHeaders } from "./shared.mjs";

const subjectsOf = async (jsm, name) => Object.keys((await jsm.streams.info(name, { subjects_filter: ">" })).state.subjects ?? {}).sort();
const readAll = async (js, name, subject) => (await js.consumers.get(name, { filter_subjects: [subject] })).consume();
const inSeconds = (count) => new Date(Date.now() + count * 1000);

await check({
  async messages_end_with_their_ttl({ js, jsm }) {
    const name = await stream({ js, jsm });
    await refused(js.publish(`${name}.a`, "x", { ttl: "1s" }), 10166, "per-message TTL is disabled");
    await jsm.streams.update(name, { allow_msg_ttl: true });
    for (const ttl of ["0", "500ms", "soon"]) await refused(js.publish(`${name}.a`, "x", { ttl }), 10165, "invalid per-message TTL");

    await js.publish(`${name}.long`, "x", { ttl: "1h" });
    const begun = Date.now();
    await Promise.all([js.publish(`${name}.short`, "x", { ttl: "1" }), js.publish(`${name}.plain`, "x")]);
    await until(async () => (await subjectsOf(jsm, name)).length === 2, "the expiry");
    assert.ok(Date.now() - begun >= 1000);
    assert.deepEqual(await subjectsOf(jsm, name), [`${name}.long`, `${name}.plain`]);
  },

  async get_finds_no_message_whose_life_has_just_ended({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_ttl: true });
    // The leader removes messages a few times a second, so most of these lives end between two of its turns.
    await Promise.all([1000, 1025, 1050, 1075].map(async (life) => {
      const { seq } = await js.publish(`${name}.a`, "x", { ttl: `${life}ms` });
      const end = Date.now() + life + 1;
      await until(() => Date.now() > end, "the end of its life");
      assert.equal(await jsm.streams.getMessage(name, { seq }), null);
    }));
  },

  async never_outlives_the_age_limit({ js, jsm }) {
    const name = await stream({ js, jsm }, 2, { allow_msg_ttl: true, max_age: seconds(1) });
    await js.publish(`${name}.kept`, "x", { ttl: "never" });
    await js.publish(`${name}.a`, "x");
    await until(async () => (await jsm.streams.info(name)).state.messages === 1, "the expiry");
    assert.deepEqual(await subjectsOf(jsm, name), [`${name}.kept`]);
  },

  async key_with_a_life_of_its_own({ js, jsm }) {
    const name = unique("B");
    const bucket = await new Kvm(js).create(name, { markerTTL: 1000 });
    const changes = await bucket.watch();
    await bucket.create("key", "value", "1s");
    assert.deepEqual((await take(changes, 2)).map((change) => change.operation), ["PUT", "PURGE"]);
    await until(async () => (await jsm.streams.info(`KV_${name}`)).state.messages === 0, "the end of the marker");
    assert.equal(await bucket.create("key", "again"), 3);
  },

  async schedule_for_one_time({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_schedules: true, allow_msg_ttl: true });
    const at = inSeconds(2);
    at.setMilliseconds(0);
    await js.publish(`${name}.plan`, "later", { ...withHeaders({ Kind: "reminder" }), schedule: { specification: at, target: `${name}.due`, ttl: "1h" } });
    const [copy] = await take(await readAll(js, name, `${name}.due`), 1);
    assert.ok(Date.now() >= at.getTime());
    assert.deepEqual(
      [copy.string(), ...["Kind", "Nats-Scheduler", "Nats-Schedule-Next", "Nats-TTL", "Nats-Schedule"].map((header) => copy.headers.get(header))],
      ["later", "reminder", `${name}.plan`, "purge", "1h", ""]);
    await until(async () => (await subjectsOf(jsm, name)).join() === `${name}.due`, "the end of the schedule");
  },

  async schedule_that_repeats_until_it_is_cancelled({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_schedules: true });
    await js.publish(`${name}.sensor`, "21");
    const schedule = { specification: { cron: "* * * * * *" }, timezone: "Europe/Berlin", target: `${name}.sample`, source: `${name}.sensor` };
    await js.publish(`${name}.plan`, "", { schedule });
    const copies = await take(await readAll(js, name, `${name}.sample`), 2);
    assert.deepEqual(texts(copies), ["21", "21"]);
    assert.ok(copies[0].headers.get("Nats-Schedule-Next") < copies[1].headers.get("Nats-Schedule-Next"));
    await js.publish(`${name}.log`, "stopped", { cancelSchedule: { scheduleSubject: `${name}.plan` } });
    assert.deepEqual(await subjectsOf(jsm, name), [`${name}.log`, `${name}.sample`, `${name}.sensor`]);
  },

  async later_schedule_replaces_the_earlier({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_schedules: true });
    await js.publish(`${name}.plan`, "first", { schedule: { specification: inSeconds(3600), target: `${name}.due` } });
    await js.publish(`${name}.plan`, "second", { schedule: { specification: inSeconds(-3600), target: `${name}.due` } });
    await until(async () => (await subjectsOf(jsm, name)).join() === `${name}.due`, "the copy");
    assert.equal((await jsm.streams.getMessage(name, { last_by_subj: `${name}.due` })).string(), "second");
  },

  async wrong_schedules({ js, jsm }) {
    const [name, plain] = [await stream({ js, jsm }, 0, { allow_msg_schedules: true }), await stream({ js, jsm })];
    const plan = (pattern, target, more = {}, into = name) =>
      js.publish(`${into}.plan`, "", withHeaders({ "Nats-Schedule": pattern, "Nats-Schedule-Target": target, ...more }));
    await refused(plan("@hourly", `${plain}.due`, {}, plain), 10188, "message schedules is disabled");
    for (const pattern of ["* * * * *", "@every 10ms", "@at noon"]) await refused(plan(pattern, `${name}.due`), 10189, "message schedules pattern is invalid");
    for (const target of ["elsewhere", `${name}.*`, `${name}.plan`]) await refused(plan("@hourly", target), 10190, "message schedules target is invalid");
    await refused(plan("@hourly", `${name}.due`, { "Nats-Schedule-Time-Zone": "Mars/Olympus" }), 10223, "message schedules time zone is invalid");
  },

  async streaming_client_delays_single_messages({ nc, jsm }) {
    const client = stan.connect("test-cluster", unique("node"), { url: `nats://${nc.getServer()}`, connectTimeout: timeLimit });
    await once(client, "connect");
    const channel = unique("delayed");
    await assert.rejects(publish(client, `${unique("plain")}/1s`, "refused"), /allow_msg_schedules/);
    await jsm.streams.add({ name: channel, subjects: [channel], allow_msg_schedules: true, metadata: { "bayou.stan": "on" } });
    await publish(client, channel, "first");
    const { messages } = await subscribe(client, channel, (options) => options.setDeliverAllAvailable());
    const begun = Date.now();
    await publish(client, `${channel}/2s`, "late");
    await publish(client, `${channel}/${inSeconds(-60).toISOString()}`, "overdue");
    assert.deepEqual((await messages.reach(3)).map((message) => message.getData()).sort(), ["first", "late", "overdue"]);
    assert.ok(Date.now() - begun >= 2000);
    await close(client);
  },

  async mirror_copies_schedules_and_does_not_run_them({ js, jsm }) {
    const [name, mirror] = [await stream({ js, jsm }, 0, { allow_msg_schedules: true, allow_msg_ttl: true }), unique("S")];
    await js.publish(`${name}.plan`, "x", { ttl: "1h", schedule: { specification: inSeconds(3600), target: `${name}.due` } });
    await jsm.streams.add({ name: mirror, mirror: { name } });
    await until(async () => (await jsm.streams.info(mirror)).state.messages === 1, "the copy");
    assert.equal((await jsm.streams.getMessage(mirror, { seq: 1 })).header.get("Nats-TTL"), "1h");
  },
});
