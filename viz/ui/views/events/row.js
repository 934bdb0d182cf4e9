// The rows of the events table.

import { h, icon } from "../../core/html.js";
import { termColor } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { GAP, kindOf, LATE, ROUTINE } from "../../core/schema.js";
import { isConnected, store } from "../../core/shell.js";
import { formatCount, timeOfDay } from "../../core/time.js";
import { table } from "./table_state.js";

/**
 * @param {Pick<import("../../core/journal.js").Row, "time"|"term"|"node"|"kind"|"flags">} row
 * @param {string} text
 * @param {number} indent The offset of the node's column, in pixels.
 */
function cells({ time, term, node, kind, flags }, text, indent) {
  const role = /** @type {const} */ ("gridcell");
  return [
    h("bdi", { class: "time", role }, timeOfDay(time)),
    h("bdi", { class: `term t${termColor(term)}`, role }, term > 0 ? `T${term}` : null),
    // Keep the end of a long name, which is where names usually differ.
    h("bdi", { class: "node", role }, sanitize(node.slice(-24))),
    h(
      "bdi",
      { class: `what f-${kind.family}`, role, style: { marginLeft: `${indent}px` } },
      icon(kind.icon),
      h("bdi", { class: "word" }, sanitize(kind.label, 12)),
      flags & LATE ? h("bdi", { class: "flag" }, "late") : null,
      h("bdi", { class: "text" }, sanitize(text)),
    ),
  ];
}

/**
 * @param {import("../../core/journal.js").Row} row
 * @param {object} props
 * @param {number} indent
 * @param {number} others The number of nodes in the cluster minus one.
 */
export function eventRow(row, props, indent, others) {
  const { n, node, text, level, flags } = row;
  // The row already shows the node's name, with which most descriptions start.
  const own = (text.startsWith(node) && text.slice(node.length).split(/^:? /)[1]) || text;
  const group = table.rows.filter.showsRoutine ? undefined : store.journal.repeated.get(n);
  const classes = `row l-${level}${flags & ROUTINE ? " routine" : ""}${flags & GAP ? " torn" : ""}`;
  const content = cells(row, group?.describe(own, others) ?? own, indent);
  return h("div", { ...props, class: classes }, content);
}

/** @param {import("../../core/table.js").Gap} gap */
function gapText({ from, to }) {
  const { isSearch, isFull, error } = table.rows;
  const events = `${formatCount(to - from)} events`;
  if (isSearch) {
    if (!isConnected()) return `${events} cannot be searched without the connection.`;
    if (isFull) return `${events} are not searched, because too many match. Narrow the search.`;
    return error ? `${events} could not be searched: ${error}` : `Searching ${events} …`;
  }
  const counts = Object.entries(store.journal.folds.get(from)?.counts ?? {})
    .sort((a, b) => b[1] - a[1])
    .slice(0, 5)
    .map(([type, count]) => `${sanitize(type, 30)} ${formatCount(count)}`);
  return `${events} collapsed${counts.length > 0 ? ` (${counts.join(", ")})` : ""}. Click to load.`;
}

/**
 * @param {import("../../core/table.js").Gap} gap
 * @param {object} props
 */
export function gapRow(gap, props) {
  const { isSearch } = table.rows;
  const kind = isSearch ? { label: "search", icon: "clock", family: "node" } : kindOf("fold", "");
  const content = cells({ time: NaN, term: 0, node: "", kind, flags: 0 }, gapText(gap), 0);
  return h("div", { ...props, class: isSearch ? "row routine" : "row torn" }, content);
}
