// A line over time.

import { number } from "./text.js";

const width = 600;

/** Draws values, oldest first, into a figure that has room for a given number of them. */
export function draw(figure, values, room) {
  const highest = Math.max(0, ...values);
  const line = values.map((value, i) => `${width * (i + room - values.length) / (room - 1)},${114 - 108 * value / (highest || 1)}`);
  figure.querySelector("polyline").setAttribute("points", line.join(" "));
  figure.querySelector("path").setAttribute("d", line.length === 0 ? "" : `M${line[0].split(",")[0]},120 L${line.join(" L")} L${width},120 Z`);
  figure.querySelector(".now").textContent = values.length === 0 ? "–" : rounded(values.at(-1));
  figure.querySelector(".top").textContent = values.length === 0 ? "" : `highest ${rounded(highest)}`;
}

/** A rate, with a decimal only where it is small. */
export const rounded = value => number(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));
