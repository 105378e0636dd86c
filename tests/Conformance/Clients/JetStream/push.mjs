// Push consumers.
import assert from "node:assert/strict";
import { DeliverPolicy } from "@nats-io/jetstream";
import { patiently, range, unique } from "../support.mjs";
import { AckPolicy, check, fill, milliseconds, refused, seconds, sequences, stream, take, texts, until } from "./shared.mjs";

async function consumer({ js, jsm }, name, settings = {}) {
  const deliver_subject = unique("to");
  await jsm.consumers.add(name, { durable_name: "p", ack_policy: AckPolicy.Explicit, deliver_subject, ...settings });
  return { subject: deliver_subject, reader: await js.consumers.getPushConsumer(name, settings.durable_name ?? "p") };
}

// On a busy machine a heartbeat can be due before the first messages are read.
async function* withoutEarlyHeartbeats(subscription, count) {
  for await (const message of subscription) {
    if (message.headers?.code !== 100) count--;
    else if (count > 0) continue;
    yield message;
  }
}

await check({
  async durable({ js, jsm }) {
    const name = await stream({ js, jsm }, 5);
    const { reader } = await consumer({ js, jsm }, name);
    assert.ok(!(await reader.info()).push_bound);
    const first = await reader.consume();
    const messages = await take(first, 5);
    assert.deepEqual([sequences(messages), texts(messages)], [range(1, 5), range(1, 5).map(String)]);
    messages.slice(0, 4).forEach((message) => message.ack());
    await messages[4].ackAck();
    await first.close();
    await fill(js, name, 6, 8);
    const second = await (await js.consumers.getPushConsumer(name, "p")).consume();
    assert.deepEqual(sequences(await take(second, 3)), [6, 7, 8]);
    await second.close();
  },

  async replay_as_it_was({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    await new Promise((resolve) => setTimeout(resolve, 300));
    await fill(js, name, 2, 2);
    const [first, second] = await Promise.all([1, 2].map(async (seq) => (await jsm.streams.getMessage(name, { seq })).time.getTime()));
    const { reader } = await consumer({ js, jsm }, name, { replay_policy: "original" });
    const begun = Date.now();
    const messages = await reader.consume();
    assert.deepEqual(sequences(await take(messages, 2)), [1, 2]);
    assert.ok(Date.now() - begun >= second - first - 1, `after ${Date.now() - begun} of ${second - first} ms`);
    await messages.close();
  },

  async no_faster_than_it_wants({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { max_msg_size: 1000 });
    for (let i = 0; i < 5; i++) await js.publish(`${name}.a`, new Uint8Array(900));
    const { reader } = await consumer({ js, jsm }, name, { rate_limit_bps: 80_000 });
    const begun = Date.now();
    const messages = await reader.consume();
    assert.deepEqual(sequences(await take(messages, 5)), range(1, 5));
    assert.ok(Date.now() - begun >= 350, `after ${Date.now() - begun} ms`);
    await messages.close();
  },

  async bound_while_somebody_listens({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const { subject, reader } = await consumer({ js, jsm }, name);
    const seen = [];
    const subscription = nc.subscribe(subject, { callback: (_, message) => seen.push(message) });
    await until(() => seen.length === 1, "the message");
    assert.equal((await reader.info()).push_bound, true);
    subscription.unsubscribe();
    await until(async () => !(await reader.info()).push_bound, "that nobody listens");
    await refused(jsm.consumers.add(name, { durable_name: "q", ack_policy: AckPolicy.Explicit, deliver_subject: `${name}.a` }), 10081,
      "consumer deliver subject forms a cycle");
  },

  async one_of_those_who_create_it_has_it({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const subjects = range(1, 10).map(() => unique("to"));
    const subscriptions = subjects.map((subject) => nc.subscribe(subject, { queue: "workers", callback: () => {} }));

    // As clients do that do not say whether the consumer is to be new.
    const create = async (deliver_subject) => {
      const config = { durable_name: "p", ack_policy: AckPolicy.Explicit, deliver_group: "workers", deliver_subject };
      const body = JSON.stringify({ stream_name: name, config });
      const { error, config: made } = (await nc.request(`$JS.API.CONSUMER.DURABLE.CREATE.${name}.p`, body, patiently)).json();
      return error ? `${error.err_code} ${error.description}` : made.deliver_subject;
    };
    const outcomes = await Promise.all(subjects.map(create));
    const [winner, ...others] = outcomes.filter((outcome) => subjects.includes(outcome));
    assert.deepEqual(others, []);
    assert.deepEqual(outcomes.filter((outcome) => outcome !== winner), range(1, 9).map(() => "10013 consumer name already in use"));
    assert.equal((await jsm.consumers.info(name, "p")).config.deliver_subject, winner);

    // The same again is no mistake, and without a listener anybody may have it.
    assert.equal(await create(winner), winner);
    subscriptions[subjects.indexOf(winner)].unsubscribe();
    await until(async () => !(await jsm.consumers.info(name, "p")).push_bound, "that nobody listens");
    assert.equal(await create("elsewhere"), "elsewhere");
  },

  async queue_group({ js, jsm }) {
    const name = await stream({ js, jsm });
    await consumer({ js, jsm }, name, { deliver_group: "workers" });
    const seen = [[], []];
    const members = await Promise.all(seen.map(async () => await (await js.consumers.getPushConsumer(name, "p")).consume()));
    members.forEach(async (member, i) => {
      for await (const message of member) {
        seen[i].push(message.seq);
        message.ack();
      }
    });
    await fill(js, name, 1, 100);
    await until(() => seen.flat().length === 100, "100 messages");
    assert.deepEqual(seen.flat().sort((a, b) => a - b), range(1, 100));
    assert.ok(seen.every((one) => one.length > 0));
    await Promise.all(members.map((member) => member.close()));
  },

  async heartbeats_and_flow_control({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    const { subject } = await consumer({ js, jsm }, name, { idle_heartbeat: seconds(1), flow_control: true });
    const messages = await take(withoutEarlyHeartbeats(nc.subscribe(subject), 3), 5);
    assert.deepEqual(texts(messages.slice(0, 3)), ["1", "2", "3"]);
    const beat = messages[4].headers;
    assert.deepEqual([beat.code, beat.description, beat.get("Nats-Last-Consumer"), beat.get("Nats-Last-Stream")], [100, "Idle Heartbeat", "3", "3"]);
    await refused(jsm.consumers.add(name, { durable_name: "q", ack_policy: AckPolicy.Explicit, deliver_subject: "x", flow_control: true }), 10108,
      "consumer with flow control also needs heartbeats");
  },

  async heartbeats_keep_their_numbers_over_an_update({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    const { subject } = await consumer({ js, jsm }, name, { idle_heartbeat: milliseconds(200) });
    await take(withoutEarlyHeartbeats(nc.subscribe(subject), 3), 3);
    const [{ name: durable }] = await jsm.consumers.list(name).next();
    await jsm.consumers.update(name, durable, { description: "changed" });
    const [{ headers }] = await take(nc.subscribe(subject), 1);
    assert.deepEqual([headers.code, headers.get("Nats-Last-Consumer"), headers.get("Nats-Last-Stream")], [100, "3", "3"]);
  },

  async heartbeat_names_the_flow_control_that_was_not_answered({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    for (let i = 0; i < 12; i++) await js.publish(`${name}.a`, new Uint8Array(512 * 1024));
    const { subject } = await consumer({ js, jsm }, name, { idle_heartbeat: milliseconds(200), flow_control: true });
    let question;
    for await (const { headers, reply } of nc.subscribe(subject)) {
      if (headers?.code === 100 && reply) question = reply;
      else if (headers?.code === 100 && question) return assert.equal(headers.get("Nats-Consumer-Stalled"), question);
    }
  },

  async ten_megabytes_with_flow_control({ js, jsm }) {
    const name = await stream({ js, jsm });
    const payload = new Uint8Array(50_000);
    await Promise.all(range(1, 200).map(() => js.publish(`${name}.a`, payload)));
    const { reader } = await consumer({ js, jsm }, name, { ack_policy: AckPolicy.None, idle_heartbeat: seconds(1), flow_control: true });
    const messages = await reader.consume();
    assert.deepEqual(sequences(await take(messages, 200)), range(1, 200));
    await messages.close();
  },

  async not_acknowledged({ js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    const { reader } = await consumer({ js, jsm }, name, { ack_wait: milliseconds(300), max_ack_pending: 1 });
    const messages = await reader.consume();
    const [first, again] = await take(messages, 2);
    assert.deepEqual([first.seq, again.seq, again.redelivered], [1, 1, true]);
  },

  async max_ack_pending({ js, jsm }) {
    const name = await stream({ js, jsm }, 5);
    const { reader } = await consumer({ js, jsm }, name, { max_ack_pending: 2 });
    const seen = [];
    const messages = await reader.consume({ callback: (message) => seen.push(message) });
    await until(() => seen.length === 2, "two messages");
    seen[0].ack();
    await until(() => seen.length === 3, "the third");
    assert.deepEqual(sequences(seen), [1, 2, 3]);
    assert.deepEqual(await reader.info().then((info) => [info.num_ack_pending, info.num_pending]), [2, 2]);
    await messages.close();
  },

  async ordered({ js, jsm }) {
    const name = await stream({ js, jsm }, 1000);
    const reader = await js.consumers.getPushConsumer(name, { filter_subjects: [`${name}.a`, `${name}.c`] });
    const messages = await reader.consume();
    const seen = await take(messages, 667);
    assert.deepEqual(sequences(seen), range(1, 1000).filter((i) => i % 3 !== 2));
    assert.equal(seen.at(-1).info.pending, 0);
  },

  async ordered_begins_anew_when_its_consumer_is_gone({ js, jsm }) {
    const name = await stream({ js, jsm }, 10);
    const reader = await js.consumers.getPushConsumer(name);
    const messages = await reader.consume();
    const seen = [];
    const reading = (async () => {
      for await (const message of messages) {
        seen.push(message.seq);
        if (seen.length === 20) break;
      }
    })();
    await until(() => seen.length === 10, "ten messages");

    // Another one of its name begins in the middle: the client sees the gap and asks for the rest.
    const { config } = await reader.info();
    await jsm.consumers.delete(name, config.name);
    await fill(js, name, 11, 15);
    await jsm.consumers.add(name, { ...config, deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: 14 });
    await fill(js, name, 16, 20);
    await reading;
    assert.deepEqual(seen, range(1, 20));
  },

  async deleted_while_it_is_read({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const { reader } = await consumer({ js, jsm }, name, { idle_heartbeat: milliseconds(500) });
    const messages = await reader.consume();
    await take(messages, 1);
    assert.equal(await reader.delete(), true);
    await refused(reader.info(), 10014, "consumer not found");
  },
});
