// The part of vizor's event log that this tab has loaded. Its size is bounded; the Store fetches
// other events from vizor when the user scrolls, searches or follows a link to them.

import {
  asNumber,
  FOLD,
  GAP,
  kindOf,
  LATE,
  LEVELS,
  notableFlags,
  PRESENT,
  REPEATED,
  ROUTINE,
} from "./schema.js";
import { clamp } from "./time.js";

/** The number of rows beyond which trim() drops events. */
export const ROWS_MAX = 100_000;
/** The size of each of the two ranges that trim() keeps. The slack makes trimming rare. */
const ROWS_KEPT = 40_000;
const TEXT_MAX = 400;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {ReturnType<typeof createRow>} Row */

/**
 * Returns a table row: the event, and its untrusted fields converted to the expected types.
 * @param {ClusterEvent} event
 * @param {number} flags See schema.js.
 */
function createRow(event, flags) {
  const type = String(event.type ?? "");
  return {
    n: event.n,
    event,
    flags,
    type,
    kind: kindOf(type, String(event.mod ?? "")),
    node: String(event.node ?? ""),
    level: LEVELS.find((level) => level === (event.lvl ?? "info")) ?? "trace",
    location: String(event.loc ?? ""),
    term: asNumber(event.term),
    time: Number(event.at),
    text: String(event.text ?? type).slice(0, TEXT_MAX),
  };
}

/**
 * Returns the number of rows with an ordinal below `n`, which is also the position of row `n`.
 * @param {{n: number}[]} rows In ascending order.
 * @param {number} n
 */
export function countBelow(rows, n) {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((rows[middle]?.n ?? 0) < n) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The loaded events by ordinal. There may be gaps, which are marked by folds. */
export class Journal {
  /** @type {Map<number, Row>} */
  #byOrdinal = new Map();
  /** The value of `rows`, or null if it must be sorted again. @type {Row[]|null} */
  #sorted = [];

  constructor() {
    /** The names of the nodes that have reported events. @type {Set<string>} */
    this.nodes = new Set();
    /** @type {Map<number, import("./types.js").Fold>} */
    this.folds = new Map();
    /** The groups of repeated events, by the ordinal of their first event. */
    this.repeated = /** @type {Map<number, import("./repeats.js").RepeatGroup>} */ (new Map());
    /** One past the highest ordinal. */
    this.end = 0;
    this.routine = 0;
  }

  /** All events and folds in ascending order. */
  get rows() {
    this.#sorted ??= [...this.#byOrdinal.values()].sort((a, b) => a.n - b.n);
    return this.#sorted;
  }

  /** The lowest ordinal. */
  get first() {
    return this.rows[0]?.n ?? 0;
  }

  /** The number of loaded events. */
  get count() {
    return this.#byOrdinal.size - this.folds.size;
  }

  /**
   * Returns the row of the event or fold at ordinal `n`, or null.
   * @param {number} n
   */
  row(n) {
    return this.#byOrdinal.get(n) ?? null;
  }

  /**
   * Returns the row flags (schema.js) of ordinal `n`, or 0 if it is not loaded.
   * @param {number} n
   */
  flags(n) {
    return this.row(n)?.flags ?? 0;
  }

  /**
   * Returns true if event `n` is loaded. A fold does not count as an event.
   * @param {number} n
   */
  has(n) {
    return (this.flags(n) & PRESENT) !== 0;
  }

  /**
   * Returns event `n`, or undefined if it is not loaded.
   * @param {number} n
   */
  event(n) {
    return this.has(n) ? this.row(n)?.event : undefined;
  }

  /**
   * Returns the time in µs of the last loaded event at or before `n`, or NaN if there is none.
   * @param {number} n
   */
  timeAt(n) {
    return this.row(this.nearest(n + 1, -1, PRESENT))?.time ?? NaN;
  }

  /**
   * Returns the first ordinal whose time is at least `us`. Uses binary search, which is adequate
   * because vizor orders events almost exactly by time.
   * @param {number} us
   */
  atTime(us) {
    let low = this.first;
    let high = this.end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.timeAt(middle) < us) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Returns the nearest matching event after (step 1) or before (step -1) `n`, or -1.
   * @param {number} n
   * @param {1|-1} step
   * @param {(row: Row) => boolean} matches
   */
  find(n, step, matches) {
    const { rows } = this;
    const start = step > 0 ? countBelow(rows, n + 1) : countBelow(rows, n) - 1;
    for (let i = start; i >= 0 && i < rows.length; i += step) {
      const row = rows[i];
      if (row && row.flags & PRESENT && matches(row)) return row.n;
    }
    return -1;
  }

  /**
   * Like find(), for an event that has any of `flags`.
   * @param {number} n
   * @param {1|-1} step
   * @param {number} flags
   */
  nearest(n, step, flags) {
    return this.find(n, step, (row) => (row.flags & flags) !== 0);
  }

  /**
   * @param {ClusterEvent} event
   * @param {boolean} routine
   * @param {number} [shownAt] The ordinal of the row that represents a repeated event.
   * @returns {boolean} False, without any change, if the event is already loaded.
   */
  put(event, routine, shownAt = event.n) {
    if (this.has(event.n)) return false;
    this.remove(event.n); // A fold may start here.
    const row = createRow(
      event,
      PRESENT |
        (routine ? ROUTINE : 0) |
        (event.late ? LATE : 0) |
        (shownAt === event.n ? 0 : REPEATED) |
        (event.type === "trace.gap" ? GAP : 0) |
        (routine ? 0 : notableFlags(event)),
    );
    this.#add(row, event.n + 1);
    this.nodes.add(row.node);
    if (routine) this.routine += 1;
    return true;
  }

  /**
   * Marks a range of events as not loaded. The fold occupies one row, at its first ordinal.
   * @param {import("./types.js").Fold} fold
   */
  putFold(fold) {
    if (fold.to <= fold.from || this.row(fold.from)) return;
    this.#add(createRow({ n: fold.from, at: NaN, node: "", type: "fold" }, FOLD), fold.to);
    this.folds.set(fold.from, fold);
  }

  /**
   * @param {Row} row
   * @param {number} end One past the last ordinal that the row stands for.
   */
  #add(row, end) {
    this.#byOrdinal.set(row.n, row);
    if (row.n >= this.end) this.#sorted?.push(row);
    else this.#sorted = null;
    this.end = Math.max(this.end, end);
  }

  /**
   * Removes the event or fold at ordinal `n`, if any.
   * @param {number} n
   */
  remove(n) {
    if (this.flags(n) & ROUTINE) this.routine -= 1;
    if (!this.#byOrdinal.delete(n)) return;
    this.folds.delete(n);
    this.repeated.delete(n);
    this.#sorted = null;
  }

  /**
   * If there are more than ROWS_MAX rows, keeps only the newest ones and those around ordinal
   * `focus`. The events between the two ranges become a fold.
   * @param {number} focus
   * @returns {boolean} True if rows were dropped.
   */
  trim(focus) {
    const { rows } = this;
    if (rows.length <= ROWS_MAX) return false;
    const newest = rows.length - ROWS_KEPT;
    const start = clamp(countBelow(rows, focus) - ROWS_KEPT / 2, 0, newest - ROWS_KEPT);
    const end = start + ROWS_KEPT;
    for (const { n } of [...rows.slice(0, start), ...rows.slice(end, newest)]) this.remove(n);
    this.putFold({ from: rows[end]?.n ?? 0, to: rows[newest]?.n ?? 0, counts: {} });
    return true;
  }
}
