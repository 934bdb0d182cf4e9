// What a node tells again and again takes one row of the table: heartbeats that reach nobody, the
// same entries sent to a member that is down. Notable events always have a row of their own.

import { BROKEN, FAULT, notabilityOf, words } from "./schema.js";

/** A row stands for as long at most: what still goes on is also said at the end of the table. */
const LASTS_US = 10_000_000;
/** Of so many kinds the first row is known; then the older half is forgotten. */
const KINDS_MAX = 1024;
const NAMES_MAX = 16;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/** Events of one kind; the first one has the row. */
export class Repeated {
  /** @param {ClusterEvent} event the first */
  constructor({ n, at }) {
    this.n = n;
    this.at = at;
    this.count = 0;
    /** Lost messages: whose, to whom, and whether all of them were heartbeats. */
    this.from = "";
    /** @type {string[]} */
    this.to = [];
    this.beats = true;
  }

  /**
   * @param {ClusterEvent} event
   * @param {boolean} beat it is about a heartbeat
   */
  add({ type, node, d = {} }, beat) {
    this.count += 1;
    if (type !== "msg.drop") return;
    this.from = words(d["from"]) || String(node);
    this.beats &&= beat;
    const to = words(d["to"]);
    if (!this.to.includes(to) && this.to.length < NAMES_MAX) this.to.push(to);
  }

  /**
   * "10 heartbeats from node2 reach no peer"
   * @param {string} text what the first one says
   * @param {number} others how many nodes there are besides the sender
   */
  say(text, others) {
    if (this.from === "") return `${this.count} × ${withoutTime(text)}`;
    const what = `${this.count} ${this.beats ? "heartbeats from" : "messages from"} ${this.from}`;
    return this.to.length >= Math.max(others, 1) ? `${what} reach no peer`
      : `${what} do not reach ${this.to.join(", ")}`;
  }
}

/** Timers tell how long they ran, which is never the same. @param {string} text */
function withoutTime(text) {
  return text.replace(/ timer fires after .*/, " timer fires");
}

/** @param {ClusterEvent} event */
function kindOf({ type, node, text = "", d = {} }) {
  if (type === "msg.drop") return `${node} loses of ${d["from"]}: ${d["why"]}`;
  return `${node} ${type === "timer.fire" ? withoutTime(text) : text}`;
}

export class Repeats {
  constructor() {
    /** @type {Map<string, Repeated>} */
    this.young = new Map();
    /** @type {Map<string, Repeated>} */
    this.old = new Map();
  }

  /** What comes from now on gets rows of its own. */
  end() {
    this.young = new Map();
    this.old = new Map();
  }

  /**
   * The row of an event: one that is there, or its own. Null where it must not share one.
   * @param {ClusterEvent} event
   */
  rowOf(event) {
    const flags = notabilityOf(event);
    // Before and after who leads or what is broken has changed, the same means something else.
    if (flags & (FAULT | BROKEN) || event.type === "role.change") this.end();
    if (flags !== 0 || event.inferred) return null;
    const kind = kindOf(event);
    const known = this.young.get(kind) ?? this.old.get(kind);
    if (known && event.at - known.at < LASTS_US) return known;
    const row = new Repeated(event);
    this.young.set(kind, row);
    if (this.young.size >= KINDS_MAX / 2) [this.old, this.young] = [this.young, new Map()];
    return row;
  }
}
