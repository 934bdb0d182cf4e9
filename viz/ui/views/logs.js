// The Raft logs: a grid with one row per node, and a note about the entries that were overwritten.

import { el, panelHead, setAttribute, setText, smallButton } from "../core/dom.js";
import { sidesOf } from "../core/links.js";
import { sizeOf, stageZoom } from "../core/paint.js";
import { isHalted, nodeNames, termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { fetchEntryEvents, fetchTermEvents } from "../core/search.js";
import { clamp } from "../core/time.js";
import { entryLabel, findLostEntries } from "../core/tree.js";
import { NODES_SHOWN } from "./cluster.js";
import { drawCell, legendItem, LogTable } from "./log_table.js";

const NAME_PX = 84;
const CELL_PX = 122;
const CELL_CHARS = 14;
const LOST_SEARCH_MS = 1000;
const COLUMNS_MAX = 12;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/tree.js").Entry} Entry */
/** @typedef {import("../core/tree.js").Branch} Branch */
/** @typedef {import("../core/model.js").NodeModel} NodeModel */

/**
 * Shows each node's log as a row of cells. A cell shows the entry's term and, with a full trace,
 * its content. A solid border means committed.
 */
export class LogGridView extends HTMLElement {
  constructor() {
    super();
    this.first = 1;
    /**
     * The first index that the user paged to, or null to follow the logs automatically.
     * @type {number|null}
     */
    this.pinnedFirst = null;
    this.table = new LogTable();
    /** @type {() => void} */
    this.onMove = () => {};
    this.columns = 0;
    this.earlier = smallButton("‹", "earlier indexes", () => this.#page(-1));
    this.later = smallButton("›", "later indexes", () => this.#page(1));
    this.lost = el("p", { class: "stories" });
    /** @type {Branch[]} */
    this.branches = [];
    /** The first index that would be shown without paging. */
    this.latestFirst = 1;
    this.nextLostSearch = 0;
  }

  connectedCallback() {
    const legend = el(
      "span",
      { class: "key" },
      legendItem("solid", "committed"),
      legendItem("dashed", "uncommitted"),
    );
    this.append(
      panelHead("Logs", legend, el("span", { class: "tail" }, this.earlier, this.later)),
      this.table.element,
      this.lost,
    );
  }

  /** @param {1|-1} direction */
  #page(direction) {
    const first = Math.max(this.first + direction * (this.columns - 1), 1);
    this.pinnedFirst = first < this.latestFirst ? first : null;
    this.onMove();
  }

  /** @param {Store} store */
  draw(store) {
    const { width } = sizeOf(this);
    if (width === 0) return;
    const { model } = store;
    const state = store.shownState;
    const shown = nodeNames(state)
      .filter((name) => model.nodes.has(name))
      .slice(0, NODES_SHOWN);
    const sides = sidesOf(shown, state?.faults ?? []);
    const names = sides.flat();
    this.columns = clamp(Math.floor((width / stageZoom() - NAME_PX) / CELL_PX), 2, COLUMNS_MAX);
    const nodes = names.map((name) => model.nodes.get(name)).filter((node) => node !== undefined);
    this.latestFirst = firstActiveIndex(nodes, this.columns, model.tree);
    this.first = Math.min(this.pinnedFirst ?? Infinity, this.latestFirst);
    const span = { first: this.first, last: this.first + this.columns - 1 };
    this.earlier.disabled = this.first === 1;
    this.later.disabled = this.first === this.latestFirst;
    this.table.layOut(sides, this.columns, span.first);
    const leader = state?.leader ? model.nodes.get(state.leader) : undefined;
    const reference = leader?.tip ? model.tree.range(leader.tip, span.first, span.last) : null;
    let [lacksTerm, lacksContent] = [false, false];
    names.forEach((name, position) => {
      const row = this.table.rows[position];
      const own = model.nodes.get(name);
      const node = own?.sampled && own === leader ? own.withCommitsOf(nodes) : own;
      const reported = state?.nodes[name];
      if (!row || !node || !reported) return;
      let mark = reported.role === "leader" ? "leads" : null;
      if (isHalted(reported)) mark = "halted";
      setAttribute(row.element, "class", mark);
      const entries = model.tree.range(node.tip, span.first, span.last);
      const terms = model.tree.terms.forNode(node, span.first, span.last);
      row.cells.forEach((cell, column) => {
        const i = span.first + column;
        // A committed entry is the same in every log, which fills in the row of a silent node.
        const isShared = i <= Math.min(node.commit, leader?.commit ?? 0);
        const entry = entries.get(i) ?? (isShared ? reference?.get(i) : undefined);
        const term = entry?.t ?? terms[column] ?? 0;
        lacksTerm ||= i <= node.last && term === 0;
        lacksContent ||= i <= node.last && !entry;
        drawEntry(cell, i, node, term, entry, reference?.get(i));
      });
    });
    if (lacksTerm) void store.history.prefetch("terms", fetchTermEvents);
    if (lacksContent) void store.history.prefetch("entries", fetchEntryEvents);
    this.#drawLost(store, span.first);
  }

  /**
   * @param {Store} store
   * @param {number} first The first index that is shown.
   */
  #drawLost(store, first) {
    // The search visits every entry, so it does not run for each frame of a live cluster.
    if (store.paused || performance.now() >= this.nextLostSearch) {
      this.nextLostSearch = performance.now() + LOST_SEARCH_MS;
      this.branches = findLostEntries(store.model, store.cursorEnd);
    }
    const branch = this.branches.findLast(({ winner }) => winner.i >= first);
    setText(this.lost, branch ? describeBranch(branch) : "");
  }
}

/**
 * Returns the first index to show: that of the ends of the logs, but no later than the commit
 * index. Of the entries that formed the cluster, only the last one is shown.
 * @param {NodeModel[]} nodes
 * @param {number} columns
 * @param {import("../core/tree.js").EntryTree} tree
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
 * @param {HTMLElement} cell
 * @param {number} i
 * @param {NodeModel} node
 * @param {number} term The entry's term, or 0 if unknown.
 * @param {Entry|undefined} entry
 * @param {Entry|undefined} reference The leader's entry at the same index.
 */
function drawEntry(cell, i, node, term, entry, reference) {
  const present = i <= node.last;
  const marks = [];
  if (present) {
    marks.push(term > 0 ? `t${termColor(term)}` : "unknown");
    marks.push(i <= node.commit ? "committed" : "appended");
    if (entry && reference && entry.h !== reference.h) marks.push("other");
  }
  drawCell(
    cell,
    present
      ? {
          marks,
          term,
          content: entryLabel(entry, CELL_CHARS),
          title: describe(i, term, entry, i <= node.commit),
        }
      : { marks, term: 0, content: "", title: null },
  );
  setAttribute(cell, "data-n", present && entry ? String(entry.n) : null);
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
  return `${titleOf(entry)}; ${state}`;
}

/** @param {Entry} entry */
function titleOf(entry) {
  const { i, t, op, key, val, vlen } = entry;
  const value = vlen > 0 ? ` = ${val}` : "";
  const text = key === "" ? entryLabel(entry, 120) || "entry" : `${op} ${key}${value}`;
  return `entry ${i} of term ${t}: ${sanitize(text, 120)}`;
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
