// One chart of the metrics view: a line per member, a legend with the values under the pointer, and
// a band for each incident. All charts share the pointer's position.

/*! Includes uPlot, Copyright (c) Leon Sorokin, under the MIT License. */

import { bdi, el, muted, setText } from "../core/dom.js";
import { FONT, sizeOf, themeColor } from "../core/paint.js";
import { formatValue } from "../core/series.js";
import { clockTime } from "../core/time.js";
import uPlot from "../vendor/uPlot.esm.js";

/** Must agree with `.plot` in advanced.css. */
const HEIGHT_PX = 150;
/** The number of member colors. Further members reuse them with dashed and dotted lines. */
const COLORS = 5;
const DASHES = [[], [8, 4], [2, 3]];
const BINARY_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);
const DECIMAL_STEPS = Array.from({ length: 14 }, (_, power) => 10 ** power).flatMap((step) => [
  step,
  2 * step,
  5 * step,
]);

/** @typedef {import("../core/series.js").Unit} Unit */
/**
 * A time range in seconds to highlight. `color` names a theme color.
 * @typedef {{from: number, to: number, color: string, label: string}} Mark
 */

export class Chart {
  /**
   * @param {string} title
   * @param {Unit} unit
   * @param {(second: number|undefined) => void} onPointer Receives the time under the pointer.
   */
  constructor(title, unit, onPointer) {
    this.unit = unit;
    this.onPointer = onPointer;
    this.note = muted();
    this.box = el("div", { class: "plot", role: "img", "aria-label": `${title}, by member` });
    this.legend = el("ul", { class: "chart-legend" });
    this.element = el("section", {}, el("h3", {}, title, this.note), this.box, this.legend);
    /** @type {uPlot|null} */
    this.plot = null;
    this.key = "";
    /** @type {HTMLElement[]} */
    this.values = [];
    /** @type {Mark[]} */
    this.marks = [];
    /** The index of the values that the legend shows while the pointer is elsewhere. */
    this.restingIndex = 0;
  }

  /**
   * @param {string[]} members
   * @param {uPlot.AlignedData} data The seconds, followed by the values of each member.
   * @param {Mark[]} marks
   * @param {number} restingIndex
   */
  draw(members, data, marks, restingIndex) {
    this.marks = marks;
    this.restingIndex = restingIndex;
    const { width } = sizeOf(this.box);
    const key = JSON.stringify([members, width, themeColor("text")]);
    if (key === this.key) return this.plot?.setData(data);
    this.key = key;
    this.values = members.map(() => el("b"));
    this.legend.replaceChildren(
      ...members.map((name, i) =>
        el(
          "li",
          {},
          el("i", { class: `m${i % COLORS} dash${Math.floor(i / COLORS)}` }),
          bdi(name, 24),
          " ",
          this.values[i],
        ),
      ),
    );
    this.plot?.destroy();
    this.plot = new uPlot(this.#options(members, width), data, this.box);
  }

  /**
   * @param {string[]} members
   * @param {number} width
   * @returns {uPlot.Options}
   */
  #options(members, width) {
    const axis = {
      font: FONT,
      stroke: themeColor("muted"),
      ticks: { show: false },
      grid: { stroke: themeColor("line"), width: 1 },
    };
    return {
      width,
      height: HEIGHT_PX,
      padding: [14, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, sync: { key: "metrics" }, drag: { x: false, y: false } },
      scales: { y: { range: (_, __, max) => [0, Math.max(max * 1.1, 1)] } },
      axes: [
        {
          ...axis,
          size: 24,
          space: 72,
          values: (_, seconds) => seconds.map((second) => clockTime(second * 1000)),
        },
        {
          ...axis,
          size: 60,
          space: 24,
          incrs: this.unit === "bytes" ? BINARY_STEPS : DECIMAL_STEPS,
          values: (_, ticks) => ticks.map((tick) => (tick ? formatValue(tick, this.unit) : "0")),
        },
      ],
      series: [
        {},
        ...members.map((_, i) => ({
          stroke: themeColor(`m${i % COLORS}`),
          width: 1.75,
          dash: DASHES[Math.floor(i / COLORS)],
          points: { show: false },
        })),
      ],
      hooks: {
        drawAxes: [(plot) => this.#paintMarks(plot)],
        draw: [(plot) => this.#showValues(plot)],
        setCursor: [(plot) => this.#showValues(plot)],
      },
    };
  }

  /** @param {uPlot} plot */
  #showValues({ cursor, data }) {
    const index = cursor.idx ?? this.restingIndex;
    this.values.forEach((value, i) => setText(value, formatValue(data[i + 1]?.[index], this.unit)));
    this.onPointer(data[0][index]);
  }

  /** @param {uPlot} plot */
  #paintMarks(plot) {
    const { ctx, bbox } = plot;
    let labelEnd = 0;
    ctx.save();
    Object.assign(ctx, { textAlign: "left", textBaseline: "bottom" });
    for (const { from, to, color, label } of this.marks) {
      const left = plot.valToPos(from, "x", true);
      ctx.fillStyle = themeColor(color);
      ctx.globalAlpha = 0.12;
      ctx.fillRect(left, bbox.top, plot.valToPos(to, "x", true) - left, bbox.height);
      ctx.globalAlpha = 1;
      ctx.fillRect(left, bbox.top, uPlot.pxRatio, bbox.height);
      if (left < labelEnd) continue;
      ctx.fillText(label, left, bbox.top);
      labelEnd = left + ctx.measureText(`${label} `).width;
    }
    ctx.restore();
  }
}
