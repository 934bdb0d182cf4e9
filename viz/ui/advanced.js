// Puts the expert's views together: the connection feeds the store, the views draw it once a frame.
//
// In this order of imports the packed page is smallest: what is alike is near each other.

import { Store } from "./core/store.js";
import { openRecord } from "./core/files.js";
import { KeyValueView } from "./views/keyvalues.js";
import { ChaosView } from "./views/chaos.js";
import { copyText } from "./views/copy.js";
import { causeOf, effectsOf, neighbour } from "./core/causes.js";
import { CompareView } from "./views/compare.js";
import { resized } from "./core/paint.js";
import { ChecksView, VerdictView } from "./views/health_details.js";
import { paceOf, roundsOf } from "./core/frame_scheduler.js";
import { bindingOf, keyButton } from "./core/shortcuts.js";
import { HelpView } from "./views/help.js";
import { EventsView } from "./views/events.js";
import { FaultsView } from "./views/faults.js";
import { ForksView, GridView } from "./views/logs.js";
import { ClusterView } from "./views/cluster.js";
import { ExportView } from "./views/export.js";
import { ScrubView } from "./views/scrub.js";
import { toggleWord } from "./core/filter.js";
import { grouped } from "./core/time.js";
import { MetricsView } from "./views/metrics.js";
import { Player, seekerOf } from "./core/cursor.js";
import { InspectorView } from "./views/inspector.js";
import { levelOf, TABS } from "./views/advanced_frame.js";
import { lookOf } from "./views/view_state.js";
import { momentOf } from "./views/cursor_summary.js";
import { readHash } from "./core/url.js";
import { SpaceTimeView } from "./views/spacetime.js";
import { isExpert, titleOf, VIEWS } from "./core/view_registry.js";
import { join, story, styled } from "./core/shell.js";
import { byId, onData, setAttribute, setText } from "./core/dom.js";
import { BROKEN, ELECTION, FAULT, NOTABLE, PRESENT } from "./core/schema.js";

/** Ages and rates are drawn again this often, also when nothing comes; all else when it changed. */
const TICK_MS = 500;

/**
 * @template {HTMLElement} T
 * @param {string} tag
 * @param {new () => T} view
 * @returns {T}
 */
function place(tag, view) {
  customElements.define(tag, view);
  return /** @type {T} */ (document.querySelector(tag));
}

await styled("advanced.css");
byId("main").append(levelOf());
const store = new Store();
const verdict = place("vizor-verdict", VerdictView);
const cluster = place("vizor-cluster", ClusterView);
const checks = place("vizor-checks", ChecksView);
const faults = place("vizor-faults", FaultsView);
const chaos = place("vizor-chaos", ChaosView);
const inspector = place("vizor-inspector", InspectorView);
const grid = place("vizor-grid", GridView);
const spacetime = place("vizor-spacetime", SpaceTimeView);
const forks = place("vizor-forks", ForksView);
const keyvalues = place("vizor-keyvalues", KeyValueView);
const metrics = place("vizor-metrics", MetricsView);
const compare = place("vizor-compare", CompareView);
const events = place("vizor-events", EventsView);
const scrub = place("vizor-scrub", ScrubView);
const help = place("vizor-help", HelpView);
const exporter = place("vizor-export", ExportView);
const player = new Player(store, () => scrub.factor, (n) => events.show(n));
const { hashOf, remember, hold, restore } = lookOf(store, events, spacetime, grid, keyvalues);
const filterBox = /** @type {HTMLInputElement} */ (byId("filter"));
const findBox = /** @type {HTMLInputElement} */ (byId("find"));
findBox.after(keyButton("N", "‹"), keyButton("n", "›"));

const menu = /** @type {HTMLDetailsElement} */ (byId("others"));
/** @type {NodeListOf<HTMLElement>} */
const tabs = document.querySelectorAll("#tabs [data-view]");
/** As in advanced.css: there is no room for tabs. */
const narrow = matchMedia("(max-width: 899px)");

// ---- drawing ----

/**
 * What a frame has time for while events stream in; first, what is most urgent.
 * @type {{draw: (store: Store, now: number) => void}[][]}
 */
const parts = [
  [verdict, events], [spacetime], [cluster, checks, chaos, faults],
  [inspector, grid, forks, keyvalues, metrics, compare, scrub],
];
const drawPart = (/** @type {typeof parts[0]} */ part) =>
  part.forEach((view) => view.draw(store, Date.now()));
const drawNext = roundsOf(parts, drawPart);
let changes = 0;
let hurried = false;
let drawn = false;

function draw() {
  if (isAway()) return;
  drawn = true;
  drawControls();
  tellMoment();
  if (hurried) parts.forEach(drawPart);
  else {
    const wait = drawNext(Date.now(), changes);
    if (wait >= 0) setTimeout(() => pace.want(), wait);
  }
  hurried = false;
}

/** Whether nobody sees the views. */
function isAway() {
  return document.hidden || !isExpert(location.hash);
}

let momentKey = "";
let notice = "";

/** Headline and nodes show the moment at the cursor, too. */
function tellMoment() {
  const { selected, paused, shownState } = store;
  const past = selected >= 0 || paused !== null;
  const key = past ? `${selected} ${paused?.n} ${store.waiting}` : shownState?.verdict.text ?? "";
  if (key !== momentKey) {
    momentKey = key;
    story.look(momentOf(store));
  }
  if (store.notice === notice) return;
  story.notice = notice = store.notice;
  story.onChange();
}

/** Nothing came: only ages and rates are other than before. */
function drawAges() {
  if (!drawn && !isAway()) {
    [verdict, cluster, metrics].forEach((view) => view.draw(store, Date.now()));
  }
  drawn = false;
}

function drawControls() {
  const paused = store.paused !== null;
  setText(byId("pause"), paused ? "Resume" : "Pause");
  setAttribute(byId("pause"), "aria-pressed", paused);
  const news = store.newRows;
  const followText = news > 0 ? `${grouped(news)} new · follow live` : "follow live";
  setText(byId("follow"), paused ? followText : "following");
  setAttribute(byId("follow"), "aria-pressed", !paused);
  setAttribute(byId("by-node"), "aria-pressed", store.mode === "nodes");
  setAttribute(byId("flat"), "aria-pressed", store.mode === "flat");
  const shown = !store.filterText.split(/\s+/).includes("-hb");
  setAttribute(byId("heartbeats"), "aria-pressed", shown);
  setText(byId("filter-error"), store.filterError);
  setAttribute(filterBox, "aria-invalid", store.filterError === "" ? null : "true");
  setAttribute(document.body, "data-view", store.view);
  for (const tab of tabs) {
    setAttribute(tab, "aria-current", tab.dataset["view"] === store.view ? "page" : null);
  }
  const tabbed = TABS.includes(store.view);
  const title = titleOf(store.view);
  setText(byId("more-text"), tabbed && !narrow.matches ? "More" : title);
  menu.classList.toggle("chosen", !tabbed);
  document.body.classList.toggle("at-event", store.selected >= 0);
}

const pace = paceOf(draw, () => hurried);
store.onChange = (/** @type {boolean|undefined} */ streamed) => {
  changes += 1;
  // What the user does is drawn in the next frame, as a whole.
  hurried ||= !streamed;
  pace.want();
};
resized.tell = store.onChange;

// ---- what the user can do ----

/** @param {string} text */
function setFilter(text) {
  if (filterBox.value !== text) filterBox.value = text;
  store.setFilter(text);
  remember();
}

/** @param {"nodes"|"flat"} mode */
function setMode(mode) {
  store.setMode(mode);
  remember();
}

/** @param {string} view */
function setView(view) {
  store.setView(view);
  remember();
}

/** @param {string} name */
function chooseNode(name) {
  const quoted = /[\s,]/.test(name) ? `"${name}"` : name;
  setFilter(toggleWord(store.filterText, `node:${quoted}`));
}

/**
 * Moves the cursor of all views to an event.
 * @param {number} n
 */
function choose(n) {
  if (n < 0) return;
  store.playing = false;
  store.select(n, store.open, Date.now());
  events.show(n);
  remember();
}

const { jump, find: findText, openMoment } = seekerOf(store, choose);

/** @param {1|-1} way */
function find(way) {
  if (findBox.value === "") findBox.focus();
  else void findText(findBox.value, way);
}

/**
 * @param {1|-1} step
 * @param {number} flags
 */
function step(step, flags) {
  choose(store.journal.nearest(store.cursor, step, flags));
}

function escape() {
  if (menu.open) return void (menu.open = false);
  const box = [filterBox, findBox].find((one) => one === document.activeElement);
  if (box) box.blur();
  else if (store.open) store.select(store.selected, false, Date.now());
  else if (store.onlyCauses) store.onlyCauses = false;
  else if (store.selected >= 0) store.select(-1, false, Date.now());
  remember();
  store.changed();
}

// ---- keys and buttons ----

/**
 * By the first key of a binding.
 * @type {Record<string, (key: string) => void>}
 */
const ACTIONS = {
  Space: () => (store.paused ? ACTIONS["l"]?.("") : store.pause(Date.now())),
  l: () => {
    store.follow();
    remember();
  },
  ArrowLeft: () => step(-1, PRESENT),
  ArrowRight: () => step(1, PRESENT),
  "Shift+ArrowLeft": () => step(-1, NOTABLE),
  "Shift+ArrowRight": () => step(1, NOTABLE),
  "[": () => step(-1, ELECTION),
  "]": () => step(1, ELECTION),
  "{": () => step(-1, FAULT),
  "}": () => step(1, FAULT),
  "!": () => step(1, BROKEN),
  c: () => choose(causeOf(store.journal, store.cursor)),
  C: () => {
    store.onlyCauses = !store.onlyCauses;
    if (store.selected < 0) choose(store.cursor);
    store.changed();
  },
  e: () => choose(effectsOf(store.journal, store.cursor)[0] ?? -1),
  ",": () => choose(neighbour(store.journal, store.cursor, -1)),
  ".": () => choose(neighbour(store.journal, store.cursor, 1)),
  p: () => player.toggle(),
  j: () => events.move(1),
  k: () => events.move(-1),
  PageDown: () => events.move(events.page()),
  PageUp: () => events.move(-events.page()),
  Home: () => events.first(),
  End: () => events.last(),
  Enter: () => events.openSelected(),
  Y: () => events.copySelected(null),
  y: () => void copyText(location.href.replace(/#.*/, "") + hashOf(true), byId("link")),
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
  g: () => spacetime.toggleAxis(),
  x: () => exporter.toggle(store, hashOf(false)),
  P: () => {
    document.body.classList.toggle("presenter");
    store.changed();
  },
  "?": () => help.toggle(),
  Escape: escape,
};

/**
 * @param {string} key
 * @returns whether it does something
 */
export function act(key) {
  const action = ACTIONS[bindingOf(key)?.keys[0] ?? ""];
  action?.(key);
  return Boolean(action);
}

onData(document, "data-id", (id) => void openMoment(id, -1));
onData(document, "data-n", (n, element) => {
  if (!element.matches(".row")) choose(Number(n));
});
onData(byId("tabs"), "data-view", setView);
onData(inspector, "data-key", (key) => {
  keyvalues.chosen = key;
  setView("kv");
});
document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element && target.closest("#others > summary"))) menu.open = false;
});
byId("by-node").addEventListener("click", () => setMode("nodes"));
byId("flat").addEventListener("click", () => setMode("flat"));

findBox.addEventListener("keydown", (press) => {
  if (press.key === "Enter") find(press.shiftKey ? -1 : 1);
});
filterBox.addEventListener("input", () => setFilter(filterBox.value));
filterBox.addEventListener("keydown", (press) => {
  if (press.key === "Enter") filterBox.blur();
});
cluster.onChoose = chooseNode;
spacetime.onSelect = choose;
scrub.onSelect = (/** @type {number} */ n) => void jump(n);
for (const view of [grid, spacetime, keyvalues]) view.onMove = () => store.changed();
events.onSelected = remember;
verdict.onChecks = () => setView("checks");

// ---- files and links ----

/** @type {typeof story.file} */
let shownFile = null;

/** Shows the events of files that were opened instead of those of a live vizor. */
export function showFile() {
  const { file } = story;
  if (!file || file === shownFile) return;
  shownFile = file;
  store.notice = openRecord(store, file.text, file.name, Date.now());
  if (store.state) store.state.checks = file.checks;
  store.changed();
}

function readLink() {
  const link = readHash(location.hash);
  Object.assign(store, { mode: link.mode, view: link.view });
  keyvalues.chosen = link.key;
  if (link.at !== "") {
    void openMoment(link.at, link.near).then(() => {
      restore(link.look);
      remember();
    });
  }
  setFilter(link.filter);
  // The moment is not chosen yet: the address keeps it until it is.
  hold();
}

/** The views are in front: they show what the address says. */
export function enter() {
  momentKey = "";
  readLink();
  store.changed();
}

document.addEventListener("visibilitychange", () => store.changed());
setInterval(drawAges, TICK_MS);
events.start(store);
const inside = document.getElementById("record");
if (inside) {
  const said = openRecord(store, inside.textContent ?? "", "this file", Date.now(),
    JSON.parse(decodeURIComponent(inside.dataset["state"] ?? "null")));
  if (store.journal.end === 0) store.notice = said;
} else if (story.file) showFile();
else join(store);
