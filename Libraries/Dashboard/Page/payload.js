// What clients stored, as people can read it: text, JSON or bytes, as they choose.

import { hex, indented, plain, size, written } from "./text.js";

const $ = id => document.getElementById(id);

function contentOf(message) {
  const box = document.createElement("pre");
  // It can be scrolled by the keyboard, and text of either direction begins at its own side.
  box.tabIndex = 0;
  box.dir = "auto";
  if (message.unreadable) {
    box.className = "trouble";
    box.textContent = "Encrypted with a key that this server does not have.";
  } else if (message.size === 0) {
    box.className = "quiet";
    box.textContent = "empty";
  } else if (message.text === undefined || $("form").value === "hex") {
    box.dir = "ltr";
    box.textContent = hex(message.text === undefined
      ? Uint8Array.from(atob(message.base64), byte => byte.charCodeAt(0))
      : new TextEncoder().encode(message.text));
  } else {
    box.append(...written($("form").value === "json" ? indented(message.text) ?? message.text : message.text));
  }
  return box;
}

function fileOf(source, message) {
  const link = document.createElement("a");
  link.href = `/bayou/messages/payload?${new URLSearchParams({ ...source, sequence: message.sequence })}`;
  link.download = "";
  link.textContent = message.cut ? `This is the beginning. Download all ${size(message.size)}` : "Download";
  link.setAttribute("aria-label", `${link.textContent}, message ${message.sequence}`);
  return link;
}

function headersOf(message) {
  const lines = message.headers ?? (message.reply ? [`Reply: ${message.reply}`] : []);
  return lines.map(line => Object.assign(document.createElement("div"), { className: "header", textContent: plain(line) }));
}

/** The cell of a table for what a message holds: its headers, its beginning, and the way to the whole. The source is { stream } or { channel }. */
export const cell = (source, message) => ({
  shows: [source, message.sequence, message.time, $("form").value],
  nodes: [...headersOf(message), contentOf(message), ...message.unreadable || message.size === 0 ? [] : [fileOf(source, message)]],
});
