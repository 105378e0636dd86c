// Answers of the API have all the fields that nats-server always sends: some clients take a missing number for "there is more", and ask again for ever.
import assert from "node:assert/strict";
import { patiently, unique } from "../support.mjs";
import { check, stream } from "./shared.mjs";

const page = ["total", "offset", "limit"];

const streamConfig = [
  "name", "retention", "max_consumers", "max_msgs", "max_bytes", "max_age", "max_msgs_per_subject", "discard", "storage", "num_replicas", "compression",
  "allow_direct", "mirror_direct", "sealed", "deny_delete", "deny_purge", "allow_rollup_hdrs", "consumer_limits",
];

const streamState = ["messages", "bytes", "first_seq", "first_ts", "last_seq", "last_ts", "consumer_count"];

const listedStream = ["created", "ts", ...below("config", streamConfig), ...below("state", streamState)];

const streamInfo = [...listedStream, "cluster.leader"];

const consumerInfo = [
  "stream_name", "name", "created", "num_ack_pending", "num_redelivered", "num_waiting", "num_pending", "ts",
  ...below("config", ["deliver_policy", "ack_policy", "replay_policy", "num_replicas"]),
  ...below("delivered", ["consumer_seq", "stream_seq"]), ...below("ack_floor", ["consumer_seq", "stream_seq"]),
];

const tier = [
  "memory", "storage", "reserved_memory", "reserved_storage", "streams", "consumers",
  ...below("limits", [
    "max_memory", "max_storage", "max_streams", "max_consumers", "max_ack_pending", "memory_max_stream_bytes", "storage_max_stream_bytes",
    "max_bytes_required",
  ]),
];

const error = ["error.code", "error.err_code", "error.description"];

function below(name, fields) {
  return fields.map((field) => `${name}.${field}`);
}

/** Whether a path leads to a field of an answer; in a list to one of the first item. */
const has = (answer, path) => {
  let place = answer;
  for (const name of path.split(".")) {
    if (Array.isArray(place)) place = place[0];
    if (place === null || typeof place !== "object" || !(name in place)) return false;
    place = place[name];
  }
  return true;
};

const ask = async (nc, request, body) =>
  (await nc.request(`$JS.API.${request}`, typeof body === "string" ? body : body && JSON.stringify(body), { timeout: 30_000 })).json();

/** Sends requests one after the other, each with its body and the fields that its answer must have. */
const compare = async (nc, requests) => {
  const missing = [];
  for (const [request, body, fields] of requests) {
    const answer = await ask(nc, request, body);
    assert.equal("error" in answer, fields.includes("error.code"), `${request}: ${JSON.stringify(answer)}`);
    missing.push(...["type", ...fields].filter((field) => !has(answer, field)).map((field) => `${request}: ${field}`));
  }
  assert.deepEqual(missing, []);
};

await check({
  async single_server_lists_no_leader({ nc, js, jsm }) {
    const name = await stream({ js, jsm });
    const { streams } = await ask(nc, "STREAM.LIST", { subject: `${name}.a` });
    assert.deepEqual(streams.map((info) => [info.config.name, info.cluster]), [[name, undefined]]);
  },

  async what_is_done({ nc }) {
    const [name, inbox] = [unique("S"), unique("inbox")];
    const config = { name, subjects: [`${name}.>`], storage: "file", retention: "limits", discard: "old" };
    const consumer = { stream_name: name, config: { durable_name: "C", ack_policy: "explicit", deliver_policy: "all", replay_policy: "instant" } };
    nc.subscribe(inbox, { callback: (_, message) => message.respond() });
    await compare(nc, [
      ["INFO", undefined, [...tier, "api.total", "api.errors"]],
      [`STREAM.CREATE.${name}`, config, [...streamInfo, "did_create"]],
      [`STREAM.UPDATE.${name}`, config, streamInfo],
      [`STREAM.INFO.${name}`, undefined, [...page, ...streamInfo]],
      [`STREAM.INFO.${name}`, { subjects_filter: ">" }, [...page, ...streamInfo]],
    ]);
    for (const i of [1, 2, 3]) await nc.request(`${name}.a`, `${i}`, patiently);
    await compare(nc, [
      [`STREAM.INFO.${name}`, { subjects_filter: ">" }, [...page, ...streamInfo, `state.subjects`]],
      ["STREAM.NAMES", undefined, [...page, "streams"]],
      ["STREAM.LIST", { subject: `${name}.a` }, [...page, ...below("streams", listedStream)]],
      [`STREAM.MSG.GET.${name}`, { seq: 1 }, below("message", ["subject", "seq", "time"])],
      [`STREAM.MSG.DELETE.${name}`, { seq: 2 }, ["success"]],
      [`CONSUMER.DURABLE.CREATE.${name}.C`, consumer, consumerInfo],
      [`CONSUMER.CREATE.${name}`, { stream_name: name, config: { ...consumer.config, durable_name: undefined } }, consumerInfo],
      [`CONSUMER.INFO.${name}.C`, undefined, consumerInfo],
      [`CONSUMER.NAMES.${name}`, undefined, [...page, "consumers"]],
      [`CONSUMER.LIST.${name}`, undefined, [...page, ...below("consumers", consumerInfo)]],
      [`CONSUMER.DELETE.${name}.C`, undefined, ["success"]],
      [`STREAM.SNAPSHOT.${name}`, { deliver_subject: inbox }, [...below("config", streamConfig), ...below("state", streamState)]],
      [`STREAM.PURGE.${name}`, undefined, ["success", "purged"]],
      [`STREAM.DELETE.${name}`, undefined, ["success"]],
    ]);
  },

  async what_is_copied({ nc }) {
    const [name, copy, sum] = [unique("S"), unique("S"), unique("S")];
    const origin = ["name", "lag", "active"];
    await compare(nc, [
      [`STREAM.CREATE.${name}`, { name, subjects: [`${name}.>`] }, streamInfo],
      [`STREAM.CREATE.${copy}`, { name: copy, mirror: { name } }, [...streamInfo, "config.mirror.name"]],
      [`STREAM.CREATE.${sum}`, { name: sum, sources: [{ name }] }, [...streamInfo, "config.sources.name"]],
      [`STREAM.INFO.${copy}`, undefined, [...page, ...streamInfo, ...below("mirror", origin)]],
      [`STREAM.INFO.${sum}`, undefined, [...page, ...streamInfo, ...below("sources", origin)]],
    ]);
    for (const each of [copy, sum, name]) await ask(nc, `STREAM.DELETE.${each}`);
  },

  async what_is_unknown({ nc }) {
    // nats-server has an error for it, and Bayou no responders: either way nobody waits.
    const answer = await ask(nc, "STREAM.LEADER.STEPDOWN.none").catch((reason) => reason);
    assert.ok(answer.error ?? /no responders/i.test(answer.message), `${answer}`);
  },

  async what_asks_for_no_message({ nc }) {
    const name = unique("S");
    await ask(nc, `STREAM.CREATE.${name}`, { name, allow_direct: true });
    const answers = [];
    for (const body of ["", "{}", "no JSON", '{"seq":1,"last_by_subj":"a"}']) {
      const { headers } = await nc.request(`$JS.API.DIRECT.GET.${name}`, body, patiently);
      answers.push(`${headers.code} ${headers.description}`);
    }
    assert.deepEqual(answers, ["408 Empty Request", "408 Empty Request", "408 Malformed Request", "408 Bad Request"]);
  },

  async what_is_refused({ nc }) {
    const name = unique("S");
    await compare(nc, [
      [`STREAM.CREATE.${name}`, "no JSON", error],
      [`STREAM.INFO.${name}`, undefined, [...error, ...page]],
      ["STREAM.NAMES", "{no JSON}", [...error, ...page, "streams"]],
      ["STREAM.LIST", "{no JSON}", [...error, ...page, "streams"]],
      [`STREAM.PURGE.${name}`, undefined, [...error, "purged"]],
      [`STREAM.MSG.GET.${name}`, { seq: 1 }, error],
      [`STREAM.RESTORE.${name}`, "no JSON", [...error, "deliver_subject"]],
      [`CONSUMER.INFO.${name}.C`, undefined, error],
      [`CONSUMER.NAMES.${name}`, undefined, [...error, ...page, "consumers"]],
      [`CONSUMER.LIST.${name}`, undefined, [...error, ...page, "consumers"]],
    ]);
  },

  async what_has_no_body({ nc }) {
    const name = unique("S");
    await ask(nc, `STREAM.CREATE.${name}`, { name });
    assert.equal((await ask(nc, `STREAM.MSG.GET.${name}`)).error.err_code, 10003);
  },
});
