// Builds the layout around the advanced views: the tab bar, the toolbar and the views' elements.

import { el, icon } from "../core/dom.js";
import { titleOf, VIEWS } from "../core/view_registry.js";

/** The views that have a tab. The others are in the "More" menu. */
export const TABS = ["overview", "log", "events", "ring", "kv", "metrics", "checks"];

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
      title: "h: heartbeats, replies, periodic stats and repeated events" }, "Heartbeats"),
    el("div", { class: "switch", role: "group", "aria-label": "table layout" },
      el("button", { id: "by-node", title: "v" }, "By node"),
      el("button", { id: "flat", title: "v" }, "Flat")));
}

/** @param {string[]} names */
function views(...names) {
  return names.map((name) => document.createElement(`vizor-${name}`));
}

/**
 * Returns the button for a view. The first nine views have the keys 1 to 9, and the last has 0.
 * @param {string} view
 */
function tab(view) {
  const key = (VIEWS.indexOf(view) + 1) % 10;
  return el("button", { "data-view": view, "aria-keyshortcuts": key, title: key },
    titleOf(view));
}

/** Returns the bar with the link to the home view, the tabs and the global buttons. */
function tabBar() {
  const back = el("a", { class: "back" }, icon("ArrowLeft"), "Home");
  back.href = "#story";
  // In a narrow window the menu replaces the tabs and buttons, so it contains all of them.
  const all = VIEWS.map((view) => {
    const item = tab(view);
    item.classList.toggle("tabbed", TABS.includes(view));
    return item;
  });
  const others = [["y", "Copy link"], ["x", "Export"]].map(([key = "", text]) =>
    el("button", { class: "tabbed", "aria-keyshortcuts": key }, text));
  const menu = el("details", { id: "others" },
    el("summary", {}, el("span", { id: "more-text" }, "More"), icon("down")),
    el("div", { class: "menu" }, ...all, ...others));
  return el("div", { class: "tab-bar" }, back,
    el("nav", { id: "tabs", "aria-label": "views" }, ...TABS.map(tab), menu),
    el("div", { class: "buttons" }, shortcutButton("pause", "Space", "Pause"),
      shortcutButton("link", "y", "Copy link"), shortcutButton("export", "x", "Export")));
}

/** Returns the root element of the advanced views. Each view fills in its own custom element. */
export function createFrame() {
  return el("div", { class: "expert" }, tabBar(), ...views("verdict"),
    el("ul", { id: "violations", hidden: true, "aria-label": "invariant violations" }),
    el("div", { class: "views" },
      el("div", { class: "panels" },
        el("div", { class: "side" }, ...views("cluster", "checks", "inspector")),
        el("div", { class: "middle" }, ...views("grid", "spacetime", "forks", "keyvalues",
          "metrics", "faults"))),
      el("div", { class: "table" }, toolbar(), ...views("events"))),
    el("div", { class: "timeline" }, ...views("scrub"), shortcutButton("follow", "l", "following")),
    ...views("help", "export"));
}
