// The clusters of a super-cluster with this server's connections to them, and the home of each stream.

import * as list from "./list.js";
import { read } from "./server.js";
import { show } from "./table.js";
import { number, path, plain, size } from "./text.js";

const $ = id => document.getElementById(id);

const heads = ["Region", "State", "Connected to", "#Round trip", "#Connections from it", "#Pending bytes", "#Sent", "#Received", "#Dropped", "#Streams"];

const own = page => [page.name, "this region", ...heads.slice(2, -1).map(() => ""), page.streams];

const other = region => [
  region.name,
  region.in_reach ? region.configured ? "in reach" : "in reach, discovered" : { trouble: plain(`out of reach${region.problem ? `: ${region.problem}` : ""}`) },
  region.server ?? "", region.in_reach ? { measure: `${number(region.rtt_millis)} ms` } : "", region.inbound, { measure: size(region.pending_bytes) },
  region.sent, region.received, region.dropped, region.streams ?? { measure: "apart" },
];

const stateOf = row => row.conflict ? { trouble: plain(row.conflict) } : !row.in_reach ? { trouble: "out of reach" }
  : row.moving_to ? `moving to ${row.moving_to}` : "in reach";

// The page of a stream has figures that only its own cluster knows.
const columns = here => [
  ["Stream", "name", row => row.home === here ? { text: row.name, href: path("streams", row.name) } : row.name],
  ["Home", "home", row => row.home],
  ["Subjects", null, row => row.subjects.slice(0, 3).join(", ") + (row.subjects.length > 3 ? ", …" : "")],
  ["State", "state", stateOf],
];

export const regions = {
  order: ["state", "desc"],
  hint: "a stream, a region, or orders.*",
  async load() {
    const page = await read("/bayou/regions");
    const showHomes = await list.load({
      path: "/bayou/homes",
      field: "homes",
      columns: columns(page.name),
      about: 2,
      none: page.name ? "There are no streams yet." : "This server is not part of a super-cluster.",
    });
    return () => {
      $("region-lines").hidden = !page.name;
      show($("lines"), heads, page.name ? [own(page), ...page.regions.map(other)] : [], "");
      $("caption").textContent = page.name ? "Homes of the streams" : "";
      showHomes();
    };
  },
};
