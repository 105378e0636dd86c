// A server as the sequences see it: requests go out, and answers come back without what differs from server to server.
import { connect, createInbox, headers as newHeaders } from "@nats-io/transport-node";

const timeLimit = 5_000;
const silence = Symbol("silence");

/**
 * Times, sizes that are counted in another way, what was asked for, and what newer servers add. "stream_seq" is the place of a consumer, which may be anywhere
 * between the last message that it gave out and the next one.
 */
const differing = new Set([
  "type", "time", "created", "ts", "first_ts", "last_ts", "last_active", "bytes", "config", "cluster", "total", "offset", "limit", "did_create",
  "description", "num_waiting", "stream_seq", "Nats-Time-Stamp", "Nats-Stream",
]);

export class Server {
  /** Reply subjects of all deliveries. */
  #replies = [];
  #connection;

  constructor(connection) {
    this.#connection = connection;
  }

  static connect = (ports, options) => connect({ servers: ports.map((port) => `127.0.0.1:${port}`), ...options });

  /** The answer to a request; to one for messages a list of them, which ends after so many as are expected. */
  async ask({ subject, delivery, body = "", headers = {}, batch }, expected = batch) {
    const to = subject ?? this.#replies[delivery];
    if (batch) return await this.#pull(to, body, expected);
    const sent = newHeaders();
    for (const [name, value] of Object.entries(headers)) sent.set(name, String(value));
    try {
      return read(await this.#connection.request(to, body, { timeout: timeLimit, headers: Object.keys(headers).length > 0 ? sent : undefined }));
    } catch (error) {
      return { failure: error.message };
    }
  }

  async #pull(to, body, expected) {
    const inbox = createInbox();
    const subscription = this.#connection.subscribe(inbox);
    const messages = subscription[Symbol.asyncIterator]();
    this.#connection.publish(to, body, { reply: inbox });
    const answers = [];
    while (answers.length < expected) {
      let timer;
      const quiet = new Promise((resolve) => (timer = setTimeout(resolve, timeLimit, silence)));
      const next = await Promise.race([messages.next(), quiet]);
      clearTimeout(timer);
      if (next === silence) answers.push({ failure: "nothing more came, and no word that this was all" });
      if (next === silence || next.value.headers?.code) break;
      this.#replies.push(next.value.reply);
      const [deliveries, sequence, number, , pending] = next.value.reply.split(".").slice(-5).map(Number);
      answers.push({ ...read(next.value), sequence, deliveries, number, pending });
    }
    subscription.unsubscribe();
    return answers;
  }
}

function read(message) {
  const headers = Object.fromEntries([...(message.headers ?? [])].map(([name, values]) => [name, values.join()]));
  const text = message.string();
  const content = text.startsWith("{") ? JSON.parse(text) : { subject: message.reply ? message.subject : undefined, text, status: message.headers?.code || undefined };
  return strip({ ...content, ...headers });
}

function strip(value) {
  if (Array.isArray(value)) return value.map(strip);
  if (value === null || typeof value !== "object") return value;
  // What is nothing may also be missing.
  return Object.fromEntries(Object.entries(value).filter(([name, one]) => one && !differing.has(name)).map(([name, one]) => [name, strip(one)]));
}
