// The key-value view: each node's keys and values at the cursor, the leases and locks, and the
// history of the selected key.

import { bdi, delegateClick, el, icon, muted, panelHead, scrollBox, setText } from "../core/dom.js";
import { nodeNames } from "../core/roles.js";
import { sizeOf } from "../core/paint.js";
import { fetchKeyEvents } from "../core/search.js";
import { clockTime, formatCount, formatDuration } from "../core/time.js";
import { historyOf, keyTree, leasesOf, lockHolders, lockName, valuesOf, valueText }
  from "../core/values.js";
import { NODES_SHOWN } from "./cluster.js";

const ROWS_SHOWN = 200;
const HISTORY_SHOWN = 30;
const LEASES_SHOWN = 50;
const INDENT_PX = 14;
const NO_KEYS_NOTE = "Keys appear when nodes running with -trace full write them. To list all " +
  "keys, run graftd client get -prefix ''.";
const INCOMPLETE_NOTE =
  "Incomplete: only writes seen by vizor. Shows the first key of a multi-key put, " +
  "the first 16 of a transaction, and the start of a long value.";

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/values.js").KeyTreeRow} KeyTreeRow */
/** @typedef {import("../core/values.js").Lease} Lease */
/** @typedef {import("../core/values.js").Write} Write */

export class KeyValueView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.selectedKey = "";
    /** The prefixes whose keys are hidden. @type {Set<string>} */
    this.collapsed = new Set();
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
    delegateClick(this, "data-branch", (path) => {
      if (!this.collapsed.delete(path)) this.collapsed.add(path);
      this.#invalidate();
    });
    delegateClick(this, "data-key", (key) => {
      this.selectedKey = key;
      this.#invalidate();
    });
  }

  #invalidate() {
    this.key = "";
    this.onMove();
  }

  /** @param {Store} store */
  draw(store) {
    if (sizeOf(this).width === 0) return;
    void store.prefetch("keys", fetchKeyEvents);
    const { model } = store;
    const { leaseWatch, version } = model.tree;
    const key = [store.cursorEnd, version, store.waiting, leaseWatch.keepAlives.size,
      this.selectedKey].join(" ");
    if (key === this.key) return;
    this.key = key;
    const names = nodeNames(store.shownState).filter((name) => model.nodes.has(name))
      .slice(0, NODES_SHOWN);
    const values = valuesOf(model);
    const keys = [...new Set([...values.values()].flatMap((item) => [...item.keys()]))].sort();
    const rows = keyTree(keys, this.collapsed);
    setText(this.summary, `${formatCount(keys.length)} keys at the cursor` +
      (rows.length > ROWS_SHOWN ? `, the first ${ROWS_SHOWN} rows are shown` : ""));
    setText(this.note,
      keys.length === 0 && model.tree.entries.size === 0 ? NO_KEYS_NOTE : INCOMPLETE_NOTE);
    this.table.replaceChildren(
      el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "key"),
        ...names.map((name) => el("th", { scope: "col" }, bdi(name, 16), el("span",
          { class: "muted" }, ` applied ${formatCount(model.nodes.get(name)?.applied ?? 0)}`))))),
      el("tbody", {}, ...rows.slice(0, ROWS_SHOWN).map((item) => item.keys > 0
        ? this.#prefixRow(item, names.length) : this.#keyRow(item, names, values))));
    this.#drawLeases(store, leasesOf(model, values));
    this.#drawHistory(store);
  }

  /**
   * @param {KeyTreeRow} branch
   * @param {number} columns
   */
  #prefixRow({ path, name, depth, keys }, columns) {
    const open = !this.collapsed.has(path);
    const toggle = el("button", { class: "plain", "aria-expanded": String(open) },
      icon(open ? "down" : "ArrowRight"), bdi(name, 60), muted(` ${formatCount(keys)} keys`));
    // The attribute holds the exact prefix, not the sanitized one, because it is used for the
    // lookup.
    toggle.dataset["branch"] = path;
    return el("tr", { class: "branch" }, rowHeader(depth, toggle),
      ...Array.from({ length: columns }, () => el("td")));
  }

  /**
   * @param {KeyTreeRow} branch
   * @param {string[]} names
   * @param {Map<string, Map<string, Write>>} values
   */
  #keyRow({ path: key, name, depth }, names, values) {
    const writes = names.map((item) => values.get(item)?.get(key));
    const newest = Math.max(...writes.map((write) => write?.entry.i ?? 0));
    return el("tr", { class: key === this.selectedKey ? "chosen" : null },
      rowHeader(depth, keyButton(key, name)), ...writes.map((write) =>
        el("td", { class: (write?.entry.i ?? 0) < newest ? "behind" : null },
          bdi(valueText(write), 80), write ? muted(` @${revisionOf(write)}`) : null)));
  }

  /**
   * @param {Store} store
   * @param {Lease[]} leases
   */
  #drawLeases(store, leases) {
    if (leases.length === 0) return this.leases.replaceChildren();
    const holders = lockHolders(leases);
    const { leaseWatch } = store.model.tree;
    this.leases.replaceChildren(el("h3", {}, "Leases and locks"),
      el("ul", { class: "stories" }, ...leases.slice(0, LEASES_SHOWN).map((lease) => {
        const keepAliveAt = leaseWatch.lastKeepAlive(lease.id, store.cursorEnd) || lease.entry.at;
        return el("li", {},
          ...lease.keys.flatMap((write) => [...describeLeasedKey(write, holders), ", "]),
          `lease ${lease.id}, TTL ${formatDuration(lease.ttlUs)}, since `,
          el("button", { class: "small", "data-n": lease.entry.n },
            clockTime(lease.entry.at / 1000)),
          `; last keep-alive ${clockTime(keepAliveAt / 1000)}`);
      })));
  }

  /** @param {Store} store */
  #drawHistory(store) {
    const list = historyOf(store.model, this.selectedKey).slice(0, HISTORY_SHOWN);
    if (list.length === 0) return this.history.replaceChildren();
    const { leaseWatch } = store.model.tree;
    this.history.replaceChildren(el("h3", {}, "History of ", bdi(this.selectedKey, 60)),
      el("ul", { class: "stories" }, ...list.map((write) => {
        const nodes = leaseWatch.notifyingNodes(this.selectedKey, revisionOf(write),
          store.cursorEnd);
        return el("li", {}, `revision ${revisionOf(write)}, `,
          el("button", { class: "small", "data-n": write.entry.n }, `entry ${write.entry.i}`),
          ` term ${write.entry.t}: `, bdi(valueText(write), 120),
          nodes.length > 0 ? muted(` watchers notified: ${nodes.length}, via `,
            bdi([...new Set(nodes)].join(", "), 60)) : null);
      })));
  }
}

/**
 * @param {number} depth
 * @param {HTMLElement} content
 */
function rowHeader(depth, content) {
  const head = el("th", { scope: "row" }, content);
  head.style.paddingLeft = `${depth * INDENT_PX}px`;
  return head;
}

/**
 * @param {string} key
 * @param {string} text
 */
function keyButton(key, text) {
  const button = el("button", { class: "plain" }, bdi(text, 60));
  button.dataset["key"] = key;
  return button;
}

/**
 * Returns the revision of a write, or its log index if the revision is unknown.
 * @param {Write} write
 */
function revisionOf({ entry }) {
  return entry.rev ?? entry.i;
}

/**
 * Returns the nodes for "backup is held by host:123", "host:124 waits for backup", or just the key.
 * @param {Write} write
 * @param {Set<Write>} holders
 */
function describeLeasedKey(write, holders) {
  const name = lockName(write.key);
  if (name === "") return [keyButton(write.key, write.key)];
  const owner = bdi(valueText(write), 60);
  return holders.has(write) ? [keyButton(write.key, name), " is held by ", owner]
    : [owner, " waits for ", keyButton(write.key, name)];
}
