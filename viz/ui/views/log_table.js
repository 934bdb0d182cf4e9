// The table of the Raft logs, with one row per node. The overview and the lessons fill it.

import { bdi, el, icon, muted, setAttribute, setText } from "../core/dom.js";
import { boundariesOf } from "../core/links.js";

/**
 * @typedef {object} Cell
 * @property {string[]} marks Its CSS classes.
 * @property {number} term 0 if there is no entry, or its term is unknown.
 * @property {string} content
 * @property {string|null} title
 */

export class LogTable {
  constructor() {
    this.key = "";
    /** @type {LogRow[]} */
    this.rows = [];
    /** @type {HTMLElement[]} */
    this.heads = [];
    this.element = el("table", { class: "log", "aria-label": "Raft log of each node" });
  }

  /**
   * @param {string[][]} sides See sidesOf().
   * @param {number} columns
   * @param {number} first The index in the first column.
   */
  layOut(sides, columns, first) {
    const key = JSON.stringify([sides, columns]);
    if (key !== this.key) this.#createRows(sides, columns);
    this.key = key;
    this.heads.forEach((head, i) => setText(head, String(first + i)));
  }

  /**
   * @param {string[][]} sides
   * @param {number} columns
   */
  #createRows(sides, columns) {
    this.rows = sides.flat().map((name) => new LogRow(name, columns));
    for (const position of boundariesOf(sides)) {
      const row = this.rows[position];
      if (row) setAttribute(row.element, "data-partition", "");
    }
    this.element.classList.toggle("crowded", this.rows.length > 5);
    this.heads = Array.from({ length: columns }, () => el("th", { scope: "col" }));
    this.element.replaceChildren(
      el("thead", {}, el("tr", {}, el("td", { class: "corner" }), ...this.heads)),
      el("tbody", {}, ...this.rows.map((row) => row.element)),
    );
  }
}

class LogRow {
  /**
   * @param {string} name
   * @param {number} columns
   */
  constructor(name, columns) {
    this.cells = Array.from({ length: columns }, () =>
      el("td", {}, el("div", {}, el("span"), " ", el("b"))),
    );
    this.element = el(
      "tr",
      {},
      el("th", { scope: "row" }, bdi(name, 9), icon("crown")),
      ...this.cells,
    );
  }
}

/**
 * @param {HTMLElement} element
 * @param {Cell} cell
 */
export function drawCell(element, { marks, term, content, title }) {
  const [termText, contentText] = element.firstElementChild?.children ?? [];
  if (termText) setText(termText, term > 0 ? `T${term}` : "");
  if (contentText) setText(contentText, content);
  setAttribute(element, "class", marks.join(" ") || null);
  setAttribute(element, "title", title);
}

/**
 * @param {string} mark
 * @param {string} text
 */
export function legendItem(mark, text) {
  return muted(el("i", { class: `k-${mark}` }), text);
}
