// The console's tables, whose rows become cards on a phone.

import { h, useRef } from "../core/html.js";
import { note } from "./parts.js";

/** @typedef {import("../core/html.js").Children[]} Row A key that identifies it, then its cells. */

/** @param {{titles: string[], rows: Row[]}} props */
function Table({ titles, rows }) {
  const ref = useRef(/** @type {HTMLTableElement|null} */ (null));
  const order = useRef(/** @type {unknown[]} */ ([]));
  // A row that moves loses its selected text, so the rows keep their order while there is any.
  const selection = getSelection();
  const isHeld = selection?.isCollapsed === false && ref.current?.contains(selection.anchorNode);
  const place = (/** @type {Row} */ [key]) => order.current.indexOf(key) + 1 || rows.length + 1e6;
  const sorted = isHeld ? rows.toSorted((a, b) => place(a) - place(b)) : rows;
  order.current = sorted.map(([key]) => key);
  const columns = titles.map((title) => ({
    "data-title": title.replace("#", ""),
    class: title.startsWith("#") ? "number" : undefined,
  }));
  const heads = columns.map((column) => h("th", { ...column, scope: "col" }, column["data-title"]));
  const body = sorted.map(([key, ...cells]) =>
    h("tr", { key }, ...cells.map((cell, i) => h("td", { ...columns[i] }, cell))),
  );
  return h("table", { ref }, h("thead", {}, h("tr", {}, heads)), h("tbody", {}, body));
}

/**
 * @param {string[]} titles A title that begins with "#" marks a column of numbers.
 * @param {Row[]} rows
 * @param {string} empty The text instead of a table without rows.
 */
export function table(titles, rows, empty) {
  return rows.length > 0 ? h(Table, { titles, rows }) : empty && note(empty);
}
