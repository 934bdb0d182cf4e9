// Groups repeated events into one table row, such as dropped heartbeats or retransmissions to a
// member that is down. Notable events are never grouped.

import { asString, FAULT, notableFlags, VIOLATION } from "./schema.js";

/**
 * The maximum time span of a group, so that an ongoing problem reappears at the end of the table.
 */
const GROUP_SPAN_US = 10_000_000;
/** The number of groups that are tracked. When it is reached, the older half is evicted. */
const GROUPS_MAX = 1024;
const NAMES_MAX = 16;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/** A group of similar events, displayed in the row of the first one. */
export class RepeatGroup {
  /** @param {ClusterEvent} event The first event of the group. */
  constructor({ n, at, type, d = {} }) {
    this.n = n;
    this.at = at;
    this.count = 0;
    /** For timers: the name. Their text is not shown, because its elapsed time varies. */
    this.timer = type === "timer.fire" ? asString(d["timer"]) : "";
    /** For dropped messages: the sender, the recipients, and whether all were heartbeats. */
    this.from = "";
    /** @type {string[]} */
    this.to = [];
    this.allHeartbeats = true;
  }

  /**
   * @param {ClusterEvent} event
   * @param {boolean} isHeartbeat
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
   * Returns the row's text, such as "10 heartbeats from node2 reach no peer".
   * @param {string} text The text of the first event.
   * @param {number} others The number of nodes other than the sender.
   */
  describe(text, others) {
    if (this.timer !== "") return `${this.count} × ${this.timer} timer fires`;
    if (this.from === "") return `${this.count} × ${text}`;
    const kind = this.allHeartbeats ? "heartbeats" : "messages";
    const subject = `${this.count} ${kind} from ${this.from}`;
    return this.to.length >= Math.max(others, 1)
      ? `${subject} reach no peer`
      : `${subject} do not reach ${this.to.join(", ")}`;
  }
}

/**
 * Returns a string that is equal for events that belong in the same group.
 * @param {ClusterEvent} event
 */
function groupKey({ type, node, seq, text = "", d = {} }) {
  // The text of another program's log line omits its nested fields.
  if (type === "log" && seq === undefined) return `${node} ${text} ${JSON.stringify(d)}`;
  if (type === "msg.drop") return `${node} loses of ${d["from"]}: ${d["why"]}`;
  if (type === "timer.fire") return `${node} timer ${d["timer"]}`;
  return `${node} ${text}`;
}

export class RepeatGrouper {
  constructor() {
    /** @type {Map<string, RepeatGroup>} */
    this.recent = new Map();
    /** @type {Map<string, RepeatGroup>} */
    this.older = new Map();
  }

  /** Closes all groups, so that later events start new rows. */
  reset() {
    this.recent = new Map();
    this.older = new Map();
  }

  /**
   * Returns an existing or new group for the event, or null if the event must not be grouped.
   * @param {ClusterEvent} event
   */
  groupOf(event) {
    const flags = notableFlags(event);
    // After a role change, fault or violation, an identical event has a different meaning.
    if (flags & (FAULT | VIOLATION) || event.type === "role.change") this.reset();
    if (flags !== 0) return null;
    const key = groupKey(event);
    const existing = this.recent.get(key) ?? this.older.get(key);
    if (existing && event.at - existing.at < GROUP_SPAN_US) return existing;
    const group = new RepeatGroup(event);
    this.recent.set(key, group);
    if (this.recent.size >= GROUPS_MAX / 2) [this.older, this.recent] = [this.recent, new Map()];
    return group;
  }
}
