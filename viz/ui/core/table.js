// The data behind the events table: the filtered rows and the virtual scroll position.

import { CHUNK_ROWS } from "./journal.js";
import { PRESENT } from "./schema.js";
import { clamp } from "./time.js";

const ROW_HEIGHT = 22;
const SCROLLER_MAX = 8_000_000;

/** @typedef {import("./journal.js").Journal} Journal */

/** The ordinals that match the filter, in ascending order. */
export class Rows {
  constructor() {
    this.list = new Uint32Array(4096);
    this.length = 0;
    this.scannedEnd = 0;
  }

  /**
   * Applies the filter to the ordinals in [from, to). Rows outside that range are kept.
   * @param {Journal} journal
   * @param {(n: number) => boolean} filter
   */
  refilter(journal, filter, from = 0, to = Infinity) {
    const after = this.list.slice(this.countBelow(to), this.length);
    this.length = this.countBelow(from);
    const end = Math.min(to, journal.end);
    let n = Math.max(from, journal.first);
    while (n < end) {
      const chunk = journal.chunkOf(n);
      const stop = Math.min(end, n - (n % CHUNK_ROWS) + CHUNK_ROWS);
      for (; chunk && n < stop; n += 1) {
        if ((chunk.flags[n % CHUNK_ROWS] ?? 0) & PRESENT && filter(n)) this.#push(n);
      }
      n = stop;
    }
    this.scannedEnd = journal.end;
    after.forEach((row) => this.#push(row));
  }

  /** @param {number} n */
  #push(n) {
    if (this.length === this.list.length) {
      const larger = new Uint32Array(this.list.length * 2);
      larger.set(this.list);
      this.list = larger;
    }
    this.list[this.length] = n;
    this.length += 1;
  }

  /**
   * Returns the ordinal in a row, or -1 if the row does not exist.
   * @param {number} row
   */
  at(row) {
    return row >= 0 && row < this.length ? (this.list[row] ?? -1) : -1;
  }

  /**
   * Returns the number of rows with an ordinal below `n`, which is also the row index of `n`.
   * @param {number} n
   */
  countBelow(n) {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.list[middle] ?? 0) < n) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * The scroll position of a virtual table. Browsers limit the height of an element, so a long table
 * uses a shorter scroller. Small movements then count pixel by pixel, and large ones, such as
 * dragging the scroll bar, are scaled.
 */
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

  get scrollerHeight() {
    return Math.min(this.total, SCROLLER_MAX);
  }

  get yMax() {
    return Math.max(this.total - this.heightPx, 0);
  }

  get #ratio() {
    const range = Math.max(this.scrollerHeight - this.heightPx, 1);
    return Math.max(this.yMax / range, 1);
  }

  /** The scroller's scrollTop that corresponds to `y`. */
  get top() {
    return this.y / this.#ratio;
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
    const delta = top - this.lastTop;
    const mapped = this.#ratio > 1;
    const atEdge = top <= 0 || top >= this.scrollerHeight - this.heightPx - 1;
    if (!mapped || atEdge || Math.abs(delta) > this.heightPx * 2) this.moveTo(top * this.#ratio);
    else this.moveTo(this.y + delta);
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
