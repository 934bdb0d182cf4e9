// What a log leaves in the store, as far as the events of its entries tell: keys and their values,
// what they are tied to, and who holds which lock.

import { whole, words } from "./schema.js";

/** Entries of a log that are looked at. */
const LOOKED_AT_MAX = 5000;

/** @typedef {import("./model.js").ClusterModel} ClusterModel */
/** @typedef {import("./tree.js").Entry} Entry */
/**
 * @typedef {object} Write what an entry made of a key
 * @property {Entry} entry
 * @property {string} key
 * @property {string} val as much as the event brought
 * @property {number} vlen
 * @property {number} lease to which the key is tied; 0: none
 * @property {boolean} gone
 */
/**
 * @typedef {object} Lease
 * @property {number} id
 * @property {number} us how long it lasts without a sign of life
 * @property {Entry} entry that granted it
 * @property {Write[]} keys
 */

/**
 * @param {Entry} entry
 * @returns {Write[]}
 */
function writesOf(entry) {
  if (entry.op !== "txn") {
    const { key, val, vlen } = entry;
    return key === "" ? [] : [{ entry, key, val, vlen, lease: 0, gone: /^del/.test(entry.op) }];
  }
  const keys = entry.done?.["keys"];
  return !Array.isArray(keys) ? [] : keys.map((one) => ({ entry, key: words(one?.key),
    val: words(one?.val), vlen: whole(one?.vlen), lease: whole(one?.lease),
    gone: one?.deleted === true }));
}

/**
 * Entries up to the last one that is applied, from the newest to the oldest.
 * @param {ClusterModel} model
 * @param {string} tip
 * @param {number} last
 */
function entriesOf(model, tip, last) {
  return [...model.tree.range(tip, Math.max(last - LOOKED_AT_MAX, 0), last).values()];
}

/**
 * What each node has at the cursor: key -> what was made of it last.
 * @param {ClusterModel} model
 * @returns {Map<string, Map<string, Write>>} by node
 */
export function valuesOf(model) {
  /** @type {Map<string, Map<string, Write>>} */
  const shared = new Map();
  /** @type {Map<string, Map<string, Write>>} */
  const byNode = new Map();
  for (const [name, node] of model.nodes) {
    const key = `${node.tip} ${node.applied}`;
    let values = shared.get(key);
    if (!values) {
      values = new Map();
      for (const write of entriesOf(model, node.tip, node.applied).flatMap(writesOf)) {
        // From the newest to the oldest: the first one that names a key is the one that counts.
        if (!values.has(write.key)) values.set(write.key, write);
      }
      shared.set(key, values);
    }
    byNode.set(name, values);
  }
  return byNode;
}

/**
 * The node that has applied most.
 * @param {ClusterModel} model
 */
function foremost(model) {
  return [...model.nodes].sort(([, a], [, b]) => b.applied - a.applied)[0];
}

/**
 * All that was made of a key, the newest first.
 * @param {ClusterModel} model
 * @param {string} key
 */
export function historyOf(model, key) {
  const [, node] = foremost(model) ?? [];
  return !node || key === "" ? [] : entriesOf(model, node.tip, node.applied).flatMap(writesOf)
    .filter((write) => write.key === key);
}

/**
 * Those that have not ended, the oldest first.
 * @param {ClusterModel} model
 * @param {Map<string, Map<string, Write>>} values
 * @returns {Lease[]}
 */
export function leasesOf(model, values) {
  const [name, node] = foremost(model) ?? [];
  if (!name || !node) return [];
  /** @type {Map<number, Lease>} */
  const leases = new Map();
  for (const entry of entriesOf(model, node.tip, node.applied).reverse()) {
    const { granted, revoked_leases: ended } = entry.done ?? {};
    for (const one of Array.isArray(granted) ? granted : []) {
      const id = whole(one?.lease);
      leases.set(id, { id, us: whole(one?.ttl_us), entry, keys: [] });
    }
    for (const id of Array.isArray(ended) ? ended : []) leases.delete(whole(id));
  }
  for (const write of values.get(name)?.values() ?? []) {
    if (!write.gone) leases.get(write.lease)?.keys.push(write);
  }
  return [...leases.values()];
}

/**
 * `graftd client lock` and `elect` write "name/<a number>" with a lease of its own: the first one
 * that is there has the name, the others wait.
 * @param {string} key
 * @returns {string} the name; empty for other keys
 */
export function lockOf(key) {
  return /^(.+)\/\d{6,20}$/s.exec(key)?.[1] ?? "";
}

/**
 * @param {Lease[]} leases
 * @returns {Set<Write>} the keys that hold a lock
 */
export function holdersOf(leases) {
  /** @type {Map<string, Write>} */
  const first = new Map();
  for (const write of leases.flatMap(({ keys }) => keys)) {
    const name = lockOf(write.key);
    const before = first.get(name);
    if (name !== "" && (!before || write.entry.i < before.entry.i)) first.set(name, write);
  }
  return new Set(first.values());
}

/** @param {Write|undefined} write */
export function valueText(write) {
  if (!write) return "—";
  if (write.gone) return "(deleted)";
  return write.val.length < write.vlen ? `${write.val}… (${write.vlen} bytes)` : write.val;
}

// ---- as a tree ----

/**
 * @typedef {object} Branch a key, or what several keys begin with
 * @property {string} path all of it
 * @property {string} name what it adds to the branch above it
 * @property {number} depth
 * @property {number} keys how many begin with it; 0: it is a key
 */

/**
 * Keys by what stands before each '/', where at least two share it.
 * @param {string[]} keys in their order
 * @param {Set<string>} closed branches whose keys are left out
 * @returns {Branch[]}
 */
export function branchesOf(keys, closed) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const key of keys) {
    for (const path of pathsOf(key)) counts.set(path, (counts.get(path) ?? 0) + 1);
  }
  /** @type {Branch[]} */
  const branches = [];
  /** @type {string[]} */
  let open = [];
  for (const key of keys) {
    const paths = pathsOf(key).filter((path, at, all) => {
      // A branch that has one branch only, and no key, is told with that.
      const [count = 0, next = 0] = [counts.get(path), counts.get(all[at + 1] ?? "")];
      return count > 1 && next < count;
    });
    const hidden = paths.findIndex((path) => closed.has(path));
    paths.forEach((path, depth) => {
      if (open[depth] === path || (hidden !== -1 && depth > hidden)) return;
      const above = paths[depth - 1] ?? "";
      branches.push({ path, name: path.slice(above.length), depth, keys: counts.get(path) ?? 0 });
    });
    open = paths;
    const above = paths.at(-1) ?? "";
    if (hidden === -1) {
      branches.push({ path: key, name: key.slice(above.length), depth: paths.length, keys: 0 });
    }
  }
  return branches;
}

/**
 * "a/b/c" -> "a/", "a/b/"
 * @param {string} key
 */
function pathsOf(key) {
  return [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index + 1));
}
