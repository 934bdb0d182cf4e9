// The message diagram of a lesson. Most steps take no time, so it shows only what came first.

import { h, panelHead, useMemo, useRef, useState } from "../core/html.js";
import { stageZoom, useCanvas, useSize } from "../core/paint.js";
import { isReply } from "../core/schema.js";
import { clamp } from "../core/time.js";
import { pagerButton } from "../views/stage/parts.js";
import { LEFT, paintScene } from "../views/stage/spacetime_paint.js";
import { useStateOf } from "./state.js";

/** The width of a message that arrives at once. It is the unit of the horizontal axis. */
const HOP_PX = { min: 62, max: 140 };
/** The distance of each type of item from the one before it on its lane, in hops. */
const SPACING = /** @type {Record<string, number>} */ ({ send: 0.04, arrival: 0.04, mark: 0.2 });

/** @typedef {import("../core/lanes.js").Scene} Scene */

/**
 * Returns the items of the shown step, after the roles with which it begins and the earlier
 * messages that arrive in it.
 * @param {Record<string, any>[]} items
 */
function itemsOfStep(items) {
  const ended = new Set(items.filter(({ round }) => round > 0).map(({ message }) => message));
  const earlier = items.filter(({ round }) => round === 0);
  const roles = new Map(
    earlier.filter(({ type }) => type === "role").map((item) => [item["node"], item]),
  );
  return [
    ...roles.values(),
    ...earlier.filter(({ message }) => message && ended.has(message)),
    ...items.slice(earlier.length),
  ];
}

/**
 * Returns the scene with hops in the place of times, and the position at which it ends.
 * @param {Record<string, any>[]} items
 * @param {string[]} names
 */
function buildScene(items, names) {
  /** @type {Pick<Scene, "arrows"|"bars"|"dots">} */
  const scene = { arrows: [], bars: [], dots: [] };
  const [arrows, bars] = [new Map(), new Map()];
  // Beside an election, its pre-votes are only the prelude.
  const hasElection = items.some(({ kind }) => kind === "RequestVote");
  // The servers act side by side within a round, and one after another outside the shown step.
  const laneEnds = new Map();
  let [start, end] = [0, 0];
  items.forEach((item, n) => {
    const { type, message, kind, label, term, role, round } = item;
    const arrow = arrows.get(message);
    const lane = arrow?.to ?? names.indexOf(item["node"] ?? item["from"]);
    if (round === 0 || round !== items[n - 1]?.["round"]) start = end;
    let at = Math.max(laneEnds.get(lane) ?? 0, start) + (SPACING[type] ?? 0);
    if (type === "send") {
      arrows.set(message, {
        sent: n,
        end: -1,
        sentAt: at,
        endAt: at + 1,
        kind,
        label,
        lost: false,
        from: names.indexOf(item["from"]),
        to: names.indexOf(item["to"]),
        reply: isReply(kind),
        routine: item["is_repeated"] || (hasElection && kind.startsWith("PreVote")),
      });
    } else if (arrow) {
      if (type === "arrival") at = Math.max(at, arrow.endAt);
      Object.assign(arrow, { end: n, endAt: Math.max(at, arrow.endAt), lost: type === "loss" });
    } else if (type === "role") {
      if (bars.has(lane)) bars.get(lane).to = at;
      bars.set(lane, { lane, term, role, from: at, to: Infinity, fromN: n, toN: n });
      scene.bars.push(bars.get(lane));
    } else if (type === "mark") {
      scene.dots.push({
        lane,
        at,
        n,
        label,
        bad: item["is_bad"],
        elected: label.startsWith("leader"),
      });
    }
    laneEnds.set(lane, at);
    end = Math.max(end, at);
  });
  scene.arrows = [...arrows.values()];
  return { scene, end: Math.max(end + 0.5, ...scene.arrows.map(({ endAt }) => endAt)) };
}

/** @param {import("./stage.js").Shown & {isAtEnd: boolean}} props */
export function Diagram({ replay, moment, isAtEnd }) {
  const box = useRef(/** @type {HTMLDivElement|null} */ (null));
  const room = useSize(box).width / stageZoom() - LEFT - 8;
  const [showsEarlier, setShowsEarlier] = useState(false);
  /** How many hops the student has paged back from the end. */
  const paged = useStateOf(moment.state, 0);
  const names = moment.state.servers.map(({ name }) => name);
  const [whole, { scene, end }] = useMemo(() => {
    const items = showsEarlier ? replay.diagram : itemsOfStep(replay.diagram);
    const played = items.filter(({ round }) => isAtEnd || round <= moment.round);
    return [buildScene(items, names), buildScene(played, names)];
  }, [moment, showsEarlier]);
  // The scale fits the whole step, so that it does not change in each round.
  const hopPx = clamp(room / whole.end, HOP_PX.min, HOP_PX.max);
  const span = room / hopPx + 0.01;
  const latestStart = Math.max(end - span, 0);
  const offset = clamp(paged.value, 0, latestStart);
  const start = latestStart - offset;
  const ref = useCanvas(
    (context, picture) => {
      const shown = cutOut(scene, start, start + span);
      const lanes = { names, halted: [], boundaries: [] };
      const axis = (/** @type {number} */ at) => LEFT + (at - start) * hopPx;
      const cursor = { cursorEnd: Infinity, chain: [] };
      const { texts } = paintScene(context, shown, lanes, axis, picture, cursor);
      context.canvas.ariaLabel = `message diagram of ${names.length} servers: ${texts.join("; ")}`;
    },
    [scene, start, room],
  );
  const toggle = h(
    "button",
    { class: "tail toggle", onClick: () => setShowsEarlier(!showsEarlier) },
    showsEarlier ? "Hide earlier ones" : "Show earlier ones",
  );
  const pager = h(
    "span",
    { class: "pager", hidden: latestStart === 0 },
    pagerButton("‹", "earlier messages", start > 0, () => paged.set(offset + 3)),
    pagerButton("›", "later messages", offset > 0, () => paged.set(offset - 3)),
  );
  const canvas = h("canvas", { ref, role: "img", "aria-label": "message diagram" });
  return h(
    "div",
    { class: "diagram" },
    panelHead(showsEarlier ? "All messages" : "Messages of this step", toggle, pager),
    h("div", { ref: box, class: "picture" }, canvas),
  );
}

/**
 * Returns the part of a scene between two positions.
 * @param {Pick<Scene, "arrows"|"bars"|"dots">} scene
 * @param {number} start
 * @param {number} end
 */
function cutOut({ arrows, bars, dots }, start, end) {
  const isShown = (/** @type {number} */ at) => at >= start && at <= end;
  return {
    bars: bars
      .filter(({ from }) => from <= end)
      .map((bar) => ({ ...bar, to: Math.min(bar.to, end) })),
    dots: dots.filter(({ at }) => isShown(at)),
    arrows: arrows
      .filter(({ sentAt, endAt }) => endAt >= start && sentAt <= end)
      .map((arrow) => (isShown(arrow.sentAt + 0.5) ? arrow : { ...arrow, label: "" })),
  };
}
