// Charts of the event rate, client responses, latencies and replication lag of the loaded events.

import { el, muted, panelHead, scrollBox, setText } from "../core/dom.js";
import { BINS, commitLags, computeMetrics, quantile } from "../core/metrics.js";
import { CanvasBox, sizeOf, themeColor, ticks } from "../core/paint.js";
import { themeName } from "../core/theme.js";
import { formatCount } from "../core/time.js";

/**
 * The minimum redraw interval while following live events. A paused view is redrawn immediately.
 */
const REDRAW_MS = 500;
const EVENTS_MAX = 20_000;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/metrics.js").Metrics} Metrics */
/** @typedef {import("../core/metrics.js").Bin} Bin */
/**
 * A line of a chart: its name, its color, and a function that returns its value in a bin.
 * @typedef {[string, string, (bin: Bin, at: number) => number]} Line
 */
/** @typedef {{title: string, unit: string, lines: Line[]}} Chart */

/**
 * Returns the p50 and p99 lines of a latency, in ms.
 * @param {"requestUs"|"diskUs"|"networkUs"} field
 * @returns {Line[]}
 */
function percentileLines(field) {
  return [["p50", "info", (bin) => quantile(bin[field], 0.5) / 1000],
    ["p99", "warn", (bin) => quantile(bin[field], 0.99) / 1000]];
}

/** @param {Metrics} metrics */
function chartsOf(metrics) {
  const second = (metrics.to - metrics.from) / BINS / 1e6;
  const lags = commitLags(metrics.bins);
  /** @type {Chart[]} */
  const charts = [
    { title: "Events", unit: "per second", lines: [["all", "info", (bin) => bin.events / second]] },
    { title: "Client responses", unit: "per second", lines: [
      ["ok", "ok", (bin) => bin.ok / second], ["other", "bad", (bin) => bin.other / second]] },
    { title: "Request latency", unit: "ms", lines: percentileLines("requestUs") },
    { title: "Disk write latency", unit: "ms", lines: percentileLines("diskUs") },
    { title: "Network latency", unit: "ms", lines: percentileLines("networkUs") },
    { title: "Replication lag", unit: "entries", lines: [
      ["entries", "info", (_, at) => lags[at] ?? NaN]] },
  ];
  return charts;
}

export class MetricsView extends HTMLElement {
  constructor() {
    super();
    this.drawnAt = 0;
    this.key = "";
    this.summary = muted();
    this.charts = el("div", { class: "charts" });
    /** @type {{title: HTMLElement, note: HTMLElement, picture: CanvasBox}[]} */
    this.panels = [];
  }

  connectedCallback() {
    this.append(panelHead("Metrics", this.summary),
      scrollBox("charts-box", "charts", this.charts));
  }

  /**
   * @param {Store} store
   * @param {number} now ms
   */
  draw(store, now) {
    const { width } = sizeOf(this);
    const key = [store.cursorEnd, store.journal.first, width, themeName(),
      ...this.panels.map(({ picture }) => sizeOf(picture.box).height)].join(" ");
    const wait = store.paused ? 0 : REDRAW_MS;
    if (width === 0 || key === this.key || now - this.drawnAt < wait) return;
    this.key = key;
    this.drawnAt = now;
    const { journal, payloads } = store;
    const end = store.paused?.n ?? journal.end;
    const first = Math.max(journal.first, end - EVENTS_MAX);
    const events = function* () {
      for (let n = first; n < end; n += 1) {
        const event = payloads.peek(n);
        if (event) yield event;
      }
    };
    const metrics = computeMetrics(events(), journal.timeAt(Math.max(first, journal.first)),
      journal.timeAt(end - 1));
    const { total } = metrics;
    setText(this.summary, `last ${formatCount(end - first)} events, ` +
      `${((metrics.to - metrics.from) / 1e6).toFixed(1)} s: ${total.elections} elections, ` +
      `${formatCount(total.ok)} responses ok, ${formatCount(total.other)} other, ` +
      `${formatCount(total.lost)} messages lost`);
    const charts = chartsOf(metrics);
    while (this.panels.length < charts.length) this.#addPanel();
    charts.forEach((chart, i) => this.#paint(chart, metrics, store, i));
  }

  #addPanel() {
    const panel = { title: el("h3"), note: el("p", { class: "muted small-text" }),
      picture: new CanvasBox("chart") };
    this.panels.push(panel);
    this.charts.append(el("section", {}, panel.title, panel.picture.box, panel.note));
  }

  /**
   * @param {Chart} chart
   * @param {Metrics} metrics
   * @param {Store} store
   * @param {number} at
   */
  #paint(chart, metrics, store, at) {
    const panel = this.panels[at];
    const context = panel?.picture.begin();
    if (!panel || !context) return;
    const { width, height } = panel.picture;
    const series = chart.lines.map(([, , value]) => metrics.bins.map(value));
    const peak = Math.max(...series.flat().filter(Number.isFinite), 0);
    const top = peak > 0 ? peak * 1.1 : 1;
    const y = (/** @type {number} */ value) => height - 6 - (value / top) * (height - 14);
    const x = (/** @type {number} */ bin) => 44 + (bin / BINS) * (width - 48);
    context.textAlign = "right";
    for (const tick of ticks(0, top, 3)) {
      context.fillStyle = themeColor("line");
      context.fillRect(44, Math.round(y(tick)), width - 48, 1);
      context.fillStyle = themeColor("muted");
      context.fillText(String(Number(tick.toPrecision(3))), 40, y(tick) + 4);
    }
    context.textAlign = "left";
    series.forEach((values, line) => {
      context.strokeStyle = context.fillStyle = themeColor(chart.lines[line]?.[1] ?? "info");
      context.lineWidth = 1.5;
      paintLine(context, values, x, y);
    });
    const cursor = (store.cursorAt - metrics.from) / (metrics.to - metrics.from);
    context.fillStyle = themeColor("info");
    if (cursor >= 0 && cursor <= 1) context.fillRect(x(cursor * BINS) - 0.5, 2, 1.5, height - 4);
    setText(panel.title, `${chart.title}, ${chart.unit}`);
    const text = chart.lines.map(([name], line) => {
      const values = (series[line] ?? []).filter(Number.isFinite);
      return values.length === 0 ? `${name}: none`
        : `${name}: max ${Number(Math.max(...values).toPrecision(3))}`;
    }).join(" · ");
    setText(panel.note, text);
    panel.picture.describe(`${chart.title}, ${chart.unit}: ${text}`);
  }
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number[]} values
 * @param {(bin: number) => number} x
 * @param {(value: number) => number} y
 */
function paintLine(context, values, x, y) {
  let open = false;
  context.beginPath();
  values.forEach((value, bin) => {
    if (!Number.isFinite(value)) {
      open = false;
      return;
    }
    if (open) context.lineTo(x(bin + 0.5), y(value));
    else context.moveTo(x(bin + 0.5), y(value));
    // Start each segment with a dot, so that an isolated value is visible.
    if (!open) context.arc(x(bin + 0.5), y(value), 1.2, 0, 2 * Math.PI);
    open = true;
  });
  context.stroke();
}
