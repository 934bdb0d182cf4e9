// The scrubber: a time axis of the entire event log that shows event density, elections, faults and
// violations, with the cursor and the playback controls.

import { histogramBars, ordinalAt } from "../core/histogram.js";
import { el, icon, iconPath, setAttribute, setIcon, setText } from "../core/dom.js";
import { ClusterModel } from "../core/model.js";
import { ELECTION, FAULT, NOTABLE, PRESENT, VIOLATION } from "../core/schema.js";
import { keyButton } from "../core/shortcuts.js";
import { CanvasBox, fillCircle, sizeOf, themeColor } from "../core/paint.js";
import { fetchJson } from "../core/source.js";
import { clamp, formatCount, timeOfDay } from "../core/time.js";
import { EntryTree } from "../core/tree.js";

const BAR_PX = 3;
const HISTOGRAM_EVERY_MS = 5000;
/** With more events than this, the density is estimated by sampling. */
const SAMPLES_MAX = 50_000;
/** The playback speeds: a label, and cluster seconds per real second. @type {[string, number][]} */
const SPEEDS = [["1×", 1], ["1/10×", 0.1], ["1/100×", 0.01], ["1/1000×", 0.001], ["5×", 5]];

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {{x: number, flags: number, n: number}} Mark */

export class ScrubberView extends HTMLElement {
  constructor() {
    super();
    this.picture = new CanvasBox("events over time");
    this.slider = el("div", { class: "slider", role: "slider", tabindex: 0,
      "aria-label": "timeline cursor", "aria-valuemin": 0, "aria-valuemax": 0, "aria-valuenow": 0 },
    this.picture.box);
    this.text = el("span", { class: "scrub-text", id: "scrub-text" });
    this.playIcon = icon("play");
    this.play = keyButton("p", this.playIcon);
    this.speed = el("select", { "aria-label": "playback speed", id: "speed" },
      ...SPEEDS.map(([name, factor]) => el("option", { value: factor }, name)));
    /** @type {number[]} */
    this.bins = [];
    /** @type {Mark[]} */
    this.marks = [];
    /**
     * vizor's histogram of the entire event log; null if all events are loaded.
     * @type {import("../core/histogram.js").Histogram|null}
     */
    this.histogram = null;
    this.fetchedAt = -HISTOGRAM_EVERY_MS;
    this.binsKey = "";
    this.from = 0;
    this.to = 1;
    /** @type {(n: number) => void} */
    this.onSelect = () => {};
    /** @type {Store|null} */
    this.store = null;
  }

  connectedCallback() {
    this.append(el("div", { class: "steps" }, arrow("Shift+ArrowLeft"), arrow("ArrowLeft"),
      this.play, arrow("ArrowRight"), arrow("Shift+ArrowRight"), this.speed),
    this.slider, this.text);
    const move = (/** @type {PointerEvent} */ event) => this.#moveTo(event.offsetX);
    this.slider.addEventListener("pointerdown", (event) => {
      this.slider.setPointerCapture(event.pointerId);
      move(event);
    });
    this.slider.addEventListener("pointermove", (event) => {
      if (event.buttons & 1 && this.slider.hasPointerCapture(event.pointerId)) move(event);
    });
    new ResizeObserver(() => {
      this.binsKey = "";
    }).observe(this.slider);
  }

  get speedFactor() {
    return Number(this.speed.value) || 1;
  }

  /**
   * Selects the mark near pixel `x`, or else the event at that time.
   * @param {number} x
   */
  #moveTo(x) {
    const { store } = this;
    if (!store) return;
    const near = this.marks.find((mark) => Math.abs(mark.x - x) < 4);
    const us = this.from + (x / Math.max(this.picture.width, 1)) * (this.to - this.from);
    const { journal } = store;
    // Use the exact event if that region is loaded, and otherwise estimate it from the histogram.
    const estimate = this.histogram ? ordinalAt(this.histogram, us, journal.end) : -1;
    let n;
    if (near) n = near.n;
    else if (estimate >= 0 && !journal.has(estimate)) n = estimate;
    else n = journal.nearest(journal.atTime(us) + 1, -1, PRESENT);
    if (n >= 0 && !store.loading) this.onSelect(n);
  }

  /**
   * @param {Store} store
   * @param {number} now ms
   */
  draw(store, now) {
    this.store = store;
    const { journal } = store;
    if (journal.end === 0 || sizeOf(this).width === 0) return;
    const context = this.picture.begin();
    if (!context) return;
    this.#fetchHistogram(store, now);
    this.#computeBins(store);
    this.#paint(context, store);
    const cursor = store.cursor;
    const live = store.selected < 0 && !store.paused;
    setAttribute(this.slider, "aria-valuemin", journal.first);
    setAttribute(this.slider, "aria-valuemax", journal.end - 1);
    setAttribute(this.slider, "aria-valuenow", Math.max(cursor, journal.first));
    const text = `event ${formatCount(cursor + 1)} of ${formatCount(journal.end)} · ` +
      timeOfDay(store.cursorAt);
    setText(this.text, text);
    setAttribute(this.slider, "aria-valuetext", live ? "live" : text);
    setAttribute(this.play, "aria-pressed", store.playing);
    setIcon(this.playIcon, store.playing ? "pause" : "play");
  }

  /**
   * Periodically fetches vizor's histogram while only part of the event log is loaded.
   * @param {Store} store
   * @param {number} now
   */
  #fetchHistogram(store, now) {
    const isPartial = store.phase.name === "live" &&
      (store.hasEarlier || store.journal.folds.size > 0);
    if (!isPartial) this.histogram = null;
    if (!isPartial || now - this.fetchedAt < HISTOGRAM_EVERY_MS) return;
    this.fetchedAt = now;
    fetchJson(`histogram?all&bins=${Math.min(Math.ceil(this.picture.width / BAR_PX), 1000)}`)
      .then((histogram) => {
        this.histogram = histogram;
        this.binsKey = "";
        store.changed();
      }, () => {});
  }

  /**
   * Recomputes the time range, the density bars and the marks if their inputs have changed.
   * @param {Store} store
   */
  #computeBins(store) {
    const { journal } = store;
    const key = [journal.end, journal.first, this.picture.width, store.elections.length].join(" ");
    if (key === this.binsKey) return;
    this.binsKey = key;
    const { histogram } = this;
    const bars = histogram ? histogramBars(histogram) : [];
    // Events covered by the histogram must not be counted again from the journal.
    const histogramEnd = histogram ? histogram.begin_us + bars.length * histogram.width_us
      : -Infinity;
    this.from = Math.min(histogram?.begin_us ?? Infinity,
      journal.timeAt(journal.nearest(journal.first - 1, 1, PRESENT)));
    this.to = Math.max(journal.timeAt(journal.end - 1), histogramEnd, this.from + 1);
    const { width } = this.picture;
    this.bins = new Array(Math.max(Math.ceil(width / BAR_PX), 1)).fill(0);
    this.marks = store.elections.filter(({ n, at }) => !journal.has(n) && at >= this.from)
      .map(({ n, at }) => ({ x: ((at - this.from) * width) / (this.to - this.from), n,
        flags: ELECTION }));
    const stride = Math.max(Math.ceil((journal.end - journal.first) / SAMPLES_MAX), 1);
    const scale = width / (this.to - this.from);
    const add = (/** @type {number} */ us, /** @type {number} */ count) => {
      const bin = Math.min(Math.floor((us - this.from) * scale / BAR_PX), this.bins.length - 1);
      this.bins[bin] = (this.bins[bin] ?? 0) + count;
    };
    for (const [us, count] of bars) add(us, count);
    for (let n = journal.atTime(histogramEnd); n < journal.end; n += stride) {
      const weight = journal.flags(n) & NOTABLE && !histogram ? 3 : 1;
      if (journal.has(n)) add(journal.timeAt(n), stride * weight);
    }
    for (let n = journal.first - 1; this.marks.length < 400;) {
      n = journal.nearest(n, 1, ELECTION | FAULT | VIOLATION);
      if (n < 0) break;
      this.marks.push({ x: (journal.timeAt(n) - this.from) * scale, flags: journal.flags(n), n });
    }
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Store} store
   */
  #paint(context, store) {
    const { width, height } = this.picture;
    const base = height - 8;
    this.#paintFaults(context, store, base);
    const highest = Math.max(...this.bins, 1);
    const x = ((store.cursorAt - this.from) / (this.to - this.from)) * width;
    this.bins.forEach((count, i) => {
      if (count === 0) return;
      const tall = Math.max(Math.sqrt(count / highest) * (base - 14), 1);
      context.fillStyle = i * BAR_PX <= x ? themeColor("muted") : themeColor("line");
      context.fillRect(i * BAR_PX, base - tall, BAR_PX - 1, tall);
    });
    for (const mark of this.marks) {
      if (mark.flags & (ELECTION | VIOLATION)) this.#paintMark(context, mark);
    }
    context.fillStyle = themeColor("line");
    context.fillRect(0, base, width, 3);
    context.fillStyle = themeColor("info");
    context.fillRect(0, base, Math.min(x, width), 3);
    context.fillRect(Math.min(x, width - 1) - 0.75, 2, 1.5, height - 4);
    fillCircle(context, clamp(x, 6, width - 6), base + 1.5, 6);
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Mark} mark
   */
  #paintMark(context, mark) {
    const isViolation = (mark.flags & VIOLATION) !== 0;
    context.save();
    context.translate(clamp(mark.x - 6, 0, this.picture.width - 12), 0);
    context.scale(0.75, 0.75);
    context.strokeStyle = themeColor(isViolation ? "bad" : "text");
    context.fillStyle = context.strokeStyle;
    context.lineWidth = 1.6;
    const path = new Path2D(iconPath(isViolation ? "cross" : "crown"));
    context.stroke(path);
    if (!isViolation) context.fill(path);
    context.restore();
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Store} store
   * @param {number} base
   */
  #paintFaults(context, store, base) {
    const model = new ClusterModel(new EntryTree());
    let previous = 0;
    const band = (/** @type {number} */ from, /** @type {number} */ to) => {
      context.fillStyle = themeColor("bad-ground");
      context.fillRect(from, 0, Math.max(to - from, 2), base);
    };
    for (const mark of this.marks) {
      const event = store.journal.event(mark.n);
      if (!event || !(mark.flags & FAULT)) continue;
      if (model.faults.size > 0) band(previous, mark.x);
      model.apply(event);
      previous = mark.x;
      const { type } = event;
      if (!type.startsWith("node.")) continue;
      context.fillStyle = themeColor(type === "node.stop" ? "bad" : "edge");
      context.fillRect(mark.x - 1, 2, 2, 8);
    }
    if (model.faults.size > 0) band(previous, this.picture.width);
  }
}

function arrow(/** @type {string} */ key) {
  return keyButton(key, icon(key));
}
