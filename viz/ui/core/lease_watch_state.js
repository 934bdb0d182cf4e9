// What is told of keys besides the log: signs of life of those who hold leases, and what those who
// watch were told. By the event that tells it, as one event is taken many times.

import { whole, words } from "./schema.js";

/** Of more, those that came first are forgotten. */
const NOTES_MAX = 5000;

/** @typedef {{key: string, rev: number}} Told */

export class KeyNotes {
  constructor() {
    /** @type {Map<number, {at: number, lease: number}>} */
    this.signs = new Map();
    /** @type {Map<number, {at: number, node: string, told: Told[]}>} */
    this.tellings = new Map();
  }

  /** @param {import("./types.js").ClusterEvent} event */
  take({ n, at, node, type, d = {} }) {
    if (type === "client.req" && d["kind"] === "keepalive") {
      keep(this.signs, n, { at, lease: whole(d["lease"]) });
    } else if (type === "client.resp" && Array.isArray(d["watch_events"])) {
      const told = d["watch_events"].map((one) => ({ key: words(one?.key), rev: whole(one?.rev) }));
      keep(this.tellings, n, { at, node: String(node), told });
    }
  }

  /**
   * The last sign of life of a lease's holder before the event `end`.
   * @param {number} lease
   * @param {number} end
   * @returns µs; 0 when none was told of
   */
  lastSign(lease, end) {
    let last = 0;
    for (const [n, sign] of this.signs) {
      if (n < end && sign.lease === lease) last = Math.max(last, sign.at);
    }
    return last;
  }

  /**
   * Who was told of a revision of a key: the nodes that somebody watched it at.
   * @param {string} key
   * @param {number} rev
   * @param {number} end
   */
  toldOf(key, rev, end) {
    return [...this.tellings].filter(([n, { told }]) =>
      n < end && told.some((one) => one.key === key && one.rev === rev)).map(([, one]) => one.node);
  }
}

/**
 * @template T
 * @param {Map<number, T>} map
 * @param {number} n
 * @param {T} value
 */
function keep(map, n, value) {
  map.set(n, value);
  if (map.size > NOTES_MAX) map.delete(map.keys().next().value ?? 0);
}
