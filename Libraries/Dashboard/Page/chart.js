// A line over time.

import { number } from "./text.js";

const width = 600;

// The server takes a value every five seconds.
const perMinute = 12;

/** Draws values, oldest first, into a figure. Its axis is as many whole minutes long as they need. */
export function draw(figure, values) {
  const minutes = Math.max(1, Math.ceil(values.length / perMinute));
  const room = minutes * perMinute;
  const highest = Math.max(0, ...values);
  const line = values.map((value, i) => `${width * (i + room - values.length) / (room - 1)},${114 - 108 * value / (highest || 1)}`);
  figure.querySelector("polyline").setAttribute("points", line.join(" "));
  figure.querySelector("path").setAttribute("d", line.length === 0 ? "" : `M${line[0].split(",")[0]},120 L${line.join(" L")} L${width},120 Z`);
  figure.querySelector(".now").textContent = values.length === 0 ? "–" : rounded(values.at(-1));
  figure.querySelector(".top").textContent = values.length === 0 ? "" : `(highest ${rounded(highest)})`;
  figure.querySelector(".since").textContent = `${minutes} ${minutes > 1 ? "minutes" : "minute"} ago`;
}

/** A rate, with a decimal only where it is small. */
export const rounded = value => number(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));
