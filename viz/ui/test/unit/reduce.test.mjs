import assert from "node:assert/strict";
import { test } from "node:test";
import { buildScene } from "../../core/lanes.js";
import { ClusterModel } from "../../core/model.js";
import { reduce, addHistory } from "../../core/reduce.js";
import { EntryTree } from "../../core/tree.js";
import { event, record, state } from "./support.mjs";

function range(from, to) {
  return Array.from({ length: to - from }, (_, i) => event(from + i));
}

function welcome(from, next, more = {}) {
  return { type: "welcome", version: 1, first: 0, from, next, keyframe: state(), ...more };
}

function events(from, to) {
  return { type: "events", from, events: range(from, to), state: state({ commit: to }), lag_ms: 4 };
}

function joined() {
  const it = record();
  reduce(it, welcome(10, 10));
  reduce(it, events(10, 20));
  return it;
}

test("a page that joins at the tail has the state at once and the events as they come", () => {
  const it = record();
  assert.equal(reduce(it, welcome(10, 10)), "state");
  assert.equal(it.state.leader, "n1");
  assert.equal(it.position, 10);
  reduce(it, events(10, 20));
  assert.equal(it.position, 20);
  assert.equal(it.journal.count, 10);
  assert.equal(it.state.commit, 20);
  assert.equal(it.lag, 4);
});

test("events that come twice are kept once", () => {
  const it = joined();
  reduce(it, events(15, 25));
  assert.equal(it.journal.count, 15);
  assert.equal(it.position, 25);
});

test("a resumed page that missed nothing has no fold", () => {
  const it = joined();
  reduce(it, welcome(20, 20));
  reduce(it, events(20, 22));
  assert.equal(it.journal.folds.size, 0);
  assert.equal(it.journal.count, 12);
});

test("events that vizor no longer has leave a fold, not a silent hole", () => {
  const it = joined();
  reduce(it, welcome(500, 600));
  assert.deepEqual([...it.journal.folds.values()], [{ from: 20, to: 500, counts: {} }]);
  assert.equal(it.position, 500);
});

test("a skip is a fold with its counts and a new state", () => {
  const it = joined();
  const counts = { commit: 7 };
  reduce(it, { type: "skip", from: 20, to: 90, counts, keyframe: state({ term: 9 }) });
  assert.deepEqual([...it.journal.folds.values()], [{ from: 20, to: 90, counts }]);
  assert.equal(it.state.term, 9);
  reduce(it, events(90, 91));
  assert.equal(it.position, 91);
});

test("a record that is shorter than the page's is a new one", () => {
  const it = joined();
  assert.equal(reduce(it, welcome(3, 3)), "restarted");
  assert.equal(it.journal.count, 0);
  assert.equal(it.position, 3);
});

test("a record with another name is a new one, even if it is longer", () => {
  const it = record();
  reduce(it, welcome(10, 10, { run: "a" }));
  reduce(it, events(10, 12));
  assert.equal(reduce(it, welcome(50, 50, { run: "b" })), "restarted");
  assert.equal(it.journal.count, 0);
});

test("liveness changes the state without events", () => {
  const it = joined();
  assert.equal(reduce(it, { type: "state", state: state({ leader: null }) }), "state");
  assert.equal(it.state.leader, null);
  assert.equal(it.journal.count, 10);
});

test("history opens a fold piece by piece", () => {
  const it = joined();
  reduce(it, { type: "skip", from: 20, to: 90, counts: { commit: 70 }, keyframe: state() });
  addHistory(it, range(20, 50));
  assert.deepEqual([...it.journal.folds.values()], [{ from: 50, to: 90, counts: {} }]);
  addHistory(it, range(50, 90));
  assert.equal(it.journal.folds.size, 0);
  assert.equal(it.journal.count, 80);
});

test("history from the middle of a fold leaves two", () => {
  const it = joined();
  reduce(it, { type: "skip", from: 20, to: 90, counts: {}, keyframe: state() });
  addHistory(it, range(40, 50));
  assert.deepEqual([...it.journal.folds.values()].map(({ from, to }) => [from, to]),
    [[20, 40], [50, 90]]);
});

test("messages that make no sense change nothing", () => {
  const it = joined();
  assert.equal(reduce(it, { type: "what" }), "ignored");
  addHistory(it, []);
  reduce(it, { type: "events", from: 20, events: [null, { n: "x" }, { n: -1 }, { n: 1e300 }] });
  assert.equal(it.journal.count, 10);
  reduce(it, { type: "state", state: null });
  assert.equal(it.state.leader, "n1");
  reduce(it, { type: "state", state: {} });
  assert.deepEqual(it.state.nodes, {});
});

test("what vizor read out of a log line changes its node, and nothing that a stranger adds", () => {
  const model = new ClusterModel(new EntryTree());
  const line = (n, type, inferred, d = {}) =>
    model.apply({ ...event(n, { type, d, inferred }), inc: undefined, seq: undefined });
  line(0, "role.change", { role: "leader", term: 2, leader: "n1", commit: 7 }, { to: "leader" });
  const node = model.nodes.get("n1");
  const told = { role: node.role, term: node.term, leader: node.leader, commit: node.commit };
  assert.deepEqual(told, { role: "leader", term: 2, leader: "n1", commit: 7 });
  line(1, "log", { peers: {}, copy: 1, role: 5, votes: ["x"], own: "new" });
  assert.equal(model.copy().nodes.get("n1").role, "leader");
  assert.ok(!("own" in node) && node.peers instanceof Map);
});

test("who speaks of the cluster is no part of it, and a fault is where it is done", () => {
  const model = new ClusterModel(new EntryTree());
  model.apply(event(0));
  model.apply(event(1, { node: "client3", type: "op.invoke", d: { kind: "get", key: "k" } }));
  model.apply(event(2, { node: "vizor", type: "check.unknown" }));
  model.apply(event(3, { node: "n2" }));
  const d = { id: "f1", kind: "partition", params: { node: "n1", peer: "n2" } };
  model.apply(event(4, { node: "chaos", type: "fault.begin", d }));
  assert.deepEqual([...model.nodes.keys()], ["n1", "n2"]);
  assert.deepEqual(model.faultyLinks().map(([from, to]) => from + to), ["n1n2"]);
});

test("a node of which nothing was heard for long is no longer shown to lead", () => {
  const it = { ...record(), paused: null };
  const at = (ms) => 1_700_000_000_000_000 + ms * 1000;
  const tell = (n, ms, more) => event(n, { at: at(ms), ...more });
  reduce(it, { type: "welcome", version: 1, first: 0, from: 0, next: 0, keyframe: state() });
  reduce(it, { type: "events", from: 0, state: state(), events: [
    tell(0, 0, { type: "role.change", d: { to: "leader" } }),
    tell(1, 0, { node: "n2" }), tell(2, 2000, { node: "n2" }), tell(3, 4000, { node: "n2" })] });
  const alive = (from, to) => Object.fromEntries(buildScene(it, at(from), at(to), ["n1", "n2"]).bars
    .map((bar) => [`n${bar.lane + 1}`, bar.alive]));
  assert.deepEqual(alive(1000, 2500), { n1: true, n2: true });
  assert.deepEqual(alive(3000, 4500), { n1: false, n2: true });
});

test("a server that was removed is gone as soon as it tells no more", () => {
  const model = new ClusterModel(new EntryTree());
  const tell = (node, type, d = {}) =>
    model.apply({ ...event(1), node, type, seq: 1, inc: 1, at: 1000, d });
  for (const node of ["n1", "n2", "n3"]) tell(node, "node.stat");
  tell("n1", "config.change", { index: 9, voters: ["n1", "n2"], old_voters: ["n1", "n2", "n3"] });
  assert.ok(model.nodes.has("n3"));
  tell("n3", "node.stop");
  tell("n2", "node.stop");
  assert.deepEqual([...model.nodes.keys()], ["n1", "n2"]);
});

test("until vizor tells of the end, a new page has words for what it got", async () => {
  const { Store } = await import("../../core/store.js");
  const store = new Store();
  const node = { role: "follower", term: 3, commit: 9, applied: 9, last: 9, leader: "n1", vote: null,
    alive: "silent", inc: 1, last_seen: 5 };
  const keyframe = { leader: "n1", term: 3, commit: 9, nodes: { n1: { ...node, role: "leader" },
    n2: node }, faults: [] };
  store.receive({ type: "welcome", run: "a", first: 0, next: 0, from: 0, keyframe }, 1);
  assert.equal(store.shownState.verdict.text, "n1 leads term 3 · 2 of 2 up · 9 committed");
  assert.equal(store.shownState.nodes.n2.alive, "up");
  const verdict = { level: "ok", text: "as vizor says" };
  store.receive({ type: "state", state: { ...keyframe, verdict } }, 2);
  assert.equal(store.shownState.verdict.text, "as vizor says");
});
