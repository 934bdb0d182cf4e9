// The space–time diagram. Time runs to the right, each node has a lane colored by its term, and
// messages are arrows. It shows the exchange at the cursor (core/exchanges.js) or, after zooming,
// all messages of a time interval.

import { h, muted, panelHead, smallButton } from "../../core/html.js";
import { useLayoutEffect, useMemo, useRef } from "../../core/html.js";
import { buildExchangeScene, buildScene, placeByCause } from "../../core/lanes.js";
import { boundariesOf, sidesOf } from "../../core/links.js";
import { stageZoom, ticks, useCanvas } from "../../core/paint.js";
import { isHalted, nodeNames } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { store, timeline } from "../../core/shell.js";
import { clamp, clockTime, countOf, formatDuration, timeOfDay } from "../../core/time.js";
import { CLIENT_OPS, entryLabel } from "../../core/tree.js";
import { LEFT, paintCursor, paintScene, paintTimes } from "../stage/spacetime_paint.js";
import { NODES_SHOWN } from "./cluster.js";
import { isByTime, pan, timeWindow, toggleByTime, zoom } from "./time_window.js";

const TRACE_HINT = " (messages need -vizor and -trace full)";
const HIT_PX = 9;
/** A pointer that moves further than this drags instead of clicking. */
const DRAG_PX = 4;
/** The space on each side of an exchange. */
const INSET_PX = 26;
/** The width that an arrow needs for its label, and that of a time on the axis. */
const MESSAGE_PX_MIN = 80;
const TIME_PX_MIN = 100;

/** @typedef {import("../../core/exchanges.js").Exchange} Exchange */
/** @typedef {import("../stage/spacetime_paint.js").Mark} Mark */
/**
 * @typedef {object} Drawing
 * @property {import("../../core/lanes.js").Scene} scene
 * @property {string} legend
 * @property {number} neededPx The width that its labels need.
 * @property {(width: number) => Scale} scale
 */
/**
 * @typedef {object} Scale
 * @property {(us: number, n: number) => number} axis
 * @property {{x: number, text: string}[]} times
 * @property {number} cursorX Negative if there is no cursor.
 */

/** @param {{state: import("../../core/types.js").ClusterState}} props */
export function SpaceTime({ state }) {
  const { journal, cursorEnd, selected, generation } = store;
  const exchange = isByTime() ? undefined : store.replay.exchanges.before(cursorEnd);
  useEarlierExchange(!isByTime() && (exchange?.kind ?? "heartbeat") === "heartbeat");
  // What follows a selected event is shown faded.
  const end = selected >= 0 ? journal.end : cursorEnd;
  const events = exchange?.events().filter(({ n }) => n < end) ?? [];
  const lanes = lanesAt(nodeNames(state), events.at(-1)?.at ?? store.cursorAt);
  const { start, span } = timeWindow();
  const content = exchange
    ? [exchange, titleOf(exchange), events.length]
    : [start, span, store.cursorAt, Math.min(end, journal.atTime(start + span) + 1)];
  const drawing = useMemo(() => {
    if (exchange) return drawExchange(exchange, events, lanes.names);
    return journal.end > 0 && Number.isFinite(start)
      ? drawInterval(start, span, lanes.names, end)
      : null;
  }, [...content, JSON.stringify(lanes), selected, generation]);
  const marks = useRef(/** @type {Mark[]} */ ([]));
  const ref = useCanvas(
    (context, picture) => {
      if (!drawing) return;
      const { axis, times, cursorX } = drawing.scale(picture.width);
      paintTimes(context, times, picture);
      const painted = paintScene(context, drawing.scene, lanes, axis, picture, store);
      paintCursor(context, cursorX, picture.height);
      marks.current = painted.marks;
      const texts = [drawing.legend, ...painted.texts].join("; ");
      const subject = countOf(lanes.names.length, "node");
      context.canvas.ariaLabel = `space–time diagram of ${subject}: ${texts}`;
    },
    [drawing],
  );
  const pointer = usePointer(marks);
  const canvas = h("canvas", { ref, role: "img", "aria-label": "space–time diagram", ...pointer });
  return h(
    "vizor-spacetime",
    { style: { "--needed": `${drawing?.neededPx ?? 0}px` } },
    panelHead("Messages", muted(drawing?.legend), drawButtons()),
    h("div", { class: "picture-box" }, h("div", { class: "picture" }, canvas)),
  );
}

function drawButtons() {
  const label = "By time: all messages, to scale";
  const mode = { class: "small", "aria-label": label, "aria-pressed": isByTime() };
  return h(
    "span",
    { class: "tail" },
    isByTime() && smallButton("−", "zoom out", () => zoom(2)),
    isByTime() && smallButton("+", "zoom in", () => zoom(0.5)),
    h("button", { ...mode, onClick: toggleByTime }, "By time"),
  );
}

/**
 * Returns the handlers with which the wheel zooms, a drag pans, and a click selects an event.
 * @param {{current: Mark[]}} marks
 * @returns {import("../../vendor/preact/index.js").DOMAttributes<HTMLCanvasElement>}
 */
function usePointer(marks) {
  const drag = useRef({ from: NaN, moved: 0, n: -1 }).current;
  return {
    onWheel(wheel) {
      if (!isByTime()) return;
      wheel.preventDefault();
      if (Math.abs(wheel.deltaX) > Math.abs(wheel.deltaY)) pan(wheel.deltaX / 600);
      else zoom(wheel.deltaY > 0 ? 1.25 : 0.8);
    },
    onPointerDown({ offsetX, offsetY, pointerId, currentTarget }) {
      // A live diagram has moved on by the time that the pointer is released.
      const n = eventAt(marks.current, offsetX / stageZoom(), offsetY / stageZoom());
      Object.assign(drag, { from: offsetX, moved: 0, n });
      currentTarget.setPointerCapture(pointerId);
    },
    onPointerMove({ offsetX, pointerId, currentTarget }) {
      if (!currentTarget.hasPointerCapture(pointerId)) return;
      drag.moved += Math.abs(offsetX - drag.from);
      if (drag.moved > DRAG_PX) pan((drag.from - offsetX) / currentTarget.clientWidth);
      drag.from = offsetX;
    },
    onClick() {
      if (drag.moved <= DRAG_PX && drag.n >= 0) store.select(drag.n);
    },
  };
}

/**
 * Returns the ordinal of the nearest mark, or -1 if none is near.
 * @param {Mark[]} marks
 * @param {number} x
 * @param {number} y
 */
function eventAt(marks, x, y) {
  let [best, distance] = [-1, HIT_PX];
  for (const mark of marks) {
    const offset = Math.hypot(mark.x - x, mark.y - y);
    if (offset < distance) [best, distance] = [mark.n, offset];
  }
  return best;
}

/**
 * Loads the latest write or election if it precedes the loaded events, as after a reload.
 * @param {boolean} isMissing
 */
function useEarlierExchange(isMissing) {
  const { entries, version } = store.replay.tree;
  const searchedVersion = useRef(0);
  useLayoutEffect(() => {
    if (!isMissing || store.isPast || version === searchedVersion.current) return;
    if (!store.history.mayLoadEarlier(Date.now())) return;
    searchedVersion.current = version;
    const latest = [...entries.values()]
      .filter(({ op }) => [...CLIENT_OPS, "noop"].includes(op))
      .reduce((highest, { n }) => Math.max(highest, n), -1);
    if (latest >= 0) void store.history.loadAround(latest);
  });
}

/**
 * Returns the lanes with the faults of the time that the diagram shows.
 * @param {string[]} nodes
 * @param {number} at µs
 */
function lanesAt(nodes, at) {
  const { states = {}, faults = [] } = timeline.momentAt(at) ?? {};
  const sides = sidesOf(nodes.slice(0, NODES_SHOWN), faults);
  const names = sides.flat();
  const halted = names
    .map((name) => states[name] ?? "")
    .map((state) => (isHalted({ role: "", state }) ? state : ""));
  return { names, halted, boundaries: boundariesOf(sides) };
}

/**
 * @param {Exchange} exchange
 * @param {import("../../core/types.js").ClusterEvent[]} events
 * @param {string[]} names
 * @returns {Drawing}
 */
function drawExchange(exchange, events, names) {
  const { positions, length, afterPauses } = placeByCause(events);
  const scene = buildExchangeScene(store, exchange, events, names);
  const [first = exchange.origin, last = first] = [events[0], events.at(-1)];
  const commit = events.find(({ type }) => type === "commit") ?? last;
  const scale = (/** @type {number} */ width) => {
    const axis = (/** @type {number} */ _, /** @type {number} */ n) => {
      const position = positions.get(n);
      if (position === undefined) return n < 0 ? LEFT : width;
      return LEFT + INSET_PX + (position * (width - LEFT - 2 * INSET_PX)) / Math.max(length, 2);
    };
    const times = [...new Set([first, commit, ...afterPauses])].map(({ at, n }) => ({
      x: axis(at, n),
      text: n === first.n ? clockTime(at / 1000) : `+${formatDuration(at - first.at)}`,
    }));
    return { axis, times, cursorX: positions.has(store.selected) ? axis(0, store.selected) : -1 };
  };
  const legend = titleOf(exchange) + hintFor(scene);
  return { scene, legend, neededPx: Math.round(length * MESSAGE_PX_MIN), scale };
}

/**
 * @param {number} start
 * @param {number} span
 * @param {string[]} names
 * @param {number} end The first ordinal that is not shown.
 * @returns {Drawing}
 */
function drawInterval(start, span, names, end) {
  const scene = buildScene(store, start, start + span, names, end);
  const scale = (/** @type {number} */ width) => {
    const axis = (/** @type {number} */ us) => LEFT + ((us - start) / span) * (width - 4 - LEFT);
    const count = clamp(Math.floor((width - LEFT) / TIME_PX_MIN), 1, 6);
    const digits = clamp(6 - Math.floor(Math.log10(span / count)), 0, 4);
    const times = ticks(start, start + span, count).map((us) => {
      const [seconds, fraction = ""] = timeOfDay(us).split(".");
      return { x: axis(us), text: `${seconds}.${fraction.slice(0, digits)}`.replace(/\.$/, "") };
    });
    return { axis, times, cursorX: axis(store.cursorAt) };
  };
  const messages = countOf(scene.arrows.length, "message");
  const legend = `${formatDuration(span)} in view · ${messages}${hintFor(scene)}`;
  return { scene, legend, neededPx: 0, scale };
}

/**
 * Returns why messages are missing from a scene, or "".
 * @param {Drawing["scene"]} scene
 */
function hintFor({ arrows, hiddenHeartbeats }) {
  if (hiddenHeartbeats > 0) return ` · ${countOf(hiddenHeartbeats, "heartbeat")} hidden`;
  return arrows.length === 0 && store.replay.tree.version === 0 ? TRACE_HINT : "";
}

/** @param {Exchange} exchange */
function titleOf({ kind, origin, term, entry, marks }) {
  switch (kind) {
    case "write":
      return `Write of ${entryLabel(store.replay.tree.entries.get(entry.h), 30)}`;
    case "election":
      return `Election for term ${term}`;
    case "pre-vote":
      return `Pre-vote: ${sanitize(origin.node, 24)} asks whether it could win`;
    case "heartbeat":
      return "Heartbeats, while no client writes";
    case "loss":
      return "Lost in the partition";
    case "catch-up":
      return `Catch-up of ${sanitize([...new Set(marks.map(({ node }) => node))].join(", "), 40)}`;
  }
}
