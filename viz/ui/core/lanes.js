// Computes the contents of the space–time diagram for a time interval: role bars, message arrows,
// event dots and fault bands. Uses no DOM; views/spacetime.js paints the result.

import { describeFault, isReply, ROUTINE } from "./schema.js";

/**
 * The maximum number of arrows. Routine events are omitted from intervals with twice as many
 * events.
 */
const ARROWS_MAX = 3000;
const EVENTS_MAX = 12_000;
/** The number of events scanned on each side of the interval, for messages that cross its edges. */
const MARGIN_EVENTS = 300;

/**
 * A message. `sent` and `end` are ordinals, `sentAt` and `endAt` are µs, `from` and `to` are lanes.
 * @typedef {object} Arrow
 * @property {number} sent
 * @property {number} end
 * @property {number} sentAt
 * @property {number} endAt
 * @property {number} from
 * @property {number} to
 * @property {string} kind
 * @property {boolean} lost
 * @property {boolean} reply
 * @property {boolean} routine
 */
/** The event types whose dots are red. */
const BAD_DOTS = ["log.truncate", "node.stop", "check.violation"];

/**
 * `from` and `to` are µs; `fromN` and `toN` are the corresponding ordinals.
 * @typedef {{from: number, to: number, fromN: number, toN: number}} Interval
 */
/** @typedef {Interval & {lane: number, term: number, role: string, alive: boolean}} Bar */
/** @typedef {{lane: number, at: number, n: number, label: string, bad: boolean}} Dot */
/** @typedef {Interval & {id: string, text: string}} Band */
/**
 * @typedef {object} Scene
 * @property {Arrow[]} arrows
 * @property {Bar[]} bars
 * @property {Dot[]} dots
 * @property {Band[]} faults
 * @property {number} first
 * @property {number} last One past the last ordinal.
 * @property {number} hiddenHeartbeats The number of routine events that were omitted.
 */

/**
 * Returns the scene for the interval from `from` to `to`.
 * @param {import("./store.js").Store} store
 * @param {number} from µs
 * @param {number} to µs
 * @param {string[]} names The node of each lane.
 * @returns {Scene}
 */
export function buildScene(store, from, to, names) {
  const { journal } = store;
  const end = store.paused ? Math.min(store.paused.n, journal.end) : journal.end;
  const first = Math.max(journal.atTime(from), journal.first);
  const last = Math.min(journal.atTime(to) + 1, end, first + EVENTS_MAX);
  const lanes = new Map(names.map((name, i) => [name, i]));
  /** @type {Scene} */
  const scene = { arrows: [], bars: [], dots: [], faults: [], first, last, hiddenHeartbeats: 0 };
  const builder = new SceneBuilder(scene, lanes, from, to);
  builder.begin(store.replay.at(first, journal, 1), first);
  const dense = last - first > ARROWS_MAX * 2;
  const stop = Math.min(last + MARGIN_EVENTS, end);
  for (let n = Math.max(first - MARGIN_EVENTS, journal.first); n < stop; n += 1) {
    const routine = (journal.flags(n) & ROUTINE) !== 0;
    if (dense && routine) {
      scene.hiddenHeartbeats += 1;
      continue;
    }
    const event = journal.event(n);
    if (event) builder.addEvent(event, routine, n >= first && n < last);
  }
  builder.finish(Math.min(to, journal.timeAt(end - 1)), last);
  return scene;
}

/** Fills a Scene from the model at the start of the interval and the events that follow. */
class SceneBuilder {
  /**
   * @param {Scene} scene
   * @param {Map<string, number>} lanes
   * @param {number} from
   * @param {number} to
   */
  constructor(scene, lanes, from, to) {
    this.scene = scene;
    this.lanes = lanes;
    this.from = from;
    this.to = to;
    /** @type {Map<string, Arrow>} */
    this.sent = new Map();
    /** @type {Map<number, Bar>} */
    this.bars = new Map();
    /** @type {Map<string, Band>} */
    this.bands = new Map();
  }

  /**
   * @param {import("./model.js").ClusterModel} model
   * @param {number} first
   */
  begin(model, first) {
    for (const [name, lane] of this.lanes) {
      const node = model.nodes.get(name);
      if (node) this.#startBar(lane, this.from, first, node.term, node.role,
        node.aliveAt(this.from) === "up");
    }
    for (const fault of model.faults.values()) {
      this.bands.set(fault.id, { id: fault.id, text: fault.text, from: this.from, to: this.to,
        fromN: first, toN: this.scene.last });
    }
  }

  /**
   * @param {number} lane
   * @param {number} at
   * @param {number} n
   * @param {number} term
   * @param {string} role
   * @param {boolean} alive
   */
  #startBar(lane, at, n, term, role, alive) {
    const open = this.bars.get(lane);
    if (open && open.term === term && open.role === role && open.alive === alive) return;
    if (open) {
      Object.assign(open, { to: at, toN: n });
      this.scene.bars.push(open);
    }
    this.bars.set(lane, { lane, from: at, to: at, fromN: n, toN: n, term, role, alive });
  }

  /**
   * @param {import("./types.js").ClusterEvent} event
   * @param {boolean} routine
   * @param {boolean} inside False for events in the margins, which contribute only arrows.
   */
  addEvent(event, routine, inside) {
    const type = String(event.type);
    const d = event.d ?? {};
    if (type.startsWith("msg.")) this.#addMessage(event, type, d, routine, inside);
    if (!inside) return;
    const lane = this.lanes.get(String(event.node));
    if (type.startsWith("fault.")) this.#addFault(event, type, d);
    if (lane === undefined) return;
    const bar = this.bars.get(lane);
    const role = type === "role.change" ? String(d["to"]) :
      type === "node.start" ? "follower" : bar?.role ?? "unknown";
    this.#startBar(lane, event.at, event.n, Math.max(event.term ?? 0, bar?.term ?? 0), role,
      type !== "node.stop");
    const label = labelOf(event, type, d);
    if (label === null) return;
    this.scene.dots.push({ lane, at: event.at, n: event.n, label: label.slice(0, 40),
      bad: BAD_DOTS.includes(type) });
  }

  /**
   * @param {import("./types.js").ClusterEvent} event
   * @param {string} type
   * @param {Record<string, any>} d
   * @param {boolean} routine
   * @param {boolean} inside
   */
  #addMessage(event, type, d, routine, inside) {
    const id = String(d["id"] ?? "");
    if (type === "msg.send") {
      const [from, to] = [this.lanes.get(String(event.node)), this.lanes.get(String(d["to"]))];
      if (from === undefined || to === undefined) return;
      this.sent.set(id, { sent: event.n, end: -1, sentAt: event.at, endAt: event.at, from, to,
        kind: String(d["kind"]), lost: false, reply: isReply(String(d["kind"])), routine });
      return;
    }
    const arrow = this.sent.get(id);
    if (!arrow) return;
    this.sent.delete(id);
    Object.assign(arrow, { end: event.n, endAt: event.at, lost: type === "msg.drop" });
    const seen = inside || (arrow.sent >= this.scene.first && arrow.sent < this.scene.last);
    if (seen && this.scene.arrows.length < ARROWS_MAX) this.scene.arrows.push(arrow);
  }

  /**
   * @param {import("./types.js").ClusterEvent} event
   * @param {string} type
   * @param {Record<string, any>} d
   */
  #addFault(event, type, d) {
    const id = String(d["id"] ?? "");
    const open = this.bands.get(id);
    // Both the node and the fault injector report the same fault.
    if (open && type === "fault.begin") return;
    if (open) Object.assign(open, { to: event.at, toN: event.n });
    if (open) this.scene.faults.push(open);
    this.bands.delete(id);
    if (type !== "fault.begin") return;
    this.bands.set(id, { id, text: describeFault(event),
      from: event.at, to: this.to, fromN: event.n, toN: this.scene.last });
  }

  /**
   * Ends the bars and bands that are still open.
   * @param {number} to
   * @param {number} last
   */
  finish(to, last) {
    for (const bar of this.bars.values()) this.scene.bars.push({ ...bar, to, toN: last });
    for (const band of this.bands.values()) this.scene.faults.push({ ...band, to, toN: last });
  }
}

/**
 * Returns the label of the event's dot: "" for a dot without a label, null for no dot.
 * @param {import("./types.js").ClusterEvent} event
 * @param {string} type
 * @param {Record<string, any>} d
 * @returns {string|null}
 */
function labelOf(event, type, d) {
  switch (type) {
    case "role.change": return d["to"] === "follower" ? "" : `${d["to"]} T${event.term}`;
    case "vote": return d["granted"] && !d["pre"] ? "" : null;
    case "commit": return d["by"] === "quorum" ? "" : null;
    case "log.truncate": return `truncates ${d["from"]} to ${d["old_last"]}`;
    case "node.stop": return "stops";
    case "node.start": return "starts";
    case "check.violation": return "violation";
    case "client.req": return "";
    default: return null;
  }
}

/**
 * Returns a function that maps an event's time and ordinal to an x coordinate. If `steps` is true,
 * events are spaced evenly instead of by time.
 * @param {Scene} scene
 * @param {number} from
 * @param {number} to
 * @param {number} left
 * @param {number} right
 * @param {boolean} steps
 * @returns {(us: number, n: number) => number}
 */
export function createAxis(scene, from, to, left, right, steps) {
  const width = right - left;
  if (!steps) return (us) => left + ((us - from) / (to - from)) * width;
  const count = Math.max(scene.last - scene.first, 1);
  return (_, n) => left + ((n - scene.first + 0.5) / count) * width;
}
