// One chart of the metrics view: a line per member, a legend with the values under the pointer, and
// a band for each incident. All charts share the pointer's position.

/*! Includes uPlot, Copyright (c) Leon Sorokin, under the MIT License. */

import { bdi, h, muted, useLayoutEffect, useRef } from "../../core/html.js";
import { FONT, syncTheme, themeColor, useSize } from "../../core/paint.js";
import { formatValue } from "../../core/series.js";
import { clockTime } from "../../core/time.js";
import uPlot from "../../vendor/uPlot.esm.js";

/** Must agree with `.plot` in panels.css. */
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

/**
 * A time range in seconds to highlight. `color` names a theme color.
 * @typedef {{from: number, to: number, color: string, label: string}} Mark
 */
/**
 * @typedef {object} Props
 * @property {string} title
 * @property {string} note
 * @property {import("../../core/series.js").Unit} unit
 * @property {string[]} members
 * @property {uPlot.AlignedData} data The seconds, followed by the values of each member.
 * @property {Mark[]} marks
 * @property {number} index The index of the values that the legend shows.
 * @property {(index: number|null) => void} onPointer Receives the index under the pointer.
 */

/**
 * @param {Props} props
 * @param {number} width
 * @returns {uPlot.Options}
 */
function optionsOf({ members, unit }, width) {
  const axis = {
    font: FONT,
    stroke: themeColor("muted"),
    ticks: { show: false },
    grid: { stroke: themeColor("line"), width: 1 },
  };
  const lines = members.map((_, i) => ({
    stroke: themeColor(`m${i % COLORS}`),
    width: 1.75,
    dash: DASHES[Math.floor(i / COLORS)],
    points: { show: false },
  }));
  return {
    width,
    height: HEIGHT_PX,
    padding: [14, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, sync: { key: "metrics" }, drag: { x: false, y: false } },
    scales: { y: { range: (_, __, max) => [0, Math.max(max * 1.1, 1)] } },
    axes: [
      { ...axis, size: 24, space: 72, values: (_, ticks) => ticks.map((s) => clockTime(s * 1000)) },
      {
        ...axis,
        size: 60,
        space: 24,
        incrs: unit === "bytes" ? BINARY_STEPS : DECIMAL_STEPS,
        values: (_, ticks) => ticks.map((tick) => (tick ? formatValue(tick, unit) : "0")),
      },
    ],
    series: [{}, ...lines],
  };
}

/**
 * @param {uPlot} plot
 * @param {Mark[]} marks
 */
function paintMarks(plot, marks) {
  const { ctx, bbox } = plot;
  let labelEnd = 0;
  ctx.save();
  Object.assign(ctx, { textAlign: "left", textBaseline: "bottom" });
  for (const { from, to, color, label } of marks) {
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

/** @param {Props} props */
export function Chart(props) {
  const { title, note, unit, members, data, marks, index, onPointer } = props;
  const box = useRef(/** @type {HTMLDivElement|null} */ (null));
  const plot = useRef(/** @type {uPlot|null} */ (null));
  const latestMarks = useRef(marks);
  latestMarks.current = marks;
  const { width } = useSize(box);
  useLayoutEffect(() => {
    if (width === 0 || !box.current) return undefined;
    /** @type {uPlot.Hooks.Arrays} */
    const hooks = {
      drawAxes: [(self) => paintMarks(self, latestMarks.current)],
      setCursor: [({ cursor }) => onPointer(cursor.idx ?? null)],
    };
    plot.current = new uPlot({ ...optionsOf(props, width), hooks }, data, box.current);
    return () => {
      plot.current?.destroy();
      plot.current = null;
    };
  }, [members.join(), width, syncTheme()]);
  useLayoutEffect(() => plot.current?.setData(data), [data, marks]);
  const legend = members.map((name, i) =>
    h(
      "li",
      { key: name },
      h("i", { class: `m${i % COLORS} dash${Math.floor(i / COLORS)}` }),
      bdi(name, 24),
      " ",
      h("b", {}, formatValue(data[i + 1]?.[index], unit)),
    ),
  );
  return h(
    "section",
    {},
    h("h3", {}, title, muted(note)),
    h("div", { ref: box, class: "plot", role: "img", "aria-label": `${title}, by member` }),
    h("ul", { class: "chart-legend" }, legend),
  );
}
