// Builds the layout of the advanced views. Each view fills in its own custom element.

import { el } from "../core/dom.js";

/** Returns the filter, search and layout controls of the events table. */
function toolbar() {
  const filter = el("input", {
    id: "filter",
    type: "text",
    "aria-label": "filter",
    "aria-describedby": "filter-error",
    "aria-keyshortcuts": "/",
    placeholder: "Filter, such as node:n2 type:vote",
  });
  Object.assign(filter, { spellcheck: false, autocomplete: "off", autocapitalize: "off" });
  return el(
    "div",
    { class: "toolbar" },
    el(
      "div",
      { class: "filter-box" },
      filter,
      el("span", { id: "filter-error", class: "error", "aria-live": "polite" }),
    ),
    el(
      "div",
      { class: "find-box" },
      el("input", { id: "find", placeholder: "Search all", "aria-label": "search all events" }),
      el("button", { "data-action": "previous-match", "aria-label": "previous match" }, "‹"),
      el("button", { "data-action": "next-match", "aria-label": "next match" }, "›"),
    ),
    el(
      "button",
      {
        id: "heartbeats",
        "data-action": "heartbeats",
        title: "heartbeats, replies, periodic stats, probes and repeated events",
      },
      "Heartbeats",
    ),
    el(
      "div",
      { class: "switch", role: "group", "aria-label": "table layout" },
      el("button", { id: "by-node", "data-action": "by-node" }, "By node"),
      el("button", { id: "flat", "data-action": "flat" }, "Flat"),
    ),
    el("span", { class: "chip", id: "connection" }),
    el("span", { class: "chip", id: "lag" }),
  );
}

/** @param {string[]} names */
function views(...names) {
  return names.map((name) => document.createElement(`vizor-${name}`));
}

export function createFrame() {
  return el(
    "div",
    { class: "expert" },
    el("ul", { id: "violations", hidden: true, "aria-label": "invariant violations" }),
    el(
      "p",
      { id: "sampled" },
      "vizor samples each member once a second. For messages, log entries and all checks, restart ",
      "the members with the environment ",
      el("code", {}, `GRAFTD_VIZOR=${location.origin} GRAFTD_TRACE=full`),
      ". They must reach that address, and will send keys and values to it.",
    ),
    el(
      "div",
      { class: "views" },
      el("div", { class: "stage-nodes" }, ...views("faults", "cluster", "client")),
      el("div", { class: "stage-logs" }, ...views("grid", "spacetime")),
      el(
        "div",
        { class: "table" },
        toolbar(),
        el("p", { class: "note note-warn", id: "counters" }),
        ...views("events"),
      ),
      ...views("checks", "metrics", "inspector"),
    ),
    el("div", { class: "timeline" }, ...views("scrub")),
    ...views("export"),
  );
}
