// The entry point of the advanced views: creates the views, schedules drawing, and
// handles keyboard shortcuts and links. See app.js for an overview of the web UI.

import { createSeeker, Player } from "./core/cursor.js";
import { byId, defineView, delegateClick, setAttribute, setText } from "./core/dom.js";
import { openEventLog } from "./core/files.js";
import { hidesRoutine, toggleWord } from "./core/filter.js";
import { createRoundRobin, createScheduler } from "./core/frame_scheduler.js";
import { resizeHook } from "./core/paint.js";
import { ELECTION } from "./core/schema.js";
import { store, timeline } from "./core/shell.js";
import { readHash } from "./core/url.js";
import { isAdvanced } from "./core/view_registry.js";
import { createFrame } from "./views/advanced_frame.js";
import { ClientView } from "./views/client.js";
import { ClusterView } from "./views/cluster.js";
import { copyText } from "./views/copy.js";
import { EventsView } from "./views/events.js";
import { ExportView } from "./views/export.js";
import { FaultBarView } from "./views/fault_bar.js";
import { ChecksView, drawStreamStatus } from "./views/health_details.js";
import { InspectorView } from "./views/inspector.js";
import { LogGridView } from "./views/logs.js";
import { MetricsView } from "./views/metrics.js";
import { showCurrentView } from "./views/navigation.js";
import { ScrubberView } from "./views/scrub.js";
import { SpaceTimeView } from "./views/spacetime.js";
import { createUrlSync } from "./views/view_state.js";

/** The redraw interval of ages and rates. Everything else is redrawn only when it changes. */
const TICK_MS = 500;

byId("main").append(createFrame());
const streamStatus = { draw: drawStreamStatus };
const cluster = defineView("vizor-cluster", ClusterView);
const checks = defineView("vizor-checks", ChecksView);
const client = defineView("vizor-client", ClientView);
const faultBar = defineView("vizor-faults", FaultBarView);
const inspector = defineView("vizor-inspector", InspectorView);
const grid = defineView("vizor-grid", LogGridView);
const spacetime = defineView("vizor-spacetime", SpaceTimeView);
const metrics = defineView("vizor-metrics", MetricsView);
const events = defineView("vizor-events", EventsView);
const scrub = defineView("vizor-scrub", ScrubberView);
const exporter = defineView("vizor-export", ExportView);
const player = new Player(
  store,
  () => scrub.speedFactor,
  (n) => events.show(n),
);
const { buildHash, scheduleUrlUpdate, cancelUrlUpdate, restore } = createUrlSync(
  store,
  events,
  spacetime,
  grid,
);
const filterBox = /** @type {HTMLInputElement} */ (byId("filter"));
const findBox = /** @type {HTMLInputElement} */ (byId("find"));

// ---- drawing ----

/**
 * The groups of views, most urgent first. While events stream in, each frame draws one group.
 * @type {{draw: (store: import("./core/store.js").Store, now: number) => void}[][]}
 */
const parts = [
  [streamStatus, events],
  [spacetime],
  [cluster, client, faultBar, checks],
  [inspector, grid, metrics, scrub],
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

let notice = "";

/** Passes the time at the cursor to the headline, and the store's notice to the banner. */
function publishCursor() {
  const at = store.paused ? store.cursorAt : 0;
  if (at !== timeline.selection.cursorAt) timeline.selection.setCursor(at);
  if (store.notice === notice) return;
  notice = store.notice;
  timeline.notice = notice;
  timeline.onChange();
}

/** Redraws ages and rates if nothing was drawn since the last tick. */
function drawAges() {
  if (!drawn && !isHidden()) {
    drawPart([streamStatus, spacetime, cluster, grid, metrics, scrub]);
  }
  drawn = false;
}

function drawControls() {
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

const { seek, find: findText, openLinkedEvent } = createSeeker(store, selectEvent);

/**
 * Searches for the text in the search box, or focuses the box if it is empty.
 * @param {1|-1} direction
 */
function find(direction) {
  if (findBox.value === "") findBox.focus();
  else void findText(findBox.value, direction);
}

/**
 * Moves the cursor to the next or previous event that passes the filter.
 * @param {1|-1} direction
 */
function step(direction) {
  selectEvent(store.journal.find(store.cursor, direction, store.filter));
}

/**
 * Moves the cursor to the next or previous election, which may have to be loaded first.
 * @param {1|-1} direction
 */
async function stepToElection(direction) {
  const { cursor, cursorAt } = store;
  const starts = timeline.leaders.filter(({ leader }) => leader !== null).map(({ from }) => from);
  const at =
    direction > 0
      ? starts.find((from) => from > cursorAt + 1000)
      : starts.findLast((from) => from < cursorAt - 1000);
  if (at !== undefined) await store.history.loadAroundTime(at);
  selectEvent(store.journal.nearest(cursor, direction, ELECTION));
}

function follow() {
  store.follow();
  scheduleUrlUpdate();
}

/** Freezes or unfreezes the present, or starts or stops playing the past. */
function play() {
  if (store.selected >= 0 || !timeline.live) player.toggle();
  else if (store.paused) follow();
  else store.pause(Date.now());
}

/** Leaves the innermost mode: a node's menu, a text box, an event's details or the selection. */
function escape() {
  if (cluster.closeMenu()) return;
  const { activeElement } = document;
  if (activeElement instanceof HTMLInputElement) activeElement.blur();
  else if (store.open) store.select(store.selected, false, Date.now());
  else if (store.selected >= 0) store.select(-1, false, Date.now());
  scheduleUrlUpdate();
}

function focusFilter() {
  setView("events");
  showCurrentView("events");
  filterBox.select();
}

/** Opens the dialog that exports the events. */
export function openExport() {
  exporter.toggle(store, isAdvanced(location.hash) ? buildHash(false) : "#story");
}

// ---- keys and buttons ----

/** The actions of the keys (core/shortcuts.js) and buttons. @type {Record<string, () => void>} */
const ACTIONS = {
  play,
  escape,
  live: follow,
  filter: focusFilter,
  previous: () => step(-1),
  next: () => step(1),
  "previous-election": () => void stepToElection(-1),
  "next-election": () => void stepToElection(1),
  "previous-match": () => find(-1),
  "next-match": () => find(1),
  "copy-link": () =>
    void copyText(location.href.replace(/#.*/, "") + buildHash(true), byId("link")),
  heartbeats: () => setFilter(toggleWord(store.filterText, "-hb")),
  "by-node": () => setMode("nodes"),
  flat: () => setMode("flat"),
};

/** @type {Record<string, () => void>} */
const TABLE_ACTIONS = {
  ArrowDown: () => events.move(1),
  ArrowUp: () => events.move(-1),
  PageDown: () => events.move(events.page()),
  PageUp: () => events.move(-events.page()),
  Home: () => events.first(),
  End: () => events.last(),
  Enter: () => events.openSelected(),
};

/**
 * Runs an action, and returns false if the current view does not have it.
 * @param {string} name
 */
export function runAction(name) {
  const action = ACTIONS[name] ?? (store.view === "events" ? TABLE_ACTIONS[name] : undefined);
  action?.();
  return Boolean(action);
}

delegateClick(document, "data-id", (id) => void openLinkedEvent(id, -1));
delegateClick(document, "data-n", (n, element) => {
  if (!element.matches(".row")) selectEvent(Number(n));
});
// Following the link itself would lose the cursor and the filter.
byId("tabs").addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  if (!link || !isAdvanced(link.hash) || !isAdvanced(location.hash)) return;
  event.preventDefault();
  setView(link.dataset["view"] ?? "");
});

findBox.addEventListener("keydown", (event) => {
  if (event.key === "Enter") find(event.shiftKey ? -1 : 1);
});
filterBox.addEventListener("input", applyTypedFilter);
filterBox.addEventListener("keydown", (event) => {
  if (event.key === "Enter") filterBox.blur();
});
cluster.onChange = () => store.changed();
spacetime.onSelect = selectEvent;
scrub.onSelect = (/** @type {number} */ at) => void seek(at);
for (const view of [grid, spacetime, metrics]) view.onMove = () => store.changed();
events.onSelected = scheduleUrlUpdate;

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
  showFile();
  readLink();
  store.changed();
}

document.addEventListener("visibilitychange", () => store.changed());
setInterval(drawAges, TICK_MS);
events.start(store);
const embeddedLog = document.getElementById("record");
if (embeddedLog) {
  const message = openEventLog(
    store,
    embeddedLog.textContent ?? "",
    "this file",
    Date.now(),
    JSON.parse(decodeURIComponent(embeddedLog.dataset["state"] ?? "null")),
  );
  if (store.journal.end === 0) store.notice = message;
}
