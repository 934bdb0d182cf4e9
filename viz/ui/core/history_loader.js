// Fetches the events that precede the stream, one request at a time, when a view needs them.

import { ordinalAt } from "./histogram.js";
import { ROWS_MAX } from "./journal.js";
import { PRESENT } from "./schema.js";
import { FETCH_MAX, fetchEvents, fetchJson } from "./source.js";

/** The number of events to load initially, if vizor has that many. */
const FIRST_LOAD = 2000;
/** The number of events to fetch at once around a position in the past. */
const CONTEXT_EVENTS = 1000;
const HISTOGRAM_BINS = 1000;
/** After a failed request, automatic loading waits this long. */
const LOAD_RETRY_MS = 3000;

export class HistoryLoader {
  /** @param {import("./store.js").Store} store Receives the events. */
  constructor(store) {
    this.store = store;
    this.loading = false;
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
    if (from < to) await this.#load(from, to);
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
    const { store } = this;
    if (store.journal.has(n)) return;
    const from = Math.max(n - CONTEXT_EVENTS, store.serverFirst);
    await this.#load(from, Math.max(Math.min(n + CONTEXT_EVENTS, store.position), from));
  }

  /**
   * Loads the events around a time, unless they are already loaded.
   * @param {number} at µs
   */
  async loadAroundTime(at) {
    const { store } = this;
    const { journal } = store;
    const before = journal.nearest(journal.atTime(at) + 1, -1, PRESENT);
    const isLoaded =
      before >= 0 &&
      journal.timeAt(before) <= at &&
      (before + 1 >= journal.end || journal.has(before + 1));
    if (isLoaded || store.phase.name !== "live") return;
    try {
      const histogram = await fetchJson(`histogram?all&bins=${HISTOGRAM_BINS}`);
      await this.loadAround(ordinalAt(histogram, at, journal.end));
    } catch (error) {
      store.notice = /** @type {Error} */ (error).message;
    }
  }

  /**
   * Adds the events in [from, to) to the journal. Does nothing if another load is in progress.
   * @param {number} from
   * @param {number} to
   */
  async #load(from, to) {
    const { store } = this;
    if (this.loading) return;
    this.loading = true;
    store.onChange(true);
    const run = store.run;
    try {
      const events = await fetchEvents(from, to - from);
      if (run !== store.run) return;
      const inRange = events.filter((event) => event.n >= from && event.n < to);
      if (inRange.length === 0 && to <= this.earliest) {
        store.serverFirst = Math.max(store.serverFirst, to);
      }
      store.addHistory(inRange, from);
    } catch (error) {
      store.notice = /** @type {Error} */ (error).message;
      this.retryAt = Date.now() + LOAD_RETRY_MS;
    } finally {
      this.loading = false;
      store.onChange(true);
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
      store.changed();
    } catch {
      // The data remains unknown. The banner reports a lost connection.
    }
  }
}
