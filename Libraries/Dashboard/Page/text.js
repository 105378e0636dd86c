// What others wrote, names and messages alike, is shown as text and as nothing else. Characters that cannot be seen, or that turn the direction of what
// follows, are written as escapes.

const unseen = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;
const short = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };
const escape = character => short[character] ?? `\\u${character.codePointAt(0).toString(16).padStart(4, "0")}`;

export const number = value => value.toLocaleString("en");

export function size(bytes) {
  const unit = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  return `${number(Math.round(bytes / 2 ** (10 * unit) * 10) / 10)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

/** Seconds in the largest unit that takes a whole number. */
export function duration(seconds) {
  const [unit, length] = [["day", 86400], ["hour", 3600], ["minute", 60], ["second", 1]].find(([, length]) => seconds % length === 0);
  return `${number(seconds / length)} ${unit}${seconds === length ? "" : "s"}`;
}

/** Seconds, roughly. */
export function age(seconds) {
  const [unit, length] = [["d", 86400], ["h", 3600], ["min", 60]].find(([, length]) => seconds >= 2 * length) ?? ["s", 1];
  return `${number(Math.floor(seconds / length))} ${unit}`;
}

/** The address of a page of the dashboard. */
export const path = (...names) => `#${names.map(encodeURIComponent).join("/")}`;

/** A name, in one line. */
export const plain = text => String(text).replace(new RegExp(unseen, "gu"), escape);

/** A time by the reader's clock, to the millisecond. */
export function moment(iso) {
  const time = new Date(iso);
  return new Date(time - time.getTimezoneOffset() * 60000).toISOString().replace("T", " ").slice(0, 23);
}

/** A text of many lines as nodes; escapes can be told from what was written so. */
export function* written(text) {
  for (const [i, part] of text.split(new RegExp(`((?:(?![\\n\\t])${unseen.source})+)`, "u")).entries()) {
    if (i % 2 === 0) {
      yield part;
    } else {
      yield Object.assign(document.createElement("span"), { className: "escape", textContent: plain(part) });
    }
  }
}

/** JSON with an indentation, and otherwise as it was written: numbers of any length, and names that come twice. Null if it is none. */
export function indented(text) {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g);
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, 30))}`;
  return tokens.map((token, i) => {
    if (token === "{" || token === "[") {
      depth++;
      return "}]".includes(tokens[i + 1]) ? token : token + line();
    }
    if (token === "}" || token === "]") {
      depth--;
      return "{[".includes(tokens[i - 1]) ? token : line() + token;
    }
    return token === "," ? token + line() : token === ":" ? ": " : token;
  }).join("");
}

/** Eight bytes a line, so that it fits on a telephone. */
export function hex(bytes) {
  const lines = [];
  for (let i = 0; i < bytes.length; i += 8) {
    const some = [...bytes.subarray(i, i + 8)];
    lines.push([
      i.toString(16).padStart(4, "0"),
      some.map(byte => byte.toString(16).padStart(2, "0")).join(" ").padEnd(23),
      some.map(byte => byte > 31 && byte < 127 ? String.fromCharCode(byte) : "·").join(""),
    ].join("  "));
  }
  return lines.join("\n");
}
