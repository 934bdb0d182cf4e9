// The message diagram of a lesson. Most steps take no time, so it shows only what came first.

import { el, setText, smallButton } from "../core/dom.js";
import { CanvasBox } from "../core/paint.js";
import { isReply } from "../core/schema.js";
import { clamp } from "../core/time.js";
import { laneHeights, LEFT, paintScene } from "../views/spacetime_paint.js";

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

export class Diagram {
  /**
   * @param {import("./rounds.js").Rounds} rounds
   * @param {() => void} onChange
   */
  constructor(rounds, onChange) {
    this.rounds = rounds;
    /** @type {import("./types.js").State|undefined} */
    this.state = undefined;
    this.showsEarlier = false;
    /** How many hops the student has paged back from the end. */
    this.offset = 0;
    this.picture = new CanvasBox("message diagram");
    const pageBy = (/** @type {number} */ hops) => () => {
      this.offset += hops;
      onChange();
    };
    this.earlier = smallButton("‹", "earlier messages", pageBy(3));
    this.later = smallButton("›", "later messages", pageBy(-3));
    this.pager = el("span", { class: "pager" }, this.earlier, this.later);
    this.title = el("h2");
    this.toggle = el("button", { class: "tail toggle" });
    this.toggle.addEventListener("click", () => {
      this.showsEarlier = !this.showsEarlier;
      onChange();
    });
    this.element = el(
      "div",
      { class: "diagram" },
      el("div", { class: "panel-head" }, this.title, this.toggle, this.pager),
      this.picture.box,
    );
  }

  draw() {
    const { replay, moment, isAtEnd } = this.rounds;
    if (moment?.state !== this.state) this.offset = 0;
    this.state = moment?.state;
    setText(this.title, this.showsEarlier ? "All messages" : "Messages of this step");
    setText(this.toggle, this.showsEarlier ? "Hide earlier ones" : "Show earlier ones");
    const context = this.picture.begin();
    if (!context || !replay || !moment) return;
    const names = moment.state.servers.map(({ name }) => name);
    const items = this.showsEarlier ? replay.diagram : itemsOfStep(replay.diagram);
    // The scale fits the whole step, so that it does not change in each round.
    const room = this.picture.width - LEFT - 8;
    const hopPx = clamp(room / buildScene(items, names).end, HOP_PX.min, HOP_PX.max);
    const { scene, end } = buildScene(
      items.filter(({ round }) => isAtEnd || round <= moment.round),
      names,
    );
    const span = room / hopPx + 0.01;
    const latestStart = Math.max(end - span, 0);
    this.offset = clamp(this.offset, 0, latestStart);
    const start = latestStart - this.offset;
    this.pager.hidden = latestStart === 0;
    this.earlier.disabled = start === 0;
    this.later.disabled = this.offset === 0;
    const isShown = (/** @type {number} */ at) => at >= start && at <= start + span;
    const shown = {
      bars: scene.bars
        .map((bar) => ({ ...bar, to: Math.min(bar.to, start + span) }))
        .filter(({ from }) => from <= start + span),
      dots: scene.dots.filter(({ at }) => isShown(at)),
      arrows: scene.arrows
        .filter(({ sentAt, endAt }) => endAt >= start && sentAt <= start + span)
        .map((arrow) => (isShown(arrow.sentAt + 0.5) ? arrow : { ...arrow, label: "" })),
    };
    const lanes = {
      names,
      halted: [],
      boundaries: [],
      yOf: laneHeights(names.length, this.picture),
    };
    const { texts } = paintScene(
      context,
      shown,
      lanes,
      (at) => LEFT + (at - start) * hopPx,
      this.picture,
      { cursorEnd: Infinity, chain: [] },
    );
    this.picture.describe(`message diagram of ${names.length} servers: ${texts.join("; ")}`);
  }
}
