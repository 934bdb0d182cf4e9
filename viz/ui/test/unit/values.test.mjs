// Tests core/values.js: the keys, leases and locks that the UI reconstructs from events.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterModel } from "../../core/model.js";
import {
  historyOf, keyTree, leasesOf, lockHolders, lockName, valuesOf, valueText,
} from "../../core/values.js";
import { EntryTree } from "../../core/tree.js";
import { event } from "./support.mjs";

/**
 * Returns the events of appending, committing and applying entry `i`. `txnResult` is the payload of
 * its txn.apply event, if it has one.
 */
function entry(i, fields, txnResult) {
  const h = `h${i}`;
  const events = [
    { type: "log.append",
      d: { first: i, prev: `h${i - 1}`, entries: [{ i, t: 1, h, ...fields }] } },
    { type: "commit", d: { from: i - 1, to: i, h, t: 1 } },
  ];
  if (txnResult) events.push({ type: "txn.apply", d: { index: i, h, ...txnResult } });
  return [...events, { type: "apply", d: { first: i, last: i, hs: [h], revs: [i + 100] } }];
}

function storeOf(...entries) {
  const model = new ClusterModel(new EntryTree());
  const events = [entry(1, { op: "noop" }), ...entries].flat();
  events.forEach((one, n) => model.apply(event(n, one)));
  return model;
}

const LOCK = "backup/1234567890";
const GRANTED = { op: "txn" };

test("puts, deletes and transactions determine each key's value and history", () => {
  const model = storeOf(
    entry(2, { op: "put", key: "a", val: "1", vlen: 1 }),
    entry(3, { op: "txn" }, { rev: 103, keys: [{ key: "a", val: "2", vlen: 1 },
      { key: "b", val: "x", vlen: 300 }] }),
    entry(4, { op: "txn" }, { rev: 103, succeeded: false, keys: [] }),
    entry(5, { op: "del", key: "b" }));
  const values = valuesOf(model).get("n1");
  assert.deepEqual([...values.keys()].sort(), ["a", "b"]);
  assert.equal(valueText(values.get("a")), "2");
  assert.equal(valueText(values.get("b")), "(deleted)");
  const history = historyOf(model, "b").map((one) => [one.entry.rev, valueText(one)]);
  assert.deepEqual(history, [[105, "(deleted)"], [103, "x… (300 bytes)"]]);
});

test("the first waiter holds a lock, and the next one acquires it when that lease ends", () => {
  const [one, other] = [7, 8].map((lease, at) => entry(2 + at, GRANTED,
    { granted: [{ lease, ttl_us: 10e6 }],
      keys: [{ key: `backup/${lease}234567890`, val: `host:${lease}`, vlen: 6, lease }] }));
  const revoke = entry(4, { op: "txn" },
    { revoked_leases: [7], keys: [{ key: "backup/7234567890", deleted: true }] });
  const holder = (model) => {
    const leases = leasesOf(model, valuesOf(model));
    return [leases.map(({ id }) => id), [...lockHolders(leases)].map((write) => write.val)];
  };
  assert.deepEqual(holder(storeOf(one, other)), [[7, 8], ["host:7"]]);
  assert.deepEqual(holder(storeOf(one, other, revoke)), [[8], ["host:8"]]);
  assert.deepEqual([LOCK, "app/7", "123456789"].map(lockName), ["backup", "", ""]);
});

test("keep-alives and watch notifications are reported as of the cursor, without duplicates", () => {
  const { tree } = storeOf();
  for (let again = 0; again < 2; again += 1) {
    for (const n of [50, 60]) {
      tree.apply(event(n, { type: "client.req", d: { kind: "keepalive", lease: 7 } }));
      tree.apply(event(n + 1,
        { type: "client.resp", d: { watch_events: [{ key: "a", rev: 9 }] } }));
    }
  }
  assert.equal(tree.leaseWatch.lastKeepAlive(7, 60), event(50).at);
  assert.equal(tree.leaseWatch.lastKeepAlive(7, 100), event(60).at);
  assert.equal(tree.leaseWatch.lastKeepAlive(8, 100), 0);
  assert.deepEqual(tree.leaseWatch.notifyingNodes("a", 9, 60), ["n1"]);
  assert.deepEqual(tree.leaseWatch.notifyingNodes("a", 9, 100), ["n1", "n1"]);
  assert.deepEqual(tree.leaseWatch.notifyingNodes("a", 8, 100), []);
});

test("keys form a tree by '/' prefixes, and a collapsed branch hides its keys", () => {
  const keys = ["a/b/1", "a/b/2", "c/d", "e", "x/1", "x/y/2", "x/y/3"];
  const lines = (closed = []) => keyTree(keys, new Set(closed))
    .map(({ depth, name, keys: count }) => `${depth} ${name}${count ? ` ${count}` : ""}`);
  assert.deepEqual(lines(), ["0 a/b/ 2", "1 1", "1 2", "0 c/d", "0 e", "0 x/ 3", "1 1", "1 y/ 2",
    "2 2", "2 3"]);
  assert.deepEqual(lines(["a/b/", "x/y/"]),
    ["0 a/b/ 2", "0 c/d", "0 e", "0 x/ 3", "1 1", "1 y/ 2"]);
  assert.deepEqual(lines(["x/"]), ["0 a/b/ 2", "1 1", "1 2", "0 c/d", "0 e", "0 x/ 3"]);
});
