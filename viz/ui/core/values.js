// Derives the contents of the key-value store from the log entries that events have reported:
// values, key histories, leases and locks. The result is partial if entries are unknown.

import { asNumber, asString } from "./schema.js";

/** The maximum number of log entries to scan. */
const SCAN_MAX = 5000;

/** @typedef {import("./model.js").ClusterModel} ClusterModel */
/** @typedef {import("./tree.js").Entry} Entry */
/**
 * @typedef {object} Write The effect of an entry on one key.
 * @property {Entry} entry
 * @property {string} key
 * @property {string} val The value, possibly truncated; `vlen` is its full length.
 * @property {number} vlen
 * @property {number} lease The ID of the lease that the key is attached to, or 0.
 * @property {boolean} deleted
 */
/**
 * @typedef {object} Lease
 * @property {number} id
 * @property {number} ttlUs
 * @property {Entry} entry The entry that granted the lease.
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
 * Returns the entries up to index `last` of the log whose hash is `tip`, newest first.
 * @param {ClusterModel} model
 * @param {string} tip
 * @param {number} last
 */
function appliedEntries(model, tip, last) {
  return [...model.tree.range(tip, Math.max(last - SCAN_MAX, 0), last).values()];
}

/**
 * Returns the last applied write to each key on each node.
 * @param {ClusterModel} model
 * @returns {Map<string, Map<string, Write>>} By node name, then by key.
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
        // The entries are newest first, so the first write to a key is the current one.
        if (!values.has(write.key)) values.set(write.key, write);
      }
      shared.set(key, values);
    }
    byNode.set(name, values);
  }
  return byNode;
}

/**
 * Returns the name and model of the node with the highest applied index.
 * @param {ClusterModel} model
 */
function mostAppliedNode(model) {
  return [...model.nodes].sort(([, a], [, b]) => b.applied - a.applied)[0];
}

/**
 * Returns the known writes to a key, newest first.
 * @param {ClusterModel} model
 * @param {string} key
 */
export function historyOf(model, key) {
  const [, node] = mostAppliedNode(model) ?? [];
  return !node || key === "" ? [] : appliedEntries(model, node.tip, node.applied).flatMap(writesOf)
    .filter((write) => write.key === key);
}

/**
 * Returns the active leases with their attached keys, oldest first.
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
 * Returns the lock that a key belongs to. `graftd client lock` and `elect` write the key
 * "name/NUMBER" with a lease. The oldest such key holds the lock and the others wait.
 * @param {string} key
 * @returns {string} The lock's name, or "" if the key does not have that form.
 */
export function lockName(key) {
  return /^(.+)\/\d{6,20}$/s.exec(key)?.[1] ?? "";
}

/**
 * @param {Lease[]} leases
 * @returns {Set<Write>} The key that holds each lock.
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

// ---- keys as a tree ----

/**
 * @typedef {object} KeyTreeRow A key, or a prefix that several keys share.
 * @property {string} path The full key or prefix.
 * @property {string} name The part of `path` after the parent's prefix.
 * @property {number} depth
 * @property {number} keys The number of keys with this prefix; 0 if the row is a key.
 */

/**
 * Returns the rows of a tree that groups keys by shared prefixes ending in "/".
 * @param {string[]} keys In sorted order.
 * @param {Set<string>} collapsed The prefixes whose descendants are omitted.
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
      // A prefix whose only child is another prefix is merged with that child.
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
 * Returns the prefixes that end in "/": "a/b/c" gives "a/" and "a/b/".
 * @param {string} key
 */
function prefixesOf(key) {
  return [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index + 1));
}
