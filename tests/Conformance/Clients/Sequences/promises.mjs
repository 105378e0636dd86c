// Sends random requests to a cluster whose servers come and go, and checks what it has promised: messages that it acknowledged are there, those that were
// deleted or that a consumer has acknowledged are not given out, and the counts are right. What nobody answers is asked again.
//   node promises.mjs <seed> <ports of the servers>
import assert from "node:assert/strict";
import { Dice, Scene } from "./requests.mjs";
import { Server } from "./server.mjs";

const steps = 600;
const shown = 30;
const timeLimit = 120_000;
const pause = 100;

const [seed, ...ports] = process.argv.slice(2);
const server = new Server(await Server.connect(ports, { maxReconnectAttempts: -1, reconnectTimeWait: pause }));
const scene = new Scene(new Dice(Number(seed)), `P${seed}`, true);
// Nothing goes by itself: all that is missing was taken away by a request.
const retention = scene.stream.retention === "workqueue" ? "workqueue" : "limits";
Object.assign(scene.stream, { retention, num_replicas: ports.length, max_msgs: -1, max_msgs_per_subject: -1 });
for (const consumer of scene.consumers) Object.assign(consumer, { max_deliver: -1, ack_policy: "explicit" });

/** Messages that must be there, by their sequence. */
const messages = new Map();
/** What consumers have acknowledged, as "consumer sequence". */
const done = new Set();
const log = [];
let count = 0;
try {
  for (const request of scene.begin()) await insist(request);
  for (let step = 1; step <= steps; step++) {
    await take(scene.next());
    if (step % 100 === 0) await check();
  }

  await insist(scene.end());
  console.log(`Seed ${seed}: ${scene.last} messages, ${messages.size} of them left, ${scene.deliveries.length} deliveries`);
  process.exit(0);
} catch (error) {
  console.log(`Seed ${seed}: ${error.message}\n${log.slice(-shown).join("\n")}`);
  process.exit(1);
}

async function ask(request) {
  log.push(`  ${++count}. ${JSON.stringify(request)}`);
  const answer = await server.ask(request);
  log.push(`     ${JSON.stringify(answer)}`);
  return answer;
}

/** Repeats a request until it is answered. */
async function insist(request) {
  for (const begun = Date.now(); Date.now() - begun < timeLimit;) {
    const answer = await ask(request);
    if (!answer.failure && answer.error?.code !== 503) return answer;
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
  throw new Error("Nobody answers any more.");
}

async function take(request) {
  const { subject = "", headers, batch, delivery } = request;
  if (subject.includes("STREAM.UPDATE") || subject.includes("CONSUMER.DURABLE")) return;
  if (headers) await publish(request);
  else if (batch) await pull(request);
  else if (delivery !== undefined) await acknowledge(request);
  else await administer(request);
}

async function publish({ subject, headers, body }) {
  // A repeated publish is known by its id.
  headers["Nats-Msg-Id"] ??= `own${count}`;
  const { seq, error, duplicate } = await insist({ subject, headers, body });
  if (error || (duplicate && seq <= scene.last)) return;
  assert.equal(seq, scene.last + 1, "the sequence of a new message");
  if (headers["Nats-Rollup"]) remove((one) => headers["Nats-Rollup"] === "all" || one.subject === subject);
  messages.set(seq, { subject, text: body });
  scene.last = seq;
}

async function pull(request) {
  const given = await ask(request);
  const before = scene.deliveries.length;
  scene.learn(request, given);
  for (const [i, { sequence, consumer }] of scene.deliveries.slice(before).entries()) {
    const what = `${consumer.durable_name} was given message ${sequence}`;
    assert.deepEqual({ subject: given[i].subject, text: given[i].text }, messages.get(sequence), `${what}, which is another one or not there`);
    assert.ok(!done.has(`${consumer.durable_name} ${sequence}`), `${what} after its ack`);
  }
  // Whether the ack that came with the request was taken is not said.
  if (request.delivery !== undefined) await acknowledge({ delivery: request.delivery, body: "+ACK" });
}

async function acknowledge(request) {
  await insist(request);
  if (!["", "+ACK", "+TERM"].includes(request.body)) return;
  const { sequence, consumer } = scene.deliveries[request.delivery];
  done.add(`${consumer.durable_name} ${sequence}`);
  if (retention === "workqueue") messages.delete(sequence);
}

async function administer(request) {
  const { error } = await insist(request);
  if (request.subject.includes("MSG.DELETE")) messages.delete(JSON.parse(request.body).seq);
  if (request.subject.includes("STREAM.PURGE") && !error) {
    const { filter, seq = Infinity, keep } = JSON.parse(request.body);
    const matching = [...messages].filter(([, { subject }]) => !filter || subject === filter).map(([sequence]) => sequence);
    const end = keep ? matching.at(-keep) ?? 0 : seq;
    remove((_, sequence) => matching.includes(sequence) && sequence < end);
  }
}

function remove(condition) {
  for (const [sequence, message] of messages) if (condition(message, sequence)) messages.delete(sequence);
}

async function check() {
  const [stream, ...consumers] = scene.inspect();
  const { state = {} } = await insist(stream);
  const subjects = {};
  for (const { subject } of messages.values()) subjects[subject] = (subjects[subject] ?? 0) + 1;
  assert.deepEqual([state.messages ?? 0, state.last_seq ?? 0, state.subjects ?? {}], [messages.size, scene.last, subjects], "messages, last sequence, subjects");
  for (const [sequence, { subject, text }] of messages) {
    const { message } = await insist(scene.get(sequence));
    assert.deepEqual([message?.subject, atob(message?.data ?? "")], [subject, text], `message ${sequence}`);
  }

  for (const [i, question] of consumers.entries()) {
    const { durable_name: name, filter_subject: filter = "" } = scene.consumers[i];
    const { num_pending = 0, num_ack_pending = 0 } = await insist(question);
    const wanted = [...messages].filter(([sequence, { subject }]) => (!filter || subject === filter) && !done.has(`${name} ${sequence}`));
    assert.equal(num_pending + num_ack_pending, wanted.length, `messages that ${name} has yet to acknowledge`);
  }
}
