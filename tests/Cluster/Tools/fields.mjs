// Asks a server of a cluster of three what the tools of NATS ask, and prints the name and type of each field of the answers and events:
//   node fields.mjs <folder of the packages> <port> <monitoring port>
// The server has the users "app", in an account APP with JetStream, and "sys", in the system account; their names are their passwords.
// fields.txt is the output for nats-server 2.14.5.
import { createRequire } from "node:module";

const [packages, port, monitoringPort] = process.argv.slice(2);
const { connect } = createRequire(`${packages}/`)("@nats-io/transport-node");
const [app, sys] = await Promise.all(["app", "sys"].map((user) => connect({ port: Number(port), user, pass: user, name: user })));
const { server_id: id, server_name: server } = sys.info;

/** Objects whose keys are data. */
const maps = new Set(["metadata", "http_req_stats", "subjects", "memstats", "SYS"]);
const fields = new Map();

function note(source, value, path = "") {
  const type = Array.isArray(value) ? "array" : value === null ? "null" : typeof value;
  if (!fields.has(source)) fields.set(source, new Set());
  if (path !== "" && type !== "null") fields.get(source).add(`${path}:${type}`);
  if (type === "array") value.forEach((item) => note(source, item, `${path}[]`));
  if (type === "object" && !maps.has(path.split(".").at(-1))) {
    for (const [name, item] of Object.entries(value)) note(source, item, path === "" ? name : `${path}.${name}`);
  }
}

async function ask(connection, subject, body = "") {
  const message = await connection.request(subject, body === "" ? body : JSON.stringify(body), { timeout: 30_000 });
  const { server: head, ...answer } = message.json();
  note(`${subject.replace(id, "ID")}${answer.error ? "!" : ""}`, /IPQUEUESZ/.test(subject) ? { ...answer, data: {} } : answer);
  note("server", head ?? {});
  return answer;
}

const api = (subject, body) => ask(app, `$JS.API.${subject}`, body);

/** Repeats a question until its answer is as wanted: elections take a moment. */
async function until(question, isWanted) {
  while (!isWanted(await question().catch(() => ({})))) await new Promise((resolve) => setTimeout(resolve, 100));
}

const quietly = async (connection, subject) => (await connection.request(subject, "", { timeout: 3000 })).json();
const isSettled = (info) => info.cluster?.leader && info.cluster.replicas?.filter((replica) => replica.current).length === 2;
const settle = (subject) => until(() => quietly(app, `$JS.API.${subject}`), isSettled);

const events = new Set();
for (const connection of [app, sys]) {
  connection.subscribe("$JS.EVENT.>", {
    callback: (_, message) => {
      const type = message.json().type.split(".").at(-1);
      events.add(type);
      note(`event.${type}`, message.json());
    },
  });
  await connection.flush();
}

await until(() => quietly(app, "$JS.API.INFO"), (info) => info.limits && !info.error);
const config = { name: "S", subjects: ["s.*"], num_replicas: 3, allow_direct: true };
await api("STREAM.CREATE.S", config);
await api("STREAM.CREATE.M", { name: "M", mirror: { name: "S" }, num_replicas: 3 });
await settle("STREAM.INFO.S");
await api("CONSUMER.CREATE.S.C", { stream_name: "S", config: { durable_name: "C", ack_policy: "explicit" } });
await settle("CONSUMER.INFO.S.C");
await settle("STREAM.INFO.M");
for (const subject of ["s.a", "s.b", "s.c", "s.d"]) await app.request(subject, "x", { timeout: 30_000 });
for (const ack of ["+ACK", "-NAK", "+TERM too old"]) {
  const message = await app.request("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", { timeout: 30_000, noMux: true });
  await app.request(message.reply, ack, { timeout: 30_000 });
}

await api("INFO");
await api("STREAM.UPDATE.S", { ...config, max_msgs: 100 });
await api("STREAM.INFO.S", { subjects_filter: ">" });
await api("STREAM.INFO.NONE");
for (const subject of ["STREAM.NAMES", "STREAM.LIST", "CONSUMER.NAMES.S", "CONSUMER.LIST.S", "CONSUMER.INFO.S.C", "CONSUMER.INFO.S.NONE"]) await api(subject);
await api("STREAM.MSG.GET.S", { seq: 1 });
await api("STREAM.MSG.DELETE.S", { seq: 4 });
await api("CONSUMER.PAUSE.S.C", { pause_until: "2100-01-01T00:00:00Z" });
await api("CONSUMER.RESET.S.C");

const everything = { accounts: true, streams: true, consumer: true, config: true, raft: true };
const pages = {
  STATSZ: "", VARZ: "", IDZ: "", ROUTEZ: "", GATEWAYZ: "", LEAFZ: "", ACCOUNTZ: "", HEALTHZ: "", EXPVARZ: "", RAFTZ: "", IPQUEUESZ: "",
  CONNZ: { auth: true, subscriptions_detail: true }, SUBSZ: { subscriptions: true, account: "APP" }, JSZ: everything,
};
for (const [page, body] of Object.entries(pages)) await ask(sys, `$SYS.REQ.SERVER.${id}.${page}`, body);
await until(() => ask(sys, "$SYS.REQ.SERVER.PING.JSZ", { leader_only: true }), (answer) => answer.data);
await ask(sys, "$SYS.REQ.SERVER.PING.HEALTHZ", { account: "APP", stream: "NONE", details: true });
for (const page of ["CONNZ", "STATZ", "INFO", "JSZ", "SUBSZ", "LEAFZ"]) await ask(sys, `$SYS.REQ.ACCOUNT.APP.${page}`, { server_name: server });
for (const page of ["CONNZ", "STATZ"]) await ask(app, `$SYS.REQ.ACCOUNT.PING.${page}`, { server_name: server });
await ask(app, "$SYS.REQ.SERVER.PING.CONNZ", { server_name: server });
await ask(app, "$SYS.REQ.USER.INFO");
for (const page of ["varz", "connz?auth=1&subs=detail", "routez", "subsz", "accountz", "accstatz", "leafz", "gatewayz", "healthz", "jsz?consumers=1&config=1"]) {
  note(`/${page.split("?")[0]}`, await (await fetch(`http://127.0.0.1:${monitoringPort}/${page}`)).json());
}

const succeed = (request) => until(request, (answer) => answer.success);
events.delete("consumer_leader_elected");
await succeed(() => api("STREAM.LEADER.STEPDOWN.S"));
await settle("STREAM.INFO.S");
do {
  // Advisories are sent once, and one that is missed does not come again.
  await succeed(() => api("CONSUMER.LEADER.STEPDOWN.S.C"));
  await settle("CONSUMER.INFO.S.C");
} while (!events.has("consumer_leader_elected"));
await api("STREAM.PEER.REMOVE.S", { peer: "none" });
await api("STREAM.PEER.REMOVE.P", { peer: (await api("STREAM.CREATE.P", { name: "P" })).cluster.leader });
await api("STREAM.PURGE.S");
await api("CONSUMER.DELETE.S.C");
await api("STREAM.DELETE.S");
await ask(sys, "$JS.API.SERVER.REMOVE", { peer: "none" });
await ask(sys, "$JS.API.ACCOUNT.PURGE.APP");
await succeed(() => ask(sys, "$JS.API.META.LEADER.STEPDOWN"));
await until(async () => events, (seen) => seen.has("domain_leader_elected"));

for (const source of [...fields.keys()].sort()) console.log(source, [...fields.get(source)].sort().join(" "));
process.exit(0);
