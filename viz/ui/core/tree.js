// All entries that any node's log ever had, as a tree: the hash of an entry covers everything
// before it, so it names a whole log. A node's log is one hash, and two logs share what they
// agree on. From the tree follow where logs parted, and which keys and values a log leaves
// (values.js).

import { LeaseWatchState } from "./lease_watch_state.js";
import { asNumber, asString } from "./schema.js";
import { TermIndex } from "./terms.js";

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
 * @property {Record<string, any>} [txnResult] what came of a transaction
 */

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./model.js").ClusterModel} ClusterModel */

export class EntryTree {
  constructor() {
    /** @type {Map<string, Entry>} */
    this.entries = new Map();
    /** Grows with every change. */
    this.version = 0;
    this.terms = new TermIndex();
    this.leaseWatch = new LeaseWatchState();
  }

  /** @param {ClusterEvent} event */
  apply(event) {
    this.terms.apply(event);
    this.leaseWatch.apply(event);
    switch (event.type) {
      case "log.append": return this.#append(event);
      case "apply": return this.#setRevisions(event.d);
      case "txn.apply": return this.#setTxnResult(event.d);
    }
  }

  /** @param {Record<string, any>} [d] */
  #setRevisions(d) {
    const [hashes, revisions] = [d?.["hs"], d?.["revs"]];
    if (!Array.isArray(hashes) || !Array.isArray(revisions)) return;
    hashes.forEach((h, i) => {
      const entry = this.entries.get(asString(h));
      if (entry) entry.rev = asNumber(revisions[i]);
    });
  }

  /** @param {Record<string, any>} [d] */
  #setTxnResult(d) {
    const entry = this.entries.get(asString(d?.["h"]));
    if (!entry || !d || entry.txnResult) return;
    entry.txnResult = d;
    this.version += 1;
  }

  /** @param {ClusterEvent} event */
  #append(event) {
    const list = event.d?.["entries"];
    if (!Array.isArray(list)) return;
    let prev = asString(event.d?.["prev"]);
    for (const item of list) {
      const h = asString(item?.h);
      if (h !== "" && !this.entries.has(h)) {
        this.entries.set(h, { i: asNumber(item.i), t: asNumber(item.t), h, prev,
          op: asString(item.op), key: asString(item.key), val: asString(item.val),
          vlen: asNumber(item.vlen), n: event.n, at: event.at });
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

/** @typedef {{trunk: Entry[], branches: Branch[], logEnds: Map<number, string[]>}} Forks */

/**
 * The committed entries are the trunk, every other end of a log is a branch.
 * @param {ClusterModel} model
 * @param {number} end entries that came later are left out
 * @returns {Forks}
 */
export function findForks(model, end) {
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
    while (ancestor && !trunkHashes.has(ancestor.h) && !seen.has(ancestor.h) &&
      ancestor.i >= first) {
      seen.add(ancestor.h);
      own.unshift(ancestor);
      ancestor = tree.entries.get(ancestor.prev);
    }
    if (own.length === 0) continue;
    const nodes = [...model.nodes].filter(([, node]) => own.some((item) => item.h === node.tip))
      .map(([name]) => name);
    branches.push({ after: (own[0]?.i ?? 1) - 1, entries: own, nodes,
      lost: (own[0]?.i ?? 0) <= commit });
  }
  return { trunk, branches, logEnds: logEndsOnTrunk(model, trunkHashes, trunk) };
}

/**
 * Which nodes' logs end on the trunk, by index.
 * @param {ClusterModel} model
 * @param {Set<string>} trunkHashes
 * @param {Entry[]} trunk
 */
function logEndsOnTrunk(model, trunkHashes, trunk) {
  /** @type {Map<number, string[]>} */
  const logEnds = new Map();
  const indexOf = new Map(trunk.map((entry) => [entry.h, entry.i]));
  for (const [name, node] of model.nodes) {
    const i = indexOf.get(node.tip);
    if (!trunkHashes.has(node.tip) || i === undefined) continue;
    logEnds.set(i, [...(logEnds.get(i) ?? []), name]);
  }
  return logEnds;
}
