// The clients of all servers and gateways.

import * as list from "./list.js";
import { act } from "./server.js";
import { age, size } from "./text.js";

const nameOf = row => row.sessions.join(", ") || row.name || `connection ${row.cid}`;

// A session of NATS Streaming outlives its connection, so it is ended by its own name.
const closing = row => row.sessions.length > 0
  ? row.sessions.map(client => ["Close…", client, () => act("Close", client, "/bayou/clients/close", { client_id: client })])
  : [["Close…", nameOf(row), () => act("Close", nameOf(row), "/bayou/clients/close", { server_id: row.server_id, cid: row.cid })]];

// A server without a name goes by its id of 56 letters.
const serverOf = row => row.server === row.server_id ? row.server.slice(0, 8) : row.server;

export const clientColumns = [
  ["Client", "name", nameOf],
  ["User", "user", row => row.user],
  ["Account", "account", row => row.account === "$G" ? "" : row.account],
  ["Language", "lang", row => `${row.lang ?? ""} ${row.version ?? ""}`.trim()],
  ["Server", "server", serverOf],
  ["Address", "address", row => row.cid === 0 ? "no connection to Bayou" : row.address],
  ["#Connected", "uptime_seconds", row => row.cid === 0 ? "" : { measure: age(row.uptime_seconds) }],
  ["#Pending bytes", "pending_bytes", row => ({ measure: size(row.pending_bytes) })],
  ["#Subscriptions", "subscriptions", row => row.subscriptions],
  ["#Sent", "in_msgs", row => row.in_msgs],
  ["#Received", "out_msgs", row => row.out_msgs],
  ["", "", closing],
];

export const clients = {
  order: ["name", "asc"],
  shortcuts: [["Most pending", "pending_bytes"]],
  load: () => list.load({ path: "/bayou/clients", field: "clients", columns: clientColumns, about: 6, none: "No client is connected." }),
};
