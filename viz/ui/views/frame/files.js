// Opens recordings, and exports the newest events as NDJSON or as a page of their own.

import { actions } from "../../core/actions.js";
import { openDialog } from "../../core/dialogs.js";
import { openEventLog, readRecording, toLines, toStandaloneHtml } from "../../core/files.js";
import { h, muted, useState } from "../../core/html.js";
import { keepInExport, keptData } from "../../core/kept.js";
import { page } from "../../core/page.js";
import { connection, isLost, notify, store, timeline } from "../../core/shell.js";
import { FETCH_MAX, fetchEvents, fetchOk } from "../../core/source.js";
import { formatCount } from "../../core/time.js";
import { saveFile } from "../copy.js";
import { shownView } from "./views.js";

const EVENTS_MAX = 100_000;

/** @typedef {import("../../core/types.js").ClusterEvent} ClusterEvent */

const kept = keepInExport("frame", () => {
  const { members, now, findings, leaders, incidents, healthy_periods, moments } = timeline;
  const story = { members, now, findings, leaders, incidents, healthy_periods, moments };
  // The console's views need the cluster, which an exported page does not have.
  const link = page.href(shownView().kind === "console" ? { view: "health" } : {});
  return { link, state: store.state, story };
});

/** True if this page is an exported file. */
export const isExport = kept !== undefined;
/** The fragment at which this page was exported, or "". */
export const exportedLink = kept?.link ?? "";

/** Shows the events and the incidents that this exported page contains. */
export function showExport() {
  timeline.showFile("this file", kept?.story);
  const text = document.getElementById("record")?.textContent ?? "";
  const message = openEventLog(store, text, "this file", Date.now(), kept?.state);
  if (store.journal.end === 0) notify(message);
}

/**
 * Disconnects from the live cluster and shows a recording. Errors appear in the banner.
 * @param {FileList|null|undefined} files
 */
export async function openRecording(files) {
  if (!files?.length) return;
  notify("Reading …");
  try {
    const file = await readRecording([...files]);
    connection.stop();
    Object.assign(actions, { requests: [], command: null });
    timeline.file = file;
    timeline.showFile(file.name);
    page.go({ view: "overview", at: 0 });
    notify(openEventLog(store, file.text, file.name, Date.now()));
  } catch (error) {
    notify(/** @type {Error} */ (error).message);
  }
}

export function chooseRecording() {
  document.getElementById("recording")?.click();
}

export function RecordingInput() {
  const onChange = (/** @type {Event} */ { currentTarget }) =>
    openRecording(/** @type {HTMLInputElement} */ (currentTarget).files);
  const props = { id: "recording", hidden: true, "aria-label": "recording to open", onChange };
  return h("input", { type: "file", ...props });
}

/** Returns the newest EVENTS_MAX events, whether or not they are loaded. */
async function newestEvents() {
  if (isLost()) throw new Error("an export needs the connection to vizor");
  const { end } = store.journal;
  /** @type {ClusterEvent[]} */
  const all = [];
  for (let from = Math.max(store.serverFirst, end - EVENTS_MAX); from < end; from += FETCH_MAX) {
    all.push(...(await fetchEvents(from, Math.min(FETCH_MAX, end - from))));
  }
  return all;
}

async function exportLines() {
  const events = await newestEvents();
  saveFile("graftd.ndjson", "application/x-ndjson", toLines(events));
  return events.length;
}

async function exportPage() {
  if (isExport) throw new Error("this is already an export; copy the file instead");
  const read = async (/** @type {string} */ path) => (await fetchOk(path)).text();
  // The data is taken at once, so that all of it describes the same moment.
  const data = JSON.stringify(await keptData());
  const [events, index, style, script] = await Promise.all([
    newestEvents(),
    read("index.html"),
    read("style.css"),
    read("app.js"),
  ]);
  if (/^import /m.test(script)) {
    throw new Error("HTML export needs the bundled web UI; start vizor without -assets");
  }
  saveFile("graftd.html", "text/html", toStandaloneHtml(index, style, script, events, data));
  return events.length;
}

function Export() {
  const [note, setNote] = useState(`An export has the newest ${formatCount(EVENTS_MAX)} events.`);
  /** @type {[string, string, () => Promise<number>][]} */
  const choices = [
    ["NDJSON", "one event per line, for graftd vizor replay", exportLines],
    ["HTML", "the events, the incidents and the web UI in one file", exportPage],
  ];
  return [
    choices.map(([name, text, save]) => {
      const onClick = () =>
        save().then(
          (count) => setNote(`${formatCount(count)} events were exported.`),
          (error) => setNote(error.message),
        );
      return h("p", { class: "choice" }, h("button", { onClick }, name), muted(text));
    }),
    h("p", { class: "muted", "aria-live": "polite" }, note),
  ];
}

export function openExport() {
  openDialog("Export", () => h(Export, {}));
}
