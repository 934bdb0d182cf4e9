// What is told of keys besides the log: signs of life of those who hold leases, and what those who
// watch were told. By the event that tells it, as one event is taken many times.

import { asNumber, asString } from "./schema.js";

/** Of more, those that came first are forgotten. */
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
   * The last sign of life of a lease's holder before the event `end`.
   * @param {number} lease
   * @param {number} end
   * @returns µs; 0 when none was told of
   */
  lastKeepAlive(lease, end) {
    let last = 0;
    for (const [n, keepAlive] of this.keepAlives) {
      if (n < end && keepAlive.lease === lease) last = Math.max(last, keepAlive.at);
    }
    return last;
  }

  /**
   * Who was told of a revision of a key: the nodes that somebody watched it at.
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
