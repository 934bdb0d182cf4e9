// What a log leaves in the store, as far as the events of its entries tell: keys and their values,
// what they are tied to, and who holds which lock.

import { asNumber, asString } from "./schema.js";

/** Entries of a log that are looked at. */
const SCAN_MAX = 5000;

/** @typedef {import("./model.js").ClusterModel} ClusterModel */
/** @typedef {import("./tree.js").Entry} Entry */
/**
 * @typedef {object} Write what an entry made of a key
 * @property {Entry} entry
 * @property {string} key
 * @property {string} val as much as the event brought
 * @property {number} vlen
 * @property {number} lease to which the key is tied; 0: none
 * @property {boolean} deleted
 */
/**
 * @typedef {object} Lease
 * @property {number} id
 * @property {number} ttlUs how long it lasts without a sign of life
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
    return key === "" ? [] : [{ entry, key, val, vlen, lease: 0, deleted: /^del/.test(entry.op) }];
  }
  const keys = entry.txnResult?.["keys"];
  return !Array.isArray(keys) ? [] : keys.map((item) => ({ entry, key: asString(item?.key),
    val: asString(item?.val), vlen: asNumber(item?.vlen), lease: asNumber(item?.lease),
    deleted: item?.deleted === true }));
}

/**
 * Entries up to the last one that is applied, from the newest to the oldest.
 * @param {ClusterModel} model
 * @param {string} tip
 * @param {number} last
 */
function appliedEntries(model, tip, last) {
  return [...model.tree.range(tip, Math.max(last - SCAN_MAX, 0), last).values()];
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
      for (const write of appliedEntries(model, node.tip, node.applied).flatMap(writesOf)) {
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
function mostAppliedNode(model) {
  return [...model.nodes].sort(([, a], [, b]) => b.applied - a.applied)[0];
}

/**
 * All that was made of a key, the newest first.
 * @param {ClusterModel} model
 * @param {string} key
 */
export function historyOf(model, key) {
  const [, node] = mostAppliedNode(model) ?? [];
  return !node || key === "" ? [] : appliedEntries(model, node.tip, node.applied).flatMap(writesOf)
    .filter((write) => write.key === key);
}

/**
 * Those that have not ended, the oldest first.
 * @param {ClusterModel} model
 * @param {Map<string, Map<string, Write>>} values
 * @returns {Lease[]}
 */
export function leasesOf(model, values) {
  const [name, node] = mostAppliedNode(model) ?? [];
  if (!name || !node) return [];
  /** @type {Map<number, Lease>} */
  const leases = new Map();
  for (const entry of appliedEntries(model, node.tip, node.applied).reverse()) {
    const { granted, revoked_leases: revoked } = entry.txnResult ?? {};
    for (const item of Array.isArray(granted) ? granted : []) {
      const id = asNumber(item?.lease);
      leases.set(id, { id, ttlUs: asNumber(item?.ttl_us), entry, keys: [] });
    }
    for (const id of Array.isArray(revoked) ? revoked : []) leases.delete(asNumber(id));
  }
  for (const write of values.get(name)?.values() ?? []) {
    if (!write.deleted) leases.get(write.lease)?.keys.push(write);
  }
  return [...leases.values()];
}

/**
 * `graftd client lock` and `elect` write "name/<a number>" with a lease of its own: the first one
 * that is there has the name, the others wait.
 * @param {string} key
 * @returns {string} the name; empty for other keys
 */
export function lockName(key) {
  return /^(.+)\/\d{6,20}$/s.exec(key)?.[1] ?? "";
}

/**
 * @param {Lease[]} leases
 * @returns {Set<Write>} the keys that hold a lock
 */
export function lockHolders(leases) {
  /** @type {Map<string, Write>} */
  const first = new Map();
  for (const write of leases.flatMap(({ keys }) => keys)) {
    const name = lockName(write.key);
    const before = first.get(name);
    if (name !== "" && (!before || write.entry.i < before.entry.i)) first.set(name, write);
  }
  return new Set(first.values());
}

/** @param {Write|undefined} write */
export function valueText(write) {
  if (!write) return "—";
  if (write.deleted) return "(deleted)";
  return write.val.length < write.vlen ? `${write.val}… (${write.vlen} bytes)` : write.val;
}

// ---- as a tree ----

/**
 * @typedef {object} KeyTreeRow a key, or what several keys begin with
 * @property {string} path all of it
 * @property {string} name what it adds to the branch above it
 * @property {number} depth
 * @property {number} keys how many begin with it; 0: it is a key
 */

/**
 * Keys by what stands before each '/', where at least two share it.
 * @param {string[]} keys in their order
 * @param {Set<string>} collapsed branches whose keys are left out
 * @returns {KeyTreeRow[]}
 */
export function keyTree(keys, collapsed) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const key of keys) {
    for (const path of prefixesOf(key)) counts.set(path, (counts.get(path) ?? 0) + 1);
  }
  /** @type {KeyTreeRow[]} */
  const branches = [];
  /** @type {string[]} */
  let open = [];
  for (const key of keys) {
    const paths = prefixesOf(key).filter((path, i, all) => {
      // A branch that has one branch only, and no key, is told with that.
      const [count = 0, next = 0] = [counts.get(path), counts.get(all[i + 1] ?? "")];
      return count > 1 && next < count;
    });
    const hidden = paths.findIndex((path) => collapsed.has(path));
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
function prefixesOf(key) {
  return [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index + 1));
}
