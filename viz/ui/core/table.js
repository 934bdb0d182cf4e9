// The data behind the events table: the rows that match a search, and the virtual scroll position.

import { countBelow, ROWS_MAX } from "./journal.js";
import { FOLD } from "./schema.js";
import { confine, searchPart } from "./search.js";
import { clamp } from "./time.js";

const ROW_HEIGHT = 22;
/** After a failed request, the search waits this long. */
const RETRY_MS = 3000;

/** @typedef {import("./journal.js").Journal} Journal */
/** @typedef {import("./journal.js").Row} Row */
/** @typedef {import("./search.js").Range} Range */
/** @typedef {Range & {n: number}} Gap Events that are neither loaded nor searched. */

/**
 * Returns the ranges of the ordinals that are in both lists.
 * @param {Range[]} a
 * @param {Range[]} b
 */
function intersect(a, b) {
  return a
    .flatMap((x) => b.map((y) => ({ from: Math.max(x.from, y.from), to: Math.min(x.to, y.to) })))
    .filter(({ from, to }) => from < to);
}

/**
 * @param {Range[]} ranges
 * @param {Range} range
 */
function subtract(ranges, { from, to }) {
  return intersect(ranges, [
    { from: 0, to: from },
    { from: to, to: Infinity },
  ]);
}

/**
 * The rows of the table: all events that match a filter, except for those in its gaps, each of
 * which has one row. A gap shrinks when the journal loads its events, or when vizor is searched.
 */
export class Rows {
  /** In ascending order. @type {(Row|Gap)[]} */
  list = [];
  /** @type {Range[]} */
  gaps = [];
  /** Why the last request failed, or "". */
  error = "";
  /** One past the last ordinal that has been considered. */
  #end = 0;
  /** The row that is shown only because it is selected. @type {Row|null} */
  #pinned = null;
  /** No request may start before this time in ms. It is infinite while one is running. */
  #waitUntil = 0;
  #isConfined = false;

  /** @param {import("./filter.js").Filter} filter */
  constructor(filter) {
    this.filter = filter;
    /** False if the table lists the journal, with or without its heartbeats. */
    this.isSearch = filter.terms.length > 0;
  }

  /** The number of rows that are events. */
  get matches() {
    return this.list.length - this.gaps.length;
  }

  get isFull() {
    return this.list.length >= ROWS_MAX;
  }

  /**
   * Returns the number of rows with an ordinal below `n`, which is also the row index of `n`.
   * @param {number} n
   */
  countBelow(n) {
    return countBelow(this.list, n);
  }

  /**
   * Adds the matches among the events that the journal has gained.
   * @param {Journal} journal
   * @param {Range} earlier The events that precede the journal. Only a search lists their gap.
   */
  update(journal, earlier = { from: 0, to: 0 }) {
    const { rows } = journal;
    const open = [...this.gaps, { from: this.#end, to: Infinity }];
    const gained = open.flatMap(({ from, to }) =>
      rows.slice(countBelow(rows, from), countBelow(rows, to)),
    );
    const unloaded = [...(this.isSearch ? [earlier] : []), ...journal.folds.values()];
    const matches = gained.filter((row) => row.flags !== FOLD && this.filter.shows(row));
    this.#add(matches, intersect(open, unloaded));
    this.#end = Math.max(journal.end, earlier.to);
  }

  /**
   * @param {Row[]} rows
   * @param {Range[]} gaps The gaps that remain.
   */
  #add(rows, gaps) {
    for (const row of rows) this.list.push(row);
    if (JSON.stringify(gaps) === JSON.stringify(this.gaps)) return;
    this.gaps = gaps;
    const events = this.list.filter((row) => "event" in row);
    const gapRows = gaps.map((gap) => ({ ...gap, n: gap.from }));
    this.list = [...events, ...gapRows].sort((a, b) => a.n - b.n);
  }

  /**
   * Shows the selected event even if it is a hidden heartbeat.
   * @param {Row|null} row
   */
  pin(row) {
    if (row === this.#pinned) return;
    if (this.#pinned) this.list.splice(this.countBelow(this.#pinned.n), 1);
    this.#pinned = null;
    if (!row || this.list[this.countBelow(row.n)]?.n === row.n || !this.filter.matches(row)) return;
    this.#pinned = row;
    this.list.splice(this.countBelow(row.n), 0, row);
  }

  /**
   * Searches a part of a gap in vizor. Returns false, and does nothing, if it is not ready to.
   * @param {Range} gap
   * @param {1|-1} step 1 to begin with the oldest events.
   */
  async search(gap, step) {
    if (Date.now() < this.#waitUntil || this.isFull) return false;
    this.#waitUntil = Infinity;
    try {
      if (this.#isConfined) await this.#searchPart(gap, step);
      else await this.#confine();
      [this.error, this.#waitUntil] = ["", 0];
    } catch (error) {
      this.error = /** @type {Error} */ (error).message;
      this.#waitUntil = Date.now() + RETRY_MS;
    }
    return true;
  }

  /**
   * @param {Range} gap
   * @param {1|-1} step
   */
  async #searchPart(gap, step) {
    const { part, rows } = await searchPart(this.filter, gap, step);
    if (part.from >= part.to) throw new Error("vizor no longer has these events");
    // The journal may have gained some of the events in the meantime.
    const open = intersect(this.gaps, [part]);
    const isNew = (/** @type {Row} */ { n }) => open.some(({ from, to }) => from <= n && n < to);
    this.#add(rows.filter(isNew), subtract(this.gaps, part));
  }

  async #confine() {
    const log = { from: Math.min(...this.gaps.map(({ from }) => from)), to: this.#end };
    const excluded = (await confine(this.filter, log)).reduce(subtract, [log]);
    this.#add([], excluded.reduce(subtract, this.gaps));
    this.#isConfined = true;
  }
}

/** The scroll position of a table that has elements only for its visible rows. */
export class VirtualScroll {
  constructor() {
    this.rows = 0;
    this.rowPx = ROW_HEIGHT;
    /** The row whose details are expanded, or -1. The details add `openHeight` pixels below it. */
    this.openRow = -1;
    this.openHeight = 0;
    this.heightPx = 0;
    /**
     * The offset of the viewport in the full table, in pixels. The scroller's position follows it.
     */
    this.y = 0;
  }

  get total() {
    return this.rows * this.rowPx + this.openHeight;
  }

  get yMax() {
    return Math.max(this.total - this.heightPx, 0);
  }

  /** The number of rows by which PageUp and PageDown move. */
  get pageRows() {
    return Math.max(Math.floor(this.heightPx / this.rowPx) - 1, 1);
  }

  /** @param {number} y */
  moveTo(y) {
    this.y = clamp(y, 0, this.yMax);
  }

  /** @param {number} row */
  yOf(row) {
    return row * this.rowPx + (this.openRow >= 0 && row > this.openRow ? this.openHeight : 0);
  }

  /** The first row that is at least partly visible. */
  get firstRow() {
    const openEnd = this.yOf(this.openRow) + this.rowPx + this.openHeight;
    if (this.openRow < 0 || this.y < this.yOf(this.openRow) + this.rowPx) {
      return Math.floor(this.y / this.rowPx);
    }
    if (this.y < openEnd) return this.openRow;
    return Math.floor((this.y - this.openHeight) / this.rowPx);
  }

  /**
   * Scrolls as little as necessary to show the row and its expanded details.
   * @param {number} row
   */
  reveal(row) {
    const top = this.yOf(row);
    const height = this.rowPx + (row === this.openRow ? this.openHeight : 0);
    if (top < this.y) this.moveTo(top);
    else if (top + height > this.y + this.heightPx) {
      this.moveTo(Math.min(top, top + height - this.heightPx));
    }
  }
}
