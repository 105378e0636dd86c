// The page reads what /bayou and /streaming say, every two seconds while somebody looks. What changes anything is tried first, and done when that was confirmed.

import * as buckets from "./buckets.js";
import * as messages from "./messages.js";
import * as table from "./table.js";
import { duration, number, plain, size } from "./text.js";

const interval = 2000;
const points = 720;
const rows = 200;

const $ = id => document.getElementById(id);

async function read(path) {
  const response = await fetch(path);
  if (!response.ok) throw new Error((await response.json().catch(() => ({}))).error ?? `${path} answers ${response.status}`);
  return response.json();
}

async function post(path, body) {
  const response = await fetch(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
  return response.json();
}

// How fast a number has grown since the last look. One between two turns would be too near to it.
const seen = new Map();

function rateOf(name, count) {
  const now = performance.now();
  const before = seen.get(name) ?? { count, now, rate: 0 };
  const elapsed = now - before.now;
  if (elapsed < interval / 2) {
    seen.set(name, before);
    return before.rate;
  }
  const rate = Math.round(Math.max(0, count - before.count) * 1000 / elapsed);
  seen.set(name, { count, now, rate });
  return rate;
}

// What is said already is not read out again.
function say(text, isTrouble) {
  if ($("health").textContent !== text) $("health").textContent = text;
  $("health").className = isTrouble ? "trouble" : "";
}

function draw(rates) {
  if (rates.length === 0) return;
  const top = Math.max(1, ...rates);
  const place = (value, i) => `${600 * (i + points - rates.length) / (points - 1)},${114 - 108 * value / top}`;
  const line = rates.map(place);
  $("line").setAttribute("points", line.join(" "));
  $("area").setAttribute("d", `M${line[0].split(",")[0]},120 L${line.join(" L")} L600,120 Z`);
  $("rate").textContent = number(Math.round(rates.at(-1)));
  $("top").textContent = `highest ${number(Math.round(top))}`;
}

function totals(entries) {
  $("totals").replaceChildren(...entries.flatMap(([name, value]) => {
    const term = document.createElement("dt");
    const figure = document.createElement("dd");
    term.textContent = name;
    figure.textContent = value;
    return [term, figure];
  }));
}

// What the answer says is a name or a text where one is asked for; null is a no.
function ask(question, effect, { warnings = [], confirm = "", field = "", label = "Name", value = "" } = {}) {
  $("question").textContent = plain(question);
  $("effect").textContent = plain(effect);
  $("warnings").replaceChildren(...warnings.map(text => Object.assign(document.createElement("li"), { textContent: plain(text) })));
  for (const id of ["name", "words"]) {
    const box = $(id).parentElement;
    box.hidden = id !== field;
    box.firstElementChild.textContent = id === field ? label : "";
    $(id).value = id === field ? value : "";
  }
  $("cancel").textContent = confirm ? "Cancel" : "Close";
  $("confirm").textContent = confirm;
  $("confirm").hidden = confirm === "";
  $("dialog").returnValue = "no";
  $("dialog").showModal();
  return new Promise(resolve => $("dialog").addEventListener(
    "close", () => resolve($("dialog").returnValue === "yes" ? field ? $(field).value : true : null), { once: true }));
}

// Says what would happen, and has it happen once that was confirmed. What is refused because somebody uses it can be had by force.
async function act(verb, what, path, body, canForce = false) {
  const question = `${verb} ${what}?`;
  let plan = await post(path, { ...body, dry_run: true });
  if (plan.error && canForce && plan.allowed?.includes("force")) {
    if (!await ask(question, plan.error, { confirm: `${verb} all the same…` })) return;
    body = { ...body, force: true };
    plan = await post(path, { ...body, dry_run: true });
  }
  if (plan.error || !plan.changed) {
    await ask(question, plan.message ?? [plan.error, ...(plan.allowed ?? [])].join(" "));
  } else if (await ask(question, plan.message, { warnings: plan.warnings, confirm: verb })) {
    const done = await post(path, body);
    if (done.error) await ask(question, done.error);
    await refresh();
  }
}

// Where a time stands without a zone, it is the reader's.
async function move(durable, body) {
  const hint = "It goes back or forward to a message: first, newest, a sequence such as 1200, or a time such as 2026-01-31 14:00.";
  const place = await ask(`Move ${durable} of ${body.channel}`, hint, { confirm: "Next", field: "name", label: "Go on with" });
  if (!place) return;
  const isTime = place.includes("-") && !Number.isNaN(Date.parse(place));
  await act("Move", `${durable} of ${body.channel}`, "/bayou/channels/move_durable", { ...body, to: isTime ? new Date(place).toISOString() : place.trim() });
}

const closing = client => [["Close…", client, () => act("Close", client, "/bayou/clients/close", { client_id: client })]];

const filter = () => $("filter").value.trim();
const query = () => `limit=${rows}${filter() ? `&channel=${encodeURIComponent(filter())}` : ""}`;

const show = (heads, lines, total, none, about) => ({ heads, lines, total, none, about });
const place = channel => ({ text: channel, href: `#messages/${encodeURIComponent(channel)}` });

const limits = one => [
  one.max_age && `gone after ${duration(one.max_age)}`,
  one.max_bytes && `${size(one.max_bytes)} in all`,
  one.max_value_bytes && `${size(one.max_value_bytes)} a value`,
].filter(limit => limit).join(", ") || "none";
const answered = (value, show = value => value) => value === undefined ? { trouble: "no answer" } : show(value);

// What each page shows. Messages, keys and objects stand still while somebody reads them.
const pages = {
  async channels(page) {
    const { groups } = await read(`/bayou/groups?${query()}`).catch(() => ({}));
    const leaders = new Map(groups?.map(group => [group.channel, group]));
    return show(
      ["Channel", "#Messages", "#Size", "#Per second", "Leader", "#Subscriptions", "#Farthest behind", "#Pending", ""],
      page.channels.map(channel => {
        const group = leaders.get(channel.name);
        return [
          place(channel.name), channel.messages, { measure: size(channel.bytes) }, rateOf(`channel ${channel.name}`, channel.last_seq),
          !groups ? { trouble: "no answer" } : group && !group.quorum ? { trouble: "no majority" } : group?.leader ?? "asleep",
          channel.subscriptions, channel.max_lag, channel.pending,
          [
            ["Purge…", channel.name, () => act("Purge", channel.name, "/bayou/channels/purge", { channel: channel.name })],
            ["Delete…", channel.name, () => act("Delete", channel.name, "/bayou/channels/delete", { channel: channel.name }, true)],
          ],
        ];
      }),
      page.total, filter() ? "No channel matches." : "There are no channels yet. One begins with its first message or subscriber.");
  },

  async subscriptions() {
    const page = await read(`/bayou/subscriptions?${query()}`);
    return show(
      ["Channel", "Subscription", "Receivers", "State", "#Behind", "#Pending", ""],
      page.subscriptions.map(one => {
        const durable = `durable ${one.durable_name}`;
        const body = {
          channel: one.channel, durable_name: one.durable_name,
          ...(one.queue_group ? { queue_group: one.queue_group } : { client_id: one.members[0]?.client_id }),
        };
        return [
          place(one.channel),
          one.queue_group ? `group ${one.queue_group}${one.durable_name ? `, ${durable}` : ""}` : one.durable_name ? durable : "plain",
          one.members.map(member => member.client_id).join(", "),
          one.state === "stalled" ? { trouble: "stalled" } : one.state,
          one.lag, one.pending,
          one.durable_name ? [
            ["Move…", durable, () => move(durable, body)],
            ["Delete…", durable, () => act("Delete", `${durable} of ${one.channel}`, "/bayou/channels/delete_durable", body, true)],
          ] : "",
        ];
      }),
      page.subscriptions.length, "Nobody has subscribed.", 3);
  },

  async buckets() {
    if (address().length > 1) return null;
    const page = await read(`/bayou/buckets?limit=${rows}`);
    return show(
      ["Bucket", "#Keys", "#Size", "#Values a key", "Limits"],
      page.buckets.map(one => [
        { text: one.name, href: `#buckets/${encodeURIComponent(one.name)}` },
        answered(one.entries), answered(one.bytes, bytes => ({ measure: size(bytes) })), one.history, limits(one),
      ]),
      page.total, "There are no key-value buckets. JetStream's clients create them, and bayou kv add.");
  },

  async objects() {
    if (address().length > 1) return null;
    const page = await read(`/bayou/object_stores?limit=${rows}`);
    return show(
      ["Object store", "#Objects", "#Size", "Limits"],
      page.buckets.map(one => [
        { text: one.name, href: `#objects/${encodeURIComponent(one.name)}` },
        answered(one.entries), answered(one.bytes, bytes => ({ measure: size(bytes) })), limits(one),
      ]),
      page.total, "There are no object stores. JetStream's clients create them, and bayou object add.");
  },

  // A session belongs to the connection that listens for its heartbeats; those of other servers are known there.
  async clients() {
    const [page, connz] = await Promise.all([read(`/streaming/clientsz?limit=${rows}`), read(`/connz?subs=1&limit=${rows}`)]);
    const sessions = new Map((page.clients ?? []).map(client => [client.hb_inbox, client]));
    const lines = connz.connections.flatMap(connection => {
      const rest = [
        `${connection.ip}:${connection.port}`, connection.subscriptions,
        rateOf(`from ${connection.cid}`, connection.in_msgs), rateOf(`to ${connection.cid}`, connection.out_msgs),
      ];
      const own = (connection.subscriptions_list ?? []).map(subject => sessions.get(subject)).filter(client => client);
      for (const client of own) sessions.delete(client.hb_inbox);
      return own.length > 0 ? own.map(client => [client.id, ...rest, closing(client.id)]) : [[connection.name ?? `connection ${connection.cid}`, ...rest, ""]];
    });
    const others = [...sessions.values()].map(client => [client.id, "elsewhere", client.subs_count ?? 0, "", "", closing(client.id)]);
    return show(
      ["Client", "Address", "#Subscriptions", "#Sends per second", "#Gets per second", ""], [...lines, ...others],
      connz.total + others.length, "No client is connected.", 2);
  },

  async servers(cluster) {
    return show(
      ["Server", "State", "Address", "Metadata", "#Leads", "#Replicas", ""],
      cluster.silos.map(silo => [
        silo.node_id, silo.state === "alive" ? silo.drained ? "drained" : "alive" : { trouble: silo.state }, silo.address,
        silo.metadata_leader ? "leader" : silo.metadata_voter ? "voter" : "", silo.leaders, silo.replicas,
        cluster.silos.length < 2 ? "" : silo.drained
          ? [["Add…", silo.node_id, () => act("Add", silo.node_id, "/bayou/cluster/add", { node_id: silo.node_id })]]
          : [["Drain…", silo.node_id, () => act("Drain", silo.node_id, "/bayou/cluster/drain", { node_id: silo.node_id })]],
      ]),
      cluster.silos.length, "This server is alone.");
  },

  async messages(page) {
    $("names").replaceChildren(...page.channels.map(channel => Object.assign(document.createElement("option"), { value: channel.name })));
  },
};

// The page, and what of it, that the address names; whoever typed it may have broken off in the middle of a character.
function address() {
  try {
    return location.hash.slice(1).split("/").filter(name => name).map(decodeURIComponent);
  } catch {
    return [];
  }
}

function current() {
  const [name] = address();
  return Object.hasOwn(pages, name) ? name : "channels";
}

// Servers that are down, in large letters; nothing while all are up.
function alarm(cluster) {
  const down = cluster?.silos.filter(silo => silo.state !== "alive") ?? [];
  const voters = cluster?.silos.filter(silo => silo.metadata_voter) ?? [];
  const stuck = cluster?.groups.without_quorum ?? 0;
  const hasMajority = 2 * voters.filter(silo => silo.state === "alive").length > voters.length;
  const effect = !hasMajority && stuck === cluster?.groups.total ? "Nothing can be stored."
    : stuck > 0 ? `${number(stuck)} of ${number(cluster.groups.total)} channels can store nothing.`
      : hasMajority ? "The others go on." : "Nothing can be created or changed.";
  const names = down.map(silo => silo.node_id).sort().join(", ");
  const text = down.length === 0 ? "" : plain(`${down.length} of ${cluster.silos.length} servers ${down.length > 1 ? "are" : "is"} down: ${names}. ${effect}`);
  if ($("alarm").textContent !== text) $("alarm").textContent = text;
  $("alarm").hidden = text === "";
}

function health(cluster, server) {
  const groups = cluster.groups;
  const troubles = [
    [cluster.silos.filter(silo => silo.state !== "alive").length, "servers away"], [groups.without_quorum, "channels without a majority"],
    [groups.under_replicated, "channels with too few replicas"], [groups.damaged, "channels with damage"],
  ].filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`);
  const well = cluster.silos.length > 1 ? `${cluster.silos.length} servers, all well` : "all well";
  return [`${server ? `${server.cluster_id}: ` : ""}${troubles.join(", ") || well}`, troubles.length > 0];
}

// Each answer is shown for itself, so that one that fails or is late hides none of the others.
async function refresh() {
  const failures = [];
  const attempt = work => work.catch(failure => void failures.push(plain(failure.message)));
  const cluster = attempt(read("/bayou/cluster"));
  const page = attempt(read(`/bayou/channels?${query()}`));
  const server = attempt(read("/streaming/serverz"));
  await Promise.all([
    cluster.then(alarm),
    attempt(read("/page/rates").then(draw)),
    Promise.all([page, server]).then(showTotals),
    attempt(showTable(page, cluster)),
  ]);
  const [text, isTrouble] = await cluster ? health(await cluster, await server) : [];
  say([...new Set([isTrouble || failures.length === 0 ? text : "", ...failures])].filter(part => part).join(" · "), isTrouble || failures.length > 0);
}

function showTotals([page, server]) {
  const known = (value, show = number) => value === undefined ? "?" : show(value);
  totals([
    ["Channels", known(page?.total)], ["Messages", known(server?.total_msgs)], ["Stored", known(server?.total_bytes, size)],
    ["Clients", known(server?.clients)], ["Subscriptions", known(server?.subscriptions)],
  ]);
}

async function showTable(page, cluster) {
  const [place, name] = [location.hash, current()];
  const answer = await { channels: page, messages: page, servers: cluster }[name];
  const view = answer || !["channels", "messages", "servers"].includes(name) ? await pages[name](answer) : show([], [], 0, "The server has no answer now.");
  if (view && place === location.hash && name !== "messages") {
    table.show($("table"), view.heads, view.lines, view.none, view.about);
    const rest = $("tools").hidden ? "" : " Narrow the filter to see others.";
    table.showBelow(view.total > view.lines.length ? `${number(view.lines.length)} of ${number(view.total)}.${rest}` : "");
  }
}

function turn() {
  const [, ...place] = address();
  const isLooking = current() === "messages";
  const isInside = place.length > 0 && ["buckets", "objects"].includes(current());
  for (const link of $("tabs").children) {
    if (link.hash === `#${current()}`) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  $("tools").hidden = !["channels", "subscriptions"].includes(current());
  $("create").hidden = current() !== "channels";
  $("look").hidden = !isLooking;
  $("figures").hidden = isLooking || isInside;
  $("figures").className = current();
  table.showBelow("");
  if (isLooking) messages.open(place[0] ?? "");
  buckets.open(...isInside ? [current(), ...place] : []);
  refresh();
}

async function publish(channel) {
  const question = `Publish to ${channel}`;
  const text = await ask(question, "Subscribers get it like any other message.", { confirm: "Publish", field: "words", label: "Message" });
  if (text === null) return false;
  const done = await post("/bayou/channels/publish", { channel, text });
  if (done.error) await ask(question, [done.error, ...(done.allowed ?? [])].join(" "));
  return !done.error;
}

$("create").addEventListener("click", async () => {
  const name = await ask("New channel", "Channels also begin by themselves, with the first message or subscriber.", { confirm: "Next", field: "name" });
  if (name) await act("Create", name, "/bayou/channels/create", { channel: name });
});
$("filter").addEventListener("input", refresh);
$("tools").addEventListener("submit", event => event.preventDefault());
addEventListener("hashchange", turn);
setInterval(() => document.hidden || $("dialog").open || refresh(), interval);
messages.begin(read, publish);
buckets.begin({ read, post, ask, act });
turn();
