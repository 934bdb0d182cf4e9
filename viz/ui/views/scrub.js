// The scrubber: a time axis that shows the terms of the leaders, the elections, the faults and the
// violations, with the cursor and the playback controls.

import { el, icon, iconPath, setAttribute, setIcon, setText } from "../core/dom.js";
import { CanvasBox, fillCircle, sizeOf, termFill, themeColor } from "../core/paint.js";
import { sanitize } from "../core/sanitize.js";
import { ELECTION, PRESENT, VIOLATION } from "../core/schema.js";
import { timeline } from "../core/shell.js";
import { clamp, formatCount, timeOfDay } from "../core/time.js";

const MARKS_MAX = 400;
/** A click this close to a mark selects it. */
const SNAP_PX = 7;
const INSET_PX = 9;
const TRACK = { y: 25, height: 9 };
/** The playback speeds: a label, and cluster seconds per real second. @type {[string, number][]} */
const SPEEDS = [
  ["1×", 1],
  ["1/10×", 0.1],
  ["1/100×", 0.01],
  ["1/1000×", 0.001],
  ["5×", 5],
];
/** @type {Record<string, string>} */
const MARK_COLORS = { crown: "text", bolt: "warn", cross: "bad" };

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {{at: number, icon: string}} Mark */

/**
 * Returns when the verdict named a new leader, which is a little after its election.
 * @param {{from: number, to: number, leader: string|null}} period
 * @param {import("../core/timeline.js").Moment[]} moments
 */
function knownSince({ from, to, leader }, moments) {
  return (
    moments.find((each) => each.at >= from && each.at <= to && each.leader === leader)?.at ?? from
  );
}

export class ScrubberView extends HTMLElement {
  constructor() {
    super();
    this.picture = new CanvasBox("leaders and faults over time");
    this.slider = el(
      "div",
      {
        class: "slider",
        role: "slider",
        tabindex: 0,
        "aria-label": "timeline cursor",
        "aria-valuemin": 0,
        "aria-valuemax": 0,
        "aria-valuenow": 0,
      },
      this.picture.box,
    );
    this.text = el("span", { class: "scrub-text", id: "scrub-text" });
    this.playIcon = icon("pause");
    this.play = el("button", { id: "pause", "data-action": "play" }, this.playIcon);
    this.speed = el(
      "select",
      { "aria-label": "playback speed", id: "speed" },
      ...SPEEDS.map(([name, factor]) => el("option", { value: factor }, name)),
    );
    this.follow = el("button", { id: "follow", "data-action": "live" });
    this.source = el("span", { id: "following" });
    /** @type {Mark[]} */
    this.marks = [];
    this.marksKey = "";
    this.from = 0;
    this.to = 1;
    /** Called with a time in µs. @type {(at: number) => void} */
    this.onSelect = () => {};
  }

  connectedCallback() {
    const arrow = (/** @type {string} */ action, /** @type {string} */ key) =>
      el("button", { "data-action": action, "aria-label": `${action} event` }, icon(key));
    this.append(
      el(
        "div",
        { class: "steps" },
        arrow("previous", "ArrowLeft"),
        this.play,
        arrow("next", "ArrowRight"),
      ),
      this.slider,
      el("div", { class: "scrub-end" }, this.text, this.speed, this.follow, this.source),
    );
    const move = (/** @type {PointerEvent} */ event) =>
      this.#moveTo(event.offsetX / this.picture.zoom);
    this.slider.addEventListener("pointerdown", (event) => {
      this.slider.setPointerCapture(event.pointerId);
      move(event);
    });
    this.slider.addEventListener("pointermove", (event) => {
      if (event.buttons & 1 && this.slider.hasPointerCapture(event.pointerId)) move(event);
    });
  }

  get speedFactor() {
    return Number(this.speed.value) || 1;
  }

  /** @param {number} at µs */
  #xOf(at) {
    const fraction = clamp((at - this.from) / (this.to - this.from), 0, 1);
    return INSET_PX + fraction * (this.picture.width - 2 * INSET_PX);
  }

  /** @param {number} x */
  #moveTo(x) {
    const distance = (/** @type {Mark} */ mark) => Math.abs(this.#xOf(mark.at) - x);
    const [near] = this.marks
      .filter((mark) => distance(mark) < SNAP_PX)
      .sort((a, b) => distance(a) - distance(b));
    const fraction = clamp((x - INSET_PX) / (this.picture.width - 2 * INSET_PX), 0, 1);
    this.onSelect(near?.at ?? this.from + fraction * (this.to - this.from));
  }

  /** @param {Store} store */
  draw(store) {
    const { journal } = store;
    if (journal.end === 0 || sizeOf(this).width === 0) return;
    this.#drawControls(store);
    const context = this.picture.begin();
    if (!context) return;
    const loadedFrom = journal.timeAt(journal.nearest(journal.first - 1, 1, PRESENT));
    const { hasEarlier, firstEventAt } = store.history;
    this.from = hasEarlier ? Math.min(loadedFrom, firstEventAt ?? loadedFrom) : loadedFrom;
    this.to = Math.max(journal.timeAt(journal.end - 1), this.from + 1);
    this.#findMarks(store);
    this.#paint(context, store);
  }

  /** @param {Store} store */
  #drawControls(store) {
    const { journal, cursor, playing } = store;
    const isFrozen = store.paused !== null;
    setAttribute(this.slider, "aria-valuemin", journal.first);
    setAttribute(this.slider, "aria-valuemax", journal.end - 1);
    setAttribute(this.slider, "aria-valuenow", Math.max(cursor, journal.first));
    const time = timeOfDay(store.cursorAt);
    const eventText = store.selected >= 0 ? journal.row(cursor)?.text : "";
    const text =
      store.view === "events"
        ? `event ${formatCount(cursor + 1)} of ${formatCount(journal.end)} · ${time}`
        : `${time} ${sanitize(eventText, 120)}`;
    setText(this.text, isFrozen || store.view === "events" ? text : "");
    setAttribute(this.slider, "aria-valuetext", isFrozen ? text : "live");
    const isMoving = playing || (!isFrozen && timeline.live);
    setIcon(this.playIcon, isMoving ? "pause" : "play");
    setAttribute(this.play, "aria-label", isMoving ? "freeze" : "play");
    this.speed.hidden = store.selected < 0;
    const unseen =
      store.view === "events" && store.newRows > 0 ? `${formatCount(store.newRows)} new · ` : "";
    setText(this.follow, timeline.live ? `${unseen}Back to now` : "To the end");
    this.follow.hidden = !isFrozen;
    setText(this.source, !isFrozen && timeline.live && store.phase.name === "live" ? "live" : "");
  }

  /**
   * A file has no timeline, so its elections are found in its events.
   * @param {Store} store
   */
  #findMarks({ journal }) {
    const { leaders, moments } = timeline;
    const key = [journal.first, journal.end, leaders.length, moments.length].join();
    if (key === this.marksKey) return;
    this.marksKey = key;
    const faults = moments.filter((moment, i) =>
      moment.faults.some(({ id }) => !moments[i - 1]?.faults.some((earlier) => earlier.id === id)),
    );
    const elections = leaders.filter(({ leader }) => leader !== null);
    this.marks = [
      ...faults.map(({ at }) => ({ at, icon: "bolt" })),
      ...elections.map((period) => ({ at: knownSince(period, moments), icon: "crown" })),
    ]
      .filter(({ at }) => at >= this.from)
      .slice(-MARKS_MAX);
    const flags = leaders.length > 0 ? VIOLATION : VIOLATION | ELECTION;
    for (
      let n = journal.nearest(journal.first - 1, 1, flags);
      n >= 0 && this.marks.length < 2 * MARKS_MAX;
      n = journal.nearest(n, 1, flags)
    ) {
      this.marks.push({
        at: journal.timeAt(n),
        icon: journal.flags(n) & VIOLATION ? "cross" : "crown",
      });
    }
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {Store} store
   */
  #paint(context, store) {
    const band = (/** @type {number} */ from, /** @type {string} */ color) => {
      context.fillStyle = color;
      const x = this.#xOf(from);
      context.fillRect(x, TRACK.y - TRACK.height / 2, this.#xOf(this.to) - x, TRACK.height);
    };
    band(this.from, themeColor("line"));
    for (const { from, leader, term = 0 } of timeline.leaders) {
      band(from, leader === null ? themeColor("line") : termFill(term));
    }
    // A fault and the election that it causes are often only a pixel apart.
    let free = -Infinity;
    for (const mark of [...this.marks].sort((a, b) => a.at - b.at)) {
      const x = Math.max(this.#xOf(mark.at), free);
      if (x - this.#xOf(mark.at) > 2 * SNAP_PX) continue;
      paintMark(context, mark.icon, Math.min(x, this.picture.width - SNAP_PX));
      free = x + 13;
    }
    context.fillStyle = themeColor("info");
    fillCircle(context, this.#xOf(store.cursorAt), TRACK.y, 8);
  }
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {string} name
 * @param {number} x
 */
function paintMark(context, name, x) {
  context.save();
  context.translate(x - 7, 2);
  context.scale(0.875, 0.875);
  context.strokeStyle = themeColor(MARK_COLORS[name] ?? "text");
  context.fillStyle = context.strokeStyle;
  context.lineWidth = 1.6;
  context.lineJoin = "round";
  const path = new Path2D(iconPath(name));
  context.stroke(path);
  if (name === "crown") context.fill(path);
  context.restore();
}
