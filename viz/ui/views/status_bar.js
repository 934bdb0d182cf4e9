// The status bar, which names the data source (a live cluster, a recording or a file) or the past
// time being viewed, and the banner below it for connection problems and notices.

import { byId, el, setAttribute, setText } from "../core/dom.js";
import { summaryOf } from "../core/headline.js";
import { sanitize } from "../core/sanitize.js";
import { clockTime, formatDuration } from "../core/time.js";
import { themeName } from "../core/theme.js";

/** @typedef {import("../core/timeline.js").Timeline} Timeline */
/** @typedef {import("../core/types.js").Phase} Phase */

const NOTICE_MAX = 300;
/** The election timeout of `-preset slow-motion`. */
const SLOW_MOTION_MS = 5000;
/** @type {Record<Phase["name"], string>} */
const PHASE_LABELS = {
  live: "live",
  connecting: "connecting",
  lost: "not connected",
  refused: "not connected",
  file: "a file",
};

/**
 * Formats local time as "21:25:45.50".
 * @param {number} us
 */
function formatCursorTime(us) {
  return `${clockTime(us / 1000)}.${String(Math.floor((us % 1e6) / 10_000)).padStart(2, "0")}`;
}

/** @param {Timeline} story */
function bannerText({ phase, notice, pullError, source }) {
  if (phase.name === "refused") return phase.why;
  if (phase.name === "lost") return `Not connected since ${clockTime(phase.since)}. Retrying.`;
  const isBlind = pullError !== "" && source === "";
  return notice || (isBlind ? `vizor cannot read the events of any member: ${pullError}` : "");
}

/**
 * Returns the name of the data source, or "" for a live cluster.
 * @param {Timeline} timeline
 */
function sourceName({ source, vizor: { isRecording } }) {
  if (source !== "") return source;
  return isRecording ? "a recording" : "";
}

export class StatusBar {
  constructor() {
    this.text = el("span");
    this.time = el("time");
    this.back = el("button", { "data-action": "live" });
    const label = el("span", { class: "words" }, "Viewing ");
    this.past = el("span", { role: "status" }, label, this.time);
    // This link reloads the UI without a fragment, which closes the opened file.
    this.close = el("a", { class: "close", hidden: true, title: "back to the cluster" }, "Close");
    this.close.href = location.pathname;
    byId("source").append(el("i"), this.text);
    byId("source").after(this.close);
  }

  /**
   * @param {Timeline} timeline
   * @param {import("../console/archive_health.js").Verdict|null} archive Null without an archive.
   */
  draw(timeline, archive) {
    const { phase, live } = timeline;
    const summary = summaryOf(timeline);
    const source = archive?.name ?? sourceName(timeline);
    const at = summary?.at ?? 0;
    const container = byId("source");
    setText(this.text, source === "" ? PHASE_LABELS[phase.name] : sanitize(source, 80));
    setText(this.time, at > 0 ? formatCursorTime(at) : "");
    setText(this.back, live ? "Back to now" : "To the end");
    let kind = "still";
    if (at > 0) kind = "past";
    else if (archive && archive.level !== "ok") kind = `level-${archive.level}`;
    else if (live && phase.name === "live") kind = "live";
    if (container.className !== `source ${kind}`) {
      container.className = `source ${kind}`;
      container.replaceChildren(...(at > 0 ? [this.past, this.back] : [el("i"), this.text]));
    }
    this.close.hidden = timeline.file === null;
    const text = sanitize(bannerText(timeline), NOTICE_MAX);
    byId("banner").hidden = text === "";
    setText(byId("banner-text"), text);
    byId("retry").hidden = phase.name !== "lost";
    setText(byId("theme"), `Theme: ${themeName()}`);
    const timeoutMs = timeline.now?.election_timeout_ms ?? 0;
    byId("pace").hidden = timeoutMs < SLOW_MOTION_MS;
    setAttribute(
      byId("pace"),
      "title",
      `The election timeout is ${formatDuration(timeoutMs * 1000)}.`,
    );
  }
}
