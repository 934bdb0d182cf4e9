// The home view's links to the advanced views, each with a one-line caption.

import { el, icon, setAttribute, setText, svg } from "../core/dom.js";
import { termColor } from "../core/roles.js";
import { fetchTermEvents } from "../core/search.js";
import { fetchJson } from "../core/source.js";
import { formatCount, formatDuration } from "../core/time.js";
import { viewLink } from "./rich_text.js";

/** @typedef {import("../core/timeline.js").Timeline} Timeline */
/** @typedef {import("../core/types.js").Check} Check */

const ROWS = [
  ["overview", "Overview"],
  ["events", "Events"],
  ["metrics", "Metrics"],
  ["checks", "Checks"],
];

/** The numbers of entries and of nodes in the log thumbnail. */
const COLUMNS = 8;
const ROWS_SHOWN = 5;
const JUST_NOW_US = 1_000_000;
const BINS = 12;
const SPARK_PX = 24;
const COUNT_EVERY_MS = 60_000;

/**
 * Returns the caption, the icon name and the level for the link to the checks.
 * @param {Check[]} checks
 */
function summarizeChecks(checks) {
  const count = (/** @type {string} */ expected) =>
    checks.filter(({ verdict }) => verdict === expected).length;
  const [holding, violated] = [count("holds"), count("violated")];
  if (checks.length === 0) return ["Raft’s safety invariants", "ArrowRight", ""];
  if (violated > 0) return [`${violated} of ${checks.length} invariants violated`, "cross", "bad"];
  if (holding === checks.length) return [`all ${holding} invariants hold`, "check", "ok"];
  const rest = ["unknown", "not checked"].filter(count).map((name) => `, ${count(name)} ${name}`);
  return [`${holding} of ${checks.length} invariants hold${rest.join("")}`, "ArrowRight", ""];
}

/**
 * Returns the caption of each link, by view.
 * @param {Timeline} story
 * @param {number} count The number of events.
 * @param {number} committedAt The time of the last commit in µs, or 0 if unknown.
 * @returns {Record<string, string>}
 */
function captions({ clock, live }, count, committedAt) {
  const ago = (/** @type {number} */ at) =>
    clock - at < JUST_NOW_US ? "just now" : `${formatDuration(clock - at)} ago`;
  const extent = live ? "so far" : "in total";
  return {
    overview:
      live && committedAt > 0
        ? `last entry ${ago(committedAt)}`
        : "the nodes, their logs and their messages",
    metrics: "latency, lag and size over time",
    events: count > 0 ? `${formatCount(count)} ${extent}` : "all events",
  };
}

/**
 * Returns a small bar chart of event counts over time.
 * @param {number[]} counts
 */
function sparkline(counts) {
  const highest = Math.max(...counts, 1);
  const bars = counts.map((count, i) => {
    const height = Math.max((count / highest) * SPARK_PX, 2);
    return svg("rect", { x: i * 6, y: SPARK_PX - height, width: 4, height, rx: 1 });
  });
  return svg(
    "svg",
    { class: "spark", viewBox: `0 0 ${counts.length * 6 - 2} ${SPARK_PX}`, "aria-hidden": "true" },
    ...bars,
  );
}

/**
 * Returns a grid of the nodes' last log entries, one square per entry, colored by term.
 * @param {number[][]} rows
 */
function logThumbnail(rows) {
  const cells = rows.slice(0, ROWS_SHOWN).flatMap((terms, y) =>
    terms.map((term, x) =>
      svg("rect", {
        class: `t${termColor(term)}`,
        x: x * 11 + 0.5,
        y: y * 11 + 0.5,
        width: 7,
        height: 7,
        rx: 2,
      }),
    ),
  );
  const [width, height] = [COLUMNS * 11 - 3, Math.min(rows.length, ROWS_SHOWN) * 11 - 3];
  return svg(
    "svg",
    { class: "squares", viewBox: `0 0 ${width} ${height}`, width, height, "aria-hidden": "true" },
    ...cells,
  );
}

export class DetailLinksView extends HTMLElement {
  constructor() {
    super();
    this.countedAt = -COUNT_EVERY_MS;
    this.tailKey = "[]";
    this.key = "";
    this.rows = ROWS.map(([view = "", title]) => {
      const text = el("small");
      const mark = el("span", { class: "mark" }, icon("ArrowRight"));
      const link = el("a", { "data-closer": view }, el("span", {}, el("b", {}, title), text), mark);
      return { view, text, mark, link };
    });
  }

  connectedCallback() {
    this.append(
      el("h2", { class: "part" }, "Details"),
      el("ul", {}, ...this.rows.map(({ link }) => el("li", {}, link))),
    );
  }

  /** @param {number[][]} rows */
  #drawTail(rows) {
    const key = JSON.stringify(rows);
    if (key === this.tailKey) return;
    this.tailKey = key;
    const log = this.rows.find(({ view }) => view === "overview");
    log?.mark.replaceChildren(rows.length > 0 ? logThumbnail(rows) : icon("ArrowRight"));
  }

  /** Fetches the data for the sparkline. The links also work without it. */
  async #refresh() {
    this.countedAt = performance.now();
    try {
      const { bins } = await fetchJson(`histogram?all&bins=${BINS}`);
      const counts = bins.map((/** @type {Record<string, number>} */ types) =>
        Object.values(types).reduce((sum, count) => sum + count, 0),
      );
      const events = this.rows.find(({ view }) => view === "events");
      if (counts.length > 2) events?.mark.replaceChildren(sparkline(counts));
    } catch {
      // The WebSocket connection already reports that vizor is unreachable.
    }
  }

  /**
   * @param {Timeline} timeline
   * @param {import("../core/store.js").Store} store
   */
  draw(timeline, store) {
    const {
      source,
      selection: { open, stepIndex },
    } = timeline;
    const { state, replay } = store;
    const terms = source === "" ? replay.live.lastTerms(COLUMNS) : [];
    if (source === "" && terms.length === 0) void store.history.prefetch("terms", fetchTermEvents);
    this.#drawTail(terms);
    const [checksText = "", iconName = "", level = ""] = summarizeChecks(
      source === "" ? (state?.checks ?? []) : [],
    );
    const count = source === "" ? (state?.counters["events"] ?? 0) : 0;
    /** @type {Record<string, string>} */
    const texts = {
      ...captions(timeline, count, replay.tree.terms.committedAt),
      checks: checksText,
    };
    const text = open?.steps[stepIndex]?.text ?? [];
    const evidenceId = text.flatMap((part) =>
      typeof part === "string" ? [] : (part.ids ?? []),
    )[0];
    const isDue = performance.now() - this.countedAt > COUNT_EVERY_MS && !document.hidden;
    if (source === "" && count > 0 && isDue) void this.#refresh();
    const key = JSON.stringify([texts, evidenceId, iconName]);
    if (key === this.key) return;
    this.key = key;
    for (const { view, text: caption, mark, link } of this.rows) {
      setText(caption, texts[view] ?? "");
      link.href = viewLink(view, evidenceId);
      if (view !== "checks") continue;
      mark.replaceChildren(icon(iconName));
      setAttribute(mark, "class", level ? `mark level-${level}` : "mark");
    }
  }
}
