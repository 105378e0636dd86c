// The servers of the cluster, and what their state means for its streams and channels.

import { act } from "./server.js";
import { show, showBelow } from "./table.js";
import { number, plain } from "./text.js";

const $ = id => document.getElementById(id);

export const servers = {
  async load(cluster) {
    const { servers } = await cluster ?? { servers: [] };
    return () => {
      show($("table"), ["Server", "State", "Address", "Metadata", "#Leads", "#Replicas", ""], servers.map(({ node_id, ...server }) => [
        node_id === "alone" ? "this server" : node_id,
        server.state === "alive" ? server.drained ? "drained" : "alive" : { trouble: server.state }, server.address,
        server.metadata_leader ? "leader" : server.metadata_voter ? "voter" : "", server.leaders, server.replicas,
        servers.length < 2 ? "" : server.drained
          ? [["Add…", node_id, () => act("Add", node_id, "/bayou/cluster/add", { node_id })]]
          : [["Drain…", node_id, () => act("Drain", node_id, "/bayou/cluster/drain", { node_id })]],
      ]), "The server has no answer now.");
      showBelow("");
    };
  },
};

/** Names the servers that are down, in large letters; shows nothing while all are up. */
export function alarm(cluster, noun) {
  const down = cluster?.servers.filter(server => server.state !== "alive") ?? [];
  const voters = cluster?.servers.filter(server => server.metadata_voter) ?? [];
  const stuck = cluster?.groups.without_quorum ?? 0;
  const hasMajority = 2 * voters.filter(server => server.state === "alive").length > voters.length;
  const effect = !hasMajority && stuck === cluster?.groups.total ? "Nothing can be stored."
    : stuck > 0 ? `${number(stuck)} of ${number(cluster.groups.total)} ${noun} can store nothing.`
      : hasMajority ? "The others go on." : "Nothing can be created or changed.";
  const names = down.map(server => server.node_id).sort().join(", ");
  const text = down.length === 0 ? ""
    : plain(`${down.length} of ${cluster.servers.length} servers ${down.length > 1 ? "are" : "is"} down: ${names}. ${effect}`);
  if ($("alarm").textContent !== text) $("alarm").textContent = text;
  $("alarm").hidden = text === "";
}
