// The entry point of the advanced views: creates the views, schedules drawing, and
// handles keyboard shortcuts and links. See app.js for an overview of the web UI.

import { adjacentEvent, causeOf, effectsOf } from "./core/causes.js";
import { createSeeker, Player } from "./core/cursor.js";
import { byId, defineView, delegateClick, setAttribute, setText } from "./core/dom.js";
import { openEventLog } from "./core/files.js";
import { hidesRoutine, toggleWord } from "./core/filter.js";
import { createRoundRobin, createScheduler } from "./core/frame_scheduler.js";
import { resizeHook } from "./core/paint.js";
import { ELECTION, FAULT, NOTABLE, PRESENT, VIOLATION } from "./core/schema.js";
import { store, timeline } from "./core/shell.js";
import { bindingOf, keyButton } from "./core/shortcuts.js";
import { formatCount } from "./core/time.js";
import { readHash } from "./core/url.js";
import { isAdvanced, VIEWS } from "./core/view_registry.js";
import { createFrame } from "./views/advanced_frame.js";
import { ClusterView } from "./views/cluster.js";
import { ControlsView } from "./views/controls.js";
import { copyText } from "./views/copy.js";
import { summarizeCursor } from "./views/cursor_summary.js";
import { EventsView } from "./views/events.js";
import { ExportView } from "./views/export.js";
import { ChecksView, StatusLineView } from "./views/health_details.js";
import { HelpView } from "./views/help.js";
import { InspectorView } from "./views/inspector.js";
import { LessonsView } from "./views/lessons.js";
import { LogGridView } from "./views/logs.js";
import { MetricsView } from "./views/metrics.js";
import { showCurrentView } from "./views/navigation.js";
import { ScrubberView } from "./views/scrub.js";
import { SpaceTimeView } from "./views/spacetime.js";
import { createUrlSync } from "./views/view_state.js";

/** The redraw interval of ages and rates. Everything else is redrawn only when it changes. */
const TICK_MS = 500;

byId("main").append(createFrame());
const statusLine = defineView("vizor-verdict", StatusLineView);
const cluster = defineView("vizor-cluster", ClusterView);
const checks = defineView("vizor-checks", ChecksView);
const controls = defineView("vizor-controls", ControlsView);
const inspector = defineView("vizor-inspector", InspectorView);
const grid = defineView("vizor-grid", LogGridView);
const spacetime = defineView("vizor-spacetime", SpaceTimeView);
const lessons = defineView("vizor-learn", LessonsView);
const metrics = defineView("vizor-metrics", MetricsView);
const events = defineView("vizor-events", EventsView);
const scrub = defineView("vizor-scrub", ScrubberView);
const help = defineView("vizor-help", HelpView);
const exporter = defineView("vizor-export", ExportView);
const player = new Player(store, () => scrub.speedFactor, (n) => events.show(n));
const { buildHash, scheduleUrlUpdate, cancelUrlUpdate, restore } =
  createUrlSync(store, events, spacetime, grid);
const filterBox = /** @type {HTMLInputElement} */ (byId("filter"));
const findBox = /** @type {HTMLInputElement} */ (byId("find"));
findBox.after(keyButton("N", "‹"), keyButton("n", "›"));

// ---- drawing ----

/**
 * The groups of views, most urgent first. While events stream in, each frame draws one group.
 * @type {{draw: (store: import("./core/store.js").Store, now: number) => void}[][]}
 */
const parts = [
  [statusLine, events], [spacetime], [cluster, controls, checks],
  [inspector, grid, lessons, metrics, scrub],
];
const drawPart = (/** @type {typeof parts[0]} */ part) =>
  part.forEach((view) => view.draw(store, Date.now()));
const drawNext = createRoundRobin(parts, drawPart);
let changes = 0;
let urgent = false;
let drawn = false;

function draw() {
  if (isHidden()) return;
  drawn = true;
  drawControls();
  publishCursor();
  if (urgent) parts.forEach(drawPart);
  else {
    const wait = drawNext(Date.now(), changes);
    if (wait >= 0) setTimeout(() => scheduler.request(), wait);
  }
  urgent = false;
}

/** Returns true if the browser tab is hidden or another level is shown. */
function isHidden() {
  return document.hidden || !isAdvanced(location.hash);
}

let summaryKey = "";
let notice = "";

/** Passes the cluster state at the cursor to the headline, and the store's notice to the banner. */
function publishCursor() {
  const { selected, paused, shownState } = store;
  const past = selected >= 0 || paused !== null;
  const key = past ? `${selected} ${paused?.n}` : shownState?.verdict.text ?? "";
  if (key !== summaryKey) {
    summaryKey = key;
    timeline.setCursorSummary(summarizeCursor(store));
  }
  if (store.notice === notice) return;
  notice = store.notice;
  timeline.notice = notice;
  timeline.onChange();
}

/** Redraws ages and rates if nothing was drawn since the last tick. */
function drawAges() {
  if (!drawn && !isHidden()) {
    [statusLine, cluster, controls, metrics].forEach((view) => view.draw(store, Date.now()));
  }
  drawn = false;
}

function drawControls() {
  const paused = store.paused !== null;
  setText(byId("pause"), paused ? "Unfreeze" : "Freeze");
  setAttribute(byId("pause"), "aria-pressed", paused);
  const unseen = store.newRows;
  const followText = unseen > 0 ? `${formatCount(unseen)} new · follow live` : "follow live";
  setText(byId("follow"), paused ? followText : "following");
  setAttribute(byId("follow"), "aria-pressed", !paused);
  setAttribute(byId("by-node"), "aria-pressed", store.mode === "nodes");
  setAttribute(byId("flat"), "aria-pressed", store.mode === "flat");
  setAttribute(byId("heartbeats"), "aria-pressed", !hidesRoutine(store.filterText));
  setText(byId("filter-error"), store.filterError);
  setAttribute(filterBox, "aria-invalid", store.filterError === "" ? null : "true");
  showCurrentView(store.view);
  document.body.classList.toggle("at-event", store.selected >= 0);
  const nodes = [...store.model.nodes.values()];
  document.body.classList.toggle("sampled", nodes.length > 0 && nodes.every((n) => n.sampled));
}

const scheduler = createScheduler(draw, () => urgent);
store.onChange = (/** @type {boolean|undefined} */ streamed) => {
  changes += 1;
  // After user input, all views are drawn in the next frame.
  urgent ||= !streamed;
  if (isAdvanced(location.hash)) scheduler.request();
  else if (!streamed) timeline.onChange();
};
resizeHook.notify = store.onChange;

// ---- user actions ----

/**
 * Applies a filter. The text box omits the term "-hb", which the Heartbeats button stands for.
 * @param {string} text
 */
function setFilter(text) {
  filterBox.value = hidesRoutine(text) ? toggleWord(text, "-hb") : text;
  store.setFilter(text);
  scheduleUrlUpdate();
}

/** Applies the filter in the text box, and keeps heartbeats hidden if they are. */
function applyTypedFilter() {
  const text = filterBox.value;
  const hide = hidesRoutine(store.filterText) && !hidesRoutine(text);
  store.setFilter(hide ? `-hb ${text}`.trimEnd() : text);
  scheduleUrlUpdate();
}

/** @param {"nodes"|"flat"} mode */
function setMode(mode) {
  store.setMode(mode);
  scheduleUrlUpdate();
}

/** @param {string} view */
function setView(view) {
  store.setView(view);
  scheduleUrlUpdate();
}

/** @param {string} name */
function toggleNodeFilter(name) {
  const quoted = /[\s,]/.test(name) ? `"${name}"` : name;
  setFilter(toggleWord(store.filterText, `node:${quoted}`));
}

/**
 * Stops playback and moves the cursor to event `n`. Does nothing if `n` is negative.
 * @param {number} n
 */
function selectEvent(n) {
  if (n < 0) return;
  store.playing = false;
  store.select(n, store.open, Date.now());
  events.show(n);
  scheduleUrlUpdate();
}

const { jump, find: findText, openLinkedEvent } = createSeeker(store, selectEvent);

/**
 * Searches for the text in the search box, or focuses the box if it is empty.
 * @param {1|-1} direction
 */
function find(direction) {
  if (findBox.value === "") findBox.focus();
  else void findText(findBox.value, direction);
}

/**
 * Moves the cursor to the next or previous event that has one of `flags` (core/schema.js).
 * @param {1|-1} direction
 * @param {number} flags
 */
function step(direction, flags) {
  selectEvent(store.journal.nearest(store.cursor, direction, flags));
}

/** Leaves the innermost mode: text box, event details, causal highlighting or selection. */
function escape() {
  const box = [filterBox, findBox].find((input) => input === document.activeElement);
  if (box) box.blur();
  else if (store.open) store.select(store.selected, false, Date.now());
  else if (store.onlyCauses) store.onlyCauses = false;
  else if (store.selected >= 0) store.select(-1, false, Date.now());
  scheduleUrlUpdate();
  store.changed();
}

// ---- keys and buttons ----

/**
 * The actions, indexed by the first key of their binding in core/shortcuts.js.
 * @type {Record<string, (key: string) => void>}
 */
const ACTIONS = {
  Space: () => (store.paused ? ACTIONS["l"]?.("") : store.pause(Date.now())),
  l: () => {
    store.follow();
    scheduleUrlUpdate();
  },
  ArrowLeft: () => step(-1, PRESENT),
  ArrowRight: () => step(1, PRESENT),
  "Shift+ArrowLeft": () => step(-1, NOTABLE),
  "Shift+ArrowRight": () => step(1, NOTABLE),
  "[": () => step(-1, ELECTION),
  "]": () => step(1, ELECTION),
  "{": () => step(-1, FAULT),
  "}": () => step(1, FAULT),
  "!": () => step(1, VIOLATION),
  c: () => selectEvent(causeOf(store.journal, store.cursor)),
  C: () => {
    store.onlyCauses = !store.onlyCauses;
    if (store.selected < 0) selectEvent(store.cursor);
    store.changed();
  },
  e: () => selectEvent(effectsOf(store.journal, store.cursor)[0] ?? -1),
  ",": () => selectEvent(adjacentEvent(store.journal, store.cursor, -1)),
  ".": () => selectEvent(adjacentEvent(store.journal, store.cursor, 1)),
  p: () => player.toggle(),
  j: () => events.move(1),
  k: () => events.move(-1),
  PageDown: () => events.move(events.page()),
  PageUp: () => events.move(-events.page()),
  Home: () => events.first(),
  End: () => events.last(),
  Enter: () => events.openSelected(),
  Y: () => events.copySelected(null),
  y: () => void copyText(location.href.replace(/#.*/, "") + buildHash(true), byId("link")),
  "/": () => document.activeElement === filterBox || filterBox.select(),
  F: () => document.activeElement === findBox || findBox.select(),
  n: () => find(1),
  N: () => find(-1),
  h: () => setFilter(toggleWord(store.filterText, "-hb")),
  "1": (key) => setView(VIEWS.at(Number(key) - 1) ?? "overview"),
  v: () => setMode(store.mode === "flat" ? "nodes" : "flat"),
  w: () => spacetime.zoom(0.5),
  s: () => spacetime.zoom(2),
  a: () => spacetime.pan(-0.2),
  d: () => spacetime.pan(0.2),
  f: () => spacetime.fit(),
  g: () => spacetime.toggleMode(),
  x: () => exporter.toggle(store, buildHash(false)),
  P: () => {
    document.body.classList.toggle("presenter");
    store.changed();
  },
  "?": () => help.toggle(),
  Escape: escape,
};

/**
 * Runs the action for a key.
 * @param {string} key
 * @returns False if the key has no action.
 */
export function handleKey(key) {
  const action = ACTIONS[bindingOf(key)?.keys[0] ?? ""];
  action?.(key);
  return Boolean(action);
}

delegateClick(document, "data-id", (id) => void openLinkedEvent(id, -1));
delegateClick(document, "data-n", (n, element) => {
  if (!element.matches(".row")) selectEvent(Number(n));
});
// Following the link itself would lose the cursor and the filter.
byId("tabs").addEventListener("click", (event) => {
  const link = event.target instanceof HTMLAnchorElement ? event.target : null;
  if (!link || !isAdvanced(link.hash) || !isAdvanced(location.hash)) return;
  event.preventDefault();
  setView(link.dataset["view"] ?? "");
});
byId("by-node").addEventListener("click", () => setMode("nodes"));
byId("flat").addEventListener("click", () => setMode("flat"));

findBox.addEventListener("keydown", (event) => {
  if (event.key === "Enter") find(event.shiftKey ? -1 : 1);
});
filterBox.addEventListener("input", applyTypedFilter);
filterBox.addEventListener("keydown", (event) => {
  if (event.key === "Enter") filterBox.blur();
});
cluster.onSelect = toggleNodeFilter;
controls.onSelect = toggleNodeFilter;
controls.onAction = () => handleKey("l");
spacetime.onSelect = selectEvent;
scrub.onSelect = (/** @type {number} */ n) => void jump(n);
for (const view of [grid, spacetime, metrics]) view.onMove = () => store.changed();
lessons.attach(store, player);
events.onSelected = scheduleUrlUpdate;
statusLine.onChecks = () => setView("checks");

// ---- files and links ----

/** @type {typeof timeline.file} */
let shownFile = null;

/** Replaces the live events with those of the recording that the user opened, if any. */
export function showFile() {
  const { file } = timeline;
  if (!file || file === shownFile) return;
  shownFile = file;
  store.notice = openEventLog(store, file.text, file.name, Date.now());
  store.changed();
}

/** Applies the view, filter and cursor position in the URL fragment. */
function readLink() {
  const link = readHash(location.hash);
  Object.assign(store, { mode: link.mode, view: link.view });
  if (link.at !== "") {
    void openLinkedEvent(link.at, link.ordinal).then(() => {
      restore(link.viewState);
      scheduleUrlUpdate();
    });
  }
  setFilter(link.filter);
  // The linked event may still be loading. An update now would remove it from the URL.
  cancelUrlUpdate();
}

/** Shows the state that the URL describes. Called whenever the URL selects an advanced view. */
export function enter() {
  summaryKey = "";
  showFile();
  readLink();
  store.changed();
}

document.addEventListener("visibilitychange", () => store.changed());
setInterval(drawAges, TICK_MS);
events.start(store);
const embeddedLog = document.getElementById("record");
if (embeddedLog) {
  const message = openEventLog(store, embeddedLog.textContent ?? "", "this file", Date.now(),
    JSON.parse(decodeURIComponent(embeddedLog.dataset["state"] ?? "null")));
  if (store.journal.end === 0) store.notice = message;
}
