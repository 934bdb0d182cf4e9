// The Raft logs: a grid with one row per node, and a list of the entries that were lost.

import {
  bdi, el, icon, muted, panelHead, scrollBox, setAttribute, setText, smallButton,
} from "../core/dom.js";
import { sizeOf } from "../core/paint.js";
import { nodeNames, roleLabel, termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { clamp, formatCount } from "../core/time.js";
import { entryLabel, findLostEntries } from "../core/tree.js";
import { NODES_SHOWN } from "./cluster.js";
import { fetchEntryEvents, fetchTermEvents } from "../core/search.js";

const NAME_PX = 84;
const CELL_PX = 66;
const CELL_CHARS = 10;
const LOST_SEARCH_MS = 1000;
const COLUMNS_MAX = 40;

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
    this.key = "";
    /** @type {LogRow[]} */
    this.rows = [];
    /** @type {HTMLElement[]} */
    this.heads = [];
    this.first = 1;
    /**
     * The first index that the user paged to, or null to follow the logs automatically.
     * @type {number|null}
     */
    this.pinnedFirst = null;
    this.table = el("table", { class: "log", "aria-label": "Raft log of each node" });
    this.caption = muted();
    /** @type {() => void} */
    this.onMove = () => {};
    this.columns = 0;
    this.lost = el("ul", { class: "stories" });
    this.lostKey = "";
    this.nextLostSearch = 0;
  }

  connectedCallback() {
    const go = (/** @type {number|null} */ first) => {
      this.pinnedFirst = first;
      this.onMove();
    };
    const page = () => Math.max(this.columns - 2, 1);
    this.append(
      panelHead("Replicated log", this.caption, el("span", { class: "tail" },
        smallButton("‹", "earlier indexes", () => go(Math.max(this.first - page(), 1))),
        smallButton("auto", "auto: follow the active indexes", () => go(null)),
        smallButton("›", "later indexes", () => go(this.first + page())))),
      scrollBox("log-box", "logs", this.table),
      el("p", { class: "note key" },
        el("span", {}, el("i", { class: "k-solid" }), "committed"),
        el("span", {}, el("i", { class: "k-dashed" }), "uncommitted"),
        el("span", {}, el("i", { class: "k-other" }), "conflict"),
        el("span", {}, el("i", { class: "k-match" }), "match"),
        el("span", {}, el("i", { class: "k-next" }), "next")), this.lost);
  }

  /** @param {Store} store */
  draw(store) {
    const { width } = sizeOf(this);
    if (width === 0) return;
    const { model } = store;
    const state = store.shownState;
    const names = nodeNames(state).filter((name) => model.nodes.has(name)).slice(0, NODES_SHOWN);
    const fitting = Math.floor((width - NAME_PX - 24) / CELL_PX);
    this.columns = clamp(fitting, 4, COLUMNS_MAX);
    this.#layOut(names, this.columns);
    const nodes = names.map((name) => model.nodes.get(name)).filter((node) => node !== undefined);
    const span = visibleRange(nodes, this.columns, this.pinnedFirst);
    this.first = span.first;
    this.heads.forEach((head, i) => setText(head, String(span.first + i)));
    const highest = Math.max(...nodes.map((node) => node.last), 0);
    const caption = `${span.first} to ${Math.min(span.last, highest)} of ${formatCount(highest)}`;
    setText(this.caption, highest === 0 ? "" : caption);
    const leader = state?.leader ? model.nodes.get(state.leader) : undefined;
    const reference = leader?.tip ? model.tree.range(leader.tip, span.first, span.last) : null;
    let [lacksTerm, lacksContent] = [false, false];
    names.forEach((name, position) => {
      const row = this.rows[position];
      const own = model.nodes.get(name);
      const node = own?.sampled && own === leader ? own.withCommitsOf(nodes) : own;
      const reported = state?.nodes[name];
      if (!row || !node || !reported) return;
      const isLeader = reported.role === "leader" && reported.alive === "up";
      setText(row.role, name !== state?.leader && isLeader ? "stale leader" : roleLabel(reported));
      setAttribute(row.element, "class", `is-${reported.alive}${isLeader ? " leads" : ""}`);
      const entries = model.tree.range(node.tip, span.first, span.last);
      const terms = model.tree.terms.forNode(node, span.first, span.last);
      const peer = leader?.peers.get(name);
      row.cells.forEach((cell, column) => {
        const i = span.first + column;
        // A committed entry is the same in every log, which fills in the row of a silent node.
        const isShared = i <= Math.min(node.commit, leader?.commit ?? 0);
        const entry = entries.get(i) ?? (isShared ? reference?.get(i) : undefined);
        const term = entry?.t ?? terms[column] ?? 0;
        lacksTerm ||= i <= node.last && term === 0;
        lacksContent ||= i <= node.last && !entry;
        drawCell(cell, i, node, term, entry, reference?.get(i), peer);
      });
    });
    if (lacksTerm) void store.prefetch("terms", fetchTermEvents);
    if (lacksContent) void store.prefetch("entries", fetchEntryEvents);
    this.#drawLost(store);
  }

  /** @param {Store} store */
  #drawLost(store) {
    // The search visits every entry, so it does not run for each frame of a live cluster.
    if (!store.paused && performance.now() < this.nextLostSearch) return;
    this.nextLostSearch = performance.now() + LOST_SEARCH_MS;
    const branches = findLostEntries(store.model, store.cursorEnd);
    const key = JSON.stringify(branches.map(({ entries, nodes }) => [entries.at(-1)?.h, nodes]));
    if (key === this.lostKey) return;
    this.lostKey = key;
    this.lost.replaceChildren(...branches.reverse().map(describeBranch));
  }

  /**
   * @param {string[]} names
   * @param {number} columns
   */
  #layOut(names, columns) {
    const key = JSON.stringify([names, columns]);
    if (key === this.key) return;
    this.key = key;
    this.rows = names.map((name) => new LogRow(name, columns));
    this.heads = Array.from({ length: columns }, () => el("th", { scope: "col" }));
    this.table.replaceChildren(
      el("thead", {}, el("tr", {}, el("td", { class: "corner" }), ...this.heads)),
      el("tbody", {}, ...this.rows.map((row) => row.element)));
  }
}

/**
 * Returns the indexes to show: the end of the logs, or an earlier range if commit indexes lag.
 * @param {NodeModel[]} nodes
 * @param {number} columns
 * @param {number|null} pinnedFirst The first index that the user paged to.
 */
function visibleRange(nodes, columns, pinnedFirst) {
  const last = Math.max(...nodes.map((node) => node.last), 0);
  const commits = nodes.map((node) => node.commit);
  const high = Math.max(...commits, 0);
  const low = Math.min(...commits.filter((commit) => commit > 0), high);
  let first = last + 2 - columns;
  if (low < first) first = Math.min(first, Math.max(low - 1, high - columns + 4));
  if (pinnedFirst !== null) first = Math.min(pinnedFirst, last);
  first = Math.max(first, 1);
  return { first, last: first + columns - 1 };
}

class LogRow {
  /**
   * @param {string} name
   * @param {number} columns
   */
  constructor(name, columns) {
    this.crown = icon("crown");
    this.role = muted();
    this.cells = Array.from({ length: columns }, () => el("td"));
    this.element = el("tr", {},
      el("th", { scope: "row" }, el("span", { class: "who" }, this.crown, bdi(name, 14)),
        this.role), ...this.cells);
  }
}

/**
 * @param {HTMLElement} cell
 * @param {number} i
 * @param {NodeModel} node
 * @param {number} term The entry's term, or 0 if unknown.
 * @param {Entry|undefined} entry
 * @param {Entry|undefined} reference The leader's entry at the same index.
 * @param {import("../core/model.js").Peer|undefined} peer
 */
function drawCell(cell, i, node, term, entry, reference, peer) {
  const present = i <= node.last;
  const marks = [];
  if (present) {
    marks.push(term > 0 ? `t${termColor(term)}` : "unknown");
    marks.push(i <= node.commit ? "committed" : "appended");
    if (i <= node.applied) marks.push("applied");
    if (entry && reference && entry.h !== reference.h) marks.push("other");
  }
  if (peer?.match === i && i > 0) marks.push("match");
  if (peer?.next === i) marks.push("next");
  const termText = term > 0 ? `T${term}` : "·";
  setText(cell, present ? `${termText}\n${entryLabel(entry, CELL_CHARS)}` : "");
  setAttribute(cell, "class", marks.join(" ") || null);
  setAttribute(cell, "title", present ? describe(i, term, entry, i <= node.commit) : null);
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
function titleOf({ i, t, op, key, val, vlen }) {
  const value = vlen > 0 ? ` = ${val}` : "";
  const text = key === "" ? op || "entry" : `${op} ${key}${value}`;
  return `entry ${i} of term ${t}: ${sanitize(text, 120)}`;
}

/** @param {Branch} branch */
function describeBranch({ entries, winner, nodes }) {
  const [first = winner, last = winner] = [entries[0], entries.at(-1)];
  const range = first.i === last.i ? `Entry ${first.i}` : `Entries ${first.i} to ${last.i}`;
  const keys = entries.filter((entry) => entry.key !== "").slice(0, 4).map((entry) => entry.key);
  const button = (/** @type {string} */ text, /** @type {number} */ n) =>
    el("button", { class: "small", "data-n": n }, text);
  return el("li", {}, el("b", {}, `${range} of term ${first.t} lost`), keys.length > 0 && ": ",
    ...keys.flatMap((key, i) => [i > 0 && ", ", bdi(key, 24)]), " ",
    button("appended", first.n), " ", button(`replaced: term ${winner.t}`, winner.n),
    nodes.length > 0 && " still in the log of ",
    ...nodes.flatMap((name, i) => [i > 0 && ", ", bdi(name, 24)]));
}
