// What is in a key-value bucket or an object store, a page at a time, and changes of keys. A change names the revision that the user saw, and the server
// refuses it if that is no longer the newest.

import { cell } from "./payload.js";
import { act, ask, post, read } from "./server.js";
import { show, showBelow } from "./table.js";
import { duration, moment, number, path, plain, size } from "./text.js";

const $ = id => document.getElementById(id);
const shown = 50;
const query = values => new URLSearchParams({ limit: shown, ...values });

// What is looked at; null elsewhere. Its starts are where this page and those before it begin.
let place = null;

// A text field knows one kind of line end, and only what is whole can be changed.
const isEditable = value => value.text !== undefined && !value.cut && !value.text.includes("\r");

async function store(key, text, revision, effect) {
  const bucket = place.name;
  const question = revision ? `Change ${key}` : `Create ${key}`;
  while ((text = await ask(question, effect, { confirm: "Store", field: "words", label: "Value", value: text })) !== null) {
    const done = await post("/bayou/buckets/put", { bucket, key, text, revision });
    if (!done.error) break;

    // The text stays, so that it need not be written again.
    effect = [done.error, ...(done.allowed ?? [])].join(" ");
  }
  await look();
}

const edit = ({ key, deleted, value }) => store(
  key, isEditable(value) ? value.text : "", value.sequence,
  deleted ? "The key was deleted, and gets a value again." : isEditable(value) ? "Clients that watch the key are told."
    : "Its value is not shown as a whole, or is no plain text. What you write takes its place.");

async function remove({ key, value }) {
  await act("Delete", key, "/bayou/buckets/delete_key", { bucket: place.name, key, revision: value.sequence });
  await look();
}

const fileOf = name => `/bayou/object_stores/content?${new URLSearchParams({ store: place.name, name })}`;

const keyLine = (page, isNewest) => entry => [
  place.key ? entry.key : { text: entry.key, href: path("buckets", place.name, entry.key) },
  entry.value.sequence, moment(entry.value.time), { measure: size(entry.value.size) },
  entry.deleted ? "deleted" : cell({ channel: page.channel }, entry.value),
  isNewest(entry) ? [["Edit…", entry.key, () => edit(entry)], ...entry.deleted ? [] : [["Delete…", entry.key, () => remove(entry)]]] : "",
];

const keyHeads = ["Key", "#Revision", "Stored", "#Size", "Value", ""];

// What there is to look at: where it is read, and how it is shown.
const views = {
  keys: {
    read: after => `/bayou/buckets/keys?${query({ bucket: place.name, key: $("pattern").value.trim(), after })}`,
    show: page => [keyHeads, page.keys.map(keyLine(page, () => true)), "There are no such keys."],
  },
  revisions: {
    read: () => `/bayou/buckets/revisions?${query({ bucket: place.name, key: place.key })}`,
    show: page => [keyHeads, page.keys.toReversed().map(keyLine(page, entry => entry === page.keys.at(-1))), "There is no such key."],
  },
  objects: {
    read: after => `/bayou/object_stores/objects?${query({ store: place.name, after })}`,
    show: page => [["Object", "Stored", "#Size", ""], page.objects.map(one => [
      one.name, moment(one.time), one.link ? `link to ${one.link}` : { measure: size(one.size) },
      one.deleted ? "deleted" : { text: "Download", about: one.name, href: fileOf(one.name) },
    ]), "The object store is empty."],
  },
};

function render() {
  const { page, problem, starts } = place;
  const [heads, lines, none] = page ? place.view.show(page) : [[""], [], problem];
  show($("table"), heads, lines, none, 2);
  const turn = (text, next) => [text, () => look(next)];
  showBelow("", starts.length > 1 && turn("Back", starts.slice(0, -1)), page?.next && turn("More", [...starts, page.next]));
}

/** Reads a page, and shows it unless the user has gone on meanwhile. */
async function look(starts = place?.starts) {
  const here = place;
  if (!here) return;
  try {
    const page = await read(here.view.read(starts.at(-1)));
    Object.assign(here, { page, starts });
  } catch (failure) {
    Object.assign(here, { page: null, problem: plain(failure.message) });
  }
  if (here === place) render();
}

const limits = one => [
  one.max_age && `gone after ${duration(one.max_age)}`,
  one.max_bytes && `${size(one.max_bytes)} in all`,
  one.max_value_bytes && `${size(one.max_value_bytes)} a value`,
].filter(limit => limit).join(", ") || "none";
const answered = (value, cell = value => value) => value === undefined ? { trouble: "no answer" } : cell(value);

// A list of buckets or of object stores, a page at a time.
function listOf(kind, address, heads, more, none) {
  let offset = 0;
  const turn = (text, rows) => [text, () => {
    offset = Math.max(0, offset + rows);
    dispatchEvent(new Event("changed"));
  }];
  return {
    async load() {
      const page = await read(address, { offset, limit: shown });
      return () => {
        show($("table"), heads, page.buckets.map(one => [
          { text: one.name, href: path(kind, one.name) }, answered(one.entries), answered(one.bytes, bytes => ({ measure: size(bytes) })),
          ...more(one), limits(one),
        ]), none);
        showBelow(
          page.total > page.count ? `${number(page.count)} of ${number(page.total)}.` : "",
          page.offset > 0 && turn("Previous page", -shown), page.offset + page.count < page.total && turn("Next page", shown));
      };
    },
  };
}

export const buckets = listOf(
  "buckets", "/bayou/buckets", ["Bucket", "#Keys", "#Size", "#Values a key", "Limits"], one => [one.history],
  "There are no key-value buckets. JetStream's clients create them, and bayou kv add.");

export const stores = listOf(
  "objects", "/bayou/object_stores", ["Object store", "#Objects", "#Size", "Limits"], () => [],
  "There are no object stores. JetStream's clients create them, and bayou object add.");

$("form").addEventListener("change", () => place?.page && render());
$("keys").addEventListener("submit", event => {
  event.preventDefault();
  look([""]);
});
$("add").addEventListener("click", async () => {
  const key = await ask(`New key in ${place.name}`, "Such as orders.17.", { confirm: "Next", field: "name", label: "Key" });
  if (key) await store(key, "", 0, "Clients that watch the bucket are told.");
});

/** Shows the keys of a bucket, the revisions of one of them, or the objects of a store; without a name nothing. */
export function open(kind, name, key) {
  const view = kind === "objects" ? "objects" : key ? "revisions" : "keys";
  $("keys").hidden = !kind;
  place = kind ? { name, key, view: views[view], starts: [""], page: null } : null;

  // There is one choice of how contents are shown, wherever they are looked at.
  $(kind ? "wanted" : "time-label").after($("shown"));
  $("shown").hidden = view === "objects";
  if (!kind) return;
  $("wanted").hidden = $("add").hidden = $("keys").querySelector("button").hidden = view !== "keys";
  $("pattern").value = "";
  const link = (text, ...names) => Object.assign(document.createElement("a"), { href: path(...names), textContent: plain(text) });
  $("place").replaceChildren(
    link(kind === "objects" ? "Object stores" : "Buckets", kind), " / ", ...key ? [link(name, kind, name), " / ", plain(key)] : [plain(name)]);
  look();
}
