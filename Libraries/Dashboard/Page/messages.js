// The messages of a stream or channel: a few at a time, searched, and sent again.

import { cell } from "./payload.js";
import { act, ask, post, read } from "./server.js";
import { show, showBelow } from "./table.js";
import { moment, number, path, plain, size } from "./text.js";

const $ = id => document.getElementById(id);
const shown = 20;
const chosen = new Set();

// The stream or channel, as the server's parameter: { stream } or { channel }.
let source = null;
let page = null;
let problem = "";
let searches = 0;
let shownBounds = {};

// The newest stand first, unless the user reads on from a place.
let isBackward = true;

const nameOf = ({ stream, channel }) => stream ?? channel;

async function resend(from, sequences, to) {
  const what = sequences.length === 1 ? `message ${sequences[0]}` : `${sequences.length} messages`;
  const done = await act("Send", `${what} of ${nameOf(from)} again`, "/bayou/messages/resend", { ...from, sequences, to });
  if (done) {
    await ask("Sent", done.message);
    if (!$("look").hidden) look(shownBounds);
  }
}

export const messageHeads = isStream => ["#Sequence", ...isStream ? ["Subject"] : [], "Stored", "#Size", "Content", ""];

export const messageLine = (from, message) => [
  message.sequence, ...from.stream ? [message.subject] : [], moment(message.time), { measure: size(message.size) }, cell(from, message),
  [["Send again…", `message ${message.sequence}`, () => resend(from, [message.sequence])]],
];

function choose(sequences, isChosen) {
  for (const sequence of sequences) isChosen ? chosen.add(sequence) : chosen.delete(sequence);
  render();
}

function render() {
  const messages = page?.messages ?? [];
  const [oldest, newest] = [messages[0]?.sequence, messages.at(-1)?.sequence];
  const kind = source?.stream ? "stream" : "channel";
  const held = page && page.last_seq >= page.first_seq;
  const box = ({ sequence }) => ({ isChecked: chosen.has(sequence), about: `Select message ${sequence}`, toggle: isOn => choose([sequence], isOn) });
  show(
    $("table"), messageHeads(source?.stream).toSpliced(1, 0, "Select"),
    (isBackward ? messages.toReversed() : messages).map(message => messageLine(source, message).toSpliced(1, 0, box(message))),
    problem || (!page ? "Name a stream or channel to see what is in it." : held ? "There are no such messages." : `The ${kind} is empty.`));
  $("selection").hidden = messages.length === 0;
  $("resend").disabled = $("resend-to").disabled = chosen.size === 0;
  $("subject-label").hidden = !!source?.channel;
  $("publish").hidden = !source?.channel;
  const isFull = messages.length === shown;
  showBelow(
    held ? `The ${kind} has messages ${number(page.first_seq)} to ${number(page.last_seq)}.` : "",
    oldest > page?.first_seq && (isFull || !isBackward) && ["Older messages", () => look({ before: oldest })],
    newest < page?.last_seq && (isFull || isBackward) && ["Newer messages", () => look({ from: newest + 1 })]);
}

/** Reads some messages, and shows them; without bounds the newest. The server reads only so much for one request, and says where to go on. */
async function look(bounds = {}) {
  const search = ++searches;
  const filter = { ...source, subject: source.stream && $("subject").value.trim(), text: $("text").value };
  let found = [];
  chosen.clear();

  // Rows of another stream must not be selected while this one is searched.
  if (page?.source !== source) {
    [page, problem] = [null, "Reading…"];
    render();
  }
  [problem, isBackward, shownBounds] = ["", !bounds.from && !bounds.since, bounds];
  try {
    do {
      const part = await read("/bayou/messages", { ...filter, ...bounds, limit: shown - found.length });
      if (search !== searches) return;
      found = isBackward ? [...part.messages, ...found] : [...found, ...part.messages];
      page = { ...part, source, messages: found };
      bounds = { ...bounds, [isBackward ? "before" : "from"]: part.next };
      if (part.next) showBelow(`Searching, at message ${number(part.next)}…`);
    } while (page.next);
  } catch (failure) {
    if (search !== searches) return;
    [page, problem] = [null, plain(failure.message)];
  }
  render();
}

function bounds() {
  const start = $("start").value;
  return start === "from" ? { from: $("sequence").value } : start && $("time").value ? { [start]: new Date($("time").value).toISOString() } : {};
}

function showStart() {
  $("sequence-label").hidden = $("start").value !== "from";
  $("time-label").hidden = !["since", "until"].includes($("start").value);
}

/** The names of the streams, and of the channels, that contain a text. */
const suggest = search => Promise.all(["jetstream", "stan"].map(protocol =>
  read("/bayou/streams", { protocol, search, limit: 20 }).then(list => list.streams.map(row => row.name), () => [])));

/** Shows the messages that an address names: a channel, or "stream", a stream and perhaps a sequence. Null hides the form. */
export function open(place) {
  searches++;
  $("look").hidden = $("selection").hidden = !place;
  if (!place) return;
  const [first, stream, sequence] = place;
  if (first) {
    source = stream ? { stream } : { channel: first };
    [$("start").value, $("sequence").value, $("subject").value, $("text").value] = [sequence ? "from" : "", sequence ?? 1, "", ""];
  }
  $("source").value = source ? nameOf(source) : "";
  showStart();
  source ? look(bounds()) : render();
}

$("start").addEventListener("change", showStart);
$("form").addEventListener("change", () => page && !$("look").hidden && render());
$("source").addEventListener("input", async () => $("names").replaceChildren(
  ...(await suggest($("source").value)).flat().map(value => Object.assign(document.createElement("option"), { value }))));
$("look").addEventListener("submit", async event => {
  event.preventDefault();
  const name = $("source").value.trim();
  if (!source || name !== nameOf(source)) {
    const [streams, channels] = await suggest(name);
    source = channels.includes(name) || streams.length === 0 ? { channel: name } : { stream: name };
  }
  history.replaceState(null, "", source.stream ? path("messages", "stream", name) : path("messages", name));
  look(bounds());
});
$("publish").addEventListener("click", async () => {
  const question = `Publish to ${source.channel}`;
  const text = await ask(question, "Subscribers get it like any other message.", { confirm: "Publish", field: "words", label: "Message" });
  if (text === null) return;
  const done = await post("/bayou/channels/publish", { ...source, text });
  await (done.error ? ask(question, [done.error, ...(done.allowed ?? [])].join(" ")) : look());
});
$("all").addEventListener("click", () => choose(page.messages.map(message => message.sequence), chosen.size < page.messages.length));
$("resend").addEventListener("click", () => resend(source, [...chosen]));
$("resend-to").addEventListener("click", async () => {
  const label = source.stream ? "Subject" : "Channel";
  const to = await ask("Send the selected messages elsewhere", "They keep their content.", { confirm: "Next", field: "name", label });
  if (to) await resend(source, [...chosen], to.trim());
});
