// All entries that any node's log ever had, as a tree: the hash of an entry covers everything
// before it, so it names a whole log. A node's log is one hash, and two logs share what they
// agree on. From the tree follow where logs parted, and which keys and values a log leaves
// (values.js).

import { KeyNotes } from "./lease_watch_state.js";
import { whole, words } from "./schema.js";
import { Terms } from "./terms.js";

/** At this many, the oldest entries are forgotten. */
const ENTRIES_MAX = 50_000;
const BRANCHES_MAX = 40;

/**
 * @typedef {object} Entry
 * @property {number} i index
 * @property {number} t term
 * @property {string} h the hash of this entry and all before it
 * @property {string} prev the hash of the entry before it
 * @property {string} op
 * @property {string} key of its first pair
 * @property {string} val as much as the event brought
 * @property {number} vlen
 * @property {number} n the event that brought it first
 * @property {number} at µs, of that event
 * @property {number} [rev] the store's revision behind it
 * @property {Record<string, any>} [done] what came of a transaction
 */

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./model.js").ClusterModel} ClusterModel */

export class EntryTree {
  constructor() {
    /** @type {Map<string, Entry>} */
    this.entries = new Map();
    /** Grows with every change. */
    this.version = 0;
    this.terms = new Terms();
    this.notes = new KeyNotes();
  }

  /** @param {ClusterEvent} event */
  take(event) {
    this.terms.take(event);
    this.notes.take(event);
    switch (event.type) {
      case "log.append": return this.#append(event);
      case "apply": return this.#reveal(event.d);
      case "txn.apply": return this.#decide(event.d);
    }
  }

  /** @param {Record<string, any>} [d] */
  #reveal(d) {
    const [hashes, revisions] = [d?.["hs"], d?.["revs"]];
    if (!Array.isArray(hashes) || !Array.isArray(revisions)) return;
    hashes.forEach((h, at) => {
      const entry = this.entries.get(words(h));
      if (entry) entry.rev = whole(revisions[at]);
    });
  }

  /** @param {Record<string, any>} [d] */
  #decide(d) {
    const entry = this.entries.get(words(d?.["h"]));
    if (!entry || !d || entry.done) return;
    entry.done = d;
    this.version += 1;
  }

  /** @param {ClusterEvent} event */
  #append(event) {
    const list = event.d?.["entries"];
    if (!Array.isArray(list)) return;
    let prev = words(event.d?.["prev"]);
    for (const one of list) {
      const h = words(one?.h);
      if (h !== "" && !this.entries.has(h)) {
        this.entries.set(h, { i: whole(one.i), t: whole(one.t), h, prev, op: words(one.op),
          key: words(one.key), val: words(one.val), vlen: whole(one.vlen), n: event.n,
          at: event.at });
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
   * The entries of the log that ends in `tip`, from index `from` to `to`, by index. What was not
   * seen is missing.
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
      // A stranger's hashes may form a ring: an index must fall.
      const before = this.entries.get(entry.prev);
      entry = before && before.i < entry.i ? before : undefined;
    }
    return found;
  }
}

// ---- where logs parted ----

/**
 * @typedef {object} Branch
 * @property {number} after index of the last entry that it shares with the trunk
 * @property {Entry[]} entries by index
 * @property {string[]} nodes whose logs end on it at the cursor
 * @property {boolean} lost the trunk has other entries there: these can never be committed
 */

/** @typedef {{trunk: Entry[], branches: Branch[], flags: Map<number, string[]>}} Forks */

/**
 * The committed entries are the trunk, every other end of a log is a branch.
 * @param {ClusterModel} model
 * @param {number} end entries that came later are left out
 * @returns {Forks}
 */
export function forksOf(model, end) {
  const { tree } = model;
  let [tip, commit] = ["", 0];
  for (const node of model.nodes.values()) {
    if (node.commit > commit && node.tip !== "") [tip, commit] = [node.tip, node.commit];
  }
  const trunk = [...tree.range(tip, 0, commit).values()].reverse();
  const main = new Set(trunk.map((entry) => entry.h));
  const first = trunk[0]?.i ?? 0;
  const entries = [...tree.entries.values()].filter((entry) => entry.n < end && entry.i >= first);
  const inner = new Set(entries.map((entry) => entry.prev));
  const leaves = entries.filter((entry) => !main.has(entry.h) && !inner.has(entry.h));
  const seen = new Set();
  /** @type {Branch[]} */
  const branches = [];
  for (const leaf of leaves.slice(-BRANCHES_MAX)) {
    /** @type {Entry[]} */
    const own = [];
    let at = /** @type {Entry|undefined} */ (leaf);
    while (at && !main.has(at.h) && !seen.has(at.h) && at.i >= first) {
      seen.add(at.h);
      own.unshift(at);
      at = tree.entries.get(at.prev);
    }
    if (own.length === 0) continue;
    const nodes = [...model.nodes].filter(([, node]) => own.some((one) => one.h === node.tip))
      .map(([name]) => name);
    branches.push({ after: (own[0]?.i ?? 1) - 1, entries: own, nodes,
      lost: (own[0]?.i ?? 0) <= commit });
  }
  return { trunk, branches, flags: flagsOf(model, main, trunk) };
}

/**
 * Which nodes' logs end on the trunk, by index.
 * @param {ClusterModel} model
 * @param {Set<string>} main
 * @param {Entry[]} trunk
 */
function flagsOf(model, main, trunk) {
  /** @type {Map<number, string[]>} */
  const flags = new Map();
  const indexOf = new Map(trunk.map((entry) => [entry.h, entry.i]));
  for (const [name, node] of model.nodes) {
    const i = indexOf.get(node.tip);
    if (!main.has(node.tip) || i === undefined) continue;
    flags.set(i, [...(flags.get(i) ?? []), name]);
  }
  return flags;
}
