// The leaf connections of this server, and its remotes that are not connected.

import { read } from "./server.js";
import { show, showBelow } from "./table.js";
import { size } from "./text.js";

const $ = id => document.getElementById(id);

const heads = ["Server", "State", "Account", "Cluster", "Domain", "Address", "#Connected", "#Round trip", "#Pending bytes", "#Sent", "#Received", "#Dropped"];
const accountOf = row => row.account === "$G" ? "" : row.account;
const stateOf = leaf => leaf.forward_error ? { trouble: leaf.forward_error } : leaf.is_spoke ? "hub" : "leaf";

const connected = leaf => [
  leaf.name, stateOf(leaf), accountOf(leaf), leaf.cluster ?? "", leaf.domain ?? "", `${leaf.ip}:${leaf.port}`,
  { measure: leaf.uptime }, { measure: leaf.rtt }, { measure: size(leaf.pending_size) }, leaf.out_msgs, leaf.in_msgs, leaf.dropped_msgs,
];

const disconnected = remote => [remote.urls, { trouble: remote.error }, accountOf(remote), ...heads.slice(3).map(() => "")];

export const leaves = {
  async load() {
    const page = await read("/leafz");
    return () => {
      show($("table"), heads, [...(page.disconnected ?? []).map(disconnected), ...page.leafs.map(connected)], "This server has no leaf connection.");
      showBelow("");
    };
  },
};
