// Requests to the server, and the questions that come before a change. A change is tried first, and made once the user has confirmed it.

import { plain } from "./text.js";

const $ = id => document.getElementById(id);

// A relative address would inherit a login in that of the page, and a browser fetches none with a login.
const fetchHere = (path, options) => fetch(location.origin + path, options);

/** Reads a page; throws the reason if it cannot. Parameters without a value are left out. */
export async function read(path, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== undefined && value !== ""));
  const response = await fetchHere(query.size > 0 ? `${path}?${query}` : path);
  if (response.ok) return response.json();
  throw new Error((await response.json().catch(() => ({}))).error ?? `${path} answers ${response.status}`, { cause: response.status });
}

export async function post(path, body) {
  try {
    const response = await fetchHere(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
    return await response.json();
  } catch (failure) {
    return { error: `The server did not answer, so the result is unknown: ${failure.message}` };
  }
}

/** Shows a dialog. Gives the text of its field where it has one, true for a yes, and null for a no. */
export function ask(question, effect, { warnings = [], confirm = "", close = "Close", field = "", label = "Name", value = "", isError = false } = {}) {
  $("question").textContent = plain(question);
  $("effect").textContent = plain(effect);
  $("effect").className = isError ? "trouble" : "";
  $("warnings").replaceChildren(...warnings.map(text => Object.assign(document.createElement("li"), { textContent: plain(text) })));
  for (const id of ["name", "words"]) {
    const box = $(id).parentElement;
    box.hidden = id !== field;
    box.firstElementChild.textContent = id === field ? label : "";
    $(id).value = id === field ? value : "";
  }
  $("cancel").textContent = confirm ? "Cancel" : close;
  $("confirm").textContent = confirm;
  $("confirm").hidden = confirm === "";
  $("dialog").returnValue = "no";
  $("words").rows = Math.max(6, value.split("\n").length + 1);
  $("dialog").showModal();

  // A browser would show the end of a long text.
  $("words").setSelectionRange(0, 0);
  $("words").scrollTop = 0;
  return new Promise(resolve => $("dialog").addEventListener(
    "close", () => resolve($("dialog").returnValue === "yes" ? field ? $(field).value : true : null), { once: true }));
}

/**
 * Says what would happen, and has it happen once that is confirmed; gives the answer if it did. With canForce, something in use can be had by force.
 * `close` names the button of a dialog that reports that nothing has happened.
 */
export async function act(verb, what, path, body, canForce = false, warnings = [], close = "Close") {
  const question = `${verb} ${what}?`;
  let plan = await post(path, { ...body, dry_run: true });
  if (plan.error && canForce && plan.allowed?.includes("force")) {
    if (!await ask(question, plan.error, { confirm: `${verb} all the same…` })) return false;
    body = { ...body, force: true };
    plan = await post(path, { ...body, dry_run: true });
  }
  if (plan.error || !plan.changed) {
    await ask(question, plan.message ?? [plan.error, ...(plan.allowed ?? [])].join(" "), { isError: Boolean(plan.error), close });
    return false;
  }
  if (!await ask(question, plan.message, { warnings: [...plan.warnings ?? [], ...warnings], confirm: verb })) return false;
  const done = await post(path, body);
  if (done.error) await ask(`Failed: ${verb} ${what}`, done.error, { isError: true, close });
  dispatchEvent(new Event("changed"));
  return !done.error && done;
}

// Enter in a field would press the first button, which is Cancel.
$("dialog").addEventListener("keydown", event => {
  if (event.key !== "Enter" || !event.target.matches("input, select")) return;
  event.preventDefault();
  $("confirm").click();
});
