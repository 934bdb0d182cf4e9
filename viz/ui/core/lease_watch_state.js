// Tracks lease keep-alives and watch notifications, which do not appear in the Raft log. Records
// are keyed by ordinal, because a replay can apply the same event many times.

import { asNumber, asString } from "./schema.js";

/** The limit per map. Beyond it, the record that was added first is evicted. */
const RECORDS_MAX = 5000;

/** @typedef {{key: string, rev: number}} WatchEvent */

export class LeaseWatchState {
  constructor() {
    /** @type {Map<number, {at: number, lease: number}>} */
    this.keepAlives = new Map();
    /** @type {Map<number, {at: number, node: string, events: WatchEvent[]}>} */
    this.deliveries = new Map();
  }

  /** @param {import("./types.js").ClusterEvent} event */
  apply({ n, at, node, type, d = {} }) {
    if (type === "client.req" && d["kind"] === "keepalive") {
      putBounded(this.keepAlives, n, { at, lease: asNumber(d["lease"]) });
    } else if (type === "client.resp" && Array.isArray(d["watch_events"])) {
      const events = d["watch_events"].map((item) =>
        ({ key: asString(item?.key), rev: asNumber(item?.rev) }));
      putBounded(this.deliveries, n, { at, node: String(node), events });
    }
  }

  /**
   * Returns the time of the lease's last keep-alive before ordinal `end`.
   * @param {number} lease
   * @param {number} end
   * @returns µs, or 0 if none is known.
   */
  lastKeepAlive(lease, end) {
    let last = 0;
    for (const [n, keepAlive] of this.keepAlives) {
      if (n < end && keepAlive.lease === lease) last = Math.max(last, keepAlive.at);
    }
    return last;
  }

  /**
   * Returns the node of each watch notification about revision `rev` of `key` before ordinal `end`.
   * @param {string} key
   * @param {number} rev
   * @param {number} end
   */
  notifyingNodes(key, rev, end) {
    return [...this.deliveries].filter(([n, { events }]) =>
      n < end && events.some((item) => item.key === key && item.rev === rev))
      .map(([, item]) => item.node);
  }
}

/**
 * @template T
 * @param {Map<number, T>} map
 * @param {number} n
 * @param {T} value
 */
function putBounded(map, n, value) {
  map.set(n, value);
  if (map.size > RECORDS_MAX) map.delete(map.keys().next().value ?? 0);
}
