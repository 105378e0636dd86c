// The settings of a stream or consumer. The usual ones have fields, which write into the JSON that has all of them.

import { act, ask } from "./server.js";

const $ = id => document.getElementById(id);
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);

// Units with their factors, largest first.
const smallSizes = { MiB: 2 ** 20, KiB: 2 ** 10, bytes: 1 };
const sizes = { GiB: 2 ** 30, ...smallSizes };
const times = { days: 86400e9, hours: 3600e9, minutes: 60e9, seconds: 1e9, ms: 1e6 };

// `none` is the value of an empty field. A field without it cannot be emptied.
export const ofStream = [
  { name: "subjects", label: "Subjects", isList: true },
  { name: "num_replicas", label: "Replicas" },
  { name: "max_msgs", label: "Most messages (max_msgs)", none: -1 },
  { name: "max_msgs_per_subject", label: "Most messages of a subject", none: -1 },
  { name: "max_bytes", label: "Total size (max_bytes)", none: -1, units: sizes },
  { name: "max_msg_size", label: "Largest message (max_msg_size)", none: -1, units: smallSizes },
  { name: "max_age", label: "Greatest age", none: 0, units: times },
];

export const ofConsumer = [
  { name: "ack_wait", label: "Time for an acknowledgement", units: times },
  { name: "max_deliver", label: "Most deliveries of a message", none: -1 },
  { name: "max_ack_pending", label: "Most unacknowledged messages", none: -1 },
];

export const subjectsIn = text => text.split(/[\s,]+/).filter(subject => subject);

function fieldOf({ name, label, isList, none, units }, config) {
  const value = config[name];
  const factor = Object.values(units ?? [1]).find((factor, i, all) => value <= 0 || value % factor === 0 || i === all.length - 1);
  const unit = make("select", { ariaLabel: `Unit of ${label.toLowerCase()}`, hidden: !units });
  unit.append(...Object.entries(units ?? [1]).map(([text, own]) => new Option(text, own, false, own === factor)));

  // A field for numbers would drop the letters of "500MB" and the comma of "1,5" without a word.
  const input = make("input", isList ? { value: value.join(", ") } : {
    value: value > 0 ? value / factor : "",
    pattern: `\\d+${units ? "([.]\\d+)?" : ""}${none === undefined ? "" : "|-1"}`,
    title: units ? "A number such as 1.5, with its unit chosen beside it" : "A whole number",
    placeholder: none === undefined ? "" : "no limit",
  });
  input.required = none === undefined && input.value !== "";
  input.id = `setting-${name}`;
  const row = make("div");
  row.append(make("label", { textContent: label, htmlFor: input.id }), input, unit);
  row.oninput = () => {
    config[name] = isList ? subjectsIn(input.value) : input.value > 0 ? Math.round(input.value * unit.value) : none ?? value;
    $("words").value = JSON.stringify(config, null, 2);
  };
  return row;
}

/** Fills the fields from the JSON. While that cannot be read they are locked, since they would write over it. */
function showFields(fields) {
  try {
    const config = JSON.parse($("words").value);
    $("fields").replaceChildren(...fields.filter(({ name }) => name in config).map(field => fieldOf(field, config)));
    $("fields").disabled = false;
  } catch {
    $("fields").disabled = true;
  }
}

async function askWithFields(what, hint, text, fields) {
  const label = "Configuration, in bytes and nanoseconds";
  const answering = ask(`Settings of ${what}`, hint, { confirm: "Next", field: "words", label, value: text });
  $("words").oninput = () => showFields(fields);
  showFields(fields);
  $("fields").querySelector("input")?.focus();
  const answer = await answering;
  $("words").oninput = null;
  $("fields").replaceChildren();
  return answer;
}

/** Lets the user change a configuration, and sends the settings that differ. */
export async function edit(what, action, body, config, fields) {
  let [text, hint] = [JSON.stringify(config, null, 2), "Press Next to have the values checked, and to see what would change."];
  while ((text = await askWithFields(what, hint, text, fields)) !== null) {
    try {
      const wanted = JSON.parse(text);
      const names = Object.keys({ ...config, ...wanted }).filter(name => JSON.stringify(config[name]) !== JSON.stringify(wanted[name]));
      const changes = Object.fromEntries(names.map(name => [name, wanted[name] ?? null]));
      if (await act("Change", what, action, { ...body, config: changes }, false, [], "Back")) return;
    } catch (failure) {
      hint = `This is no JSON: ${failure.message}`;
    }
  }
}
