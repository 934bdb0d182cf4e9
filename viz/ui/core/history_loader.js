// Fetches the events that precede the stream, one request at a time, when a view needs them.

import { findEvent, idOf } from "./causes.js";
import { ROWS_MAX } from "./journal.js";
import { page } from "./page.js";
import { PRESENT } from "./schema.js";
import { findNewest } from "./search.js";
import { FETCH_MAX, fetchEvents, fetchKeyframes } from "./source.js";

/** The number of events to load initially, if vizor has that many. */
const FIRST_LOAD = 2000;
/** The number of events to fetch on each side of a position in the past. */
const CONTEXT_EVENTS = 1000;
/** vizor saves the cluster state before each event whose ordinal is a multiple of this. */
const KEYFRAME_EVERY = 1024;
/** After a failed request, automatic loading waits this long. */
const LOAD_RETRY_MS = 3000;

export class HistoryLoader {
  /** Resolves when the current request has finished. @type {Promise<void>|null} */
  #request = null;

  /** @param {import("./store.js").Store} store Receives the events. */
  constructor(store) {
    this.store = store;
    /** No view may load automatically before this time, in ms. */
    this.retryAt = 0;
    /** Identifies the prefetch() calls that were already made. @type {Set<string>} */
    this.prefetched = new Set();
    /** The time of vizor's oldest event in µs, once it is known. @type {number|null} */
    this.firstEventAt = null;
  }

  /** @param {number} expected The number of events that the stream will deliver anyway. */
  loadFirst(expected) {
    const { store } = this;
    const missing = FIRST_LOAD - store.journal.count - expected;
    if (missing > 0 && store.journal.folds.size === 0) void this.loadEarlier(missing);
    // A failure only shortens the time axis.
    fetchEvents(store.serverFirst, 1).then(
      ([first]) => (this.firstEventAt = first?.at ?? null),
      () => {},
    );
  }

  get loading() {
    return this.#request !== null;
  }

  get hasEarlier() {
    const { store } = this;
    return this.earliest > store.serverFirst;
  }

  /**
   * Returns true if a view may load earlier events automatically: no request is in flight or has
   * just failed, and the journal has capacity left.
   * @param {number} now ms
   */
  mayLoadEarlier(now) {
    const { store } = this;
    return (
      this.hasEarlier &&
      !this.loading &&
      store.phase.name === "live" &&
      now >= this.retryAt &&
      store.journal.count + FETCH_MAX < ROWS_MAX
    );
  }

  /** The lowest loaded ordinal, or the stream position if nothing is loaded. */
  get earliest() {
    const { store } = this;
    return store.journal.end === 0 ? Math.max(store.position, 0) : store.journal.first;
  }

  /** @param {number} [count] At most FETCH_MAX. */
  async loadEarlier(count = FETCH_MAX) {
    const { store } = this;
    const to = this.earliest;
    const from = Math.max(store.serverFirst, to - count);
    await this.#load(from, to);
  }

  /**
   * Loads up to FETCH_MAX events of the fold that starts at `from`.
   * @param {number} from
   */
  async unfold(from) {
    const { store } = this;
    const fold = store.journal.folds.get(from);
    if (fold) await this.#load(from, Math.min(fold.to, from + FETCH_MAX));
  }

  /**
   * Loads the events around ordinal `n`, unless that event is already loaded.
   * @param {number} n
   */
  async loadAround(n) {
    if (!this.store.journal.has(n)) await this.#loadNear(n);
  }

  /**
   * Loads the events around a time, if vizor has them.
   * @param {number} at µs
   */
  async loadAroundTime(at) {
    const { journal, serverFirst, position } = this.store;
    // The time lies in a gap between the loaded events, which a binary search narrows down.
    const next = journal.nearest(journal.atTime(at + 1) - 1, 1, PRESENT);
    let high = next < 0 ? position : next;
    let low = Math.max(journal.nearest(high, -1, PRESENT), serverFirst);
    try {
      while (high - low > CONTEXT_EVENTS / 2) {
        const middle = Math.floor((low + high) / 2);
        const [event] = await fetchEvents(middle, 1);
        if (event?.n === middle && event.at > at) high = middle;
        else low = middle;
      }
    } catch (error) {
      return page.notify(/** @type {Error} */ (error).message);
    }
    await this.#loadNear(low);
  }

  /**
   * Loads the events around the one that a link names, if vizor has it.
   * @param {import("./page.js").EventRef} event
   */
  async loadEvent({ id, n }) {
    const { store } = this;
    if (n >= store.serverFirst) await this.loadAround(n);
    if (findEvent(store.journal, id) >= 0) return;
    // The banner reports a lost connection.
    const found = await fetchOrdinal(id, store.position).catch(() => -1);
    if (found >= 0) await this.loadAround(found);
  }

  /** @param {number} n */
  async #loadNear(n) {
    const { serverFirst, position } = this.store;
    await this.#load(
      Math.max(n - CONTEXT_EVENTS, serverFirst),
      Math.min(n + CONTEXT_EVENTS, position),
    );
  }

  /**
   * Adds the events in [from, to) to the journal, after any request that is in progress.
   * @param {number} from
   * @param {number} to
   */
  async #load(from, to) {
    while (this.#request) await this.#request;
    if (from >= to) return;
    // The cluster is known only at the events that follow a keyframe without a gap.
    const keyframe = Math.max(from - (from % KEYFRAME_EVERY), this.store.serverFirst);
    const start = to - keyframe <= FETCH_MAX ? Math.min(keyframe, from) : from;
    this.#request = this.#fetch(start, to).finally(() => {
      this.#request = null;
      page.changed(true);
    });
    page.changed(true);
    await this.#request;
  }

  /**
   * @param {number} from
   * @param {number} to
   */
  async #fetch(from, to) {
    const { store } = this;
    const { run } = store;
    try {
      const [events, keyframes] = await Promise.all([
        fetchEvents(from, to - from),
        fetchKeyframes(from, to),
      ]);
      if (run !== store.run) return;
      const inRange = events.filter((event) => event.n >= from && event.n < to);
      if (inRange.length === 0 && to <= this.earliest) {
        store.serverFirst = Math.max(store.serverFirst, to);
      }
      store.addHistory(inRange, from);
      for (const { n, state } of keyframes) store.replay.addEarlier(n, state, store.journal);
    } catch (error) {
      page.notify(/** @type {Error} */ (error).message);
      this.retryAt = Date.now() + LOAD_RETRY_MS;
    }
  }

  /**
   * Adds earlier events to the entry tree if only part of the event log is loaded. Runs once for
   * each `kind`, and again if vizor's event log is replaced or trimmed.
   * @param {string} kind
   * @param {(before: number) => Promise<import("./types.js").ClusterEvent[]>} eventsBefore
   */
  async prefetch(kind, eventsBefore) {
    const { store } = this;
    const key = `${kind} ${store.run} ${store.serverFirst}`;
    if (this.prefetched.has(key) || store.phase.name !== "live" || !this.hasEarlier) return;
    this.prefetched.add(key);
    try {
      const events = await eventsBefore(store.position);
      events.forEach((event) => store.replay.tree.apply(event));
      page.changed(true);
    } catch {
      // The data remains unknown. The banner reports a lost connection.
    }
  }
}

/**
 * Searches the event log backward for the event with this ID. Returns its ordinal, or -1.
 * @param {string} id
 * @param {number} end One past the last ordinal.
 */
async function fetchOrdinal(id, end) {
  const number = Number(id.split("/").at(-1));
  const matches = async (/** @type {number} */ n) =>
    (await fetchEvents(n, 1)).some((event) => event.n === n && idOf(event) === id);
  if (await matches(number)) return number; // The event has no sequence number.
  for (let n = end; ;) {
    [n = -1] = await findNewest("", `"seq":${number},`, 1, n);
    if (n < 0 || (await matches(n))) return n;
  }
}
