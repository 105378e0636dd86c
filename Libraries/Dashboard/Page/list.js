// A list of thousands of rows. The server filters, sorts and pages it, so that a refresh brings one page.

import { read } from "./server.js";
import { show, showBelow } from "./table.js";
import { number } from "./text.js";

const $ = id => document.getElementById(id);
const rows = 50;
const changed = () => dispatchEvent(new Event("changed"));

// Each list keeps its filter, order and page while the user looks at another one.
const states = new Map();
let state = null;

function sort(column, order) {
  Object.assign(state, { sort: column, order, offset: 0 });
  changed();
}

/** The text in the filter, for a view that reads its pages itself. */
export const searched = () => state.search;

/** Shows the controls of a view's list, or hides them if it has none. */
export function open(address, view) {
  $("tools").hidden = !view.order;
  state = !view.order ? null : states.get(address) ?? { search: "", sort: view.order[0], order: view.order[1], offset: 0 };
  if (!state) return;
  if (!address.includes("/")) states.set(address, state);
  Object.assign($("filter"), { value: state.search, placeholder: view.hint ?? "a part of a name, or orders.*" });
  const button = (text, onclick) => Object.assign(document.createElement("button"), { type: "button", textContent: text, onclick });
  $("shortcuts").replaceChildren(
    ...(view.shortcuts ?? []).map(([text, column]) => button(text, () => sort(column, "desc"))),
    ...view.create ? [button(...view.create)] : []);
}

/**
 * Reads the current page of a list, and gives the function that shows it. A column is its head, the server's name for it if it can be sorted by, and the
 * function that makes its cell. The first `about` columns tell the rows apart.
 */
export async function load({ path, parameters, field, columns, none, about }) {
  const asked = { ...state };
  const page = await read(path, { ...parameters, ...asked, limit: rows });
  return () => {
    if (page.count === 0 && asked.offset > 0) return turn(Math.max(0, Math.floor((page.total - 1) / rows) * rows));
    show(
      $("table"), columns.map(([head]) => head), page[field].map(row => columns.map(([, , cell]) => cell(row))),
      asked.search ? "Nothing matches the filter." : none, about, { ...asked, columns: columns.map(([, column]) => column), choose: sort });
    const missing = page.unanswered?.length > 0 || page.unanswered_count > 0 ? " Not every server has answered." : "";
    showBelow(
      (page.total > page.count ? `${number(asked.offset + 1)} to ${number(asked.offset + page.count)} of ${number(page.total)}.` : "") + missing,
      asked.offset > 0 && ["Previous page", () => turn(asked.offset - rows)],
      asked.offset + page.count < page.total && ["Next page", () => turn(asked.offset + rows)]);
  };
}

function turn(offset) {
  state.offset = offset;
  changed();
}

$("filter").addEventListener("input", () => {
  // The rows of the old filter go at once, or their buttons would be taken for those of the new one.
  $("table").tBodies[0].replaceChildren();
  Object.assign(state, { search: $("filter").value.trim(), offset: 0 });
  changed();
});
$("tools").addEventListener("submit", event => event.preventDefault());
