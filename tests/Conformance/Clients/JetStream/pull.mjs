// Pull consumers.
import assert from "node:assert/strict";
import { DeliverPolicy } from "@nats-io/jetstream";
import { patiently, range, silence } from "../support.mjs";
import { AckPolicy, check, fill, milliseconds, refused, seconds, sequences, stream, take, texts, until } from "./shared.mjs";

async function consumer({ js, jsm }, name, settings = {}) {
  const { name: own } = await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit, ...settings });
  return await js.consumers.get(name, own);
}

const fetch = async (reader, max_messages, options = {}) => await take(await reader.fetch({ max_messages, expires: 1000, ...options }));

/** Asks as clients do that have no library: what comes back, each as its status or its text. */
async function ask(nc, name, request, count, consumer = "c") {
  const inbox = `_INBOX.${Math.random()}`;
  const subscription = nc.subscribe(inbox);
  nc.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}.${consumer}`, JSON.stringify(request), { reply: inbox });
  const answers = [];
  for await (const message of subscription) {
    answers.push(message.headers?.code ? `${message.headers.code} ${message.headers.description}` : message.string());
    if (answers.length === count) break;
  }
  return answers;
}

await check({
  async fetch_ack_and_info({ js, jsm }) {
    const name = await stream({ js, jsm }, 10);
    const reader = await consumer({ js, jsm }, name);
    const first = await fetch(reader, 4);
    assert.deepEqual([sequences(first), texts(first)], [range(1, 4), range(1, 4).map(String)]);
    const { stream: of, consumer: by, deliveryCount, deliverySequence, pending } = first[3].info;
    assert.deepEqual([of, by, deliveryCount, deliverySequence, pending], [name, "c", 1, 4, 6]);
    assert.ok(Math.abs(first[0].time - Date.now()) < 60_000);
    first[0].ack();
    first[2].ack();
    assert.equal(await first[1].ackAck(), true);
    const info = await reader.info();
    assert.deepEqual(
      [info.delivered.consumer_seq, info.delivered.stream_seq, info.ack_floor.consumer_seq, info.ack_floor.stream_seq, info.num_ack_pending, info.num_pending],
      [4, 4, 3, 3, 1, 6]);
    assert.deepEqual([info.num_redelivered, info.num_waiting, info.stream_name, info.name], [0, 0, name, "c"]);
    assert.deepEqual(sequences(await fetch(reader, 100)), range(5, 10));
  },

  async times_and_samples_of_acks({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    const reader = await consumer({ js, jsm }, name, { sample_freq: "100%" });
    const idle = await reader.info();
    assert.deepEqual([idle.delivered.last_active, idle.ack_floor.last_active], [undefined, undefined]);
    const samples = nc.subscribe(`$JS.EVENT.METRIC.CONSUMER.ACK.${name}.c`);
    const begun = Date.now();
    const [first, second] = await fetch(reader, 2);
    second.term();
    await first.ackAck();
    const [sample] = (await take(samples, 1)).map((message) => message.json());
    assert.deepEqual(
      [sample.type, sample.stream, sample.consumer, sample.consumer_seq, sample.stream_seq, sample.deliveries],
      ["io.nats.jetstream.metric.v1.consumer_ack", name, "c", 1, 1, 1]);
    assert.ok(sample.ack_time > 0 && sample.ack_time <= milliseconds(Date.now() - begun + 1), `after ${sample.ack_time} ns`);
    const { delivered, ack_floor } = await reader.info();
    const times = [begun - 1, Date.parse(delivered.last_active), Date.parse(ack_floor.last_active), Date.now() + 1];
    assert.deepEqual(times, times.toSorted((a, b) => a - b));
  },

  async defaults({ js, jsm }) {
    const name = await stream({ js, jsm });
    const { config } = await (await consumer({ js, jsm }, name)).info();
    assert.deepEqual(
      { ...config, metadata: undefined },
      {
        durable_name: "c", name: "c", deliver_policy: "all", ack_policy: "explicit", ack_wait: seconds(30), max_deliver: -1, replay_policy: "instant",
        max_waiting: 512, max_ack_pending: 1000, num_replicas: 0, metadata: undefined,
      });
    const passing = (await jsm.consumers.add(name, { ack_policy: AckPolicy.None })).config;
    assert.deepEqual([passing.inactive_threshold, passing.durable_name], [seconds(5), undefined]);
  },

  async create_update_list_and_delete({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const settings = { durable_name: "d", ack_policy: AckPolicy.Explicit, filter_subject: `${name}.a` };
    await jsm.consumers.add(name, settings);
    await jsm.consumers.add(name, settings);
    await refused(jsm.consumers.add(name, { ...settings, max_deliver: 7 }), 10148, "consumer already exists");
    const updated = await jsm.consumers.update(name, "d", { max_deliver: 7, filter_subject: `${name}.b` });
    assert.deepEqual([updated.config.max_deliver, updated.config.filter_subject, updated.num_pending], [7, `${name}.b`, 0]);
    await refused(jsm.consumers.add(name, { durable_name: "x", ack_policy: AckPolicy.Explicit, opt_start_seq: 3 }), 10094,
      "consumer delivery policy is deliver all, but optional start sequence is also set");
    await jsm.consumers.add(name, { durable_name: "e", ack_policy: AckPolicy.Explicit });
    assert.deepEqual((await take(jsm.consumers.list(name))).map((info) => info.name).sort(), ["d", "e"]);
    assert.equal((await jsm.streams.info(name)).state.consumer_count, 2);
    assert.equal(await jsm.consumers.delete(name, "d"), true);
    await refused(jsm.consumers.info(name, "d"), 10014, "consumer not found");
    await refused(jsm.consumers.delete(name, "d"), 10014, "consumer not found");
    await refused(jsm.consumers.info("no-such-stream", "d"), 10059, "stream not found");
  },

  async other_subjects_after_the_newest({ js, jsm }) {
    const name = await stream({ js, jsm });
    for (const subject of ["a", "b", "b"]) await js.publish(`${name}.${subject}`, subject);
    const reader = await consumer({ js, jsm }, name, { deliver_policy: DeliverPolicy.LastPerSubject, filter_subject: `${name}.a` });
    assert.deepEqual(sequences(await fetch(reader, 1)), [1]);
    await jsm.consumers.update(name, "c", { filter_subject: `${name}.b` });
    await js.publish(`${name}.b`, "b");
    assert.deepEqual(sequences(await fetch(reader, 1)), [4]);
  },

  async other_subject_after_everything_was_read({ js, jsm }) {
    const name = await stream({ js, jsm });
    for (const subject of ["a", "b", "b"]) await js.publish(`${name}.${subject}`, subject);
    const reader = await consumer({ js, jsm }, name, { filter_subject: `${name}.a` });
    assert.deepEqual(sequences(await fetch(reader, 2)), [1]);
    await jsm.consumers.update(name, "c", { filter_subject: `${name}.b` });
    await js.publish(`${name}.b`, "b");
    assert.deepEqual(sequences(await fetch(reader, 1)), [4]);
  },

  async consume_goes_on({ js, jsm }) {
    const name = await stream({ js, jsm }, 300);
    const reader = await consumer({ js, jsm }, name);
    const messages = await reader.consume({ max_messages: 50 });
    const seen = [];
    const reading = (async () => {
      for await (const message of messages) {
        seen.push(message.seq);
        message.ack();
        if (seen.length === 600) break;
      }
    })();
    await until(() => seen.length === 300, "what was there");
    await fill(js, name, 301, 600);
    await reading;
    assert.deepEqual(seen, range(1, 600));
    await until(async () => (await reader.info()).num_ack_pending === 0, "their acks");
  },

  async several_readers_share({ js, jsm }) {
    const name = await stream({ js, jsm }, 200);
    const seen = [[], [], []];
    await consumer({ js, jsm }, name);
    const iterators = await Promise.all(seen.map(async () => await (await js.consumers.get(name, "c")).consume({ max_messages: 10 })));
    iterators.forEach(async (iterator, i) => {
      for await (const message of iterator) {
        seen[i].push(message.seq);
        message.ack();
      }
    });
    await until(() => seen.flat().length === 200, "200 messages");
    assert.deepEqual(seen.flat().sort((a, b) => a - b), range(1, 200));
    assert.ok(seen.every((one) => one.length > 0));
    await Promise.all(iterators.map((iterator) => iterator.close()));
  },

  async next_and_nothing({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const reader = await consumer({ js, jsm }, name);
    assert.equal((await reader.next()).seq, 1);
    assert.equal(await reader.next({ expires: 1000 }), null);
    const next = reader.next({ expires: 20_000 });
    await until(async () => (await reader.info()).num_waiting === 1, "the request");
    await fill(js, name, 2, 2);
    assert.equal((await next).seq, 2);
  },

  async answers_to_requests({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3, { max_msg_size: 1000 });
    const reader = await consumer({ js, jsm }, name, { max_batch: 50, max_expires: seconds(5), max_waiting: 2 });
    assert.deepEqual(await ask(nc, name, { batch: 5, no_wait: true }, 4), ["1", "2", "3", "404 No Messages"]);
    assert.deepEqual(await ask(nc, name, { batch: 5, no_wait: true }, 1), ["404 No Messages"]);
    assert.deepEqual(await ask(nc, name, { batch: 5, expires: milliseconds(50) }, 1), ["408 Request Timeout"]);
    assert.deepEqual(await ask(nc, name, { batch: 51 }, 1), ["409 Exceeded MaxRequestBatch of 50"]);
    assert.deepEqual(await ask(nc, name, { batch: 1, expires: seconds(6) }, 1), ["409 Exceeded MaxRequestExpires of 5s"]);
    assert.deepEqual(await ask(nc, name, { batch: 1, expires: seconds(1), idle_heartbeat: seconds(1) }, 1), ["400 Bad Request - heartbeat value too large"]);
    assert.deepEqual(await ask(nc, name, { batch: 1, expires: seconds(4), idle_heartbeat: milliseconds(200) }, 1), ["100 Idle Heartbeat"]);

    // No wait and a deadline: it waits only while there is nothing at all.
    const waiting = ask(nc, name, { batch: 3, no_wait: true, expires: seconds(4) }, 2);
    await until(async () => (await reader.info()).num_waiting === 1, "the request");
    await fill(js, name, 4, 4);
    assert.deepEqual(await waiting, ["4", "404 No Messages"]);
    assert.deepEqual(await ask(nc, name, { batch: 1 }, 1, "none"), ["503 "]);
  },

  async too_many_requests({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    const reader = await consumer({ js, jsm }, name, { max_waiting: 2 });
    const requests = [1, 2].map(() => ask(nc, name, { batch: 1, expires: seconds(20) }, 1));
    await until(async () => (await reader.info()).num_waiting === 2, "both requests");
    assert.deepEqual(await ask(nc, name, { batch: 1, expires: seconds(20) }, 1), ["409 Exceeded MaxWaiting"]);
    await reader.delete();
    assert.deepEqual(await Promise.all(requests), [["409 Consumer Deleted"], ["409 Consumer Deleted"]]);
  },

  async max_bytes({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    for (const i of range(1, 5)) await js.publish(`${name}.a`, String(i).repeat(1000));
    const reader = await consumer({ js, jsm }, name);
    assert.deepEqual(await ask(nc, name, { batch: 5, max_bytes: 2500, expires: seconds(1) }, 3),
      ["1".repeat(1000), "2".repeat(1000), "409 Message Size Exceeds MaxBytes"]);
    assert.deepEqual(await ask(nc, name, { batch: 5, max_bytes: 100, expires: seconds(1) }, 1), ["409 Message Size Exceeds MaxBytes"]);
    assert.deepEqual(sequences(await fetch(reader, 3)), [3, 4, 5]);
  },

  async nak_term_and_progress({ js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    const reader = await consumer({ js, jsm }, name);
    const [one, two, three] = await fetch(reader, 3);
    one.nak();
    const [again] = await fetch(reader, 1);
    assert.deepEqual([again.seq, again.info.deliveryCount, again.redelivered], [1, 2, true]);
    again.ack();
    const begun = Date.now();
    two.nak(250);
    three.term("no use");
    const [later] = await fetch(reader, 1);
    assert.deepEqual([later.seq, later.info.deliveryCount], [2, 2]);
    assert.ok(Date.now() - begun >= 240, `${Date.now() - begun} ms`);
    await later.ackAck();
    const info = await reader.info();
    assert.deepEqual([info.num_ack_pending, info.num_redelivered, info.delivered.consumer_seq, info.ack_floor.stream_seq], [0, 0, 5, 3]);

    // Whoever says that they are at work keeps it for longer.
    const hasty = await consumer({ js, jsm }, name, { durable_name: "hasty", ack_wait: seconds(1.5) });
    const [busy] = await fetch(hasty, 3);
    await silence(400);
    busy.working();
    assert.deepEqual(sequences(await fetch(hasty, 3, { expires: 5000 })), [2, 3, 1]);
  },

  async late_ack_and_next({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    const reader = await consumer({ js, jsm }, name, { ack_wait: milliseconds(200) });
    const first = await reader.next();
    await silence(400);
    const subscription = nc.subscribe(`next.${name}`, { max: 1 });
    nc.publish(first.msg.reply, '+NXT {"batch":1,"no_wait":true}', { reply: `next.${name}` });
    assert.deepEqual(texts(await take(subscription)), ["2"]);
  },

  async ack_for_a_consumer_that_is_gone({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const [message] = await fetch(await consumer({ js, jsm }, name), 1);
    await jsm.consumers.delete(name, "c");
    await assert.rejects(message.ackAck({ timeout: 20_000 }), /no responders/i);
  },

  async ack_for_a_stream_that_is_gone_or_for_none({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const [message] = await fetch(await consumer({ js, jsm }, name), 1);
    await jsm.streams.delete(name);
    await assert.rejects(message.ackAck({ timeout: 20_000 }), /no responders/i);
    await assert.rejects(nc.request("$JS.ACK.x", "+ACK", { timeout: 20_000 }), /no responders/i);
  },

  async ack_and_next({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    const reader = await consumer({ js, jsm }, name);
    const first = await reader.next();
    const subscription = nc.subscribe(`next.${name}`, { max: 1 });
    first.next(`next.${name}`);
    assert.deepEqual(texts(await take(subscription)), ["2"]);
    assert.deepEqual(await reader.info().then((info) => [info.ack_floor.stream_seq, info.num_ack_pending]), [1, 1]);
  },

  async ack_all({ js, jsm }) {
    const name = await stream({ js, jsm }, 6);
    const reader = await consumer({ js, jsm }, name, { ack_policy: AckPolicy.All });
    const messages = await fetch(reader, 5);
    await messages[3].ackAck();
    assert.deepEqual(await reader.info().then((info) => [info.ack_floor.stream_seq, info.num_ack_pending, info.num_pending]), [4, 1, 1]);
  },

  async max_deliver_and_its_advisory({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    const advisory = take(nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.${name}.c`), 1);
    const reader = await consumer({ js, jsm }, name, { max_deliver: 2, ack_wait: milliseconds(150) });
    assert.deepEqual(sequences(await fetch(reader, 2)), [1, 2]);
    const again = await fetch(reader, 2);
    assert.deepEqual([sequences(again), again.map((message) => message.info.deliveryCount)], [[1, 2], [2, 2]]);
    again[1].ack();
    const pending = await reader.next({ expires: 1000 });
    assert.equal(pending, null);
    const event = (await advisory)[0].json();
    assert.deepEqual([event.type, event.stream, event.consumer, event.stream_seq, event.deliveries],
      ["io.nats.jetstream.advisory.v1.max_deliver", name, "c", 1, 2]);
  },

  async backoff({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const reader = await consumer({ js, jsm }, name, { max_deliver: 4, backoff: [100, 300, 500].map(milliseconds) });
    const times = [];
    for (const _ of range(1, 4)) {
      const message = await reader.next({ expires: 3000 });
      times.push(Date.now());
      assert.equal(message.info.deliveryCount, times.length);
    }
    assert.ok(times[3] - times[0] >= 600, String(times));
  },

  async max_ack_pending({ js, jsm }) {
    const name = await stream({ js, jsm }, 6);
    const reader = await consumer({ js, jsm }, name, { max_ack_pending: 3 });
    const first = await fetch(reader, 6);
    assert.deepEqual(sequences(first), [1, 2, 3]);
    const next = fetch(reader, 2, { expires: 5000 });
    first[1].ack();
    first[0].ack();
    assert.deepEqual(sequences(await next), [4, 5]);
  },

  async deliver_policies({ js, jsm }) {
    const name = await stream({ js, jsm }, 5);
    await silence(20);
    const noon = new Date();
    await silence(20);
    await fill(js, name, 6, 9);
    const starts = {
      all: [{}, range(1, 10)],
      last: [{ deliver_policy: DeliverPolicy.Last }, [9, 10]],
      fresh: [{ deliver_policy: DeliverPolicy.New }, [10]],
      sequence: [{ deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: 4 }, range(4, 10)],
      time: [{ deliver_policy: DeliverPolicy.StartTime, opt_start_time: noon.toISOString() }, range(6, 10)],
      subjects: [{ deliver_policy: DeliverPolicy.LastPerSubject, filter_subject: `${name}.*` }, [7, 8, 9, 10]],
      last_of_a: [{ deliver_policy: DeliverPolicy.Last, filter_subject: `${name}.a` }, [7, 10]],
      filter: [{ filter_subject: `${name}.b` }, [2, 5, 8]],
      filters: [{ filter_subjects: [`${name}.b`, `${name}.c`] }, [2, 3, 5, 6, 8, 9]],
      none: [{ filter_subject: `${name}.none` }, []],
    };
    const readers = {};
    for (const [which, [settings]] of Object.entries(starts)) readers[which] = await consumer({ js, jsm }, name, { durable_name: which, ...settings });
    await fill(js, name, 10, 10);
    await Promise.all(Object.entries(starts).map(async ([which, [, expected]]) => {
      assert.equal((await readers[which].info()).num_pending, expected.length, `${which}: pending`);
      const messages = await fetch(readers[which], 20, { expires: 1000 });
      assert.deepEqual(sequences(messages), expected, which);
      assert.deepEqual(messages.map((message) => message.info.pending), expected.map((_, i) => expected.length - 1 - i), `${which}: pending`);
    }));
  },

  async headers_only({ js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const reader = await consumer({ js, jsm }, name, { headers_only: true });
    const message = await reader.next();
    assert.deepEqual([message.data.length, message.headers.get("Nats-Msg-Size")], [0, "1"]);
  },

  async ordered({ js, jsm }) {
    const name = await stream({ js, jsm }, 500);
    const reader = await js.consumers.get(name, { filter_subjects: [`${name}.a`, `${name}.b`] });
    const messages = [];
    for await (const message of await reader.consume()) {
      messages.push(message.seq);
      if (message.info.pending === 0) break;
    }
    assert.deepEqual(messages, range(1, 500).filter((i) => i % 3 !== 0));
    const late = await js.consumers.get(name, { deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: 499 });
    assert.deepEqual(sequences(await take(await late.fetch({ max_messages: 2 }))), [499, 500]);
  },

  async unused_ones_go({ js, jsm }) {
    const name = await stream({ js, jsm });
    await jsm.consumers.add(name, { name: "brief", ack_policy: AckPolicy.None, inactive_threshold: milliseconds(300) });
    await until(async () => (await jsm.streams.info(name)).state.consumer_count === 0, "its end");
  },

  async work_queue({ js, jsm }) {
    const name = await stream({ js, jsm }, 6, { retention: "workqueue" });
    const reader = await consumer({ js, jsm }, name, { filter_subject: `${name}.a` });
    await refused(jsm.consumers.add(name, { durable_name: "d", ack_policy: AckPolicy.Explicit, filter_subject: `${name}.*` }), 10100,
      "filtered consumer not unique on workqueue stream");
    for (const message of await fetch(reader, 2)) await message.ackAck();
    const gone = async () => (await jsm.streams.info(name, { subjects_filter: ">" })).state.subjects;
    await until(async () => !(`${name}.a` in (await gone())), "what was worked off");
    assert.deepEqual(await gone(), { [`${name}.b`]: 2, [`${name}.c`]: 2 });
  },

  async work_queue_with_a_copy({ js, jsm }) {
    const name = await stream({ js, jsm }, 3, { retention: "workqueue" });
    const reader = await consumer({ js, jsm }, name);
    await jsm.streams.add({ name: `${name}-copy`, mirror: { name } });
    const count = async (of) => (await jsm.streams.info(of)).state.messages;
    await until(async () => (await count(`${name}-copy`)) === 3, "the copy");
    assert.equal(await count(name), 3);
    for (const message of await fetch(reader, 3)) await message.ackAck();
    await until(async () => (await count(name)) === 0, "what both have");
    assert.equal(await count(`${name}-copy`), 3);
  },

  async kept_for_those_who_are_interested({ js, jsm }) {
    const name = await stream({ js, jsm }, 2, { retention: "interest" });
    assert.deepEqual((await jsm.streams.info(name)).state.messages, 0);
    const readers = [await consumer({ js, jsm }, name), await consumer({ js, jsm }, name, { durable_name: "d", filter_subject: `${name}.a` })];
    await fill(js, name, 3, 5);
    const count = async () => (await jsm.streams.info(name)).state.messages;
    for (const message of await fetch(readers[0], 3)) await message.ackAck();
    await until(async () => (await count()) === 1, "what one has read");
    await (await readers[1].next()).ackAck();
    await until(async () => (await count()) === 0, "what both have read");
  },

  async messages_that_go_while_they_are_out({ js, jsm }) {
    const name = await stream({ js, jsm }, 6);
    const reader = await consumer({ js, jsm }, name);
    const held = await fetch(reader, 3);
    await jsm.streams.deleteMessage(name, 2);
    await jsm.streams.deleteMessage(name, 4);
    assert.deepEqual(sequences(await fetch(reader, 2)), [5, 6]);
    held.forEach((message) => message.nak());
    assert.deepEqual(sequences(await fetch(reader, 2, { expires: 5000 })), [1, 3]);
    await jsm.streams.purge(name);
    await until(async () => (await reader.info()).num_ack_pending === 0, "nothing pending");
    await fill(js, name, 7, 7);
    assert.equal((await reader.next()).seq, 7);
  },

  async reply_subject_counts_for_max_bytes({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    await consumer({ js, jsm }, name);
    // Subject and payload have 17 bytes, the reply subject 52.
    assert.deepEqual(await ask(nc, name, { batch: 3, max_bytes: 100, expires: seconds(1) }, 2), ["1", "409 Message Size Exceeds MaxBytes"]);
  },

  async full_batch_with_bytes_left_is_completed({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    await consumer({ js, jsm }, name);
    assert.deepEqual(await ask(nc, name, { batch: 2, max_bytes: 100_000, expires: seconds(20) }, 3), ["1", "2", "409 Batch Completed"]);
  },

  async stream_is_deleted_under_a_request({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    const reader = await consumer({ js, jsm }, name);
    const request = ask(nc, name, { batch: 1, expires: seconds(20) }, 1);
    await until(async () => (await reader.info()).num_waiting === 1, "the request");
    await jsm.streams.delete(name);
    assert.deepEqual(await request, ["409 Consumer Deleted"]);
  },

  async ack_for_a_consumer_without_acks({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const [message] = await fetch(await consumer({ js, jsm }, name, { ack_policy: AckPolicy.None }), 1);
    await assert.rejects(nc.request(message.msg.reply, "+ACK", patiently), /no responders/i);
  },

  async floor_of_acks_begins_before_the_start({ js, jsm }) {
    const name = await stream({ js, jsm }, 6);
    const reader = await consumer({ js, jsm }, name, { deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: 5 });
    const floors = [(await reader.info()).ack_floor.stream_seq];
    const [first] = await fetch(reader, 2);
    floors.push((await reader.info()).ack_floor.stream_seq);
    await first.ackAck();
    assert.deepEqual([...floors, (await reader.info()).ack_floor.stream_seq], [4, 4, 5]);
  },

  async work_queue_has_room_after_an_ack({ js, jsm }) {
    const name = await stream({ js, jsm }, 0, { retention: "workqueue" });
    const reader = await consumer({ js, jsm }, name);
    for (const i of range(1, 20)) {
      await js.publish(`${name}.a`, `${i}`);
      await (await reader.next()).ackAck();
      assert.equal((await jsm.streams.info(name)).state.messages, 0);
    }
  },
});
