import assert from "node:assert/strict";
import { test } from "node:test";
import { buildScene } from "../../core/lanes.js";
import { ClusterModel } from "../../core/model.js";
import { reduce } from "../../core/reduce.js";
import { stateOf } from "../../core/replay.js";
import { EntryTree } from "../../core/tree.js";
import { event, record } from "./support.mjs";

const start = (n, node, host) => event(n, { node, type: "node.start", text: `${node} starts`,
  d: { http: `${host}:11000`, raft: `${host}:12000` } });
const fault = (n, node, what, kind, params, id = "f1") => event(n, { node, type: `fault.${what}`,
  text: `${node} fault ${what}s: ${params.node ?? node} cut off from 10.0.0.1:12000`,
  d: { id, kind, params }, ...(node === "chaos" && { inc: 9 }) });

const byNode = (n, what) => fault(n, "n2", what, "partition", { peer: "10.0.0.1:12000" });
const byMaker = (n, what) => fault(n, "chaos", what, "isolate",
  { node: "10.0.0.2:11000", peer: "10.0.0.1:12000" });

test("a fault that the node and its maker tell of is one, with names for addresses", () => {
  for (const order of [[byNode, byMaker], [byMaker, byNode]]) {
    const model = new ClusterModel(new EntryTree());
    const events = [start(0, "n1", "10.0.0.1"), start(1, "n2", "10.0.0.2"),
      ...order.map((tell, at) => tell(at + 2, "begin"))];
    events.forEach((one) => model.apply(one));
    assert.deepEqual(stateOf(model, null).faults.map((one) => one.text), ["n2 cut off from n1"]);
    assert.deepEqual(model.faultyLinks().map(([from, to]) => [from, to]), [["n2", "n1"]]);
    // One of another node may have the same id.
    model.apply(fault(4, "n1", "begin", "delay", { peer: "*" }));
    assert.equal(model.faults.size, 2);
    model.apply(byNode(5, "end"));
    assert.deepEqual([...model.faults.values()].map((one) => one.node), ["n1"]);
  }
});

test("a node where nobody listens is gone at once, until it speaks again", () => {
  const model = new ClusterModel(new EntryTree());
  const aliveOf = () => stateOf(model, null).nodes["n2"].alive;
  const conn = (n, error) => event(n, { node: "n1", type: "peer.conn",
    d: { peer: "n2", state: "unreachable", error } });
  [start(0, "n1", "a"), start(1, "n2", "b"), conn(2, "b:12000: timed out")].forEach((one) =>
    model.apply(one));
  assert.equal(aliveOf(), "up");
  model.apply(conn(3, "b:12000: Connection refused"));
  assert.equal(aliveOf(), "silent");
  model.apply(start(4, "n2", "b"));
  assert.equal(aliveOf(), "up");
});

test("the diagram has one band for it, from the first telling to the first end", () => {
  const shown = record();
  reduce(shown, { type: "events", from: 0, events: [start(0, "n1", "10.0.0.1"),
    start(1, "n2", "10.0.0.2"), byNode(2, "begin"), byMaker(3, "begin"), byNode(4, "end"),
    start(5, "n1", "10.0.0.1")] });
  const { journal } = shown;
  const { faults } = buildScene({ ...shown, paused: null }, journal.timeAt(0), journal.timeAt(5),
    ["n1", "n2"]);
  assert.deepEqual(faults.map((band) => [band.fromN, band.toN]), [[2, 4]]);
});
