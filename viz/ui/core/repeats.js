// What a node tells again and again takes one row of the table: heartbeats that reach nobody, the
// same entries sent to a member that is down. Notable events always have a row of their own.

import { VIOLATION, FAULT, notableFlags, asString } from "./schema.js";

/** A row stands for as long at most: what still goes on is also said at the end of the table. */
const GROUP_SPAN_US = 10_000_000;
/** Of so many kinds the first row is known; then the older half is forgotten. */
const GROUPS_MAX = 1024;
const NAMES_MAX = 16;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/** Events of one kind; the first one has the row. */
export class RepeatGroup {
  /** @param {ClusterEvent} event the first */
  constructor({ n, at }) {
    this.n = n;
    this.at = at;
    this.count = 0;
    /** Lost messages: whose, to whom, and whether all of them were heartbeats. */
    this.from = "";
    /** @type {string[]} */
    this.to = [];
    this.allHeartbeats = true;
  }

  /**
   * @param {ClusterEvent} event
   * @param {boolean} isHeartbeat it is about a heartbeat
   */
  add({ type, node, d = {} }, isHeartbeat) {
    this.count += 1;
    if (type !== "msg.drop") return;
    this.from = asString(d["from"]) || String(node);
    this.allHeartbeats &&= isHeartbeat;
    const to = asString(d["to"]);
    if (!this.to.includes(to) && this.to.length < NAMES_MAX) this.to.push(to);
  }

  /**
   * "10 heartbeats from node2 reach no peer"
   * @param {string} text what the first one says
   * @param {number} others how many nodes there are besides the sender
   */
  describe(text, others) {
    if (this.from === "") return `${this.count} × ${withoutTime(text)}`;
    const subject =
      `${this.count} ${this.allHeartbeats ? "heartbeats from" : "messages from"} ${this.from}`;
    return this.to.length >= Math.max(others, 1) ? `${subject} reach no peer`
      : `${subject} do not reach ${this.to.join(", ")}`;
  }
}

/** Timers tell how long they ran, which is never the same. @param {string} text */
function withoutTime(text) {
  return text.replace(/ timer fires after .*/, " timer fires");
}

/** @param {ClusterEvent} event */
function groupKey({ type, node, text = "", d = {} }) {
  if (type === "msg.drop") return `${node} loses of ${d["from"]}: ${d["why"]}`;
  return `${node} ${type === "timer.fire" ? withoutTime(text) : text}`;
}

export class RepeatGrouper {
  constructor() {
    /** @type {Map<string, RepeatGroup>} */
    this.recent = new Map();
    /** @type {Map<string, RepeatGroup>} */
    this.older = new Map();
  }

  /** What comes from now on gets rows of its own. */
  reset() {
    this.recent = new Map();
    this.older = new Map();
  }

  /**
   * The row of an event: one that is there, or its own. Null where it must not share one.
   * @param {ClusterEvent} event
   */
  groupOf(event) {
    const flags = notableFlags(event);
    // Before and after who leads or what is broken has changed, the same means something else.
    if (flags & (FAULT | VIOLATION) || event.type === "role.change") this.reset();
    if (flags !== 0 || event.inferred) return null;
    const key = groupKey(event);
    const existing = this.recent.get(key) ?? this.older.get(key);
    if (existing && event.at - existing.at < GROUP_SPAN_US) return existing;
    const group = new RepeatGroup(event);
    this.recent.set(key, group);
    if (this.recent.size >= GROUPS_MAX / 2) [this.older, this.recent] = [this.recent, new Map()];
    return group;
  }
}
