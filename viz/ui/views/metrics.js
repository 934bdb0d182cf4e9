// The metrics view: charts of the values that each member reports once per second in `node.stat`,
// on one time axis, with the incidents of that period.

import {
  delegateClick,
  el,
  muted,
  panelHead,
  scrollBox,
  setAttribute,
  setText,
} from "../core/dom.js";
import { sizeOf, syncTheme, themeColor } from "../core/paint.js";
import { fetchJson, source } from "../core/source.js";
import { formatValue, membersOf, samplesOf, seriesOf } from "../core/series.js";
import { timeline } from "../core/shell.js";
import { clamp, clockTime } from "../core/time.js";
import { Chart } from "./chart.js";
import { plainText } from "./rich_text.js";

const POLL_MS = 1000;
const EVENTS_MAX = 20_000;
const INCIDENTS_MAX = 20;
const RANGES_MINUTES = [1, 5, 15];
const SPAN_MIN_S = 10;
const NO_METRICS =
  "There are no metrics for this period. Running graftd nodes report them once " + "per second.";

/**
 * The field, title and unit of each chart. A chart is hidden if no member reports its field.
 * @type {[string, string, import("../core/series.js").Unit][]}
 */
const CHARTS = [
  ["fsync_p99_us", "Disk fsync, p99", "us"],
  ["rtt_us", "Peer round-trip time", "us"],
  ["lag", "Replication lag, in entries", ""],
  ["requests", "Request rate", "/s"],
  ["request_p99_us", "Request latency, p99", "us"],
  ["db_bytes", "Store size", "bytes"],
  ["keys", "Keys", ""],
  ["cpu", "CPU, of one core", "%"],
  ["rss", "Resident memory", "bytes"],
];

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").ClusterEvent} ClusterEvent */

export class MetricsView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.minutes = 5;
    /** The event log or file that `events` belong to. @type {unknown} */
    this.origin = null;
    /** The `node.stat` events in log order; null while loading. @type {ClusterEvent[]|null} */
    this.events = null;
    this.pollAt = 0;
    this.summary = muted();
    this.empty = el("p", { class: "view-message" }, "Loading …");
    this.incidents = el("ol", { class: "chart-incidents", "aria-label": "incidents" });
    this.incidentsKey = "";
    this.ranges = RANGES_MINUTES.map((minutes) =>
      el("button", { "data-minutes": minutes }, `${minutes} min`),
    );
    this.charts = CHARTS.map(([field, title, unit]) => ({
      field,
      chart: new Chart(title, unit, (second) =>
        setText(this.summary, second ? `values at ${clockTime(second * 1000)}` : ""),
      ),
    }));
    /** @type {() => void} */
    this.onMove = () => {};
  }

  connectedCallback() {
    const charts = el("div", { class: "charts" }, ...this.charts.map(({ chart }) => chart.element));
    this.append(
      panelHead(
        "Metrics",
        this.summary,
        el("span", { class: "tail", role: "group", "aria-label": "time range" }, ...this.ranges),
      ),
      scrollBox("charts-box", "charts", el("div", {}, this.empty, this.incidents, charts)),
    );
    delegateClick(this, "data-minutes", (minutes) => {
      this.minutes = Number(minutes);
      this.onMove();
    });
  }

  /**
   * @param {Store} store
   * @param {number} now ms
   */
  draw(store, now) {
    if (sizeOf(this).width === 0) return;
    const origin = source.local ?? store.run;
    if (origin !== this.origin) {
      this.origin = origin;
      this.events = source.local?.filter(({ type }) => type === "node.stat") ?? null;
    }
    if (!source.local && store.phase.name === "live" && now >= this.pollAt) void this.#poll();
    syncTheme();
    const cursor = store.paused ? store.cursorAt / 1e6 : null;
    const key = JSON.stringify([
      this.events?.length,
      this.events?.at(-1)?.n,
      cursor,
      this.minutes,
      themeColor("text"),
      timeline.incidents.map(({ to }) => to),
      this.charts.map(({ chart }) => sizeOf(chart.box).width),
    ]);
    if (key === this.key) return;
    this.key = key;
    this.ranges.forEach((button, i) =>
      setAttribute(button, "aria-pressed", RANGES_MINUTES[i] === this.minutes),
    );
    const end = store.paused?.n ?? Infinity;
    this.#drawCharts(samplesOf((this.events ?? []).filter(({ n }) => n < end)), cursor);
  }

  async #poll() {
    const { origin } = this;
    this.pollAt = Infinity;
    // After a failure the charts keep their data. The banner reports a lost connection.
    const added = await fetchJson(`stats?from=${(this.events?.at(-1)?.n ?? -1) + 1}`).catch(
      () => null,
    );
    this.pollAt = Date.now() + POLL_MS;
    if (!added || origin !== this.origin) return;
    this.events = (this.events ?? []).concat(added).slice(-EVENTS_MAX);
    this.onMove();
  }

  /**
   * @param {import("../core/series.js").Sample[]} samples
   * @param {number|null} cursor The cursor's time in seconds, or null while it follows the stream.
   */
  #drawCharts(samples, cursor) {
    const span = this.minutes * 60;
    const members = membersOf(samples);
    // The median keeps one member's wrong clock from moving the range away from the others.
    const recent = samples
      .slice(-members.length)
      .map(({ second }) => second)
      .sort((a, b) => a - b);
    const to = Math.min(recent[recent.length >> 1] ?? 0, Math.floor(cursor ?? Infinity) + span / 2);
    const from = clamp(samples[0]?.second ?? 0, to - span, to - SPAN_MIN_S);
    const seconds = Array.from({ length: to - from + 1 }, (_, i) => from + i);
    const marks = this.#drawIncidents(from, to);
    const at = clamp(cursor ?? to, from, to);
    if (cursor !== null) marks.push({ from: at, to: at, color: "text", label: "" });
    const latest = samples.at(-1)?.values ?? {};
    const quota = latest["memory_scarcer"] ? 0 : Number(latest["quota_bytes"]);
    for (const { field, chart } of this.charts) {
      const lines = seriesOf(samples, members, field, from, to);
      chart.element.hidden = lines.every((line) => line.every((value) => value === null));
      if (chart.element.hidden) continue;
      setText(
        chart.note,
        field === "db_bytes" && quota > 0 ? ` quota ${formatValue(quota, "bytes")}` : "",
      );
      chart.draw(members, [seconds, ...lines], marks, Math.floor(at) - from);
    }
    this.empty.hidden = this.charts.some(({ chart }) => !chart.element.hidden);
    setText(this.empty, this.events ? NO_METRICS : "Loading …");
  }

  /**
   * Lists the incidents between two times in seconds, and returns their marks for the charts.
   * @param {number} from
   * @param {number} to
   * @returns {import("./chart.js").Mark[]}
   */
  #drawIncidents(from, to) {
    const shown = timeline.incidents
      .filter((item) => item.from < (to + 1) * 1e6 && (item.to ?? Infinity) >= from * 1e6)
      .slice(0, INCIDENTS_MAX)
      .reverse();
    const key = JSON.stringify(shown.map(({ id, level, title }) => [id, level, title]));
    const colorOf = (level = "") => (level === "bad" || level === "warn" ? level : "muted");
    if (key !== this.incidentsKey) {
      this.incidentsKey = key;
      this.incidents.replaceChildren(
        ...shown.map((incident, i) => {
          const link = el("a", { class: "w" }, plainText(incident.title));
          link.href = `#story=${encodeURIComponent(incident.id)}`;
          return el(
            "li",
            {},
            el("b", { class: `level-${colorOf(incident.level)}` }, i + 1),
            el("time", { class: "muted" }, clockTime(incident.from / 1000)),
            link,
          );
        }),
      );
    }
    return shown.map((incident, i) => ({
      from: clamp(incident.from / 1e6, from, to),
      to: clamp((incident.to ?? Infinity) / 1e6, from, to),
      color: colorOf(incident.level),
      label: String(i + 1),
    }));
  }
}
