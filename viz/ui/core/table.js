// The table's rows: which events pass the filter, and where the table stands among them.

import { CHUNK_ROWS } from "./journal.js";
import { PRESENT } from "./schema.js";
import { clamp } from "./time.js";

const ROW_HEIGHT = 22;
const SCROLLER_MAX = 8_000_000;

/** @typedef {import("./journal.js").Journal} Journal */

/** The ordinals that pass the filter, in order: what the table can scroll over. */
export class Rows {
  constructor() {
    this.list = new Uint32Array(4096);
    this.length = 0;
    this.scannedEnd = 0;
  }

  /**
   * Looks at a stretch of ordinals, for the first time or again; the other rows stay.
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

  /** @param {number} row */
  at(row) {
    return row >= 0 && row < this.length ? (this.list[row] ?? -1) : -1;
  }

  /**
   * How many rows have an ordinal below n.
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
 * Where the table stands. Browsers limit the height of an element, so a long table has a shorter
 * scroller: small movements count pixel by pixel, large ones (the thumb) in proportion.
 */
export class VirtualScroll {
  constructor() {
    this.rows = 0;
    this.rowPx = ROW_HEIGHT;
    /** Height of the open details, below row `openRow`. */
    this.openRow = -1;
    this.openHeight = 0;
    this.heightPx = 0;
    /** Pixels of the table above what is in view: the truth. */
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

  /** The scroller's position that belongs to y. */
  get top() {
    return this.y / this.#ratio;
  }

  /** @param {number} y */
  moveTo(y) {
    this.y = clamp(y, 0, this.yMax);
  }

  /**
   * The user moved the scroller to `top`.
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
   * Moves as little as needed to have the row, and its open details, in view.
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
