// The table of the Raft logs, with one row per node. The overview and the lessons fill it.

import { bdi, h, icon, muted } from "../../core/html.js";
import { classes } from "./parts.js";

/**
 * @typedef {object} Cell An empty object stands for no entry.
 * @property {string} [marks] Its CSS classes.
 * @property {number} [term]
 * @property {string} [content]
 * @property {string} [title]
 * @property {number} [n] The ordinal of the event that reported the entry.
 */
/** @typedef {{name: string, marks: string, cells: Cell[], followsPartition?: boolean}} Row */

/**
 * @typedef {object} Props
 * @property {Row[]} rows
 * @property {number} first The index in the first column.
 * @property {string[]} widths The CSS width of each column, or "" for an equal share.
 * @property {string} [cellStyle]
 * @property {(n: number) => void} [onSelect]
 */

/** @param {Props} props */
export function LogTable({ rows, first, widths, cellStyle, onSelect }) {
  const heads = widths.map((width, i) => h("th", { scope: "col", style: { width } }, first + i));
  const body = rows.map(({ name, marks, cells, followsPartition }) =>
    h(
      "tr",
      { key: name, class: marks, "data-partition": followsPartition ? "" : null },
      h("th", { scope: "row" }, bdi(name, 9), icon("crown")),
      cells.map((cell) => drawCell(cell, onSelect)),
    ),
  );
  return h(
    "table",
    {
      class: classes({ crowded: rows.length > 5 }, "log"),
      "aria-label": "Raft log of each node",
      "data-cells": cellStyle,
    },
    h("thead", {}, h("tr", {}, h("td", { class: "corner" }), heads)),
    h("tbody", {}, body),
  );
}

/**
 * @param {Cell} cell
 * @param {Props["onSelect"]} onSelect
 */
function drawCell({ marks, term = 0, content = "", title, n }, onSelect) {
  const onClick = () => n !== undefined && onSelect?.(n);
  const box = h("div", {}, h("span", {}, term > 0 ? `T${term}` : ""), " ", h("b", {}, content));
  return h("td", { class: marks, title, "data-n": n, onClick }, box);
}

/**
 * @param {string} mark
 * @param {string} text
 */
export function legendItem(mark, text) {
  return muted(h("i", { class: `k-${mark}` }), text);
}
