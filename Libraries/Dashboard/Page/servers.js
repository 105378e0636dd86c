// The servers of the cluster, and what their state means for its streams and channels.

import { act } from "./server.js";
import { show, showBelow } from "./table.js";
import { number, plain } from "./text.js";

const $ = id => document.getElementById(id);

export const servers = {
  async load(cluster) {
    const { silos } = await cluster ?? { silos: [] };
    return () => {
      show($("table"), ["Server", "State", "Address", "Metadata", "#Leads", "#Replicas", ""], silos.map(({ node_id, ...silo }) => [
        node_id === "alone" ? "this server" : node_id, silo.state === "alive" ? silo.drained ? "drained" : "alive" : { trouble: silo.state }, silo.address,
        silo.metadata_leader ? "leader" : silo.metadata_voter ? "voter" : "", silo.leaders, silo.replicas,
        silos.length < 2 ? "" : silo.drained
          ? [["Add…", node_id, () => act("Add", node_id, "/bayou/cluster/add", { node_id })]]
          : [["Drain…", node_id, () => act("Drain", node_id, "/bayou/cluster/drain", { node_id })]],
      ]), "The server has no answer now.");
      showBelow("");
    };
  },
};

/** Names the servers that are down, in large letters; shows nothing while all are up. */
export function alarm(cluster) {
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

/** What is wrong with the cluster, in a few words each. */
export const troubles = ({ silos, groups }) => [
  [silos.filter(silo => silo.state !== "alive").length, "servers away"], [groups.without_quorum, "channels without a majority"],
  [groups.under_replicated, "channels with too few replicas"], [groups.damaged, "channels with damage"],
  [groups.stopped, "streams or channels stopped by a fault"],
].filter(([count]) => count > 0).map(([count, what]) => `${number(count)} ${what}`);
