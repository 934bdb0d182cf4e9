// The time bar: an axis with the terms of the leaders, the elections, the faults and the
// violations, the page's moment, and the controls that move it.

import { h, icon, useMemo } from "../../core/html.js";
import { iconPath } from "../../core/icons.js";
import { page } from "../../core/page.js";
import { fillCircle, stageZoom, termFill, themeColor, useCanvas } from "../../core/paint.js";
import { sanitize } from "../../core/sanitize.js";
import { isLost, player, shownAt, store, timeline } from "../../core/shell.js";
import { clamp, formatCount, timeOfDay } from "../../core/time.js";
import { isMoving, runAction } from "./commands.js";
import { electionMarks, faultMarks, violationMarks } from "./marks.js";

/** A click this close to a mark selects it. */
const SNAP_PX = 7;
const INSET_PX = 9;
const MARK_PX = 13;
const TRACK = { y: 25, height: 9 };
/** While only the end of the axis advances, it is painted this often. */
const REPAINT_US = 100_000;
/** The playback speeds, in cluster seconds per real second. */
const SPEEDS = { "1×": 1, "1/10×": 0.1, "1/100×": 0.01, "1/1000×": 0.001, "5×": 5 };
const MARK_COLORS = { crown: "text", bolt: "warn", cross: "bad" };

/** @typedef {import("./marks.js").Mark} Mark */

/**
 * Returns the axis of all known times.
 * @param {number} width
 * @param {Mark[]} marks Oldest first.
 */
function axisOf(width, marks) {
  const from = store.startAt;
  const [span, length] = [Math.max(store.endAt - from, 1), width - 2 * INSET_PX];
  const xOf = (/** @type {number} */ at) => INSET_PX + clamp((at - from) / span, 0, 1) * length;
  const timeAt = (/** @type {number} */ x) => from + clamp((x - INSET_PX) / length, 0, 1) * span;
  // A fault and the election that it causes are often only a pixel apart.
  const placed = [];
  let free = -Infinity;
  for (const mark of marks) {
    const x = Math.max(xOf(mark.at), free);
    if (mark.at < from || x - xOf(mark.at) > 2 * SNAP_PX) continue;
    placed.push({ ...mark, x: Math.min(x, width - SNAP_PX) });
    free = x + MARK_PX;
  }
  return { xOf, timeAt, placed };
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {ReturnType<typeof axisOf>} axis
 */
function paint(context, { xOf, placed }) {
  for (const { from, leader, term = 0 } of [{ from: 0, leader: null }, ...timeline.leaders]) {
    context.fillStyle = leader === null ? themeColor("line") : termFill(term);
    const x = xOf(from);
    context.fillRect(x, TRACK.y - TRACK.height / 2, xOf(Infinity) - x, TRACK.height);
  }
  for (const { icon: name, x } of placed) {
    context.save();
    context.transform(0.875, 0, 0, 0.875, x - 7, 2);
    const color = themeColor(MARK_COLORS[name]);
    Object.assign(context, { strokeStyle: color, fillStyle: color });
    Object.assign(context, { lineWidth: 1.6, lineJoin: "round" });
    const path = new Path2D(iconPath(name));
    context.stroke(path);
    if (name === "crown") context.fill(path);
    context.restore();
  }
  context.fillStyle = themeColor("info");
  fillCircle(context, xOf(shownAt() || Infinity), TRACK.y, 8);
}

/** @param {{text: string}} props */
function Slider({ text }) {
  const { journal, generation } = store;
  const marks = useMemo(
    () =>
      [...faultMarks(timeline.moments), ...electionMarks(store), ...violationMarks(store)].sort(
        (a, b) => a.at - b.at,
      ),
    [timeline.moments, timeline.leaders, store.state?.violations.length, generation],
  );
  const canvas = useCanvas(
    (context, { width }) => paint(context, axisOf(width, marks)),
    [marks, shownAt(), store.startAt, Math.floor(store.endAt / REPAINT_US)],
  );
  const seek = (/** @type {PointerEvent} */ event, /** @type {boolean} */ replace) => {
    const box = /** @type {Element} */ (event.currentTarget).getBoundingClientRect();
    const x = (event.clientX - box.left) / stageZoom();
    const { placed, timeAt } = axisOf(box.width / stageZoom(), marks);
    const [near] = placed
      .filter((mark) => Math.abs(mark.x - x) < SNAP_PX)
      .sort((a, b) => Math.abs(a.x - x) - Math.abs(b.x - x));
    store.seek(near?.at ?? timeAt(x), { replace });
  };
  const props = {
    class: "slider",
    role: /** @type {const} */ ("slider"),
    tabIndex: 0,
    "aria-label": "timeline cursor",
    "aria-valuemin": journal.first,
    "aria-valuemax": Math.max(journal.end - 1, 0),
    "aria-valuenow": Math.max(store.cursor, journal.first),
    "aria-valuetext": text,
    onPointerDown(/** @type {PointerEvent} */ event) {
      /** @type {Element} */ (event.currentTarget).setPointerCapture(event.pointerId);
      seek(event, false);
    },
    onPointerMove(/** @type {PointerEvent} */ event) {
      const slider = /** @type {Element} */ (event.currentTarget);
      if (slider.hasPointerCapture(event.pointerId)) seek(event, true);
    },
  };
  const picture = { ref: canvas, "aria-label": "leaders and faults over time" };
  return h("div", props, h("div", { class: "picture" }, h("canvas", { role: "img", ...picture })));
}

/** The one way back to the present. */
export function BackToNow() {
  const text = timeline.live && !isLost() ? "Back to now" : "To the end";
  return h("button", { id: "follow", onClick: () => page.go({ at: 0 }) }, text);
}

function Speed() {
  const onChange = (/** @type {Event} */ { currentTarget }) => {
    player.speed = Number(/** @type {HTMLSelectElement} */ (currentTarget).value);
  };
  const options = Object.entries(SPEEDS).map(([name, value]) => h("option", { value }, name));
  const value = player.speed;
  return h("select", { id: "speed", "aria-label": "playback speed", value, onChange }, options);
}

/** Returns the time that is shown, and what happened then; "" for the present. */
function momentText() {
  const { journal, cursor, selected } = store;
  if (page.view === "events" && cursor >= 0) {
    return `event ${formatCount(cursor)} · ${timeOfDay(shownAt() || store.cursorAt)}`;
  }
  if (shownAt() === 0) return "";
  return `${timeOfDay(shownAt())} ${sanitize(journal.row(selected)?.text ?? "", 120)}`;
}

/**
 * @param {string} action
 * @param {string} label
 * @param {string} glyph
 * @param {string} [id]
 */
function control(action, label, glyph, id) {
  const onClick = () => runAction(action);
  return h("button", { id, "data-action": action, "aria-label": label, onClick }, icon(glyph));
}

export function TimeBar() {
  const text = momentText();
  const isLive = isMoving() && !store.isPast;
  const steps = h(
    "div",
    { class: "steps" },
    control("previous", "previous event", "ArrowLeft"),
    control("play", isMoving() ? "freeze" : "play", isMoving() ? "pause" : "play", "pause"),
    control("next", "next event", "ArrowRight"),
  );
  const end = h(
    "div",
    { class: "scrub-end" },
    h("span", { class: "scrub-text", id: "scrub-text" }, text || null),
    store.isPast && [h(Speed, {}), h(BackToNow, {})],
    h("span", { id: "following" }, isLive ? "live" : null),
  );
  const slider = h(Slider, { text: isLive ? "live" : text || "the end" });
  return h(
    "section",
    { class: "timeline expert", "aria-label": "time", "data-at": shownAt() },
    h("vizor-scrub", {}, steps, slider, end),
  );
}
