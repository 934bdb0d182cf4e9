// Stores the log entries of all nodes as a tree. An entry's log hash covers all entries before it,
// so one hash identifies a node's whole log, and logs share their common prefix. The tree shows
// where logs diverged.

import { sanitize } from "./sanitize.js";
import { asNumber, asString } from "./schema.js";
import { TermIndex } from "./terms.js";

/** The number of entries to keep. The oldest are evicted. */
const ENTRIES_MAX = 50_000;
const BRANCHES_MAX = 40;
const CONFIGURATIONS_MAX = 100;
export const CLIENT_OPS = ["put", "del", "txn"];

/**
 * @typedef {object} Entry
 * @property {number} i The index.
 * @property {number} t The term.
 * @property {string} h The log hash up to and including this entry.
 * @property {string} prev The log hash of the preceding entry.
 * @property {string} op
 * @property {string} key The first key that the entry writes.
 * @property {string} val The value, possibly truncated; `vlen` is its full length.
 * @property {number} vlen
 * @property {string} [change] What a configuration entry does, such as "add node3".
 * @property {number} n The ordinal of the first event that reported the entry.
 * @property {number} at The time of that event in µs.
 */

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./model.js").ClusterModel} ClusterModel */

export class EntryTree {
  constructor() {
    /** @type {Map<string, Entry>} */
    this.entries = new Map();
    /** Incremented when an entry is added. */
    this.version = 0;
    this.terms = new TermIndex();
    /** The lowest index at which a client has written. */
    this.firstWrite = Infinity;
    /**
     * The latest configurations by their index.
     * @type {Map<number, {voters: string[], learners: string[], entry?: Entry}>}
     */
    this.configurations = new Map();
  }

  /** @param {ClusterEvent} event */
  apply(event) {
    this.terms.apply(event);
    if (event.type === "log.append") this.#append(event);
    if (event.type === "txn.apply") this.#addResult(event);
    if (event.type === "config.change" && event.d?.["phase"] === "appended") {
      const names = (/** @type {unknown} */ list) => (Array.isArray(list) ? list.map(String) : []);
      this.#addConfiguration(asNumber(event.d["index"]), {
        voters: names(event.d["voters"]),
        learners: names(event.d["learners"]),
      });
    }
  }

  /**
   * The members of a configuration and its entry are reported separately, in either order. The
   * entry holds all members, so its change follows from the previous configuration.
   * @param {number} index
   * @param {{voters?: string[], learners?: string[], entry?: Entry}} part
   */
  #addConfiguration(index, part) {
    const { configurations } = this;
    configurations.set(index, { voters: [], learners: [], ...configurations.get(index), ...part });
    const sorted = [...configurations].sort(([a], [b]) => a - b).slice(-CONFIGURATIONS_MAX);
    this.configurations = new Map(sorted);
    sorted.forEach(([, after], i) => {
      const before = sorted[i - 1]?.[1];
      if (after.entry && before?.voters.length && after.voters.length > 0) {
        after.entry.change = describeChange(before, after);
      }
    });
  }

  /**
   * Adds the first key that a transaction has changed, which is known only once it is applied.
   * @param {ClusterEvent} event
   */
  #addResult({ d = {} }) {
    const entry = this.entries.get(d["h"]);
    const change = d["keys"]?.[0];
    if (!entry || !change) return;
    Object.assign(entry, {
      op: change.deleted ? "del" : "put",
      key: asString(change.key),
      val: asString(change.val),
      vlen: asNumber(change.vlen),
    });
  }

  /** @param {ClusterEvent} event */
  #append(event) {
    const list = event.d?.["entries"];
    if (!Array.isArray(list)) return;
    let prev = asString(event.d?.["prev"]);
    for (const item of list) {
      const h = asString(item?.h);
      if (h !== "" && !this.entries.has(h)) {
        const entry = {
          i: asNumber(item.i),
          t: asNumber(item.t),
          h,
          prev,
          op: asString(item.op),
          key: asString(item.key),
          val: asString(item.val),
          vlen: asNumber(item.vlen),
          n: event.n,
          at: event.at,
        };
        this.entries.set(h, entry);
        if (entry.op === "config") this.#addConfiguration(entry.i, { entry });
        if (CLIENT_OPS.includes(entry.op)) this.firstWrite = Math.min(this.firstWrite, entry.i);
        this.version += 1;
      }
      prev = h;
    }
    while (this.entries.size > ENTRIES_MAX) this.entries.delete(this.#oldest());
  }

  #oldest() {
    return this.entries.keys().next().value ?? "";
  }

  /**
   * Returns the entries with indexes `from` to `to`, inclusive, of the log whose hash is `tip`. The
   * map is keyed by index, newest first, and ends at the first unknown entry.
   * @param {string} tip
   * @param {number} from
   * @param {number} to
   */
  range(tip, from, to) {
    /** @type {Map<number, Entry>} */
    const found = new Map();
    let entry = this.entries.get(tip);
    while (entry && entry.i >= from) {
      if (entry.i <= to) found.set(entry.i, entry);
      // Untrusted hashes could form a cycle, so require a decreasing index.
      const before = this.entries.get(entry.prev);
      entry = before && before.i < entry.i ? before : undefined;
    }
    return found;
  }
}

/**
 * @param {{voters: string[], learners: string[]}} before
 * @param {{voters: string[], learners: string[]}} after
 */
function describeChange(before, after) {
  const [old, now] = [
    [...before.voters, ...before.learners],
    [...after.voters, ...after.learners],
  ];
  const changes = {
    add: now.find((name) => !old.includes(name)),
    remove: old.find((name) => !now.includes(name)),
    promote: after.voters.find((name) => before.learners.includes(name)),
    demote: after.learners.find((name) => before.voters.includes(name)),
  };
  return (
    Object.entries(changes)
      .find(([, name]) => name)
      ?.join(" ") ?? `${now.length} ${now.length === 1 ? "member" : "members"}`
  );
}

const OP_NAMES = new Map([
  ["noop", "no-op"],
  ["open-session", "new client"],
  ["config", "members"],
  ["lease-checkpoint", "lease times"],
  ["bump-revision", "revision"],
  ["set-auth", "users"],
]);

/**
 * Returns what an entry holds, such as "user=kj" or "no-op", or "" if the entry is unknown.
 * @param {Entry|undefined} entry
 * @param {number} max The maximum number of characters.
 */
export function entryLabel(entry, max) {
  const { op = "", key, val, change } = entry ?? {};
  let text = change ?? OP_NAMES.get(op) ?? op;
  if (op === "put") text = `${key}=${val}`;
  if (op === "del") text = `del ${key}`;
  return sanitize(text, text.length > max ? max - 1 : max);
}

// ---- diverged logs ----

/**
 * @typedef {object} Branch
 * @property {Entry[]} entries
 * @property {Entry} winner The committed entry at the index of the first of them.
 * @property {string[]} nodes The nodes whose logs end on this branch.
 */

/**
 * Returns the branches in whose place other entries were committed. An entry that is only not
 * committed yet is not lost.
 * @param {ClusterModel} model
 * @param {number} end Only the events before this ordinal count.
 */
export function findLostEntries(model, end) {
  const { tree } = model;
  let [tip, commit] = ["", 0];
  for (const node of model.nodes.values()) {
    if (node.commit > commit && node.tip !== "") [tip, commit] = [node.tip, node.commit];
  }
  const trunk = [...tree.range(tip, 0, commit).values()].reverse();
  const trunkHashes = new Set(trunk.map((entry) => entry.h));
  const first = trunk[0]?.i ?? 0;
  const entries = [...tree.entries.values()].filter((entry) => entry.n < end && entry.i >= first);
  const parents = new Set(entries.map((entry) => entry.prev));
  const leaves = entries.filter((entry) => !trunkHashes.has(entry.h) && !parents.has(entry.h));
  const seen = new Set();
  /** @type {Branch[]} */
  const branches = [];
  for (const leaf of leaves.slice(-BRANCHES_MAX)) {
    /** @type {Entry[]} */
    const own = [];
    let ancestor = /** @type {Entry|undefined} */ (leaf);
    while (
      ancestor &&
      !trunkHashes.has(ancestor.h) &&
      !seen.has(ancestor.h) &&
      ancestor.i >= first
    ) {
      seen.add(ancestor.h);
      own.unshift(ancestor);
      ancestor = tree.entries.get(ancestor.prev);
    }
    const winner = trunk[(own[0]?.i ?? -1) - first];
    if (!winner) continue;
    const nodes = [...model.nodes]
      .filter(([, node]) => own.some((item) => item.h === node.tip))
      .map(([name]) => name);
    branches.push({ entries: own, winner, nodes });
  }
  return branches;
}
