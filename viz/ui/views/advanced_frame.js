// Builds the layout of the advanced views: the status line, the toolbar and the views' elements.

import { el } from "../core/dom.js";

/**
 * @param {string} id
 * @param {string} key
 * @param {string} text
 */
function shortcutButton(id, key, text) {
  return el("button", { id, "aria-keyshortcuts": key, title: key }, text);
}

/** Returns the filter, search and layout controls of the events table. */
function toolbar() {
  const filter = el("input", { id: "filter", type: "text", "aria-label": "filter",
    "aria-describedby": "filter-error", "aria-keyshortcuts": "/",
    placeholder: "Filter, such as node:n2 type:vote" });
  Object.assign(filter, { spellcheck: false, autocomplete: "off", autocapitalize: "off" });
  return el("div", { class: "toolbar" },
    el("div", { class: "filter-box" }, filter,
      el("span", { id: "filter-error", class: "error", "aria-live": "polite" })),
    el("div", { class: "find-box" }, el("input", { id: "find", placeholder: "Search all",
      "aria-label": "search all events", "aria-keyshortcuts": "F" })),
    el("button", { id: "heartbeats", "aria-keyshortcuts": "h",
      title: "h: heartbeats, replies, periodic stats, probes and repeated events" }, "Heartbeats"),
    el("div", { class: "switch", role: "group", "aria-label": "table layout" },
      el("button", { id: "by-node", title: "v" }, "By node"),
      el("button", { id: "flat", title: "v" }, "Flat")));
}

/** @param {string[]} names */
function views(...names) {
  return names.map((name) => document.createElement(`vizor-${name}`));
}

/** Returns the root element of the advanced views. Each view fills in its own custom element. */
export function createFrame() {
  return el("div", { class: "expert" },
    el("div", { class: "tab-bar" }, ...views("verdict"),
      el("div", { class: "buttons" }, shortcutButton("pause", "Space", "Freeze"),
        shortcutButton("link", "y", "Copy link"), shortcutButton("export", "x", "Export"))),
    el("ul", { id: "violations", hidden: true, "aria-label": "invariant violations" }),
    el("p", { id: "sampled" },
      "vizor samples each member once a second. For messages, log entries and all checks, restart ",
      "the members with the environment ",
      el("code", {}, `GRAFTD_VIZOR=${location.origin} GRAFTD_TRACE=full`),
      ". They must reach that address, and will send keys and values to it."),
    el("div", { class: "views" }, ...views("learn", "cluster", "controls", "grid", "spacetime",
      "checks", "metrics", "inspector"),
      el("div", { class: "table" }, toolbar(), ...views("events"))),
    el("div", { class: "timeline" }, ...views("scrub"), shortcutButton("follow", "l", "following")),
    ...views("help", "export"));
}
