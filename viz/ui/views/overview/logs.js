// The Raft logs: a grid with one row per node, and a note about the entries that were overwritten.
// The field `index` of the URL has the first index, if the user has paged back.

import { h, panelHead, useLayoutEffect, useMemo, useRef } from "../../core/html.js";
import { boundariesOf, sidesOf } from "../../core/links.js";
import { page } from "../../core/page.js";
import { stageZoom, useSize } from "../../core/paint.js";
import { isHalted, nodeNames, termColor } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { fetchEntryEvents, fetchTermEvents } from "../../core/search.js";
import { store } from "../../core/shell.js";
import { clamp } from "../../core/time.js";
import { entryLabel, findLostEntries } from "../../core/tree.js";
import { legendItem, LogTable } from "../stage/log_table.js";
import { classes, pagerButton } from "../stage/parts.js";
import { NODES_SHOWN } from "./cluster.js";

const NAME_PX = 84;
const CELL_PX = 122;
const CELL_CHARS = 14;
const LOST_SEARCH_MS = 1000;
const COLUMNS_MAX = 12;

/** @typedef {import("../../core/types.js").ClusterState} ClusterState */
/** @typedef {import("../../core/tree.js").Entry} Entry */
/** @typedef {import("../../core/tree.js").Branch} Branch */
/** @typedef {import("../../core/model.js").NodeModel} NodeModel */

/** @param {{state: ClusterState}} props */
export function Logs({ state }) {
  const ref = useRef(/** @type {HTMLElement|null} */ (null));
  const room = useSize(ref).width / stageZoom() - NAME_PX;
  const columns = clamp(Math.floor(room / CELL_PX), 2, COLUMNS_MAX);
  const { model, history, cursorEnd } = store;
  const shown = nodeNames(state).filter((name) => model.nodes.has(name));
  const sides = sidesOf(shown.slice(0, NODES_SHOWN), state.faults);
  const nodes = sides.flat().flatMap((name) => model.nodes.get(name) ?? []);
  const latestFirst = firstActiveIndex(nodes, columns, model.tree);
  const first = clamp(parseInt(page.field("index")) || Infinity, 1, latestFirst);
  const rows = sides.flat().map((name, position) => ({
    name,
    marks: marksOf(state.nodes[name]),
    cells: cellsOf(name, state, nodes, first, columns),
    followsPartition: boundariesOf(sides).includes(position),
  }));
  useLayoutEffect(() => {
    const entries = rows.flatMap(({ cells }) => cells).filter(({ marks }) => marks);
    if (entries.some(({ term }) => !term)) void history.prefetch("terms", fetchTermEvents);
    if (entries.some(({ n }) => n === undefined))
      void history.prefetch("entries", fetchEntryEvents);
  });
  // The search visits every entry, so it does not run for each frame of a live cluster.
  const branches = useMemo(
    () => findLostEntries(model, cursorEnd),
    [store.isPast && cursorEnd, Math.floor(performance.now() / LOST_SEARCH_MS)],
  );
  const branch = branches.findLast(({ winner }) => winner.i >= first);
  const pageBy = (/** @type {1|-1} */ direction) => () => {
    const next = Math.max(first + direction * (columns - 1), 1);
    page.go({ fields: { index: next < latestFirst ? String(next) : "" } }, { replace: true });
  };
  const legend = [legendItem("solid", "committed"), legendItem("dashed", "uncommitted")];
  const pager = [
    pagerButton("‹", "earlier indexes", first > 1, pageBy(-1)),
    pagerButton("›", "later indexes", first < latestFirst, pageBy(1)),
  ];
  return h(
    "vizor-grid",
    { ref },
    panelHead("Logs", h("span", { class: "key" }, legend), h("span", { class: "tail" }, pager)),
    h(LogTable, { rows, first, widths: Array(columns).fill(""), onSelect: (n) => store.select(n) }),
    h("p", { class: "stories" }, branch && describeBranch(branch)),
  );
}

/** @param {import("../../core/roles.js").NodeStatus} [node] */
function marksOf(node = { role: "" }) {
  return isHalted(node) ? "halted" : classes({ leads: node.role === "leader" });
}

/**
 * A cell shows the entry's term and, with a full trace, its content.
 * @param {string} name
 * @param {ClusterState} state
 * @param {NodeModel[]} nodes
 * @param {number} first
 * @param {number} columns
 * @returns {import("../stage/log_table.js").Cell[]}
 */
function cellsOf(name, state, nodes, first, columns) {
  const { model } = store;
  const [own, leader] = [model.nodes.get(name), model.nodes.get(state.leader ?? "")];
  const node = own?.sampled && own === leader ? own.withCommitsOf(nodes) : own;
  if (!node) return [];
  const last = first + columns - 1;
  const entries = model.tree.range(node.tip, first, last);
  const leaders = model.tree.range(leader?.tip ?? "", first, last);
  const terms = model.tree.terms.forNode(node, first, last);
  return Array.from({ length: columns }, (_, column) => {
    const i = first + column;
    if (i > node.last) return {};
    const [isCommitted, reference] = [i <= node.commit, leaders.get(i)];
    // A committed entry is the same in every log, which fills in the row of a silent node.
    const isShared = isCommitted && i <= (leader?.commit ?? 0);
    const entry = entries.get(i) ?? (isShared ? reference : undefined);
    const term = entry?.t ?? terms[column] ?? 0;
    const other = entry && reference && entry.h !== reference.h;
    const color = term > 0 ? `t${termColor(term)}` : "unknown";
    return {
      marks: classes({ committed: isCommitted, appended: !isCommitted, other }, color),
      term,
      content: entryLabel(entry, CELL_CHARS),
      title: describe(i, term, entry, isCommitted),
      n: entry?.n,
    };
  });
}

/**
 * Returns the first index to show: that of the ends of the logs, but no later than the commit
 * index. Of the entries that formed the cluster, only the last one is shown.
 * @param {NodeModel[]} nodes
 * @param {number} columns
 * @param {import("../../core/tree.js").EntryTree} tree
 */
function firstActiveIndex(nodes, columns, tree) {
  const longest = nodes.reduce(
    (best, node) => (node.last > (best?.last ?? -1) ? node : best),
    nodes[0],
  );
  const last = longest?.last ?? 0;
  const commit = Math.max(...nodes.map((node) => node.commit), 0);
  let first = Math.max(Math.min(last + 1 - columns, commit), 1);
  const entries = tree.range(longest?.tip ?? "", first, last);
  const isFormation = (/** @type {number} */ i) =>
    i < tree.firstWrite && entries.has(i) && entries.get(i)?.t === entries.get(i - 1)?.t;
  while (isFormation(first + 1)) first += 1;
  return first;
}

/**
 * @param {number} i
 * @param {number} term
 * @param {Entry|undefined} entry
 * @param {boolean} committed
 */
function describe(i, term, entry, committed) {
  const state = committed ? "committed" : "uncommitted";
  const known = term > 0 ? ` of term ${term}` : "";
  // With -trace core, nodes do not report the contents of entries.
  if (!entry) return `entry ${i}${known}, ${state}; its content was not reported`;
  const { op, key, val, vlen } = entry;
  const value = vlen > 0 ? ` = ${val}` : "";
  const text = key === "" ? entryLabel(entry, 120) || "entry" : `${op} ${key}${value}`;
  return `entry ${i}${known}: ${sanitize(text, 120)}; ${state}`;
}

/** @param {Branch} branch */
function describeBranch({ entries, winner, nodes }) {
  const [first = winner] = entries;
  const others = entries.length > 1 ? ` and ${entries.length - 1} more` : "";
  const subject = `${entryLabel(first, CELL_CHARS)}${others} of term ${first.t}`;
  const verb = entries.length > 1 ? "were" : "was";
  return nodes.length > 0
    ? `${subject} can never commit: term ${winner.t} has committed another entry ${winner.i}.`
    : `${subject} ${verb} overwritten by term ${winner.t}.`;
}
