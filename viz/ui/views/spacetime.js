// The space–time diagram. Time runs to the right, each node has a lane colored by its term, and
// messages are arrows. It shows the exchange at the cursor (core/exchanges.js) or, after zooming,
// all messages of a time interval.

import { el, muted, panelHead, setAttribute, setText, smallButton } from "../core/dom.js";
import { boundariesOf, sidesOf } from "../core/links.js";
import { isHalted, nodeNames } from "../core/roles.js";
import { clamp, clockTime, formatCount, formatDuration } from "../core/time.js";
import { buildExchangeScene, buildScene, placeByCause } from "../core/lanes.js";
import { sanitize } from "../core/sanitize.js";
import { CLIENT_OPS, entryLabel } from "../core/tree.js";
import { CanvasBox, sizeOf, syncTheme, themeColor } from "../core/paint.js";
import { NODES_SHOWN } from "./cluster.js";
import {
  BOTTOM,
  Labels,
  laneHeights,
  LEFT,
  line,
  paintScene,
  paintTicks,
  TOP,
} from "./spacetime_paint.js";

const SPAN_FIRST_US = 700_000;
const SPAN_MIN_US = 500;
const SPAN_MAX_US = 600e6;
const TRACE_HINT = " (messages need -vizor and -trace full)";
const HIT_PX = 9;
/** The space on each side of an exchange. */
const INSET_PX = 26;
/** The width that an arrow needs for its label. */
const MESSAGE_PX_MIN = 80;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/lanes.js").Scene} Scene */
/** @typedef {import("../core/exchanges.js").Exchange} Exchange */
/** @typedef {import("./spacetime_paint.js").Lanes} Lanes */

export class SpaceTimeView extends HTMLElement {
  constructor() {
    super();
    this.picture = new CanvasBox("space–time diagram");
    this.legend = muted();
    this.span = SPAN_FIRST_US;
    /** The time at the left edge in µs, or null to follow the cursor. @type {number|null} */
    this.start = null;
    /** True if an interval is shown even if there is an exchange. */
    this.byTime = false;
    /** The version of the entry tree in which #loadExchange() last searched. */
    this.searchedVersion = 0;
    this.cursor = -1;
    /** @type {import("./spacetime_paint.js").Mark[]} */
    this.marks = [];
    /** @type {(n: number) => void} */
    this.onSelect = () => {};
    /** @type {() => void} */
    this.onMove = () => {};
    this.key = "";
    this.modeButton = smallButton("By time", "By time: all messages, to scale", () => {
      this.byTime = !this.byTime;
      this.#invalidate();
    });
    this.zoomButtons = el(
      "span",
      { class: "tail" },
      smallButton("−", "zoom out", () => this.zoom(2)),
      smallButton("+", "zoom in", () => this.zoom(0.5)),
    );
  }

  connectedCallback() {
    this.append(
      panelHead(
        "Messages",
        this.legend,
        el("span", { class: "tail" }, this.zoomButtons, this.modeButton),
      ),
      el("div", { class: "picture-box" }, this.picture.box),
    );
    const { canvas } = this.picture;
    canvas.addEventListener(
      "wheel",
      (wheel) => {
        if (this.zoomButtons.hidden) return;
        wheel.preventDefault();
        if (Math.abs(wheel.deltaX) > Math.abs(wheel.deltaY)) this.pan(wheel.deltaX / 600);
        else this.zoom(wheel.deltaY > 0 ? 1.25 : 0.8);
      },
      { passive: false },
    );
    this.#listenToDrags(canvas);
    new ResizeObserver(() => this.#invalidate()).observe(this.picture.box);
  }

  /** @param {HTMLCanvasElement} canvas */
  #listenToDrags(canvas) {
    let from = NaN;
    let moved = 0;
    canvas.addEventListener("pointerdown", (event) => {
      from = event.offsetX;
      moved = 0;
      canvas.setPointerCapture(event.pointerId);
    });
    canvas.addEventListener("pointermove", (move) => {
      if (Number.isNaN(from)) return;
      moved += Math.abs(move.offsetX - from);
      if (moved > 4) this.pan((from - move.offsetX) / this.picture.zoom / this.picture.width);
      from = move.offsetX;
    });
    canvas.addEventListener("pointerup", (release) => {
      from = NaN;
      if (moved <= 4) {
        this.#selectAt(release.offsetX / this.picture.zoom, release.offsetY / this.picture.zoom);
      }
    });
  }

  /**
   * @param {number} x
   * @param {number} y
   */
  #selectAt(x, y) {
    let best = -1;
    let distance = HIT_PX;
    for (const mark of this.marks) {
      const offset = Math.hypot(mark.x - x, mark.y - y);
      if (offset < distance) [best, distance] = [mark.n, offset];
    }
    if (best >= 0) this.onSelect(best);
  }

  #invalidate() {
    this.key = "";
    this.onMove();
  }

  /**
   * Multiplies the visible time span by `factor`.
   * @param {number} factor
   */
  zoom(factor) {
    this.byTime = true;
    const before = this.span;
    this.span = clamp(this.span * factor, SPAN_MIN_US, SPAN_MAX_US);
    if (this.start !== null) this.start += (before - this.span) / 2;
    this.#invalidate();
  }

  /** @param {number} fraction The distance as a fraction of the visible time span. */
  pan(fraction) {
    if (this.start !== null) this.start += fraction * this.span;
    this.#invalidate();
  }

  /**
   * Updates and returns the time at the left edge. While paused, the edge moves only if the cursor
   * has moved out of view.
   * @param {Store} store
   */
  #leftEdge(store) {
    const at = store.cursorAt;
    const follows = store.selected < 0;
    const inView = this.start !== null && at >= this.start && at <= this.start + this.span;
    if (follows && !store.paused) this.start = at - this.span * 0.97;
    else if (this.start === null || (this.cursor !== store.cursor && !inView)) {
      this.start = at - this.span * (follows ? 0.97 : 0.7);
    }
    this.cursor = store.cursor;
    return this.start;
  }

  /**
   * The state saved in links: the span, the start (0 to follow the cursor), and 1 for `byTime`.
   * @returns {(number|undefined)[]}
   */
  get viewState() {
    return [this.span, this.start ?? 0, Number(this.byTime)];
  }

  set viewState([span = SPAN_FIRST_US, start, byTime]) {
    this.span = clamp(span, SPAN_MIN_US, SPAN_MAX_US);
    this.start = start || null;
    this.byTime = Boolean(byTime);
  }

  /** @param {Store} store */
  draw(store) {
    if (sizeOf(this.picture.box).width === 0 || store.journal.end === 0) return;
    const start = this.#leftEdge(store);
    if (!Number.isFinite(start)) return;
    const exchange = this.byTime ? undefined : store.replay.exchanges.before(store.cursorEnd);
    if (!this.byTime && (exchange?.kind ?? "heartbeat") === "heartbeat") this.#loadExchange(store);
    const events = exchange?.events().filter(({ n }) => n < (store.paused?.n ?? Infinity)) ?? [];
    const lanes = this.#lanesAt(store, events.at(-1)?.at ?? store.cursorAt);
    const content = exchange
      ? [titleOf(exchange, store), exchange.origin.n, events.length]
      : [start, this.span, store.cursorEnd, store.journal.end];
    const key = JSON.stringify([content, lanes, store.selected, store.generation, syncTheme()]);
    if (key === this.key) return;
    this.key = key;
    this.zoomButtons.hidden = !this.byTime;
    setAttribute(this.modeButton, "aria-pressed", this.byTime);
    const context = this.picture.begin();
    if (!context) return;
    if (exchange) this.#drawExchange(context, store, lanes, exchange, events);
    else this.#drawInterval(context, store, lanes, start);
  }

  /**
   * Returns the lanes with the faults of the time that the diagram shows.
   * @param {Store} store
   * @param {number} at µs
   * @returns {Lanes}
   */
  #lanesAt(store, at) {
    const { states = {}, faults = [] } = store.verdicts.momentAt(at) ?? {};
    const sides = sidesOf(nodeNames(store.shownState).slice(0, NODES_SHOWN), faults);
    const names = sides.flat();
    const halted = names
      .map((name) => states[name] ?? "")
      .map((state) => (isHalted({ role: "", state }) ? state : ""));
    const yOf = laneHeights(names.length, this.picture);
    return { names, halted, boundaries: boundariesOf(sides), yOf };
  }

  /**
   * Loads the latest write or election if it precedes the loaded events, as after a reload.
   * @param {Store} store
   */
  #loadExchange(store) {
    const { entries, version } = store.replay.tree;
    if (store.paused || version === this.searchedVersion) return;
    if (!store.history.mayLoadEarlier(Date.now())) return;
    this.searchedVersion = version;
    const latest = [...entries.values()]
      .filter(({ op }) => [...CLIENT_OPS, "noop"].includes(op))
      .reduce((highest, { n }) => Math.max(highest, n), -1);
    if (latest >= 0) void store.history.loadAround(latest);
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Store} store
   * @param {Lanes} lanes
   * @param {Exchange} exchange
   * @param {import("../core/types.js").ClusterEvent[]} events
   */
  #drawExchange(context, store, lanes, exchange, events) {
    const { width, height } = this.picture;
    const { positions, length, afterPauses } = placeByCause(events);
    this.style.setProperty("--needed", `${Math.round(length * MESSAGE_PX_MIN)}px`);
    const scale = (width - LEFT - 2 * INSET_PX) / Math.max(length, 2);
    const axis = (/** @type {number} */ _, /** @type {number} */ n) => {
      const position = positions.get(n);
      if (position === undefined) return n < 0 ? LEFT : width;
      return LEFT + INSET_PX + position * scale;
    };
    const [first = exchange.origin, last = first] = [events[0], events.at(-1)];
    const times = new Labels(context, width);
    context.strokeStyle = themeColor("line");
    context.lineWidth = 1;
    const commit = events.find(({ type }) => type === "commit") ?? last;
    for (const { at, n } of new Set([first, commit, ...afterPauses])) {
      const x = axis(at, n);
      const text = n === first.n ? clockTime(at / 1000) : `+${formatDuration(at - first.at)}`;
      line(context, x, TOP, x, height - BOTTOM);
      times.paint(text, themeColor("muted"), [[x, height - 12]]);
    }
    const scene = buildExchangeScene(store, exchange, events, lanes.names);
    const hint = scene.arrows.length === 0 && store.replay.tree.version === 0 ? TRACE_HINT : "";
    setText(this.legend, titleOf(exchange, store) + hint);
    this.#paint(context, store, scene, lanes, axis);
    if (positions.has(store.selected)) this.#paintCursor(context, axis(0, store.selected));
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Store} store
   * @param {Lanes} lanes
   * @param {number} start
   */
  #drawInterval(context, store, lanes, start) {
    const { width, height } = this.picture;
    const scene = buildScene(store, start, start + this.span, lanes.names);
    const axis = (/** @type {number} */ us) =>
      LEFT + ((us - start) / this.span) * (width - 4 - LEFT);
    const hidden =
      scene.hiddenHeartbeats > 0
        ? ` · ${formatCount(scene.hiddenHeartbeats)} heartbeats hidden`
        : "";
    const isUntraced =
      scene.arrows.length + scene.hiddenHeartbeats === 0 && store.replay.tree.version === 0;
    const hint = isUntraced ? TRACE_HINT : hidden;
    setText(
      this.legend,
      `${formatDuration(this.span)} in view · ${formatCount(scene.arrows.length)} messages${hint}`,
    );
    const zero = store.history.firstEventAt ?? store.journal.timeAt(store.journal.first);
    paintTicks(context, start, this.span, axis, height, zero);
    this.#paint(context, store, scene, lanes, axis);
    this.#paintCursor(context, axis(store.cursorAt));
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Store} store
   * @param {Scene} scene
   * @param {Lanes} lanes
   * @param {(us: number, n: number) => number} axis
   */
  #paint(context, store, scene, lanes, axis) {
    const { marks, texts } = paintScene(context, scene, lanes, axis, this.picture, store);
    this.marks = marks;
    this.picture.describe(
      `space–time diagram of ${lanes.names.length} nodes: ` +
        [this.legend.textContent, ...texts].join("; "),
    );
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {number} x
   */
  #paintCursor(context, x) {
    if (x < LEFT - 1) return;
    context.strokeStyle = themeColor("info");
    context.lineWidth = 2;
    line(context, x, 4, x, this.picture.height - BOTTOM + 4);
  }
}

/**
 * @param {Exchange} exchange
 * @param {Store} store
 */
function titleOf({ kind, origin, term, entry, marks }, { replay }) {
  switch (kind) {
    case "write":
      return `Write of ${entryLabel(replay.tree.entries.get(entry.h), 30)}`;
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
