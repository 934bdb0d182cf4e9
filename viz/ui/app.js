// The entry point of vizor's web UI, and an overview of the module.
//
// The UI shows a Raft cluster that reports to vizor, or a recording from a file. It consists
// of plain ES modules and custom elements, without a framework or a required build step. Types are
// JSDoc comments that TypeScript checks. cmake/ui.cmake bundles the files into the binary.
//
// The UI has three levels. The URL fragment selects one (core/view_registry.js):
//
// * The home view (this file) shows the cluster's health, findings, members and incidents.
//   vizor detects the incidents and writes their text. The Timeline class (core/timeline.js) holds
//   that data and the user's selection.
// * The advanced views (advanced.js) show the stage, with the nodes, their logs and their messages,
//   and also individual events, checks and metrics. The Store class (core/store.js) holds their
//   state.
// * The console (console.js) shows keys, clients, space and leases.
//
// The Raft lessons have a page of their own; see lessons.js.
//
// Data flows in one direction. One WebSocket (core/net.js) delivers vizor's messages to the
// Timeline and the Store, and user input calls their methods. Each change schedules a frame, in
// which the draw() methods of the views (views/) read the state and update the DOM or a canvas.
// Most views keep a `key` that identifies the data they drew last, and return early if it has not
// changed. Older events are fetched over HTTP when a view needs them.
//
// The Store keeps a bounded number of events (core/journal.js); vizor searches all of them
// (core/search.js). To show the cluster at an earlier event, the Store replays events from the
// nearest keyframe (core/replay.js, core/model.js). That yields roles and logs. Whether a node is
// alive, and which faults are active, is always vizor's verdict for that time.
//
// Terms and units used in all files:
//
// * The event log is vizor's ordered list of the events of all nodes. An event's ordinal, `n`, is
//   its position in that list. An ordinal of -1 means "no event".
// * The cursor is the event at which all advanced views show the cluster. It follows the latest
//   event until the user pauses or selects an event.
// * A fold is a range of ordinals whose events the UI has not loaded. It occupies one table row.
// * Routine events are heartbeats, their replies and periodic statistics. They are hidden by
//   default.
// * Event times (`at`) are microseconds on the cluster's clocks. Browser times (`now`) are
//   milliseconds unless a comment says otherwise.
//
// Rules, most of which test/system/ui/unit/hygiene.test.mjs enforces:
//
// * Keys, values, node IDs and log lines are untrusted. They pass through core/sanitize.js and
//   enter the DOM only as text nodes or allow-listed attributes (core/dom.js).
// * All URLs are relative, because a reverse proxy may serve the UI under a path prefix. Nothing is
//   loaded from another origin.

import * as advanced from "./advanced.js";
import * as storeConsole from "./console.js";
import { transferLeadership } from "./console/actions.js";
import { archiveHealth } from "./console/archive_health.js";
import {
  byId,
  defineView,
  delegateClick,
  el,
  setAttribute,
  setText,
  toggleDialog,
} from "./core/dom.js";
import { summaryOf } from "./core/headline.js";
import { isAdvanced, levelOf } from "./core/view_registry.js";
import { readRecording } from "./core/files.js";
import { connection, store, timeline } from "./core/shell.js";
import { listenForKeys } from "./core/shortcuts.js";
import { adoptStartupToken } from "./core/startup_token.js";
import { INCIDENTS_MAX } from "./core/timeline.js";
import { cycleTheme, initTheme } from "./core/theme.js";
import { DetailLinksView } from "./views/detail_links.js";
import { copyText } from "./views/copy.js";
import { EmptyStateView } from "./views/empty_state.js";
import { FindingsView } from "./views/findings.js";
import { IncidentsView } from "./views/incident.js";
import { HealthView } from "./views/health.js";
import { drawChecksMark } from "./views/health_details.js";
import { helpDialog } from "./views/help.js";
import { LeaderTimelineView } from "./views/leader_timeline.js";
import { MembersView } from "./views/members.js";
import { initNavigation, showCurrentView } from "./views/navigation.js";
import { StatusBar } from "./views/status_bar.js";
import { plainText } from "./views/rich_text.js";

const { selection } = timeline;

/** The redraw interval, which keeps ages current while no messages arrive. */
const TICK_MS = 1000;
const ANNOUNCE_EVERY_MS = 1000;
const PLAY_STEP_MS = 1800;
const URL_DEBOUNCE_MS = 200;
/** A reverse proxy may serve several vizors under one origin. */
const CACHE_KEY = `graftd-story ${location.pathname}`;
const CACHE_CHARS_MAX = 200_000;
/** The cache only bridges a reload. An older state would be mistaken for the present. */
const CACHE_AGE_MS_MAX = 5000;
const EMPTY_SUMMARY = {
  at: 0,
  level: "",
  title: [["Nothing has happened here yet."]],
  facts: [
    "vizor shows what happens in a Raft cluster: which node is leader, since when, and " +
      "why. Two ways to start:",
  ],
  members: [],
  states: [],
};
const UNREPORTED_SUMMARY = {
  ...EMPTY_SUMMARY,
  title: [["The state of the cluster is unknown."]],
  facts: ["No member has reported yet."],
};
const LOG_LINES_SUMMARY = {
  ...EMPTY_SUMMARY,
  title: [["vizor has received only log lines."]],
  facts: ["The Events view lists them. Health and incidents require graftd nodes."],
};

/**
 * The headline for each connection phase while there is no cluster to show.
 * @type {Record<string, string>}
 */
const PLACEHOLDERS = {
  refused: "Incompatible vizor version",
  file: "For this file’s incidents, run graftd vizor replay",
};

initTheme();
initNavigation();
const embeddedLog = document.getElementById("record");
const statusBar = new StatusBar();
const healthView = defineView("vizor-now", HealthView);
const findingsView = defineView("vizor-findings", FindingsView, "findings");
const membersView = defineView("vizor-members", MembersView, "members");
const leadersView = defineView("vizor-reign", LeaderTimelineView, "leader history");
const incidentsView = defineView("vizor-journey", IncidentsView, "what happened");
const detailLinks = defineView("vizor-closer", DetailLinksView, "details");
const emptyState = defineView("vizor-first", EmptyStateView);
const columns = el("div", { class: "columns wrap" }, incidentsView, detailLinks);
const fileInput = el("input", { type: "file", hidden: true, "aria-label": "recording to open" });
for (const view of [findingsView, membersView, leadersView]) view.className = "wrap";
findingsView.hidden = true;
membersView.hidden = true;
detailLinks.className = "closer";
emptyState.className = "first wrap";
byId("story").append(findingsView, membersView, leadersView, columns, fileInput);

// ---- drawing ----

let [announced, announcedAt, drawScheduled] = ["", 0, false];
adoptStartupToken();
/** True until vizor has said which view a URL without a fragment opens. */
let awaitsDefaultView = location.hash === "";

/** Returns true if vizor has received log lines, but knows no member of a cluster. */
function hasOnlyLogLines() {
  if (!timeline.received || timeline.source !== "") return false;
  if (timeline.members.length > 0 || store.replay.live.nodes.size > 0) return false;
  const { journal } = store;
  return journal.find(journal.end, -1, (row) => row.type === "log") >= 0;
}

/** Returns the view that a URL without a fragment opens, or "" for the home view. */
function defaultView() {
  if (timeline.vizor.isDemo) return "overview";
  return hasOnlyLogLines() ? "events" : "";
}

/** Announces a changed headline to screen readers, at most once per ANNOUNCE_EVERY_MS. */
function announce() {
  const summary = hasOnlyLogLines() ? LOG_LINES_SUMMARY : summaryOf(timeline);
  const text = (summary?.title ?? []).map(plainText).join(" ");
  if (text === announced || Date.now() - announcedAt < ANNOUNCE_EVERY_MS) return;
  [announced, announcedAt] = [text, Date.now()];
  setText(byId("announcer"), text);
}

function draw() {
  drawScheduled = false;
  if (awaitsDefaultView && defaultView() !== "") {
    awaitsDefaultView = false;
    if (location.hash === "") location.replace(`#view=${defaultView()}`);
  }
  const showsArchive = timeline.vizor.hasArchive && timeline.source === "";
  setAttribute(document.body, "data-archive", showsArchive || null);
  if (showsArchive && !/^#view=(keys|space)\b/.test(location.hash)) location.replace("#view=keys");
  const { phase } = timeline;
  const summary = summaryOf(timeline);
  const onlyLogLines = hasOnlyLogLines();
  const isEmpty = summary === null && timeline.received && phase.name === "live" && !onlyLogLines;
  // Without any events the advanced views would be empty, so the home view is shown instead.
  const lacksEvents = isEmpty && store.journal.end === 0;
  const level = isAdvanced(location.hash) && lacksEvents ? "story" : levelOf(location.hash);
  const storeView = level === "store" && new URLSearchParams(location.hash.slice(1)).get("view");
  setAttribute(document.body, "data-level", level);
  if (level !== "expert") showCurrentView(storeView || "story");
  storeConsole.show(storeView || "", timeline);
  let headline = summary;
  if (isEmpty) headline = timeline.vizor.isAttached ? UNREPORTED_SUMMARY : EMPTY_SUMMARY;
  else if (onlyLogLines) headline = LOG_LINES_SUMMARY;
  healthView.draw(headline, PLACEHOLDERS[phase.name] ?? "Waiting for vizor");
  healthView.drawIncident(timeline);
  statusBar.draw(timeline, showsArchive ? archiveHealth.verdict : null);
  drawChecksMark(store.state?.checks ?? []);
  announce();
  if (level !== "story") return;
  healthView.faults.draw(timeline.live && !summary?.at ? store.latest?.faults : []);
  const showsExample = isEmpty && !timeline.vizor.isAttached;
  if (showsExample && !emptyState.isConnected) byId("story").append(emptyState);
  emptyState.hidden = !showsExample;
  // Without events, vizor cannot say that there were no incidents.
  const hasHistory = timeline.incidents.length > 0 || timeline.leaders.some(({ leader }) => leader);
  columns.hidden = summary === null || summary.members.length === 0 || !hasHistory;
  findingsView.draw(timeline);
  membersView.draw(timeline);
  leadersView.draw(timeline);
  if (summary) {
    incidentsView.draw(timeline, timeline.clock);
    detailLinks.draw(timeline, store);
  }
  const prefix = summary ? `${summary.title.map(plainText).join(" ")} · ` : "";
  if (document.title !== `${prefix}graftd vizor`) document.title = `${prefix}graftd vizor`;
}

timeline.onChange = () => {
  if (!drawScheduled) requestAnimationFrame(draw);
  drawScheduled = true;
};

// ---- user actions ----

let urlTimer = 0;

/** Writes the selected incident and step to the URL, so that the user can share the link. */
function writeUrl() {
  clearTimeout(urlTimer);
  const { selectedId, stepIndex } = selection;
  const fields = new URLSearchParams({
    story: selectedId,
    ...(stepIndex >= 0 && { row: String(stepIndex) }),
  });
  const home = awaitsDefaultView || defaultView() === "" ? "" : "#story";
  const hash = selectedId === "" ? home : `#${fields.toString().replaceAll("%2F", "/")}`;
  if (levelOf(location.hash) !== "story" || hash === location.hash) return;
  history.replaceState(null, "", hash || location.pathname);
}

/** Calls writeUrl() after a delay, because browsers rate-limit history updates. */
function scheduleUrlUpdate() {
  clearTimeout(urlTimer);
  urlTimer = setTimeout(writeUrl, URL_DEBOUNCE_MS);
}

/**
 * Updates the URL after the selection has changed. Always returns true.
 * @param {boolean} scroll Whether to scroll the open incident into view.
 */
function afterSelect(scroll) {
  scheduleUrlUpdate();
  if (!scroll) return true;
  draw();
  const open = document.querySelector(".open-incident");
  const { top: upper = 0 } = open?.getBoundingClientRect() ?? {};
  if (upper < 0 || upper > innerHeight / 2) open?.scrollIntoView();
  return true;
}

let playTimer = 0;

function stopPlayback() {
  clearTimeout(playTimer);
  selection.playing = false;
}

/** Starts or stops playing the steps of the open incident. */
function togglePlayback() {
  const advance = () => {
    selection.playing = selection.moveStep(1);
    if (selection.playing) playTimer = setTimeout(advance, PLAY_STEP_MS);
    timeline.onChange();
    scheduleUrlUpdate();
  };
  const { playing, open } = selection;
  stopPlayback();
  if (playing || !open) return timeline.onChange();
  if (selection.stepIndex >= open.steps.length - 1) selection.select(open.id);
  advance();
}

/**
 * Shows a new modal dialog, or closes the dialog that is already open.
 * @param {() => HTMLDialogElement} create
 */
function showDialog(create) {
  const open = /** @type {HTMLDialogElement|null} */ (document.querySelector("dialog[open]"));
  if (open) return open.close();
  const element = create();
  element.addEventListener("close", () => element.remove());
  document.body.append(element);
  toggleDialog(element);
}

/**
 * Disconnects from the live cluster and shows a recording. Errors appear in the banner.
 * @param {File[]} files
 */
async function openFiles(files) {
  if (files.length === 0) return;
  timeline.notice = "Reading …";
  timeline.onChange();
  try {
    const opened = await readRecording(files);
    connection.stop();
    Object.assign(timeline, { notice: "", file: opened });
    timeline.setPhase({ name: "file", since: Date.now(), retryAt: 0, why: opened.name });
    timeline.replace({}, opened.name);
    selection.select("");
    location.hash = "view=overview";
    advanced.showFile();
  } catch (error) {
    timeline.notice = /** @type {Error} */ (error).message;
  }
  timeline.onChange();
}

function openLessons() {
  if (embeddedLog) {
    timeline.notice = "An exported file has no lessons. Run graftd vizor lessons.";
    timeline.onChange();
  } else location.assign("lessons.html");
}

/** The actions that work in all views. @type {Record<string, () => void>} */
const SHARED_ACTIONS = {
  open: () => fileInput.click(),
  export: advanced.openExport,
  lessons: openLessons,
  help: () => showDialog(() => helpDialog(document.body.dataset["view"])),
  theme: () => {
    cycleTheme();
    timeline.onChange();
    store.changed();
  },
};

function follow() {
  timeline.notice = "";
  selection.follow();
  scheduleUrlUpdate();
}

/** The actions of the home view. @type {Record<string, () => unknown>} */
const ACTIONS = {
  "previous-election": () => selection.moveIncident(1) && afterSelect(true),
  "next-election": () => selection.moveIncident(-1) && afterSelect(true),
  next: () => selection.moveStep(1) && afterSelect(false),
  previous: () => selection.moveStep(-1) && afterSelect(false),
  live: follow,
  escape: follow,
  play: togglePlayback,
  "copy-link": () => {
    writeUrl();
    void copyText(location.href, byId("link"));
  },
};

/** The level that receives the actions. */
let keyLevel = "story";

/**
 * Runs the action of a key or a button. Returns false if the current view does not have it.
 * @param {string} name
 */
function runAction(name) {
  if (keyLevel === "expert" && !SHARED_ACTIONS[name]) return advanced.runAction(name);
  if (keyLevel === "store" && !SHARED_ACTIONS[name] && name !== "copy-link") return false;
  const action = SHARED_ACTIONS[name] ?? ACTIONS[name];
  if (action && name !== "play") stopPlayback();
  action?.();
  return Boolean(action);
}

listenForKeys(runAction);
delegateClick(document, "data-action", runAction);
byId("retry").addEventListener("click", () => connection.retryNow());
incidentsView.onSelect = (/** @type {string} */ id, /** @type {number} */ stepIndex) => {
  stopPlayback();
  selection.select(id, stepIndex);
  afterSelect(stepIndex < 0);
};
leadersView.onSelect = (/** @type {number} */ at) => {
  stopPlayback();
  selection.seek(at);
  afterSelect(false);
};
membersView.transfer.addEventListener("click", () => transferLeadership(membersView.followers));
fileInput.addEventListener("change", () => void openFiles([...(fileInput.files ?? [])]));
addEventListener("dragover", (drag) => drag.preventDefault());
addEventListener("drop", (drop) => {
  drop.preventDefault();
  void openFiles([...(drop.dataTransfer?.files ?? [])]);
});

// ---- switching between the levels ----

/** Shows the level that the URL fragment selects and directs keyboard input to that level. */
function route() {
  adoptStartupToken();
  const { hash } = location;
  stopPlayback();
  keyLevel = levelOf(hash);
  if (keyLevel === "story") {
    selection.adoptCursor();
    const link = new URLSearchParams(hash.slice(1));
    const id = link.get("story");
    if (id) selection.select(id, Number(link.get("row") ?? -1));
    else scheduleUrlUpdate();
  } else if (isAdvanced(hash)) advanced.enter();
  timeline.onChange();
}

// ---- loading and caching the timeline ----

/** Shows the timeline cached in localStorage until vizor responds. */
function loadCache() {
  try {
    const cached = JSON.parse(localStorage.getItem(CACHE_KEY) ?? "{}");
    if (Date.now() - cached.savedAt < CACHE_AGE_MS_MAX) timeline.replace(cached);
  } catch {
    // Storage is unavailable or corrupt: start without a cached timeline.
  }
  timeline.received = false;
}

/** Caches a live timeline in localStorage, unless it is too large. */
function saveCache() {
  const {
    members,
    now: last,
    leaders: all,
    incidents,
    healthy_periods,
    source,
    received,
  } = timeline;
  const text = JSON.stringify({
    members,
    now: last,
    leaders: all,
    incidents,
    healthy_periods,
    savedAt: Date.now(),
  });
  if (source !== "" || !received || text.length > CACHE_CHARS_MAX) return;
  try {
    localStorage.setItem(CACHE_KEY, text);
  } catch {
    // Without storage, the next visit waits for vizor.
  }
}

async function fetchTimeline() {
  try {
    const response = await fetch(`api/story?n=${INCIDENTS_MAX}`, { cache: "no-store" });
    if (response.ok && timeline.source === "") timeline.mergeFetched(await response.json());
  } catch {
    // The WebSocket connection already reports that vizor is unreachable.
  }
}

if (embeddedLog) {
  const { link, story: encoded } = embeddedLog.dataset;
  timeline.setPhase({ name: "file", since: Date.now(), retryAt: 0, why: "" });
  timeline.replace(JSON.parse(decodeURIComponent(encoded ?? "%7B%7D")), "this file");
  if (!location.hash) history.replaceState(null, "", link || location.href);
} else {
  loadCache();
  timeline.onLogChange = () => void fetchTimeline();
  connection.connect();
  void fetchTimeline();
  addEventListener("pagehide", saveCache);
  addEventListener("online", () => connection.retryNow());
}
addEventListener("hashchange", route);
setInterval(() => timeline.onChange(), TICK_MS);
route();
