// The ways to the expert's views, each with its answer in one line.

import { el, icon, setAttribute, setText, svg } from "../core/dom.js";
import { termColor } from "../core/roles.js";
import { COLUMNS } from "../core/tail.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount, formatDuration } from "../core/time.js";
import { viewLink } from "./rich_text.js";

/** @typedef {import("../core/timeline.js").Timeline} Timeline */
/** @typedef {import("../core/types.js").Check} Check */

const ROWS = [["log", "Log"], ["events", "Events"], ["ring", "Ring"], ["kv", "Keys"],
  ["checks", "Checks"]];

/** Logs for people tell who led, and not what was stored. */
const ABSENT = "not in these logs";
const ROWS_SHOWN = 5;
const KEY_MAX = 24;
const JUST_NOW_US = 1_000_000;
const BINS = 12;
const SPARK_PX = 24;
const COUNT_EVERY_MS = 60_000;

/** @param {Check[]} checks */
function summarizeChecks(checks) {
  const count = (/** @type {string} */ expected) =>
    checks.filter(({ verdict }) => verdict === expected).length;
  const [holding, violated] = [count("holds"), count("violated")];
  if (checks.length === 0) return ["Raft’s safety invariants", "ArrowRight", ""];
  if (violated > 0) return [`${violated} of ${checks.length} invariants violated`, "cross", "bad"];
  return holding === checks.length ? [`all ${holding} invariants hold`, "check", "ok"]
    : [`${holding} of ${checks.length} invariants hold, the rest unknown`, "ArrowRight", ""];
}

/** @param {string} path */
async function fetchJson(path) {
  return (await fetch(`api/${path}`)).json();
}

/**
 * What there is to see, in one line each.
 * @param {Timeline} story
 * @param {number} count of events, or of lines
 * @returns {Record<string, string>}
 */
function captions({ file, tail, clock, live }, count) {
  const ago = (/** @type {number} */ at) =>
    (clock - at < JUST_NOW_US ? "just now" : `${formatDuration(clock - at)} ago`);
  const { at, lastWrite } = tail;
  return {
    log: live && at > 0 ? `last entry ${ago(at)}`
      : file?.inferred ? ABSENT : "each node’s Raft log",
    kv: live && lastWrite.at > 0
      ? `last write: ${sanitize(lastWrite.key, KEY_MAX)}, ${ago(lastWrite.at)}`
      : file?.inferred ? ABSENT : `keys and values${live ? ", with -trace full" : ""}`,
    ring: "messages between nodes",
    events: count > 0 ? `${formatCount(count)} ${file ? "lines" : live ? "so far" : "in total"}`
      : "all events",
  };
}

/**
 * How many events there were, from the first to the last: as high as a letter.
 * @param {number[]} counts
 */
function sparkline(counts) {
  const highest = Math.max(...counts, 1);
  const bars = counts.map((count, i) => {
    const height = Math.max((count / highest) * SPARK_PX, 2);
    return svg("rect", { x: i * 6, y: SPARK_PX - height, width: 4, height, rx: 1 });
  });
  return svg("svg", { class: "spark", viewBox: `0 0 ${counts.length * 6 - 2} ${SPARK_PX}`,
    "aria-hidden": "true" }, ...bars);
}

/**
 * What the nodes stored last: a square is an entry, its colour the term.
 * @param {number[][]} rows
 */
function logThumbnail(rows) {
  const cells = rows.slice(0, ROWS_SHOWN).flatMap((terms, y) => terms.map((term, x) =>
    svg("rect", { class: `t${termColor(term)}`, x: x * 11 + 0.5, y: y * 11 + 0.5, width: 7,
      height: 7, rx: 2 })));
  const [width, height] = [COLUMNS * 11 - 3, Math.min(rows.length, ROWS_SHOWN) * 11 - 3];
  return svg("svg", { class: "squares", viewBox: `0 0 ${width} ${height}`, width, height,
    "aria-hidden": "true" }, ...cells);
}

export class DetailLinksView extends HTMLElement {
  constructor() {
    super();
    this.countedAt = -COUNT_EVERY_MS;
    this.tailKey = "[]";
    /** What vizor says of the files that were read. */
    this.report = el("div", { class: "was-read" });
    this.key = "";
    this.rows = ROWS.map(([view = "", title]) => {
      const text = el("small");
      const mark = el("span", { class: "mark" }, icon("ArrowRight"));
      const link = el("a", { "data-closer": view }, el("span", {}, el("b", {}, title), text), mark);
      return { view, text, mark, link };
    });
  }

  connectedCallback() {
    this.append(el("h2", { class: "part" }, "Details"),
      el("ul", {}, ...this.rows.map(({ link }) => el("li", {}, link))), this.report);
  }

  /** @param {number[][]} rows */
  #drawTail(rows) {
    const key = JSON.stringify(rows);
    if (key === this.tailKey) return;
    this.tailKey = key;
    const log = this.rows.find(({ view }) => view === "log");
    log?.mark.replaceChildren(rows.length > 0 ? logThumbnail(rows) : icon("ArrowRight"));
  }

  /**
   * Asks vizor now and then, while somebody looks. The ways are shown also without answers.
   * @param {Timeline} timeline
   */
  async #refresh(timeline) {
    this.countedAt = performance.now();
    try {
      await timeline.tail.backfill(fetchJson);
      this.draw(timeline);  // of a quiet cluster nothing else would show it for a second
      const { bins } = await fetchJson(`histogram?all&bins=${BINS}`);
      const counts = bins.map((/** @type {Record<string, number>} */ types) =>
        Object.values(types).reduce((sum, count) => sum + count, 0));
      const events = this.rows.find(({ view }) => view === "events");
      if (counts.length > 2) events?.mark.replaceChildren(sparkline(counts));
    } catch {
      // The connection tells when vizor is gone.
    }
  }

  /** @param {Timeline} timeline */
  draw(timeline) {
    const { state, open, stepIndex, source, file, tail } = timeline;
    this.#drawTail(source === "" ? tail.rows(state) : []);
    const [checksText = "", iconName = "", level = ""] =
      summarizeChecks((source === "" ? state?.checks : file?.checks) ?? []);
    const count = source === "" ? state?.counters["events"] ?? 0 : file?.lines ?? 0;
    /** @type {Record<string, string>} */
    const texts = { ...captions(timeline, count), checks: checksText };
    const text = open?.steps[stepIndex]?.text ?? [];
    const evidenceId = text.flatMap((part) => (typeof part === "string" ? [] : part.ids ?? []))[0];
    const isDue = performance.now() - this.countedAt > COUNT_EVERY_MS && !document.hidden;
    if (source === "" && (count > 0 || tail.before > 0) && isDue) void this.#refresh(timeline);
    const key = JSON.stringify([texts, evidenceId, iconName, file?.summary]);
    if (key === this.key) return;
    this.key = key;
    const paragraphs = (file?.summary ?? []).map((line) => el("p", {}, sanitize(line)));
    this.report.replaceChildren(...(paragraphs.length > 0
      ? [el("h2", { class: "part" }, "Input summary"), ...paragraphs] : []));
    for (const { view, text: caption, mark, link } of this.rows) {
      setText(caption, texts[view] ?? "");
      link.href = viewLink(view, evidenceId);
      if (view !== "checks") continue;
      mark.replaceChildren(icon(iconName));
      setAttribute(mark, "class", level ? `mark level-${level}` : "mark");
    }
  }
}
