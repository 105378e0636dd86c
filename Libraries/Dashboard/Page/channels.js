// The channels and subscriptions of NATS Streaming.

import * as list from "./list.js";
import { act, ask } from "./server.js";
import { backlog, figures, shortcuts, stateOf } from "./streams.js";
import { number, path } from "./text.js";

const place = channel => ({ text: channel, href: path("messages", channel) });
const nameOf = row => [row.queue_group && `group ${row.queue_group}`, row.name && `durable ${row.name}`].filter(part => part).join(", ") || "plain";

async function create() {
  const channel = await ask("New channel", "Channels also begin by themselves, with the first message or subscriber.", { confirm: "Next", field: "name" });
  if (channel) await act("Create", channel, "/bayou/channels/create", { channel });
}

// A time without a zone is the user's.
async function move(durable, body) {
  const hint = "It goes back or forward to a message: first, newest, a sequence such as 1200, or a time such as 2026-01-31 14:00.";
  const to = await ask(`Move ${durable} of ${body.channel}`, hint, { confirm: "Next", field: "name", label: "Go on with" });
  if (!to) return;
  const isTime = to.includes("-") && !Number.isNaN(Date.parse(to));
  await act("Move", `${durable} of ${body.channel}`, "/bayou/channels/move_durable", { ...body, to: isTime ? new Date(to).toISOString() : to.trim() });
}

function durableActions(row) {
  const durable = `durable ${row.name}`;
  const body = { channel: row.stream, durable_name: row.name, queue_group: row.queue_group, client_id: row.client_id };
  return !row.name ? "" : [
    ["Move…", durable, () => move(durable, body)],
    ["Delete…", durable, () => act("Delete", `${durable} of ${row.stream}`, "/bayou/channels/delete_durable", body, true)],
  ];
}

export const channels = {
  order: ["name", "asc"],
  shortcuts,
  create: ["New channel…", create],
  load: () => list.load({
    path: "/bayou/streams",
    parameters: { protocol: "stan" },
    field: "streams",
    none: "There are no channels yet. One begins with its first message or subscriber.",
    columns: [
      ["Channel", "name", row => place(row.name)],
      ...figures,
      ["#Subscriptions", "consumers", row => row.consumers],
      ...backlog,
      ["", "", ({ name: channel }) => [
        ["Purge…", channel, () => act("Purge", channel, "/bayou/channels/purge", { channel })],
        ["Delete…", channel, () => act("Delete", channel, "/bayou/channels/delete", { channel }, true)],
      ]],
    ],
  }),
};

export const subscriptions = {
  order: ["state", "desc"],
  shortcuts: [["Farthest behind", "lag"]],
  load: () => list.load({
    path: "/bayou/consumers",
    parameters: { protocol: "stan" },
    field: "consumers",
    none: "There are no subscriptions.",
    about: 3,
    columns: [
      ["Channel", "stream", row => place(row.stream)],
      ["Subscription", "name", nameOf],
      ["Clients", "members", row => row.client_id ?? number(row.members)],
      ["State", "state", stateOf],
      ["#Behind", "lag", row => row.lag],
      ["#Unacknowledged", "pending", row => row.pending],
      ["", "", durableActions],
    ],
  }),
};
