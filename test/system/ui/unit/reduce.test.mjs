// Tests how server messages and events update the browser's state (core/reduce.js, core/model.js).

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterModel } from "../../../../viz/ui/core/model.js";
import { addHistory, reduce } from "../../../../viz/ui/core/reduce.js";
import { EntryTree } from "../../../../viz/ui/core/tree.js";
import { clientState, event, state } from "./support.mjs";

function range(from, to) {
  return Array.from({ length: to - from }, (_, i) => event(from + i));
}

function welcome(from, next, more = {}) {
  return { type: "welcome", version: 1, first: 0, from, next, keyframe: state(), ...more };
}

function events(from, to) {
  return { type: "events", from, events: range(from, to), state: state({ commit: to }), lag_ms: 4 };
}

// Returns the state of a client that connected at ordinal 10 and has received events 10 to 19.
function connectedClient() {
  const client = clientState();
  reduce(client, welcome(10, 10));
  reduce(client, events(10, 20));
  return client;
}

test("a new client gets the state immediately and events as they arrive", () => {
  const client = clientState();
  assert.equal(reduce(client, welcome(10, 10)), "state");
  assert.equal(client.state.leader, "n1");
  assert.equal(client.position, 10);
  reduce(client, events(10, 20));
  assert.equal(client.position, 20);
  assert.equal(client.journal.count, 10);
  assert.equal(client.state.commit, 20);
  assert.equal(client.lag, 4);
});

test("duplicate events are stored once", () => {
  const client = connectedClient();
  reduce(client, events(15, 25));
  assert.equal(client.journal.count, 15);
  assert.equal(client.position, 25);
});

test("a client that resumes without missing events has no fold", () => {
  const client = connectedClient();
  reduce(client, welcome(20, 20));
  reduce(client, events(20, 22));
  assert.equal(client.journal.folds.size, 0);
  assert.equal(client.journal.count, 12);
});

test("events that vizor no longer has are shown as a fold", () => {
  const client = connectedClient();
  reduce(client, welcome(500, 600));
  assert.deepEqual([...client.journal.folds.values()], [{ from: 20, to: 500, counts: {} }]);
  assert.equal(client.position, 500);
});

test("a skip message adds a fold with its counts and updates the state", () => {
  const client = connectedClient();
  const counts = { commit: 7 };
  reduce(client, { type: "skip", from: 20, to: 90, counts, keyframe: state({ term: 9 }) });
  assert.deepEqual([...client.journal.folds.values()], [{ from: 20, to: 90, counts }]);
  assert.equal(client.state.term, 9);
  reduce(client, events(90, 91));
  assert.equal(client.position, 91);
});

test("an event log shorter than the client's means that vizor restarted", () => {
  const client = connectedClient();
  assert.equal(reduce(client, welcome(3, 3)), "restarted");
  assert.equal(client.journal.count, 0);
  assert.equal(client.position, 3);
});

test("a different run ID means that vizor restarted, even if the event log is longer", () => {
  const client = clientState();
  reduce(client, welcome(10, 10, { run: "a" }));
  reduce(client, events(10, 12));
  assert.equal(reduce(client, welcome(50, 50, { run: "b" })), "restarted");
  assert.equal(client.journal.count, 0);
});

test("a state message updates the state without events", () => {
  const client = connectedClient();
  assert.equal(reduce(client, { type: "state", state: state({ leader: null }) }), "state");
  assert.equal(client.state.leader, null);
  assert.equal(client.journal.count, 10);
});

test("fetched events shrink a fold batch by batch", () => {
  const client = connectedClient();
  reduce(client, { type: "skip", from: 20, to: 90, counts: { commit: 70 }, keyframe: state() });
  addHistory(client, range(20, 50));
  assert.deepEqual([...client.journal.folds.values()], [{ from: 50, to: 90, counts: {} }]);
  addHistory(client, range(50, 90));
  assert.equal(client.journal.folds.size, 0);
  assert.equal(client.journal.count, 80);
});

test("fetched events from the middle of a fold split it in two", () => {
  const client = connectedClient();
  reduce(client, { type: "skip", from: 20, to: 90, counts: {}, keyframe: state() });
  addHistory(client, range(40, 50));
  assert.deepEqual(
    [...client.journal.folds.values()].map(({ from, to }) => [from, to]),
    [
      [20, 40],
      [50, 90],
    ],
  );
});

test("malformed messages are tolerated", () => {
  const client = connectedClient();
  assert.equal(reduce(client, { type: "what" }), "ignored");
  addHistory(client, []);
  reduce(client, { type: "events", from: 20, events: [null, { n: "x" }, { n: -1 }, { n: 1e300 }] });
  assert.equal(client.journal.count, 10);
  reduce(client, { type: "state", state: null });
  assert.equal(client.state.leader, "n1");
  reduce(client, { type: "state", state: {} });
  assert.deepEqual(client.state.nodes, {});
});

test("the source of another program's log line is not a node", () => {
  const model = new ClusterModel(new EntryTree());
  const line = event(0, { type: "log", d: { msg: "entering leader state" } });
  model.apply({ ...line, inc: undefined, seq: undefined });
  assert.equal(model.nodes.size, 0);
});

test("clients, vizor and chaos are not nodes", () => {
  const model = new ClusterModel(new EntryTree());
  model.apply(event(0));
  model.apply(event(1, { node: "client3", type: "op.invoke", d: { kind: "get", key: "k" } }));
  model.apply(event(2, { node: "vizor", type: "check.unknown" }));
  model.apply(event(3, { node: "n2" }));
  const d = { id: "f1", kind: "partition", params: { node: "n1", peer: "n2" } };
  model.apply(event(4, { node: "chaos", type: "fault.begin", d }));
  assert.deepEqual([...model.nodes.keys()], ["n1", "n2"]);
});

test("a removed server disappears from the model, even if it still reports", () => {
  const model = new ClusterModel(new EntryTree());
  const report = (node, type, d = {}) =>
    model.apply({ ...event(1), node, type, seq: 1, inc: 1, at: 1000, d });
  for (const node of ["n1", "n2", "n3"]) report(node, "node.stat");
  report("n1", "config.change", { index: 8, voters: ["n1", "n2", "n3"] });
  report("n1", "config.change", { index: 9, voters: ["n1", "n2"] });
  report("n2", "config.change", { index: 8, voters: ["n1", "n2", "n3"] });
  report("n3", "node.stat");
  report("n2", "node.stop");
  assert.deepEqual([...model.nodes.keys()], ["n1", "n2"]);
});

test("a new client combines the keyframe with the latest verdict until vizor sends a state", async () => {
  const { Store } = await import("../../../../viz/ui/core/store.js");
  const store = new Store({ momentAt: () => ({ title: ["n2 is down."], states: { n2: "down" } }) });
  const node = {
    role: "follower",
    term: 3,
    commit: 9,
    applied: 9,
    last: 9,
    leader: "n1",
    vote: null,
    inc: 1,
    last_seen: 5,
  };
  const keyframe = {
    leader: "n1",
    term: 3,
    commit: 9,
    nodes: { n1: { ...node, role: "leader" }, n2: node },
    faults: [],
  };
  store.receive({ type: "welcome", run: "a", first: 0, next: 0, from: 0, keyframe }, 1);
  assert.equal(store.shownState.verdict.text, "n2 is down.");
  assert.deepEqual([store.shownState.leader, store.shownState.nodes.n2.state], ["n1", "down"]);
  const verdict = { level: "ok", text: "as vizor says" };
  store.receive({ type: "state", state: { ...keyframe, verdict } }, 2);
  assert.equal(store.shownState.verdict.text, "as vizor says");
});

test("a sampled leader has what later samples of its own term show as committed", () => {
  const model = new ClusterModel(new EntryTree());
  for (const [node, term, commit] of [
    ["leader", 2, 7],
    ["follower", 2, 8],
    ["newer", 3, 9],
  ]) {
    model.apply({
      n: commit,
      at: 1,
      seq: 1,
      node,
      term,
      type: "node.stat",
      excerpt: true,
      d: { commit, last: commit },
    });
  }
  const { sampled, commit, last } = model.nodes
    .get("leader")
    .withCommitsOf([...model.nodes.values()]);
  assert.deepEqual([sampled, commit, last], [true, 8, 8]);
});
