// Caches the complete events that were received or used recently, and fetches others from vizor.

/** The capacity of the cache. When it is reached, the less recently used half is evicted. */
const PAYLOADS_MAX = 20_000;
/** The maximum number of events that one request to api/events may return. */
export const FETCH_MAX = 5000;
const UNAVAILABLE_MAX = 5000;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/** An approximate LRU cache by ordinal. Two generations avoid moving or deleting single entries. */
export class PayloadCache {
  /** @param {number} [limit] */
  constructor(limit = PAYLOADS_MAX) {
    this.limit = limit;
    /** @type {Map<number, ClusterEvent>} */
    this.recent = new Map();
    /** @type {Map<number, ClusterEvent>} */
    this.older = new Map();
    /** The ordinals that were requested but that vizor did not have. @type {Set<number>} */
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

  /**
   * Returns the cached event, or undefined, and marks it as recently used.
   * @param {number} n
   */
  get(n) {
    const event = this.recent.get(n) ?? this.older.get(n);
    if (event && !this.recent.has(n)) this.put(event);
    return event;
  }

  /**
   * Like get(), but does not mark the event as used. Use this for scans over many events.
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
 * `local` holds the events of an opened file in ordinal order, or null if vizor is the source.
 * @type {{local: ClusterEvent[]|null}}
 */
export const source = { local: null };

/**
 * Returns the parsed response to a GET request. Rejects on network and HTTP errors.
 * @param {string} path Relative to api/.
 */
export async function fetchJson(path) {
  return (await fetchOk(`api/${path}`, { cache: "no-store" })).json();
}

/**
 * Like fetch(), but also rejects if the HTTP status is not 2xx.
 * @param {string} path
 * @param {RequestInit} [options]
 */
export async function fetchOk(path, options) {
  const response = await fetch(path, options);
  if (!response.ok) throw new Error(`vizor returned HTTP ${response.status} for ${path}`);
  return response;
}

/**
 * Returns up to `count` events starting at ordinal `from`, from the opened file or from vizor.
 * @param {number} from
 * @param {number} count
 * @returns {Promise<ClusterEvent[]>}
 */
export async function fetchEvents(from, count) {
  if (source.local) return source.local.filter(({ n }) => n >= from && n < from + count);
  return fetchJson(`events?from=${Math.max(from, 0)}&n=${Math.min(count, FETCH_MAX)}`);
}
