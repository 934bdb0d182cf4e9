// The data behind the events table: the filtered rows and the virtual scroll position.

import { countBelow } from "./journal.js";
import { clamp } from "./time.js";

const ROW_HEIGHT = 22;

/** @typedef {import("./journal.js").Journal} Journal */
/** @typedef {import("./journal.js").Row} Row */

/** The rows that match the filter, in ascending order. */
export class Rows {
  constructor() {
    /** @type {Row[]} */
    this.list = [];
    this.scannedEnd = 0;
  }

  get length() {
    return this.list.length;
  }

  /**
   * Applies the filter to the rows from ordinal `from` on. Earlier rows are kept.
   * @param {Journal} journal
   * @param {(row: Row) => boolean} filter
   */
  refilter({ rows, end }, filter, from = 0) {
    this.list.length = this.countBelow(from);
    for (const row of rows.slice(countBelow(rows, from))) {
      if (filter(row)) this.list.push(row);
    }
    this.scannedEnd = end;
  }

  /**
   * Returns the ordinal in a row, or -1 if the row does not exist.
   * @param {number} row
   */
  at(row) {
    return this.list[row]?.n ?? -1;
  }

  /**
   * Returns the number of rows with an ordinal below `n`, which is also the row index of `n`.
   * @param {number} n
   */
  countBelow(n) {
    return countBelow(this.list, n);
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
    this.lastTop = 0;
  }

  get total() {
    return this.rows * this.rowPx + this.openHeight;
  }

  get yMax() {
    return Math.max(this.total - this.heightPx, 0);
  }

  /** @param {number} y */
  moveTo(y) {
    this.y = clamp(y, 0, this.yMax);
  }

  /**
   * Updates `y` after the user has scrolled to `top`.
   * @param {number} top
   */
  scrolledTo(top) {
    this.moveTo(top);
    this.lastTop = top;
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
