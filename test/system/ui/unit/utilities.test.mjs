// Tests the small modules in core/: shortcuts, roles, event schema and time formatting.

import assert from "node:assert/strict";
import { test } from "node:test";
import { actionOf, SHORTCUTS } from "../../../../viz/ui/core/shortcuts.js";
import { ClusterModel } from "../../../../viz/ui/core/model.js";
import { nodeNames, roleLabel, termColor } from "../../../../viz/ui/core/roles.js";
import { indexOf, isReply, keysOf, kindOf, summaryOf } from "../../../../viz/ui/core/schema.js";
import { formatCount, formatStepTime, Rate, timeOfDay } from "../../../../viz/ui/core/time.js";
import { EntryTree } from "../../../../viz/ui/core/tree.js";
import { event, state } from "./support.mjs";

test("shortcuts apply except while typing text or activating a control", () => {
  const bare = { ctrlKey: false, metaKey: false, altKey: false };
  const press = (key, more = {}) => ({ key, ...bare, ...more });
  assert.equal(actionOf(press(" "), "page"), "play");
  assert.equal(actionOf(press("l"), "text"), "");
  assert.equal(actionOf(press("Escape"), "text"), "escape");
  assert.equal(actionOf(press(" "), "control"), "");
  assert.equal(actionOf(press("l"), "control"), "live");
  assert.equal(actionOf(press("l", { ctrlKey: true }), "page"), "");
  assert.equal(actionOf(press("ArrowDown"), "control"), "ArrowDown");
  assert.equal(actionOf(press("j"), "page"), "");
  const keys = SHORTCUTS.map(([key]) => key);
  assert.equal(new Set(keys).size, keys.length);
});

test("node names are sorted numerically", () => {
  const node = { role: "follower" };
  const nodes = { n10: node, n2: node, n1: node };
  assert.deepEqual(nodeNames(state({ nodes })), ["n1", "n2", "n10"]);
  assert.deepEqual(nodeNames(null), []);
  assert.equal(roleLabel({ role: "leader", state: "down" }), "down");
  assert.equal(roleLabel({ role: "leader", state: "cut off" }), "leader");
  assert.deepEqual([0, 1, 7, 8].map(termColor), ["none", 0, 6, 0]);
});

test("an unknown event type gets a generic label, and a log line is labeled by its module", () => {
  assert.equal(kindOf("future.thing", "raft").label, "event");
  const http = { label: "graftd-http", icon: "person", family: "client" };
  assert.deepEqual(kindOf("log", "graftd-http"), http);
  assert.equal(kindOf("constructor", "").label, "event");
  assert.equal(kindOf("log", "constructor").label, "constructor");
});

test("WriteInProgress is drawn as a reply", () => {
  assert.ok(isReply("WriteInProgress") && isReply("AppendEntriesReply"));
  assert.ok(!isReply("AppendEntries"));
});

test("the one-line summary omits empty fields and abbreviates arrays and objects", () => {
  assert.equal(summaryOf({ a: 1, b: "", c: null, d: [1, 2], e: { x: 1 } }), "a 1 · d ×2 · e {…}");
  assert.equal(summaryOf(undefined), "");
  const keyed = event(0, { d: { key: "a", entries: [{ key: "b" }, null] } });
  assert.deepEqual(keysOf(keyed), ["a", "b"]);
  assert.equal(indexOf(event(0, { d: { from: 14, to: 15 } })), 15);
  assert.equal(indexOf(event(0, { d: { to: "n2", last: 1e300 } })), 0);
});

test("counts and times are formatted for humans", () => {
  assert.equal(formatCount(1234567), "1,234,567");
  assert.equal(formatCount(999), "999");
  assert.equal(timeOfDay(1_565_800), "1.5658");
  assert.match(timeOfDay(1_763_880_001_234_567), /^\d\d:\d\d:01\.2345$/);
  assert.equal(timeOfDay(NaN), "");
});

test("the rate is averaged over the last two seconds", () => {
  const rate = new Rate();
  rate.add(100, 0);
  rate.add(300, 1500);
  assert.equal(rate.perSecond(1600), 200);
  assert.equal(rate.perSecond(2500), 150);
  assert.equal(rate.perSecond(9000), 0);
});

test("vizor's own events do not make it a node of the cluster", () => {
  const model = new ClusterModel(new EntryTree());
  model.apply(event(1));
  model.apply(event(2, { node: "vizor", type: "check.unknown", mod: "vizor" }));
  assert.deepEqual([...model.nodes.keys()], ["n1"]);
});

test("the first step has a time of day, and the others are relative to it", () => {
  const first = { at: 1_000_000 };
  assert.match(formatStepTime(first, first), /^\d\d:\d\d:\d\d$/);
  assert.match(formatStepTime({ at: 6_100_000 }, first), /^\+5\.1\ss$/);
});
