// Backups of streams over the API, as `nats stream backup` and `restore` make them.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { patiently, range, unique } from "../support.mjs";
import { AckPolicy, check, milliseconds, refused, sequences, stream, take, texts, until, withHeaders } from "./shared.mjs";

const ask = async (nc, subject, body) => (await nc.request(subject, JSON.stringify(body), { timeout: 30_000 })).json();

/** The answer to the request, and the chunks that come to a client that listens a little after the answer. */
export async function backup(nc, name, settings = {}) {
  const inbox = unique("_INBOX.backup.");
  const deliver_subject = `${inbox}.1`;
  const answers = nc.subscribe(`${inbox}.*`);
  const answer = await ask(nc, `$JS.API.STREAM.SNAPSHOT.${name}`, { deliver_subject, ...settings });
  await new Promise((resolve) => setTimeout(resolve, 100));
  const subscription = nc.subscribe(deliver_subject);
  answers.unsubscribe();
  const chunks = [];
  for await (const message of answer.error ? [] : subscription) {
    if (message.data.length === 0) break;
    chunks.push(message.data);
    message.respond();
  }
  subscription.unsubscribe();
  return { answer, chunks };
}

export async function restore(nc, name, { answer: { config, state }, chunks }) {
  const begun = await ask(nc, `$JS.API.STREAM.RESTORE.${name}`, { config, state });
  if (begun.error) return begun;
  for (const chunk of chunks) assert.equal((await nc.request(begun.deliver_subject, chunk, patiently)).data.length, 0);
  return (await nc.request(begun.deliver_subject, "", { timeout: 30_000 })).json();
}

async function deleteAndRestore({ nc, jsm }, name) {
  const archive = await backup(nc, name);
  await jsm.streams.delete(name);
  const restored = await restore(nc, name, archive);
  assert.equal(restored.error, undefined);
  return restored;
}

await check({
  async sequences_that_no_stream_reaches_are_refused({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    const { answer, chunks } = await backup(nc, name);
    await jsm.streams.delete(name);
    for (const [last_seq, reason] of [[2 ** 63, /is above/], [2 ** 60, /apart/]]) {
      const { error } = await restore(nc, name, { answer: { ...answer, state: { ...answer.state, last_seq } }, chunks });
      assert.match(error.description, reason);
    }
    assert.equal((await restore(nc, name, { answer, chunks })).state.messages, 1);
  },

  async ids_come_back_also_of_messages_that_are_gone({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { max_msgs_per_subject: 1 });
    const publishAll = () => Promise.all([..."abbcd"].map((key, i) => js.publish(`${name}.${key}`, key, { msgID: `id${i}` })));
    await publishAll();
    for (const key of "ad") await jsm.streams.purge(name, { filter: `${name}.${key}` });
    const { state } = await deleteAndRestore({ nc, jsm }, name);
    assert.deepEqual([state.messages, state.num_subjects, state.first_seq, state.last_seq], [2, 2, 3, 5]);
    assert.deepEqual((await publishAll()).map((ack) => [ack.seq, ack.duplicate]), range(1, 5).map((seq) => [seq, true]));
  },

  async emptied_copies_go_on_where_they_were({ nc, js, jsm }) {
    for (const kind of ["sources", "mirror"]) {
      const [origin, name] = [await stream({ js, jsm }, 3), unique("S")];
      await jsm.streams.add({ name, [kind]: kind === "mirror" ? { name: origin } : [{ name: origin }] });
      await until(async () => (await jsm.streams.info(name)).state.messages === 3, "all is copied");
      await jsm.streams.purge(name);
      await deleteAndRestore({ nc, jsm }, name);
      await js.publish(`${origin}.new`, "4");
      await until(async () => await jsm.streams.getMessage(name, { last_by_subj: `${origin}.new` }), "the new message is copied");
      assert.equal((await jsm.streams.info(name)).state.messages, 1, kind);
    }
  },

  async schedules_go_on_at_their_next_times({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 0, { allow_msg_schedules: true });
    await js.publish(`${name}.plan`, "", withHeaders({ "Nats-Schedule": "@every 2s", "Nats-Schedule-Target": `${name}.due` }));
    const copyAfter = async (seq) => {
      let copy;
      await until(async () => (copy = await jsm.streams.getMessage(name, { seq: seq + 1 })), "the schedule fires");
      return copy;
    };
    await copyAfter(1);
    const archive = await backup(nc, name);
    await jsm.streams.delete(name);
    assert.equal((await restore(nc, name, archive)).error, undefined);
    const [before, after] = [await copyAfter(archive.answer.state.last_seq - 1), await copyAfter(archive.answer.state.last_seq)];
    assert.ok(after.time >= new Date(before.header.get("Nats-Schedule-Next")));
  },

  async a_stream_comes_back_as_it_was({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 10, { max_msgs_per_subject: 9 });
    await js.publish(`${name}.a`, "x".repeat(100_000), { msgID: "once" });
    for (const seq of [1, 5, 11]) await jsm.streams.deleteMessage(name, seq);
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit });
    const reader = async () => await js.consumers.get(name, "c");
    for (const message of await take(await (await reader()).fetch({ max_messages: 2 }))) await message.ackAck();
    const before = await jsm.streams.info(name, { deleted_details: true, subjects_filter: ">" });

    const archive = await backup(nc, name, { chunk_size: 4096 });
    assert.equal((await restore(nc, name, archive)).error.err_code, 10130);
    await jsm.streams.delete(name);
    const restored = await restore(nc, name, archive);
    assert.equal(restored.error, undefined);
    const after = await jsm.streams.info(name, { deleted_details: true, subjects_filter: ">" });
    for (const info of [before, after]) delete info.ts, delete info.state.bytes;
    assert.deepEqual(after, before);

    const rest = await take(await (await reader()).fetch({ max_messages: 6, expires: 2000 }));
    assert.deepEqual([sequences(rest), texts(rest)], [[4, 6, 7, 8, 9, 10], ["4", "6", "7", "8", "9", "10"]]);
    assert.equal((await js.publish(`${name}.a`, "new")).seq, 12);
  },

  async restore_is_announced({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 2);
    const archive = await backup(nc, name);
    await jsm.streams.delete(name);
    const events = ["CREATE", "COMPLETE"].map((step) => take(nc.subscribe(`$JS.EVENT.ADVISORY.STREAM.RESTORE_${step}.${name}`), 1));
    await restore(nc, name, archive);
    const [begun, ended] = (await Promise.all(events)).map(([message]) => message.json());
    assert.deepEqual([begun.type, begun.client.id], ["io.nats.jetstream.advisory.v1.restore_create", nc.info.client_id]);
    assert.deepEqual([ended.stream, ended.bytes], [name, Buffer.concat(archive.chunks).length]);
  },

  async what_is_refused({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 1);
    assert.equal((await backup(nc, name, { deliver_subject: "" })).answer.error.err_code, 10015);
    assert.equal((await ask(nc, `$JS.API.STREAM.SNAPSHOT.${name}`, { deliver_subject: "a.*" })).error.err_code, 10015);
    assert.equal((await backup(nc, "no-such-stream")).answer.error.err_code, 10059);
    const archive = await backup(nc, name);
    await jsm.streams.delete(name);
    archive.chunks = [new Uint8Array(100)];
    assert.equal((await restore(nc, name, archive)).error.err_code, 10062);
    await refused(jsm.streams.info(name), 10059, "stream not found");
  },

  async backup_of_a_stream_that_is_deleted_meanwhile_fails({ nc, js, jsm }) {
    // More than the server sends without an answer, and nothing that it can compress.
    const name = await stream({ js, jsm });
    for (let i = 0; i < 24; i++) await js.publish(`${name}.a`, randomBytes(1_000_000));
    const chunks = nc.subscribe(unique("_INBOX.backup."));
    await ask(nc, `$JS.API.STREAM.SNAPSHOT.${name}`, { deliver_subject: chunks.getSubject() });
    await jsm.streams.delete(name);
    for await (const chunk of chunks) {
      if (chunk.data.length === 0) return assert.notEqual(chunk.headers.code, 204);
      chunk.respond();
    }
  },

  async interest_begins_and_ends({ js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit });
    await jsm.streams.update(name, { retention: "interest" });
    for (const message of await take(await (await js.consumers.get(name, "c")).fetch({ max_messages: 3 }))) await message.ackAck();
    await js.publish(`${name}.a`, "4");
    assert.deepEqual(range(4, 4), [(await jsm.streams.info(name)).state.first_seq]);
  },

  async message_that_was_given_up_before_interest_began_stays({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3);
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit, max_deliver: 1 });
    const givenUp = nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.${name}.c`);
    const [first, second, third] = await take(await (await js.consumers.get(name, "c")).fetch({ max_messages: 3 }));
    second.nak();
    await take(givenUp, 1);
    for (const message of [first, third]) await message.ackAck();
    const { state } = await jsm.streams.update(name, { retention: "interest" });
    assert.deepEqual([state.first_seq, state.messages], [2, 1]);
  },

  async message_that_was_given_up_comes_back({ nc, js, jsm }) {
    const name = await stream({ js, jsm }, 3, { retention: "workqueue" });
    await jsm.consumers.add(name, { durable_name: "c", ack_policy: AckPolicy.Explicit, max_deliver: 1, ack_wait: milliseconds(100) });
    const givenUp = nc.subscribe(`$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.${name}.c`);
    const reader = await js.consumers.get(name, "c");
    await reader.next();
    for (const message of await take(await reader.fetch({ max_messages: 3, expires: 1000 }), 2)) await message.ackAck();
    await take(givenUp, 1);

    const archive = await backup(nc, name);
    await jsm.streams.delete(name);
    assert.equal((await restore(nc, name, archive)).error, undefined);
    await js.publish(`${name}.a`, "4");
    assert.equal((await jsm.streams.info(name)).state.first_seq, 1);
  },
});
