// The entry point of vizor's web UI, and an overview of the module.
//
// The UI shows a Raft cluster that reports to vizor, or a recording from a file. It consists of ES
// modules that render with Preact (core/html.js), and need no build step. Types are JSDoc comments
// that TypeScript checks. cmake/ui.cmake bundles the files into the binary. The Raft lessons have a
// page of their own; see lessons.js.
//
// The page is at one view and one moment, and the URL holds both (core/page.js). The data is in two
// objects (core/shell.js), which one WebSocket (core/net.js) keeps up to date:
//
// * The Timeline has what vizor has concluded: its verdicts, the findings and the incidents.
// * The Store has the events, and derives the cluster at the page's moment from them.
//
// Data flows in one direction. A message from vizor changes the data, and user input moves the
// page. Either schedules a frame, in which draw() renders the whole page (views/frame/frame.js).
// No component keeps a copy of the moment, so no two can disagree about it.
//
// The Store keeps a bounded number of events (core/journal.js); vizor searches all of them
// (core/search.js). To show the cluster at an earlier moment, the Store replays events from the
// nearest keyframe (core/replay.js, core/model.js). That yields roles and logs. Whether a node is
// alive, and which faults are active, is always vizor's verdict for that time.
//
// Terms and units used in all files:
//
// * The event log is vizor's ordered list of the events of all nodes. An event's ordinal, `n`, is
//   its position in that list. An ordinal of -1 means "no event".
// * The moment is now, or a time in the past. It can name an event, which is then selected.
// * The cursor is the last event at or before the moment.
// * A fold is a range of ordinals whose events the UI has not loaded. It occupies one table row.
// * Routine events are heartbeats, their replies and periodic statistics. They are hidden by
//   default.
// * Event times (`at`) are microseconds on the cluster's clocks. Browser times (`now`) are
//   milliseconds unless a comment says otherwise.
//
// Rules, most of which test/system/ui/unit/hygiene.test.mjs enforces:
//
// * Keys, values, node IDs and log lines are untrusted. They pass through core/sanitize.js and
//   enter the DOM only as text, never as markup, a style or the start of a URL.
// * Only core/page.js and the frame touch the address and the history of the browser.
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
import { tabTitle } from "./views/frame/headline.js";

/** The page is drawn at least this often, which keeps ages and rates current. */
const TICK_MS = 500;

const root = /** @type {HTMLElement} */ (document.getElementById("page"));

function showTitle() {
  const title = tabTitle();
  if (document.title !== title) document.title = title;
}

function draw() {
  completeAddress();
  void store.loadMoment();
  render(h(Frame, {}), root);
  showTitle();
}

async function fetchTimeline() {
  // The WebSocket connection reports it if vizor is unreachable.
  const story = await fetchJson(`story?n=${INCIDENTS_MAX}`).catch(() => null);
  if (story && timeline.source === "") timeline.mergeFetched(story);
}

const scheduler = createScheduler(draw);
page.changed = (streamed = false) => scheduler.request(!streamed);
timeline.onChange = () => page.changed(true);
timeline.onResume = fetchTimeline;
timeline.onLogChange = startAfresh;
store.onNewCluster = startAfresh;
setInterval(() => {
  page.changed(true);
  if (document.hidden) showTitle(); // A hidden tab gets no frames.
}, TICK_MS);

initTheme();
followAddress(exportedLink);
// After this event, the browser restores the scroll position, which needs the view.
addEventListener("popstate", draw);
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
