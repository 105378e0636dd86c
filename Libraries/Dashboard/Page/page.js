// Finds the view that the address names, and refreshes it while the page is visible. A view's load() reads, and gives a function that shows what it read.
// The page is plain modules without a framework, so that building the server needs nothing but the .NET SDK.

import * as buckets from "./buckets.js";
import { channels, subscriptions } from "./channels.js";
import { draw } from "./chart.js";
import { clients } from "./clients.js";
import { devices } from "./devices.js";
import * as list from "./list.js";
import * as messages from "./messages.js";
import { read } from "./server.js";
import { leaves } from "./leaves.js";
import { regions } from "./regions.js";
import { alarm, servers } from "./servers.js";
import { consumer, consumers, stream, streams } from "./streams.js";
import { show, showBelow, showFacts } from "./table.js";
import { moment, number, path, plain, size } from "./text.js";

const $ = id => document.getElementById(id);

// With many streams a refresh costs the servers more, and a look at all replicas most.
// A user of JetStream alone is not told of channels.
const hasOnlyStreams = () => summary?.jetstream === true && summary.channels === 0;
const noun = () => hasOnlyStreams() ? "streams" : summary?.streams === 0 ? "channels" : "streams or channels";
const isLarge = () => summary?.streams + summary?.channels > 500;
const interval = () => isLarge() ? 5000 : 2000;
const clusterInterval = 60000;

let summary;
let lastBackup;
let cluster = { time: -Infinity };
let view = {};
let turns = 0;
let timer;

// Messages, keys and objects stand still while the user reads them, so their views have no load().
const views = {
  streams: name => name ? stream(name) : streams,
  consumers: (owner, name) => name ? consumer(owner, name) : consumers,
  channels: () => channels,
  subscriptions: () => subscriptions,
  messages: () => ({}),
  buckets: name => name ? {} : buckets.buckets,
  objects: name => name ? {} : buckets.stores,
  clients: () => clients,
  devices,
  servers: () => servers,
  regions: () => regions,
  leaves: () => leaves,
};

// An address that was typed may end in the middle of a character.
function address() {
  try {
    return location.hash.slice(1).split("/").filter(name => name).map(decodeURIComponent);
  } catch {
    return [];
  }
}

function readCluster() {
  const isIll = summary?.absent || summary?.unavailable + summary?.stalled_consumers + summary?.stalled_subscriptions + summary?.stuck_consumers > 0;
  const isDue = !isLarge() || view === servers || isIll || cluster.wasIll;
  if (isDue || performance.now() - cluster.time > clusterInterval) {
    const next = cluster = { time: performance.now(), answer: read("/bayou/cluster"), wasIll: true };
    next.answer.then(answer => next.wasIll = answer.troubles.length > 0, () => next.wasIll = true);
  }
  return cluster.answer;
}

// The link leads to the page that has the reason and the buttons for a repair.
function entry({ problem, advice, servers, page, page_advice: step = advice }) {
  const item = document.createElement("li");
  const textContent = plain(`${servers ? `on ${servers.join(", ")}: ` : ""}${problem}`);
  item.append(Object.assign(document.createElement(page ? "a" : "span"), { textContent }, page && { href: path(...page) }));
  if (step) item.append(" ", Object.assign(document.createElement("span"), { className: "advice", textContent: plain(`To do: ${step}`) }));
  return item;
}

// The server decides what needs attention. The text is changed only if it says something new, or a screen reader would read it out again.
function say(state, failures) {
  const advice = "check that this server runs, or open the dashboard of another";
  const troubles = [...state?.troubles ?? [], ...[...new Set(failures)].map(problem => ({ problem, advice }))];
  const words = troubles.length > 0 ? `${number(troubles.length)} ${troubles.length > 1 ? "things need" : "thing needs"} attention`
    : state?.servers.length > 1 ? `${state.servers.length} servers, all well` : "all well";
  const [line, list, next] = ["p", "ul", "div"].map(tag => document.createElement(tag));
  line.append(summary && !hasOnlyStreams() ? `${summary.cluster_id}: ` : "", words);
  list.append(...troubles.map(entry));
  next.append(line, list);
  if ($("health").textContent !== next.textContent) $("health").replaceChildren(line, list);
  $("health").className = troubles.length > 0 ? "trouble" : "";
}

function showTotals() {
  const known = (value, text = number) => value === undefined ? "?" : text(value);
  showFacts($("totals"), [
    ["Streams", known(summary?.streams)], ["Consumers", known(summary?.consumers)],
    ...hasOnlyStreams() ? [] : [["Channels", known(summary?.channels)], ["Subscriptions to channels", known(summary?.subscriptions)]],
    ["Messages", known(summary?.messages)], ["Stored", known(summary?.bytes, size)], ["Last backup", lastBackup ?? "?"],
  ]);
  $("tabs").querySelector('[href="#channels"]').hidden = hasOnlyStreams() && summary.streams > 0;
}

// Each answer is shown for itself, so that one that fails or is late hides none of the others.
async function refresh() {
  clearTimeout(timer);
  const turn = ++turns;
  const failures = [];
  const attempt = work => work.catch(failure => void failures.push(plain(failure.message)));
  const state = attempt(readCluster());
  await Promise.all([
    state.then(answer => alarm(answer, noun())),
    attempt(read("/bayou/summary")).then(answer => { summary = answer; showTotals(); }),
    $("figures").offsetParent && attempt(read("/page/rates").then(rates => draw($("rate"), rates))),
    view.load?.(state).then(showIt => turn === turns && showIt(), failure => turn === turns && showFailure(failure)),
  ]);
  if (turn !== turns) return;
  const answer = await state;
  say(answer, failures);
  lastBackup = answer && (answer.backed_up_at ? moment(answer.backed_up_at).slice(0, 16) : "none");
  showTotals();
  schedule();
}

function showFailure(failure) {
  $("detail").hidden = true;
  show($("table"), [""], [], plain(failure.message));
  showBelow("");
}

function schedule() {
  timer = setTimeout(() => document.hidden || $("dialog").open ? schedule() : refresh(), interval());
}

function open() {
  const [named, ...place] = address();
  const name = Object.hasOwn(views, named) ? named : summary?.jetstream && (summary.streams > 0 || summary.channels === 0) ? "streams" : "channels";
  view = views[name](...place);
  for (const link of $("tabs").children) {
    if (link.hash === `#${name}`) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  $("figures").hidden = !["streams", "channels"].includes(name) || place.length > 0;
  $("detail").hidden = $("history").hidden = $("diagnosis").hidden = $("stuck").hidden = $("held").hidden = $("dead").hidden = true;
  $("region-lines").hidden = true;
  $("caption").textContent = "";
  show($("table"), [""], [], "…");
  showBelow("");
  list.open([name, ...place].join("/"), view);
  buckets.open(...place.length > 0 && ["buckets", "objects"].includes(name) ? [name, ...place] : []);
  messages.open(name === "messages" ? place : null);
  refresh();
}

// The link that was followed is gone with its table, and the keyboard would begin at the top of the page again.
addEventListener("hashchange", () => {
  const isInside = $("main").contains(document.activeElement);
  open();
  if (isInside) $("main").focus({ preventScroll: true });
});
addEventListener("changed", refresh);
summary = await read("/bayou/summary").catch(() => undefined);
open();
