// Streams and consumers: their lists, and a page for each.

import { draw, rounded } from "./chart.js";
import { clientColumns } from "./clients.js";
import * as list from "./list.js";
import { messageHeads, messageLine } from "./messages.js";
import { act, ask, read } from "./server.js";
import { edit, ofConsumer, ofStream, subjectsIn } from "./settings.js";
import { show, showBelow, showFacts } from "./table.js";
import { duration, moment, number, path, plain, size } from "./text.js";

const $ = id => document.getElementById(id);

const known = (value, cell = value => value) => value === undefined ? { trouble: "no answer" } : cell(value);
const span = nanoseconds => nanoseconds % 1e9 === 0 ? duration(nanoseconds / 1e9) : `${nanoseconds / 1e6} ms`;
const failures = count => count === 1 ? "failed once" : `failed ${number(count)} times`;

export const stateOf = row => row.state === "stalled" ? { trouble: "stalled" } : row.state;

/** The columns that streams and channels share. */
export const figures = [
  ["#Messages", "messages", row => known(row.messages)],
  ["#Size", "bytes", row => known(row.bytes, bytes => ({ measure: size(bytes) }))],
  ["#Per second", "rate", row => ({ measure: rounded(row.rate ?? 0) })],
  ["Leader", "leader", row => row.stopped ? { trouble: "stopped by a fault" } : !row.quorum ? { trouble: "no majority" }
    : row.leader === "alone" ? "this server" : row.leader ?? "none while idle"],
];

export const backlog = [
  ["#Stalled", "stalled", row => row.stalled > 0 ? { measure: number(row.stalled), isTrouble: true } : 0],
  ["#Farthest behind", "max_lag", row => row.max_lag],
  ["#Unacknowledged", "pending", row => row.pending],
];

export const shortcuts = [["Farthest behind", "max_lag"], ["Largest", "bytes"]];

const consumerColumns = [
  ["Consumer", "name", row => ({ text: row.name, href: path("consumers", row.stream, row.name) })],
  ["Stream", "stream", row => ({ text: row.stream, href: path("streams", row.stream) })],
  ["Filter", "filters", row => row.filters.join(", ")],
  ["State", "state", stateOf],
  ["#Delivered up to", "last_sent", row => row.last_sent],
  ["#Behind", "lag", row => row.lag],
  ["#Unacknowledged", "pending", row => row.pending],
];

/** The heading, the buttons and the facts of one stream or consumer. A button is its text and its function; a link, its text and its address. */
function showDetail(trail, actions, facts) {
  $("detail").hidden = false;
  const signature = JSON.stringify([trail, actions.map(([text]) => text)]);
  const control = ([text, target], i) => typeof target === "string"
    ? Object.assign(document.createElement("a"), { textContent: plain(text), href: target })
    : Object.assign(document.createElement("button"), { textContent: text, onclick: () => $("actions").actions[i][1]() });
  $("actions").actions = actions;
  if ($("detail").dataset.signature !== signature) {
    $("detail").dataset.signature = signature;
    const name = Object.assign(document.createElement("bdi"), { textContent: plain(trail.at(-1)) });
    $("title").replaceChildren(...trail.slice(0, -1).flatMap(step => [control(step), " / "]), name);
    $("actions").replaceChildren(...actions.map(control));
  }
  actions.forEach(([, target], i) => typeof target === "string" && $("actions").children[i].setAttribute("href", target));
  showFacts($("facts"), facts.filter(([, value]) => value));
}

async function createStream() {
  const stream = await ask("New stream", "In an account, write ACCOUNT/NAME.", { confirm: "Next", field: "name" });
  const subjects = stream && await ask(`New stream ${stream}`, "Such as orders.>, returns.*", { confirm: "Next", field: "name", label: "Subjects" });
  if (subjects) await act("Create", stream, "/bayou/streams/create", { stream, config: { subjects: subjectsIn(subjects) } });
}

async function createConsumer(stream) {
  const consumer = await ask(`New consumer of ${stream}`, "Clients pull from it, and acknowledge each message.", { confirm: "Next", field: "name" });
  if (consumer) await act("Create", consumer, "/bayou/consumers/create", { stream, consumer });
}

async function pause(what, body) {
  const hint = "A duration such as 90m, or a time such as 2036-01-31T14:00Z.";
  const until = await ask(`Pause ${what}`, hint, { confirm: "Next", field: "name", label: "For how long", value: "1h" });
  if (until) await act("Pause", what, "/bayou/consumers/pause", { ...body, until: until.trim() });
}

const limitsOf = config => [
  config.max_msgs > 0 && `${number(config.max_msgs)} messages`,
  config.max_bytes > 0 && size(config.max_bytes),
  config.max_age > 0 && span(config.max_age),
  config.max_msgs_per_subject > 0 && `${number(config.max_msgs_per_subject)} of each subject`,
  config.max_msg_size > 0 && `${size(config.max_msg_size)} a message`,
].filter(limit => limit).join(", ") || "none";

const replicasOf = cluster => !cluster?.replicas ? cluster?.name ? `1, on ${cluster.leader ?? "a server that does not answer"}` : "1" : [
  `${cluster.leader} leads`,
  ...cluster.replicas.map(one => `${one.name} ${one.offline ? "is down" : one.current ? "is current" : `lacks ${number(one.lag ?? 0)} entries`}`),
].join(", ");

export const streams = {
  order: ["name", "asc"],
  shortcuts,
  create: ["New stream…", createStream],
  load: () => list.load({
    path: "/bayou/streams",
    field: "streams",
    none: "There are no streams yet. JetStream's clients create them, and the button above.",
    columns: [
      ["Stream", "name", row => ({ text: row.name, href: path("streams", row.name) })],
      ["Subjects", "subjects", row => row.subjects.slice(0, 3).join(", ") + (row.subjects.length > 3 ? ", …" : "")],
      ...figures,
      ["#Consumers", "consumers", row => row.consumers],
      ...backlog,
    ],
  }),
};

export const consumers = {
  order: ["state", "desc"],
  shortcuts: [["Farthest behind", "lag"]],
  load: () => list.load({ path: "/bayou/consumers", field: "consumers", columns: consumerColumns, about: 2, none: "There are no consumers." }),
};

const progressOf = origin => `${origin.name}${origin.external ? ` by ${origin.external.api}` : ""}: ${[
  `${number(origin.lag)} behind`,
  origin.active < 0 ? "never heard" : `heard ${number(Math.round(origin.active / 1e9))} s ago`,
  origin.error && `stuck: ${origin.error.description}`,
].filter(Boolean).join(", ")}`;

export const stream = name => ({
  order: consumers.order,
  create: ["New consumer…", () => createConsumer(name)],
  async load() {
    const [page, showConsumers] = await Promise.all([
      read("/bayou/stream", { stream: name }),
      list.load({
        path: "/bayou/consumers",
        parameters: { stream: name },
        field: "consumers",
        columns: consumerColumns.toSpliced(1, 1),
        none: "The stream has no consumers.",
      }),
    ]);
    const { config, state, cluster, move } = page.info;
    const body = { stream: name };
    return () => {
      showDetail([["Streams", "#streams"], name], [
        ["Messages", path("messages", "stream", name)],
        ["Settings…", () => edit(name, "/bayou/streams/update", body, config, ofStream)],
        ["Purge…", () => act("Purge", name, "/bayou/streams/purge", body)],
        ["Delete…", async () => await act("Delete", name, "/bayou/streams/delete", body) && location.assign("#streams")],
      ], [
        ["Description", config.description],
        ["Subjects", config.subjects?.join(", ")],
        ...[page.info.mirror ?? [], page.info.sources ?? []].flat().map(origin => ["Copies from", progressOf(origin)]),
        ["Stuck", page.info.move?.problem && `move: ${page.info.move.problem}`],
        ...(page.info.standing_jobs ?? []).map(job => ["Stuck", `${job.kind}: ${job.reason}`]),
        ["Messages", number(state.messages)],
        ["Size", size(state.bytes)],
        ["Sequences", state.messages > 0 && `${number(state.first_seq)} to ${number(state.last_seq)}`],
        ["Newest", state.messages > 0 && moment(state.last_ts)],
        ["Limits", limitsOf(config)],
        ["Full", config.discard === "new" && config.max_msgs > 0 && state.messages >= config.max_msgs && "yes: new messages are refused"],
        ["When full", config.discard === "new" ? "refuses new messages" : "removes the oldest messages"],
        ["Retention", config.retention],
        ["Home", cluster?.name],
        ["Moving to", move && `${move.cluster}: copied up to ${number(move.copied)}${move.problem ? `, stuck: ${move.problem}` : ""}`],
        ["Replicas", replicasOf(cluster)],
      ]);
      $("history").hidden = false;
      draw($("stream-rate"), page.rates);
      draw($("stream-lag"), page.lags);
      showConsumers();
    };
  },
});

function showKeys(stream, order) {
  $("held").hidden = !order;
  $("keys-title").textContent = order?.num_blocked > order?.blocked.length ? `Blocked keys: the first ${order.blocked.length} of ${number(order.num_blocked)}`
    : "Blocked keys";
  show($("blocked"), ["Key", "Waits for message", "Since", "State", "#Held behind it"], (order?.blocked ?? []).map(key => [
    key.key || "(none)",
    { text: `${key.stream_seq}`, href: path("messages", "stream", stream, key.stream_seq) },
    moment(key.since),
    key.given_up ? { trouble: "given up" } : key.num_failed > 0 ? { trouble: failures(key.num_failed) } : "being handled",
    key.num_held,
  ]), "No key is blocked.");
}

function showLetters(body, page, resendWarnings) {
  const settle = (verb, action, { sequence }, warnings) => [`${verb}…`, `dead letter ${sequence}`,
    () => act(verb, `dead letter ${sequence}`, `/bayou/dead_letters/${action}`, { ...body, sequences: [sequence] }, false, warnings)];
  const none = page?.problem ?? "This consumer has none there. One that was sent again stays in that stream until a worker finishes it.";
  const header = (message, name) => message.headers.find(line => line.startsWith(`${name}: `))?.slice(name.length + 2);
  const reason = message => header(message, "Nats-Dead-Letter-Reason") === "terminated"
    ? ["terminated", header(message, "Bayou-Dead-Letter-Detail")].filter(Boolean).join(": ")
    : failures(Number(header(message, "Nats-Dead-Letter-Deliveries")));
  $("dead").hidden = !page;
  $("dead-title").textContent = !page?.stored_in ? "Dead letters" : `${page.next ? "The oldest dead" : "Dead"} letters in ${page.stored_in}`;
  show($("letters"), messageHeads(true).toSpliced(2, 0, "Reason"), (page?.messages ?? []).map(message =>
    messageLine({ stream: page.stored_in }, message).toSpliced(2, 0, reason(message))
      .with(-1, [settle("Send again", "resend", message, resendWarnings), settle("Drop", "drop", message)])), none);
}

// The last message that was seen to fail. It stays on the page after a mended client has dropped it, so that it can be sent again.
let failure = null;

export const consumer = (stream, name) => ({
  async load() {
    const body = { stream, consumer: name };
    const page = await read("/bayou/consumer", body);
    const { info, oldest } = page;
    const [config, what] = [info.config, `${name} of ${stream}`];
    const letters = info.dead_letters && await read("/bayou/dead_letters", body).catch(failure => ({ problem: failure.message }));
    const warnings = page.readers.length > 0 ? [] : ["No worker is connected. What is sent again waits for one, and cannot be dropped meanwhile."];
    const resendAll = () => act("Send again", `all dead letters of ${what}`, "/bayou/dead_letters/resend", { ...body, all: true }, false, warnings);
    return () => {
      showDetail([["Streams", "#streams"], [stream, path("streams", stream)], name], [
        ["Messages from its position", path("messages", "stream", stream, oldest?.sequence ?? Math.max(1, info.ack_floor.stream_seq))],
        ...letters?.stored_in ? [[`Stream for dead letters: ${letters.stored_in}`, path("streams", letters.stored_in)]] : [],
        ["Settings…", () => edit(what, "/bayou/consumers/update", body, config, ofConsumer)],
        info.paused ? ["Resume…", () => act("Resume", what, "/bayou/consumers/pause", body)] : ["Pause…", () => pause(what, body)],
        ...letters?.messages?.length > 0 ? [["Send all dead letters again…", resendAll]] : [],
        ["Delete…", async () => await act("Delete", what, "/bayou/consumers/delete", body) && location.assign(path("streams", stream))],
      ], [
        ["Description", config.description],
        ["State", page.state],
        ["Filter", (config.filter_subjects ?? [config.filter_subject || "all subjects"]).join(", ")],
        ["Delivery", config.deliver_subject ? `pushed to ${config.deliver_subject}` : "clients pull"],
        ["Delivered up to", number(info.delivered.stream_seq)],
        ["Acknowledged up to", number(info.ack_floor.stream_seq)],
        ["Not delivered yet", number(info.num_pending)],
        ["Unacknowledged", number(info.num_ack_pending) + (config.max_ack_pending > 0 ? ` of at most ${number(config.max_ack_pending)}` : "")],
        ["Redelivered", number(info.num_redelivered)],
        ["Waiting requests", !config.deliver_subject && number(info.num_waiting)],
        ["Ack wait", config.ack_wait && span(config.ack_wait)],
        ["Deliveries at most", config.max_deliver > 0 && number(config.max_deliver)],
        ["Ordered by", info.order && config.metadata["bayou.order_by"]],
        ["Held behind their keys", info.order && number(info.order.num_held)],
      ]);
      showKeys(stream, info.order);
      showLetters(body, letters, warnings);
      $("diagnosis").hidden = false;
      $("findings").className = page.state === "stalled" ? "trouble" : "";
      $("findings").replaceChildren(...page.findings.map(text => Object.assign(document.createElement("li"), { textContent: plain(text) })));

      // A consumer with dead letters gets its failed messages again from those alone.
      if (oldest && info.num_redelivered > 0 && !info.dead_letters) failure = { what, message: oldest };
      const failed = failure?.what === what && failure.message.sequence !== oldest?.sequence && failure.message;
      $("finished").hidden = !failed;
      show($("failed"), messageHeads(true), failed ? [messageLine({ stream }, failed)] : [], "");
      $("stuck").hidden = !oldest;

      // An unfinished message needs no copy: its consumer would get both.
      show($("oldest"), messageHeads(true).slice(0, -1), oldest ? [messageLine({ stream }, oldest).slice(0, -1)] : [], "");
      $("caption").textContent = "Clients that read it";
      const columns = clientColumns.toSpliced(
        -4, 3, ["Last request", "", row => row.pulled_seconds_ago === undefined ? "subscribes" : `${number(row.pulled_seconds_ago)} s ago`]);
      show($("table"), columns.map(([head]) => head), page.readers.map(row => columns.map(([, , cell]) => cell(row))), "None is connected.", 6);
      showBelow("");
    };
  },
});
