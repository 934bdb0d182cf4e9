// The canvas painting functions of the space–time diagram. In all of them, `axis` maps an event's
// time and ordinal to x, and `lanes.yOf` maps a lane index to y.

import { fillCircle, FONT, termFill, themeColor } from "../../core/paint.js";
import { sanitize } from "../../core/sanitize.js";
import { clamp } from "../../core/time.js";

export const LEFT = 84;
const TOP = 18;
const BOTTOM = 22;
/** Lines are clipped at this x coordinate, which is beyond the width of any canvas. */
const CLIP_PX = 9999;
const BROADCAST_PX = 130;
const HEAD_PX = 10;
const LABEL_PX = 15;
/** With more messages than this, an interval has no room for their labels. */
const LABELED_MAX = 80;
/** The width of the arrow of a message that has not arrived. */
const PENDING_PX = 70;

/** @typedef {Pick<import("../../core/lanes.js").Scene, "arrows"|"bars"|"dots">} Scene */
/**
 * @typedef {object} LaneList
 * @property {string[]} names
 * @property {string[]} halted For each lane, "down", "paused" or "".
 * @property {number[]} boundaries The lanes above which a partition lies.
 */
/** @typedef {LaneList & {yOf: (lane: number) => number}} Lanes */
/**
 * @typedef {{x: number, y: number, n: number}} Mark The clickable position of an event, in pixels.
 */

/**
 * Paints the lanes with their messages. Returns the clickable positions and the painted labels.
 * @param {CanvasRenderingContext2D} context
 * @param {Scene} scene
 * @param {LaneList} list
 * @param {(us: number, n: number) => number} axis
 * @param {{width: number, height: number}} size
 * @param {{cursorEnd: number, chain: number[]}} cursor See Store.
 */
export function paintScene(context, scene, list, axis, { width, height }, { cursorEnd, chain }) {
  const spacing = (height - TOP - BOTTOM) / (Math.max(list.names.length, 1) - 0.4);
  const lanes = { ...list, yOf: (/** @type {number} */ lane) => TOP + (lane + 0.2) * spacing };
  const right = width - 4;
  paintPartitions(context, lanes, width);
  context.save();
  context.beginPath();
  context.rect(LEFT - 4, 0, right - LEFT + 8, height);
  context.clip();
  paintBars(context, scene, axis, lanes);
  const labels = new Labels(context, right);
  lanes.halted.forEach((state, i) => {
    if (state) labels.paint(state, themeColor("bad"), [[LEFT, lanes.yOf(i)]]);
  });
  const marks = [
    ...paintArrows(context, cursorEnd, scene.arrows, axis, lanes, new Set(chain)),
    ...paintDots(labels, cursorEnd, scene.dots, axis, lanes),
  ];
  const arrows = scene.arrows.filter(({ label }) => label !== "");
  if (arrows.length <= LABELED_MAX) {
    for (const arrow of arrows) labels.paintOnArrow(arrow, axis, lanes);
  }
  context.restore();
  paintNames(context, lanes);
  return { marks, texts: labels.painted.map(({ text }) => text) };
}

/**
 * @param {Labels} labels
 * @param {number} cursorEnd
 * @param {Scene["dots"]} dots
 * @param {(us: number, n: number) => number} axis
 * @param {Lanes} lanes
 * @returns {Mark[]}
 */
function paintDots(labels, cursorEnd, dots, axis, { yOf }) {
  const { context } = labels;
  const placed = dots.map((dot) => ({
    ...dot,
    x: axis(dot.at, dot.n),
    y: yOf(dot.lane),
    color: themeColor(dot.bad ? "bad" : "text"),
  }));
  for (const { x, y, n, label, color } of placed) {
    context.globalAlpha = n >= cursorEnd ? 0.4 : 1;
    context.fillStyle = color;
    context.strokeStyle = themeColor("page");
    context.lineWidth = 1.5;
    fillCircle(context, x, y, label === "" ? 3.2 : 4.5);
    context.stroke();
  }
  context.globalAlpha = 1;
  // Place the labels of new leaders first, because a label that would overlap another is dropped.
  const named = placed.filter((dot) => dot.label !== "");
  named.sort((a, b) => Number(b.elected) - Number(a.elected));
  for (const { x, y, label, color } of named) {
    labels.paint(label, color, [
      [x, y - 14],
      [x, y + 15],
    ]);
  }
  return placed;
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {Lanes} lanes
 */
function paintNames(context, { names, halted, yOf }) {
  context.font = `600 ${FONT}`;
  names.forEach((name, i) => {
    context.fillStyle = themeColor(halted[i] ? "bad" : "text");
    context.fillText(sanitize(name, 9), 0, yOf(i) + 4);
  });
  context.font = FONT;
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {Lanes} lanes
 * @param {number} width
 */
function paintPartitions(context, { boundaries, yOf }, width) {
  context.strokeStyle = themeColor("warn");
  context.lineWidth = 2;
  context.setLineDash([8, 6]);
  for (const lane of boundaries) line(context, 0, yOf(lane - 0.5), width, yOf(lane - 0.5));
  context.setLineDash([]);
}

/**
 * Paints the times below the lanes, each with a vertical line.
 * @param {CanvasRenderingContext2D} context
 * @param {{x: number, text: string}[]} times
 * @param {{width: number, height: number}} size
 */
export function paintTimes(context, times, { width, height }) {
  const labels = new Labels(context, width);
  context.strokeStyle = themeColor("line");
  context.lineWidth = 1;
  for (const { x, text } of times) {
    line(context, x, TOP, x, height - BOTTOM);
    labels.paint(text, themeColor("muted"), [[x, height - 12]]);
  }
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number} x
 * @param {number} height
 */
export function paintCursor(context, x, height) {
  if (x < LEFT - 1) return;
  context.strokeStyle = themeColor("info");
  context.lineWidth = 2;
  line(context, x, 4, x, height - BOTTOM + 4);
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {Scene} scene
 * @param {(us: number, n: number) => number} axis
 * @param {Lanes} lanes
 */
function paintBars(context, scene, axis, lanes) {
  for (const bar of scene.bars) {
    const [x1, x2, y] = [axis(bar.from, bar.fromN), axis(bar.to, bar.toN), lanes.yOf(bar.lane)];
    const runs = !lanes.halted[bar.lane] && bar.role !== "down";
    let thick = 5;
    if (bar.role === "leader") thick = 8;
    else if (bar.role.endsWith("candidate")) thick = 6;
    context.fillStyle = termFill(bar.term);
    context.globalAlpha = runs ? 0.7 : 0.15;
    context.fillRect(x1, y - thick / 2, Math.max(x2 - x1, 1), thick);
    context.globalAlpha = 1;
    if (bar.role !== "leader" || !runs) continue;
    context.strokeStyle = themeColor("text");
    context.lineWidth = 1;
    context.strokeRect(x1, y - thick / 2, Math.max(x2 - x1, 1), thick);
  }
}

/**
 * Paints the messages and returns their clickable positions. Dense arrows are batched into a few
 * paths of plain one-pixel lines, which a browser without a GPU paints in a third of the time.
 * @param {CanvasRenderingContext2D} context
 * @param {number} cursorEnd The ordinal from which events are faded.
 * @param {import("../../core/lanes.js").Arrow[]} arrows
 * @param {(us: number, n: number) => number} axis
 * @param {Lanes} lanes
 * @param {Set<number>} chain The ordinals of the selected event and its causes.
 * @returns {Mark[]}
 */
export function paintArrows(context, cursorEnd, arrows, axis, lanes, chain) {
  // With less than two pixels per arrow, heads and dashes would be indistinguishable.
  const many = arrows.length * 2 > context.canvas.width;
  /** @type {Record<string, [path: Path2D, ink: string, alpha: number]>} */
  const paths = {};
  /** Functions that paint individual arrows on top of the batched paths. @type {(() => void)[]} */
  const above = [];
  /** @type {Mark[]} */
  const marks = [];
  for (const arrow of arrows) {
    const { x1, y1, x2, y2 } = endsOf(arrow, axis, lanes);
    marks.push(
      { x: x1, y: y1, n: arrow.sent },
      { x: x2, y: y2, n: arrow.end },
      { x: (x1 + x2) / 2, y: (y1 + y2) / 2, n: arrow.sent },
    );
    const inChain = chain.has(arrow.sent) && chain.has(arrow.end);
    let alpha = 1;
    if (arrow.sent >= cursorEnd) alpha = 0.3;
    else if (arrow.routine) alpha = 0.55;
    const color = colorOf(arrow);
    if (many && !inChain && !arrow.lost) {
      const style = color + alpha;
      paths[style] ??= [new Path2D(), color, alpha];
      addClippedLine(paths[style][0], x1, y1, x2, y2);
    } else
      above.push(() => {
        context.strokeStyle = color;
        context.fillStyle = color;
        context.globalAlpha = alpha;
        if (inChain) context.lineWidth = 3;
        else if (arrow.routine) context.lineWidth = 1;
        else context.lineWidth = 1.5;
        // Replies use long dashes, because many short ones take as long to paint as all the rest.
        if (arrow.reply) context.setLineDash([12, 6]);
        if (arrow.lost || arrow.end < 0) context.setLineDash([2, 3]);
        line(context, x1, y1, x2, y2);
        context.setLineDash([]);
        if (arrow.lost) cross(context, x2, y2);
        else arrowHead(context, x1, y1, x2, y2);
      });
  }
  context.lineWidth = 1;
  for (const [path, color, alpha] of Object.values(paths)) {
    context.strokeStyle = color;
    context.globalAlpha = alpha;
    context.stroke(path);
  }
  above.forEach((paint) => paint());
  return marks;
}

/** @param {import("../../core/lanes.js").Arrow} arrow */
function colorOf({ lost, routine, kind }) {
  if (lost) return themeColor("bad");
  if (routine) return themeColor("edge");
  return themeColor(/Vote/.test(kind) ? "store" : "info");
}

/**
 * Returns the ends of an arrow. A message that has not arrived ends short of its recipient's lane,
 * and a lost one short of the first partition on its way.
 * @param {import("../../core/lanes.js").Arrow} arrow
 * @param {(us: number, n: number) => number} axis
 * @param {Lanes} lanes
 */
function endsOf({ sent, sentAt, end, endAt, from, to, lost }, axis, { boundaries, yOf }) {
  const [x1, y1] = [axis(sentAt, sent), yOf(from)];
  const distance = Math.max(Math.abs(to - from), 1);
  const crossed = boundaries
    .filter((lane) => from < lane !== to < lane)
    .map((lane) => Math.abs(lane - 0.5 - from));
  let part = 1;
  if (lost || end < 0) part = 1 - 0.45 / distance;
  if (lost && crossed.length > 0) part = Math.min(...crossed) / distance;
  const width = end < 0 ? PENDING_PX : Math.max(axis(endAt, end) - x1, 0);
  return { x1, y1, x2: x1 + width * part, y2: y1 + (yOf(to) - y1) * part };
}

/** Paints labels so that none covers another. A label for which no place is free is omitted. */
class Labels {
  /**
   * @param {CanvasRenderingContext2D} context
   * @param {number} right
   */
  constructor(context, right) {
    this.context = context;
    this.right = right;
    /** @type {{x: number, y: number, width: number, text: string}[]} */
    this.painted = [];
  }

  /**
   * @param {string} text
   * @param {string} color
   * @param {[number, number][]} places The possible centers, best first.
   */
  paint(text, color, places) {
    const { context, painted } = this;
    const width = context.measureText(text).width + 6;
    const box = places
      .map(([x, y]) => ({ x: clamp(x - width / 2, LEFT - 4, this.right - width), y, width, text }))
      .find(({ x, y }) =>
        painted.every(
          (other) =>
            Math.abs(other.y - y) >= LABEL_PX || x >= other.x + other.width || other.x >= x + width,
        ),
      );
    if (!box) return;
    painted.push(box);
    context.globalAlpha = 0.9;
    context.fillStyle = themeColor("page");
    context.fillRect(box.x, box.y - LABEL_PX / 2, width, LABEL_PX);
    context.globalAlpha = 1;
    context.fillStyle = color;
    context.fillText(text, box.x + 3, box.y + 4);
  }

  /**
   * Labels an arrow near the follower's lane, where the arrows of a broadcast are far apart.
   * @param {import("../../core/lanes.js").Arrow} arrow
   * @param {(us: number, n: number) => number} axis
   * @param {Lanes} lanes
   */
  paintOnArrow(arrow, axis, lanes) {
    const { x1, y1, x2, y2 } = endsOf(arrow, axis, lanes);
    // Where space is short, one label serves all arrows of a broadcast.
    const isTight = arrow.lost || lanes.yOf(1) - lanes.yOf(0) < 2 * LABEL_PX;
    if (
      isTight &&
      this.painted.some(
        ({ text, x, width }) => text === arrow.label && Math.abs(x + width / 2 - x2) < BROADCAST_PX,
      )
    )
      return;
    const height = Math.max(Math.abs(y2 - y1), 1);
    const middle = (lanes.yOf(1) - lanes.yOf(0)) / 2;
    const onArrow = (/** @type {number} */ distance) => {
      const part = arrow.reply ? distance / height : 1 - distance / height;
      return /** @type {[number, number]} */ ([x1 + (x2 - x1) * part, y1 + (y2 - y1) * part]);
    };
    const places = [middle, middle - LABEL_PX, middle + LABEL_PX, middle * 3]
      .filter((distance) => distance < height)
      .map(onArrow);
    // The arrows of delayed messages converge on their recipient instead.
    if (x2 - x1 > this.right / 3) places.unshift(onArrow(height * 0.4));
    if (arrow.lost || arrow.end < 0) places.unshift([x2, y2 + Math.sign(y2 - y1) * 12]);
    this.paint(arrow.label, colorOf(arrow), places);
  }
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number} x1
 * @param {number} y1
 * @param {number} x2
 * @param {number} y2
 */
function arrowHead(context, x1, y1, x2, y2) {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  context.beginPath();
  context.moveTo(x2, y2);
  context.lineTo(x2 - HEAD_PX * Math.cos(angle - 0.35), y2 - HEAD_PX * Math.sin(angle - 0.35));
  context.lineTo(x2 - HEAD_PX * Math.cos(angle + 0.35), y2 - HEAD_PX * Math.sin(angle + 0.35));
  context.fill();
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number} x
 * @param {number} y
 */
function cross(context, x, y) {
  context.lineWidth = 2;
  line(context, x - 3.5, y - 3.5, x + 3.5, y + 3.5);
  line(context, x + 3.5, y - 3.5, x - 3.5, y + 3.5);
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number} x1
 * @param {number} y1
 * @param {number} x2
 * @param {number} y2
 */
function line(context, x1, y1, x2, y2) {
  context.beginPath();
  addClippedLine(context, x1, y1, x2, y2);
  context.stroke();
}

/**
 * Adds a line, clipped to ±CLIP_PX. After a clock jump a message can span hours, and the browser
 * would spend seconds computing the dashes of the full line.
 * @param {CanvasRenderingContext2D|Path2D} path
 * @param {number} x1
 * @param {number} y1
 * @param {number} x2
 * @param {number} y2
 */
function addClippedLine(path, x1, y1, x2, y2) {
  const end = (/** @type {number} */ x, /** @type {number} */ y) => {
    const near = clamp(x, -CLIP_PX, CLIP_PX);
    return /** @type {const} */ ([
      near,
      near === x ? y : y1 + ((y2 - y1) * (near - x1)) / (x2 - x1),
    ]);
  };
  path.moveTo(...end(x1, y1));
  path.lineTo(...end(x2, y2));
}
