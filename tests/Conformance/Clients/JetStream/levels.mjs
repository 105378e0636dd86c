// The level of the API, its guards, and the changes to streams from nats-server 2.11 to 2.14.
import assert from "node:assert/strict";
import { unique } from "../support.mjs";
import { AckPolicy, ask, check, fill, refused, sequences, stream, take, until, withHeaders } from "./shared.mjs";

const messageCount = async (jsm, name) => (await jsm.streams.info(name)).state.messages;

await check({
  async level({ nc, js, jsm }) {
    assert.deepEqual([nc.info.version, nc.info.api_lvl, (await jsm.getAccountInfo()).api.level], ["2.14.5", 4, 4]);
    const name = await stream({ js, jsm }, 0, { allow_msg_ttl: true });
    const { config } = await jsm.streams.info(name);
    assert.deepEqual(config.metadata, { "_nats.req.level": "1", "_nats.ver": "2.14.5", "_nats.level": "4" });
    assert.deepEqual((await jsm.streams.add(config)).config.metadata, config.metadata);

    const required = (level) => ask(nc, `STREAM.INFO.${name}`, {}, withHeaders({ "Nats-Required-Api-Level": level }));
    assert.equal((await required("4")).error, undefined);
    assert.deepEqual((await required("5")).error, { code: 412, err_code: 10185, description: "JetStream minimum api level required" });
  },

  async strict_and_pedantic({ nc }) {
    const name = unique("S");
    const create = async (more) => (await ask(nc, `STREAM.CREATE.${name}`, { name, ...more })).error;
    assert.deepEqual(await create({ max_agee: 5 }), { code: 400, err_code: 10025, description: 'invalid JSON: json: unknown field "max_agee"' });
    assert.equal((await create({ max_msgs: -5, pedantic: true })).err_code, 10157);
    assert.equal(await create({ max_msgs: -5 }), undefined);
  },

  async features_stay_on({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_ttl: true, allow_msg_schedules: true });
    await refused(jsm.streams.update(name, { allow_msg_ttl: false }), 10052, "message TTL status can not be disabled");
    await refused(jsm.streams.update(name, { allow_msg_schedules: false }), 10052, "message schedules can not be disabled");
    assert.equal((await jsm.streams.update(name, { max_consumers: 3 })).config.max_consumers, 3);
  },

  async direct_get_of_many({ js, jsm }) {
    const name = await stream({ js, jsm }, 3000, { allow_direct: true });
    await jsm.streams.deleteMessage(name, 5);
    const batch = async (options) => sequences(await take(await jsm.direct.getBatch(name, options)));
    assert.deepEqual(await batch({ seq: 3, batch: 4 }), [3, 4, 6, 7]);
    assert.deepEqual(await batch({ seq: 1, batch: 3, next_by_subj: `${name}.b` }), [2, 8, 11]);
    assert.equal((await batch({ seq: 1, batch: 5000 })).length, 2999);
    assert.deepEqual(await batch({ start_time: new Date(0), batch: 2 }), [1, 2]);

    const newest = async (options) => sequences(await take(await jsm.direct.getLastMessagesFor(name, { multi_last: [`${name}.*`], ...options })));
    assert.deepEqual(await newest({}), [2998, 2999, 3000]);
    assert.deepEqual(await newest({ up_to_seq: 6 }), [2, 4, 6]);
  },

  async counters({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_counter: true });
    const add = (key, increment, payload = "") => js.publish(`${name}.${key}`, payload, withHeaders({ "Nats-Incr": increment }));
    const acks = await Promise.all(["+1", "100", "-3"].map((increment) => add("a", increment)));
    assert.deepEqual(acks.map((ack) => ack.val), ["1", "101", "98"]);
    assert.equal((await add("b", "123456789012345678901234567890")).val, "123456789012345678901234567890");
    assert.deepEqual((await jsm.streams.getMessage(name, { last_by_subj: `${name}.a` })).json(), { val: "98" });
    await refused(js.publish(`${name}.a`), 10169, "message counter increment is missing");
    await refused(add("a", "1.5"), 10171, "message counter increment is invalid");
    await refused(add("a", "1", "x"), 10170, "message counter has payload");
    await refused(js.publish(`${await stream({ js, jsm })}.a`, "", withHeaders({ "Nats-Incr": "1" })), 10168, "message counters is disabled");
  },

  async counters_of_sources_are_summed({ js, jsm }) {
    const counter = () => stream({ js, jsm }, 0, { allow_msg_counter: true });
    const [east, west, sum] = [await counter(), await counter(), unique("S")];
    const sources = [east, west].map((name) => ({ name, subject_transforms: [{ src: `${name}.>`, dest: `${sum}.>` }] }));
    await jsm.streams.add({ name: sum, allow_msg_counter: true, sources });
    for (const [name, increment] of [[east, "5"], [west, "7"], [east, "-1"]]) await js.publish(`${name}.a`, "", withHeaders({ "Nats-Incr": increment }));
    await until(async () => (await messageCount(jsm, sum)) === 3, "the copies");
    assert.deepEqual((await jsm.streams.getMessage(sum, { last_by_subj: `${sum}.a` })).json(), { val: "11" });
  },

  async promoted_mirror({ nc, js, jsm }) {
    const [origin, name] = [await stream({ js, jsm }, 5), unique("S")];
    const { config: { mirror, ...config } } = await jsm.streams.add({ name, mirror: { name: origin } });
    await until(async () => (await messageCount(jsm, name)) === 5, "the copies");
    assert.equal((await ask(nc, `STREAM.UPDATE.${name}`, { ...config, subjects: [`${name}.>`] })).error, undefined);
    await fill(js, origin, 6, 8);
    assert.equal((await js.publish(`${name}.a`, "own")).seq, 6);
    assert.equal(await messageCount(jsm, name), 6);
  },

  async source_of_a_work_queue({ js, jsm }) {
    const [queue, name, inbox] = [await stream({ js, jsm }, 50, { retention: "workqueue" }), unique("S"), unique("deliver")];
    await jsm.consumers.add(queue, { durable_name: "copy", deliver_subject: inbox, ack_policy: "flow_control" });
    await jsm.streams.add({ name, sources: [{ name: queue, consumer: { name: "copy", deliver_subject: inbox } }] });
    await fill(js, queue, 51, 100);
    await until(async () => (await messageCount(jsm, name)) === 100 && (await messageCount(jsm, queue)) === 0, "the move");
  },

  async subject_functions({ js, jsm }) {
    const name = unique("S");
    await jsm.streams.add({ name, subjects: [`${name}.>`], subject_transform: { src: `${name}.*`, dest: "part.{{partition(4)}}.{{random(1)}}" } });
    await Promise.all([..."abcdefghabcdefgh"].map((key) => js.publish(`${name}.${key}`)));
    const { subjects } = (await jsm.streams.info(name, { subjects_filter: ">" })).state;
    assert.ok(Object.keys(subjects).length > 1);
    assert.ok(Object.entries(subjects).every(([subject, count]) => /^part\.[0-3]\.0$/.test(subject) && count % 2 === 0), JSON.stringify(subjects));
  },

  async trace_of_a_message({ nc, js, jsm }) {
    const [name, destination] = [await stream({ js, jsm }), unique("trace")];
    const [traces, listener] = [nc.subscribe(destination), nc.subscribe(`${name}.*`)];
    nc.publish(`${name}.a`, "probe", { traceDestination: destination, traceOnly: true });
    const { events } = (await take(traces, 1))[0].json();
    assert.deepEqual(events.map((event) => event.type).sort(), ["eg", "in", "js"]);
    assert.equal(events.find((event) => event.type === "js").stream, name);
    assert.deepEqual([listener.getReceived(), await messageCount(jsm, name)], [0, 0]);
  },

  async step_down_without_a_cluster({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit });
    assert.equal((await ask(nc, `STREAM.LEADER.STEPDOWN.${name}`, {})).error.err_code, 10010);
    assert.equal((await ask(nc, `CONSUMER.LEADER.STEPDOWN.${name}.c`, {})).error.err_code, 10010);
  },
});
