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

import { createScheduler } from "./core/frame_scheduler.js";
import { h, render } from "./core/html.js";
import { page } from "./core/page.js";
import { connection, store, timeline } from "./core/shell.js";
import { listenForKeys } from "./core/shortcuts.js";
import { fetchJson } from "./core/source.js";
import { initTheme } from "./core/theme.js";
import { INCIDENTS_MAX } from "./core/timeline.js";
import { completeAddress, followAddress, startAfresh } from "./views/frame/address.js";
import { runAction } from "./views/frame/commands.js";
import { exportedLink, isExport, openRecording, showExport } from "./views/frame/files.js";
import { Frame } from "./views/frame/frame.js";

/** The page is drawn at least this often, which keeps ages and rates current. */
const TICK_MS = 500;

const root = /** @type {HTMLElement} */ (document.getElementById("page"));

function draw() {
  completeAddress();
  void store.loadMoment();
  render(h(Frame, {}), root);
}

async function fetchTimeline() {
  // The WebSocket connection reports it if vizor is unreachable.
  const story = await fetchJson(`story?n=${INCIDENTS_MAX}`).catch(() => null);
  if (story && timeline.source === "") timeline.mergeFetched(story);
}

const scheduler = createScheduler(draw);
page.changed = (streamed = false) => scheduler.request(!streamed);
timeline.onChange = () => page.changed(true);
timeline.onLogChange = startAfresh;
store.onNewCluster = startAfresh;
setInterval(() => page.changed(true), TICK_MS);

initTheme();
followAddress(exportedLink);
listenForKeys(runAction);
addEventListener("dragover", (drag) => drag.preventDefault());
addEventListener("drop", (drop) => {
  drop.preventDefault();
  void openRecording(drop.dataTransfer?.files);
});
if (isExport) showExport();
else {
  connection.connect();
  void fetchTimeline();
  setInterval(() => void connection.checkSilence(), TICK_MS);
  addEventListener("online", () => connection.retryNow());
}
root.replaceChildren();
draw();
