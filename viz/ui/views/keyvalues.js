// What each node's store holds at the cursor, who holds which lock, and where each value came from.

import { bdi, el, icon, muted, onData, panelHead, scrollBox, setText } from "../core/dom.js";
import { nodeNames } from "../core/roles.js";
import { roomOf } from "../core/paint.js";
import { eventsOfKeys } from "../core/search.js";
import { clockTime, grouped, lasting } from "../core/time.js";
import { branchesOf, historyOf, holdersOf, leasesOf, lockOf, valuesOf, valueText }
  from "../core/values.js";
import { NODES_SHOWN } from "./cluster.js";

const ROWS_SHOWN = 200;
const HISTORY_SHOWN = 30;
const LEASES_SHOWN = 50;
const INDENT_PX = 14;
const UNTOLD = "Keys appear when nodes running with -trace full write them. To list all " +
  "keys, run graftd client get -prefix ''.";
const PARTLY = "Incomplete: only writes seen by vizor. Shows the first key of a multi-key put, " +
  "the first 16 of a transaction, and the start of a long value.";

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/values.js").Branch} Branch */
/** @typedef {import("../core/values.js").Lease} Lease */
/** @typedef {import("../core/values.js").Write} Write */

export class KeyValueView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.chosen = "";
    /** Branches whose keys are not shown. @type {Set<string>} */
    this.closed = new Set();
    this.summary = muted();
    this.table = el("table", { class: "values" });
    this.leases = el("div", { class: "history" });
    this.history = el("div", { class: "history" });
    this.note = el("p", { class: "note" });
    /** @type {() => void} */
    this.onMove = () => {};
  }

  connectedCallback() {
    this.append(panelHead("Key–value", this.summary),
      scrollBox("values-box", "values", this.table), this.leases, this.history,
      this.note);
    onData(this, "data-branch", (path) => {
      if (!this.closed.delete(path)) this.closed.add(path);
      this.#again();
    });
    onData(this, "data-key", (key) => {
      this.chosen = key;
      this.#again();
    });
  }

  #again() {
    this.key = "";
    this.onMove();
  }

  /** @param {Store} store */
  draw(store) {
    if (roomOf(this).width === 0) return;
    void store.learn("keys", eventsOfKeys);
    const { model } = store;
    const { notes, version } = model.tree;
    const key = [store.cursorEnd, version, store.waiting, notes.signs.size, this.chosen].join(" ");
    if (key === this.key) return;
    this.key = key;
    const names = nodeNames(store.shownState).filter((name) => model.nodes.has(name))
      .slice(0, NODES_SHOWN);
    const values = valuesOf(model);
    const keys = [...new Set([...values.values()].flatMap((one) => [...one.keys()]))].sort();
    const rows = branchesOf(keys, this.closed);
    setText(this.summary, `${grouped(keys.length)} keys at the cursor` +
      (rows.length > ROWS_SHOWN ? `, the first ${ROWS_SHOWN} rows are shown` : ""));
    setText(this.note, keys.length === 0 && model.tree.entries.size === 0 ? UNTOLD : PARTLY);
    this.table.replaceChildren(
      el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "key"),
        ...names.map((name) => el("th", { scope: "col" }, bdi(name, 16), el("span",
          { class: "muted" }, ` applied ${grouped(model.nodes.get(name)?.applied ?? 0)}`))))),
      el("tbody", {}, ...rows.slice(0, ROWS_SHOWN).map((one) => one.keys > 0
        ? this.#branch(one, names.length) : this.#row(one, names, values))));
    this.#drawLeases(store, leasesOf(model, values));
    this.#drawHistory(store);
  }

  /**
   * @param {Branch} branch
   * @param {number} columns
   */
  #branch({ path, name, depth, keys }, columns) {
    const open = !this.closed.has(path);
    const fold = el("button", { class: "plain", "aria-expanded": String(open) },
      icon(open ? "down" : "ArrowRight"), bdi(name, 60), muted(` ${grouped(keys)} keys`));
    // Not through el(): a key may be any text, and an attribute takes any.
    fold.dataset["branch"] = path;
    return el("tr", { class: "branch" }, headOf(depth, fold),
      ...Array.from({ length: columns }, () => el("td")));
  }

  /**
   * @param {Branch} branch
   * @param {string[]} names
   * @param {Map<string, Map<string, Write>>} values
   */
  #row({ path: key, name, depth }, names, values) {
    const writes = names.map((one) => values.get(one)?.get(key));
    const newest = Math.max(...writes.map((write) => write?.entry.i ?? 0));
    return el("tr", { class: key === this.chosen ? "chosen" : null },
      headOf(depth, keyOf(key, name)), ...writes.map((write) =>
        el("td", { class: (write?.entry.i ?? 0) < newest ? "behind" : null },
          bdi(valueText(write), 80), write ? muted(` @${revisionOf(write)}`) : null)));
  }

  /**
   * @param {Store} store
   * @param {Lease[]} leases
   */
  #drawLeases(store, leases) {
    if (leases.length === 0) return this.leases.replaceChildren();
    const holders = holdersOf(leases);
    const { notes } = store.model.tree;
    this.leases.replaceChildren(el("h3", {}, "Leases and locks"),
      el("ul", { class: "stories" }, ...leases.slice(0, LEASES_SHOWN).map((lease) => {
        const seen = notes.lastSign(lease.id, store.cursorEnd) || lease.entry.at;
        return el("li", {}, ...lease.keys.flatMap((write) => [...tieOf(write, holders), ", "]),
          `lease ${lease.id}, TTL ${lasting(lease.us)}, since `,
          el("button", { class: "small", "data-n": lease.entry.n },
            clockTime(lease.entry.at / 1000)),
          `; last keep-alive ${clockTime(seen / 1000)}`);
      })));
  }

  /** @param {Store} store */
  #drawHistory(store) {
    const list = historyOf(store.model, this.chosen).slice(0, HISTORY_SHOWN);
    if (list.length === 0) return this.history.replaceChildren();
    const { notes } = store.model.tree;
    this.history.replaceChildren(el("h3", {}, "History of ", bdi(this.chosen, 60)),
      el("ul", { class: "stories" }, ...list.map((write) => {
        const told = notes.toldOf(this.chosen, revisionOf(write), store.cursorEnd);
        return el("li", {}, `revision ${revisionOf(write)}, `,
          el("button", { class: "small", "data-n": write.entry.n }, `entry ${write.entry.i}`),
          ` term ${write.entry.t}: `, bdi(valueText(write), 120),
          told.length > 0 ? muted(` watchers notified: ${told.length}, via `,
            bdi([...new Set(told)].join(", "), 60)) : null);
      })));
  }
}

/**
 * @param {number} depth
 * @param {HTMLElement} content
 */
function headOf(depth, content) {
  const head = el("th", { scope: "row" }, content);
  head.style.paddingLeft = `${depth * INDENT_PX}px`;
  return head;
}

/**
 * @param {string} key
 * @param {string} text
 */
function keyOf(key, text) {
  const button = el("button", { class: "plain" }, bdi(text, 60));
  button.dataset["key"] = key;
  return button;
}

/** @param {Write} write */
function revisionOf({ entry }) {
  return entry.rev ?? entry.i;
}

/**
 * "backup is held by host:123", "host:124 waits for backup", or the key itself.
 * @param {Write} write
 * @param {Set<Write>} holders
 */
function tieOf(write, holders) {
  const name = lockOf(write.key);
  if (name === "") return [keyOf(write.key, write.key)];
  const who = bdi(valueText(write), 60);
  return holders.has(write) ? [keyOf(write.key, name), " is held by ", who]
    : [who, " waits for ", keyOf(write.key, name)];
}
