// The whole events of what was looked at or arrived last; older ones are fetched again.

/** At this many, the older half of those that were not used since is forgotten. */
const PAYLOADS_MAX = 20_000;
/** As many as one request to /api/events may ask for. */
export const FETCH_MAX = 5000;
const UNAVAILABLE_MAX = 5000;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/** Two generations instead of a list by age: nothing is ever moved or deleted one by one. */
export class PayloadCache {
  /** @param {number} [limit] */
  constructor(limit = PAYLOADS_MAX) {
    this.limit = limit;
    /** @type {Map<number, ClusterEvent>} */
    this.recent = new Map();
    /** @type {Map<number, ClusterEvent>} */
    this.older = new Map();
    /** @type {Set<number>} ordinals that vizor did not have when they were asked for */
    this.unavailable = new Set();
  }

  /** @param {number} n */
  markUnavailable(n) {
    if (this.unavailable.size >= UNAVAILABLE_MAX) this.unavailable.clear();
    this.unavailable.add(n);
  }

  /** @param {number} n */
  isUnavailable(n) {
    return this.unavailable.has(n);
  }

  /** @param {ClusterEvent} event */
  put(event) {
    this.recent.set(event.n, event);
    if (this.recent.size < this.limit / 2) return;
    this.older = this.recent;
    this.recent = new Map();
  }

  /** @param {number} n */
  get(n) {
    const event = this.recent.get(n) ?? this.older.get(n);
    if (event && !this.recent.has(n)) this.put(event);
    return event;
  }

  /**
   * Looks without keeping it young: for walks over many.
   * @param {number} n
   */
  peek(n) {
    return this.recent.get(n) ?? this.older.get(n);
  }

  clear() {
    this.unavailable.clear();
    this.recent = new Map();
    this.older = new Map();
  }
}

/**
 * A record that was opened from a file: its events, by ordinal.
 * @type {{local: ClusterEvent[]|null}}
 */
export const source = { local: null };

/**
 * What vizor answers. Rejects with a sentence when it does not. Addresses are relative, because the
 * page may be below a path of a proxy.
 * @param {string} path below api/
 */
export async function fetchJson(path) {
  return (await fetchOk(`api/${path}`, { cache: "no-store" })).json();
}

/**
 * @param {string} path
 * @param {RequestInit} [options]
 */
export async function fetchOk(path, options) {
  const response = await fetch(path, options);
  if (!response.ok) throw new Error(`vizor returned HTTP ${response.status} for ${path}`);
  return response;
}

/**
 * The record's events from an ordinal on.
 * @param {number} from
 * @param {number} count
 * @returns {Promise<ClusterEvent[]>}
 */
export async function fetchEvents(from, count) {
  if (source.local) return source.local.filter(({ n }) => n >= from && n < from + count);
  return fetchJson(`events?from=${Math.max(from, 0)}&n=${Math.min(count, FETCH_MAX)}`);
}
