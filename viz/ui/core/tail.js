// Tracks the terms of the last committed entries, for the links in the home view. This
// is a small substitute for the Store, which the home view does not load.

/** The number of entries in the log thumbnail. */
export const COLUMNS = 8;
const TERMS_MAX = 64;
/** vizor scans a limited range per request. This limits the number of requests of one search. */
const REQUESTS_MAX = 4;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./types.js").ClusterState} ClusterState */

export class LogTail {
  constructor() {
    /** The term of each known committed entry, by index. @type {Map<number, number>} */
    this.terms = new Map();
    /** The time of the last commit in µs, or 0 if unknown. */
    this.at = 0;
    /** The ordinal before which backfill() searches, or 0 if no search is needed. */
    this.before = 0;
  }

  /** @param {ClusterEvent[]} events */
  addEvents(events) {
    for (const { type, d, at } of events) {
      const [index, term] = [Number(d?.["to"]), Number(d?.["t"])];
      if (type !== "commit" || !(index > 0) || !(term > 0)) continue;
      this.terms.set(index, term);
      this.at = Math.max(this.at, at);
      if (this.terms.size > TERMS_MAX) this.terms.delete(Math.min(...this.terms.keys()));
    }
  }

  /**
   * Fetches the last commits if the stream has delivered none, as in an idle cluster.
   * Searches at most once per connection.
   * @param {(path: string) => Promise<any>} request
   */
  async backfill(request) {
    const { before } = this;
    this.before = 0;
    const found = before > 0 && this.terms.size === 0 ? await findCommits(request, before) : [];
    const events = await Promise.all(found.map((n) => request(`events?from=${n}&n=1`)));
    this.addEvents(events.flat().sort((a, b) => a.n - b.n));
  }

  /**
   * Returns an entry's term, or 0 if unknown. Terms never decrease along a log, so an entry between
   * two entries of one term has that term.
   * @param {number} index
   */
  #termAt(index) {
    const indexes = [...this.terms.keys()];
    const before = this.terms.get(Math.max(...indexes.filter((known) => known <= index)));
    const after = this.terms.get(Math.min(...indexes.filter((known) => known >= index)));
    return before === after ? before ?? 0 : 0;
  }

  /**
   * Returns the terms of the last COLUMNS committed entries on each node, with 0 for missing
   * entries.
   * @param {ClusterState|null} state
   * @returns {number[][]} Empty if any of the terms is unknown.
   */
  rows(state) {
    const nodes = Object.values(state?.nodes ?? {});
    const last = Math.max(0, ...nodes.map((node) => node.commit));
    const first = Math.max(last - COLUMNS + 1, 1);
    const terms = Array.from({ length: last - first + 1 }, (_, i) => this.#termAt(first + i));
    if (last === 0 || terms.includes(0)) return [];
    return nodes.map((node) => terms.map((term, i) => (first + i <= node.last ? term : 0)));
  }
}

/**
 * Returns the ordinals of the newest commit events.
 * @param {(path: string) => Promise<any>} request
 * @param {number} before
 * @returns {Promise<number[]>}
 */
async function findCommits(request, before) {
  let at = before;
  for (let requests = 0; requests < REQUESTS_MAX; requests += 1) {
    const found = await request(`search?n=${COLUMNS}&before=${at}&type=commit&q=type`);
    if (found.numbers.length > 0) return found.numbers;
    if (found.next === at || found.next === found.first) break;
    at = found.next;
  }
  return [];
}
