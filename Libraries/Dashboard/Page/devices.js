// The MQTT sessions of an account, also of devices that are away, and what waits for them.

import { searched } from "./list.js";
import { read } from "./server.js";
import { show, showBelow } from "./table.js";
import { moment, number, path } from "./text.js";

const $ = id => document.getElementById(id);
const rows = 50;
const shownFilters = 5;
const heads = ["Device", "State", "Expires", "Subscriptions", "#Unacknowledged", "#Waiting"];

const time = iso => moment(iso).slice(0, 19);

const filtersOf = ({ subscriptions }) => [
  ...subscriptions.slice(0, shownFilters).map(({ topic, qos }) => `${topic} (QoS ${qos})`),
  ...subscriptions.length > shownFilters ? [`${number(subscriptions.length - shownFilters)} more`] : [],
].join(", ");

const line = session => [
  session.client_id, session.left ? `away since ${time(session.left)}` : "connected", session.expires ? time(session.expires) : "", filtersOf(session),
  session.unacknowledged, session.waiting,
];

function explain(failure) {
  throw failure.cause === 404 ? new Error("This server has no port for MQTT.") : failure;
}

/** The devices of an account. Without one: those of the global account, or the accounts to choose from if others have devices. */
export function devices(account) {
  // The page names only the one behind it, so the way back is kept here.
  const places = [];
  const turn = change => () => { change(); dispatchEvent(new Event("changed")); };
  return {
    order: [],
    hint: "a whole client id",
    async load() {
      const id = searched();
      const page = await read("/mqttz", { acc: account, mqtt_client: id, after: places.at(-1), limit: rows }).catch(explain);
      return () => {
        if (!account && page.accounts.some(name => name !== page.account)) {
          show($("table"), ["Account"], page.accounts.map(name => [{ text: name, href: path("devices", name) }]));
          return showBelow("");
        }
        show($("table"), heads, page.sessions.map(line), id ? "No device has this id." : "There are no devices.");
        showBelow("", !id && places.length > 0 && ["Previous page", turn(() => places.pop())], page.next && ["Next page", turn(() => places.push(page.next))]);
      };
    },
  };
}
