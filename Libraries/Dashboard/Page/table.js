// A table that is refreshed every few seconds. Rows and cells that are still right stay where they are, so that the keyboard and a screen reader keep their
// place.

import { number, plain } from "./text.js";

const signature = value => JSON.stringify(value, (_, part) => typeof part === "function" || part instanceof Node ? "" : part);

// A cell is a text, a number, a number with its unit, a text that asks for attention or leads somewhere, a checkbox, some nodes, or a list of buttons.
function fill(cell, value) {
  cell.className = "";
  if (Array.isArray(value)) {
    cell.className = "actions";
    cell.replaceChildren(...value.map(([text, about], i) => {
      const button = document.createElement("button");
      button.textContent = text;
      button.setAttribute("aria-label", `${text} ${plain(about)}`);
      button.addEventListener("click", () => cell.actions[i]());
      return button;
    }));
  } else if (typeof value === "number" || value?.measure !== undefined) {
    cell.className = value.isTrouble ? "number trouble" : "number";
    cell.textContent = value.measure ?? number(value);
  } else if (value?.toggle !== undefined) {
    const box = cell.querySelector("input") ?? cell.appendChild(Object.assign(document.createElement("input"), { type: "checkbox" }));
    Object.assign(box, { checked: value.isChecked, ariaLabel: value.about, onchange: () => value.toggle(box.checked) });
  } else if (value?.trouble !== undefined) {
    cell.className = "trouble";
    cell.textContent = value.trouble;
  } else if (value?.href !== undefined) {
    const link = Object.assign(document.createElement("a"), { href: value.href, textContent: plain(value.text) });
    if (value.about) link.setAttribute("aria-label", `${value.text} ${plain(value.about)}`);
    cell.replaceChildren(link);
  } else if (value?.nodes !== undefined) {
    cell.className = "content";
    cell.replaceChildren(...value.nodes);
  } else {
    cell.textContent = plain(value ?? "");
  }
}

function place(parent, child, i) {
  if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null);
}

function make(tag, role) {
  const element = document.createElement(tag);
  // On narrow screens rows are not laid out as a table, and browsers would take them for none.
  element.setAttribute("role", role);
  return element;
}

function showHeads(table, heads, order) {
  const head = signature([heads, order?.columns]);
  if (table.dataset.heads !== head) {
    table.dataset.heads = head;
    table.className = order ? "sorted" : "";
    table.tBodies[0].replaceChildren();
    const row = make("tr", "row");
    row.append(...heads.map((text, i) => {
      const cell = make("th", "columnheader");
      (order?.columns[i] ? cell.appendChild(document.createElement("button")) : cell).textContent = text.replace("#", "");
      cell.scope = "col";
      if (text.startsWith("#")) cell.className = "number";
      return cell;
    }));
    table.tHead.replaceChildren(row);
  }
  order?.columns.forEach((column, i) => {
    if (!column) return;
    const cell = table.tHead.rows[0].cells[i];
    const isSorted = column === order.sort;
    const isDescending = isSorted ? order.order === "asc" : heads[i].startsWith("#") || column === "state";
    cell.ariaSort = isSorted ? `${order.order}ending` : null;
    cell.firstChild.onclick = () => order.choose(column, isDescending ? "desc" : "asc");
  });
}

/**
 * Shows lines of cells, the first `about` of which say what a line is about. A head with a # stands above numbers. With an order, heads sort: it has their
 * columns, the current sort and order, and the function that chooses another.
 */
export function show(table, heads, lines, none, about = 1, order = undefined) {
  showHeads(table, heads, order);
  const body = table.tBodies[0];
  const known = new Map([...body.rows].map(row => [row.dataset.key, row]));
  const counts = new Map();
  const rows = [];
  lines.forEach((line, i) => {
    const name = signature(line.slice(0, about));
    counts.set(name, (counts.get(name) ?? 0) + 1);
    const key = `${name} ${counts.get(name)}`;
    const row = known.get(key) ?? make("tr", "row");
    known.delete(key);
    row.dataset.key = key;
    rows.push(row);
    line.forEach((value, j) => {
      const cell = row.cells[j] ?? row.appendChild(make("td", "cell"));
      cell.actions = Array.isArray(value) ? value.map(action => action.at(-1)) : [];
      if (cell.dataset.value === signature(value)) return;
      cell.dataset.value = signature(value);
      cell.dataset.head = heads[j].replace("#", "");
      fill(cell, value);
    });
  });
  for (const row of known.values()) row.remove();

  // A row that is moved loses the focus.
  const focused = body.contains(document.activeElement) ? document.activeElement : null;
  rows.forEach((row, i) => place(body, row, i));
  focused?.focus({ preventScroll: true });
  if (lines.length === 0) {
    const cell = make("td", "cell");
    cell.colSpan = heads.length;
    cell.className = "none";
    cell.textContent = none;
    const row = make("tr", "row");
    row.append(cell);
    body.replaceChildren(row);
  }
}

/** Fills a description list with names and their texts. */
export function showFacts(list, facts) {
  if (list.dataset.value === signature(facts)) return;
  list.dataset.value = signature(facts);
  const item = (tag, text) => Object.assign(document.createElement(tag), { textContent: plain(text) });
  list.replaceChildren(...facts.flatMap(([name, value]) => [item("dt", name), item("dd", value)]));
}

/** What stands below a table: a text, and a button for the page before and one for the page behind, each with its text and what it does, or nothing. */
export function showBelow(text, before, behind) {
  document.getElementById("more").textContent = text;
  for (const [id, turn] of [["before", before], ["behind", behind]]) {
    const button = document.getElementById(id);
    button.hidden = !turn;
    if (turn) [button.textContent, button.onclick] = turn;
  }
}
