// What the programs on JetStream share. Each has many checks, which run side by side on one connection, each with streams of its own:
//   node streams.mjs <all, or the name of one> <port>
// They hold on nats-server 2.10 as well, unless a program names a later version.
import assert from "node:assert/strict";
import { connect, headers } from "@nats-io/transport-node";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { soon, unique } from "../support.mjs";

export { AckPolicy };

/**
 * A name with this beginning is on the first page of a list. Pages go by offsets, so a stream at the end of one comes twice or never
 * when other checks create or delete theirs meanwhile.
 */
export const FirstPage = "0";

export const seconds = (count) => count * 1e9;
export const milliseconds = (count) => count * 1e6;

/** Runs all checks, or the one that is named. */
export async function check(checks) {
  const [which, port] = process.argv.slice(2);
  const nc = await connect({ port: Number(port) });
  const context = { nc, js: jetstream(nc), jsm: await jetstreamManager(nc) };
  const names = which === "all" ? Object.keys(checks) : [which];
  const failed = [];
  await Promise.all(names.map(async (name) => {
    const begun = Date.now();
    try {
      await soon(checks[name](context), name);
      console.log(`${name}: ${Date.now() - begun} ms`);
    } catch (error) {
      failed.push(name);
      console.log(`${name}: FAILED\n${error?.stack ?? error}`);
    }
  }));
  await nc.close();
  process.exit(failed.length > 0 ? 1 : 0);
}

/** An API call that must be refused with this err_code and text. */
export async function refused(promise, code, text) {
  const error = await promise.then((value) => assert.fail(`refused with ${code}? It returned ${JSON.stringify(value)}`), (reason) => reason);
  assert.deepEqual([error.code, error.message], [code, text], error.stack);
}

/** A stream that stores `<name>.>`, with so many messages "1", "2", ... on <name>.a, <name>.b and <name>.c by turns. */
export async function stream({ js, jsm }, count = 0, settings = {}) {
  const name = unique("S");
  await jsm.streams.add({ name, subjects: [`${name}.>`], ...settings });
  await fill(js, name, 1, count);
  return name;
}

export async function fill(js, name, first, last) {
  const acks = [];
  for (let i = first; i <= last; i++) acks.push(js.publish(`${name}.${"cab"[i % 3]}`, String(i)));
  await Promise.all(acks);
}

/** Options of a publish with these headers. */
export function withHeaders(values) {
  const all = headers();
  for (const [name, value] of Object.entries(values)) all.set(name, value);
  return { headers: all };
}

/** The answer of the API to a request, as it is on the wire. */
export const ask = async (nc, subject, body, options) => (await nc.request(`$JS.API.${subject}`, JSON.stringify(body), { timeout: 30_000, ...options })).json();

/** What an iterator yields, up to a number of items. */
export async function take(iterator, count = Infinity) {
  const items = [];
  if (count === 0) return items;
  for await (const item of iterator) {
    items.push(item);
    if (items.length >= count) break;
  }
  return items;
}

export const sequences = (messages) => messages.map((message) => message.seq);
export const texts = (messages) => messages.map((message) => message.string());

/** Looks until something is so. */
export async function until(test, what) {
  await soon((async () => {
    while (!(await test())) await new Promise((resolve) => setTimeout(resolve, 5));
  })(), what);
}
