// Computes the contents of the space–time diagram for an exchange or a time interval: role bars,
// message arrows and event dots. Uses no DOM; views/overview/spacetime.js shows the result.

import { isReply, ROUTINE } from "./schema.js";
import { sanitize } from "./sanitize.js";
import { formatDuration } from "./time.js";
import { entryLabel } from "./tree.js";

/**
 * The maximum number of arrows. Routine events are omitted from intervals with twice as many
 * events.
 */
const ARROWS_MAX = 3000;
const EVENTS_MAX = 12_000;
/** The number of events scanned on each side of the interval, for messages that cross its edges. */
const MARGIN_EVENTS = 300;
/** A message or a pause that takes this long is labeled with its duration. */
const SLOW_US = 150_000;
const ENTRY_CHARS = 16;
/** Distances on the causal axis, on which a message travels 1. */
const STEP = { send: 0.08, receipt: 0.08, dot: 0.15, pause: 0.6 };

/**
 * A message. `sent` and `end` are ordinals, `sentAt` and `endAt` are µs, `from` and `to` are lanes.
 * `end` is -1 if the message has not arrived.
 * @typedef {object} Arrow
 * @property {number} sent
 * @property {number} end
 * @property {number} sentAt
 * @property {number} endAt
 * @property {number} from
 * @property {number} to
 * @property {string} kind
 * @property {string} label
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
/** @typedef {Interval & {lane: number, term: number, role: string}} Bar */
/**
 * @typedef {{lane: number, at: number, n: number, label: string, bad: boolean,
 *   elected: boolean}} Dot
 */
/**
 * @typedef {object} Scene
 * @property {Arrow[]} arrows
 * @property {Bar[]} bars
 * @property {Dot[]} dots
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
 * @param {number} end The first ordinal that is not shown.
 * @returns {Scene}
 */
export function buildScene({ replay, journal }, from, to, names, end) {
  const first = Math.max(journal.atTime(from), journal.first);
  const last = Math.min(journal.atTime(to) + 1, end, first + EVENTS_MAX);
  const builder = new SceneBuilder(names, from, first, last);
  const { scene } = builder;
  builder.begin(replay.at(first, journal, 1), first);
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

/**
 * Returns the scene of an exchange.
 * @param {import("./store.js").Store} store
 * @param {import("./exchanges.js").Exchange} exchange
 * @param {import("./types.js").ClusterEvent[]} events Those of its events that are shown.
 * @param {string[]} names The node of each lane.
 * @returns {Scene}
 */
export function buildExchangeScene({ replay, journal }, exchange, events, names) {
  const [first = exchange.origin, last = first] = [events[0], events.at(-1)];
  const builder = new SceneBuilder(names, first.at, first.n, last.n + 1);
  const { scene } = builder;
  const content = entryLabel(replay.tree.entries.get(exchange.entry.h), ENTRY_CHARS);
  builder.entry = { index: exchange.entry.i, content };
  exchange.before ??= replay.at(first.n, journal, 1).copy();
  builder.begin(exchange.before, -Infinity);
  for (const event of events) builder.addEvent(event, false, true);
  builder.finish(last.at, Infinity);
  for (const arrow of builder.sent.values()) {
    scene.arrows.push({ ...arrow, label: `${arrow.label} ${arrow.reply ? "…" : "· not arrived"}` });
  }
  return scene;
}

/** Fills a Scene from the model at the start of the interval and the events that follow. */
class SceneBuilder {
  /**
   * @param {string[]} names
   * @param {number} from
   * @param {number} first
   * @param {number} last
   */
  constructor(names, from, first, last) {
    /** @type {Scene} */
    this.scene = { arrows: [], bars: [], dots: [], first, last, hiddenHeartbeats: 0 };
    this.lanes = new Map(names.map((name, i) => [name, i]));
    this.from = from;
    /** @type {Map<string, Arrow>} */
    this.sent = new Map();
    /** @type {Map<number, Bar>} */
    this.bars = new Map();
    /** The entry of an exchange; null for an interval. */
    this.entry = /** @type {{index: number, content: string}|null} */ (null);
  }

  /**
   * @param {import("./model.js").ClusterModel} model
   * @param {number} first
   */
  begin(model, first) {
    for (const [name, lane] of this.lanes) {
      const node = model.nodes.get(name);
      if (node) this.#startBar(lane, this.from, first, node.term, node.role);
    }
  }

  /**
   * @param {number} lane
   * @param {number} at
   * @param {number} n
   * @param {number} term
   * @param {string} role
   */
  #startBar(lane, at, n, term, role) {
    const open = this.bars.get(lane);
    if (open && open.term === term && open.role === role) return;
    if (open) {
      Object.assign(open, { to: at, toN: n });
      this.scene.bars.push(open);
    }
    this.bars.set(lane, { lane, from: at, to: at, fromN: n, toN: n, term, role });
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
    if (lane === undefined) return;
    const bar = this.bars.get(lane);
    let role = bar?.role ?? "unknown";
    if (type === "node.start" || (event.term ?? 0) > (bar?.term ?? Infinity)) role = "follower";
    if (type === "role.change") role = String(d["to"]);
    this.#startBar(lane, event.at, event.n, Math.max(event.term ?? 0, bar?.term ?? 0), role);
    const label = (this.entry && detailOf(type, d)) ?? labelOf(event, type, d);
    if (label === null) return;
    this.scene.dots.push({
      lane,
      at: event.at,
      n: event.n,
      label: label.slice(0, 40),
      bad: BAD_DOTS.includes(type),
      elected: type === "role.change" && role === "leader",
    });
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
      this.sent.set(id, {
        sent: event.n,
        end: -1,
        sentAt: event.at,
        endAt: event.at,
        from,
        to,
        kind: String(d["kind"]),
        lost: false,
        reply: isReply(String(d["kind"])),
        routine,
        label: routine ? "" : sanitize(messageLabel(d, this.entry), 40),
      });
      return;
    }
    const arrow = this.sent.get(id);
    if (!arrow) return;
    this.sent.delete(id);
    Object.assign(arrow, { end: event.n, endAt: event.at, lost: type === "msg.drop" });
    if (arrow.lost && !arrow.routine) arrow.label += " lost";
    const took = arrow.endAt - arrow.sentAt;
    if (took >= SLOW_US && !arrow.routine && !arrow.lost) {
      arrow.label += ` · ${formatDuration(took)}`;
    }
    const seen = inside || (arrow.sent >= this.scene.first && arrow.sent < this.scene.last);
    if (seen && this.scene.arrows.length < ARROWS_MAX) this.scene.arrows.push(arrow);
  }

  /**
   * Ends the bars that are still open.
   * @param {number} to
   * @param {number} last
   */
  finish(to, last) {
    for (const bar of this.bars.values()) this.scene.bars.push({ ...bar, to, toN: last });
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
    case "role.change":
      return d["to"] === "follower" ? "" : `${d["to"]} T${event.term}`;
    case "vote":
      return d["granted"] && !d["pre"] ? "" : null;
    case "commit":
      return d["by"] === "quorum" ? "" : null;
    case "log.truncate":
      return `truncates ${indexRange(d["from"], d["old_last"])}`;
    case "node.stop":
      return "stops";
    case "node.start":
      return "starts";
    case "check.violation":
      return "violation";
    case "client.req":
      return "";
    default:
      return null;
  }
}

/**
 * Returns the label of a dot for which only an exchange has room, or null.
 * @param {string} type
 * @param {Record<string, any>} d
 */
function detailOf(type, d) {
  switch (type) {
    case "log.append": {
      const count = d["entries_n"] ?? d["entries"]?.length;
      return `appends ${indexRange(d["first"], d["first"] + count - 1)}`;
    }
    case "commit":
      return d["by"] === "quorum" ? `quorum: commits ${d["to"]}` : "";
    case "role.change":
      return d["from"] === "leader" ? "steps down" : null;
    case "snap.install":
      return "installs snapshot";
    default:
      return null;
  }
}

/**
 * @param {number} first
 * @param {number} last
 */
function indexRange(first, last) {
  return last > first ? `${first}–${last}` : `${first}`;
}

/**
 * @param {Record<string, any>} d The fields of the message.
 * @param {SceneBuilder["entry"]} entry
 */
function messageLabel(d, entry) {
  switch (d["kind"]) {
    case "AppendEntries": {
      const [first, last] = [d["prev_index"] + 1, d["prev_index"] + d["n"]];
      if (!d["n"]) return entry?.index ? `commit ${d["commit"]}` : "heartbeat";
      const content = first === last && first === entry?.index && entry?.content;
      return `Append ${content || indexRange(first, last)}`;
    }
    case "AppendEntriesReply":
      return d["ok"] ? "ok" : "rejected";
    case "PreVoteReply":
    case "RequestVoteReply":
      return d["granted"] ? "yes" : "no";
    default:
      return String(d["kind"]);
  }
}

/**
 * Places the events of an exchange by cause and effect, so that a message of 0.1 ms is as legible
 * as one of 10 s. Each node's events keep their order, and so do events with a pause between them.
 * @param {import("./types.js").ClusterEvent[]} events
 * @returns The position of each ordinal, the highest position, and the events after the pauses.
 */
export function placeByCause(events) {
  /** @type {Map<number, number>} */
  const positions = new Map();
  /** The position of each node's last event, and of each message's departure. */
  const [nodes, departures] = [new Map(), new Map()];
  const afterPauses = events
    .filter(({ type }) => type !== "msg.drop")
    .filter(({ at }, i, all) => at - (all[i - 1]?.at ?? at) >= SLOW_US);
  let [floor, length] = [0, 0];
  for (const event of events) {
    const { n, node, type, d = {} } = event;
    if (afterPauses.includes(event)) floor = length + STEP.pause;
    const previous = nodes.get(node) ?? 0;
    const arrival = departures.get(d["id"]) + 1;
    let position = Math.max(previous + STEP.dot, floor);
    if (type === "msg.send") {
      position = Math.max(previous + STEP.send, floor);
      departures.set(d["id"], position);
    }
    if (type === "msg.recv") position = Math.max(previous + STEP.receipt, floor, arrival);
    if (type === "msg.drop") position = arrival;
    else nodes.set(node, position);
    positions.set(n, position);
    length = Math.max(length, type === "msg.send" ? position + 1 : position);
  }
  return { positions, length, afterPauses };
}
