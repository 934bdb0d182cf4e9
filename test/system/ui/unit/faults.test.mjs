// Tests how vizor's verdicts, injected faults and votes appear in the state that the views draw.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterModel } from "../../../../viz/ui/core/model.js";
import { stateOf } from "../../../../viz/ui/core/replay.js";
import { EntryTree } from "../../../../viz/ui/core/tree.js";
import { faultLabels } from "../../../../viz/ui/views/fault_chips.js";
import { event } from "./support.mjs";

test("only vizor's verdict makes a node down or a fault active, and no event does", () => {
  const model = new ClusterModel(new EntryTree());
  [
    event(0, { type: "role.change", d: { to: "leader" } }),
    event(1, { node: "chaos", type: "fault.begin", d: { kind: "kill", params: { node: "n1" } } }),
    event(2, { type: "node.stop" }),
    event(60e6, {
      node: "constructor",
      type: "peer.conn",
      d: { peer: "n1", error_code: "refused" },
    }),
  ].forEach((one) => model.apply(one));
  const summarize = ({ nodes, leader, faults, verdict }) => [
    Object.values(nodes).map(({ state }) => state),
    leader,
    faults,
    verdict.text,
  ];
  assert.deepEqual(summarize(stateOf(model, null)), [["", ""], "n1", [], ""]);
  const faults = [{ id: "k", kind: "kill", nodes: ["n1"] }];
  const moment = { level: "bad", title: ["n1 is down."], states: { n1: "down" }, faults };
  assert.deepEqual(summarize(stateOf(model, null, moment)), [
    ["down", ""],
    null,
    faults,
    "n1 is down.",
  ]);
});

test("a node that is down is in the state, even if none of its events is loaded", () => {
  const moment = { states: { n1: "down", n2: "joining" } };
  const { nodes } = stateOf(new ClusterModel(new EntryTree()), null, moment);
  assert.deepEqual(Object.keys(nodes), ["n1"]);
});

test("the faults of a split share a label, unlike a link that one side has cut", () => {
  const cuts = (...links) =>
    links.map(([node, peer]) => ({
      id: "1",
      kind: "partition",
      nodes: [node],
      peer,
      text: `${node} from ${peer}`,
    }));
  assert.deepEqual(faultLabels(cuts("ab", "ac", "ba", "ca")), ["split: a | b, c"]);
  assert.deepEqual(faultLabels(cuts("ab", "ac", "ca")), ["split: a | b, c"], "b was killed");
  assert.deepEqual(faultLabels(cuts("ab", "ac")), ["a from b", "a from c"]);
});

test("a candidate counts only the votes of its term that have reached it, and no pre-votes", () => {
  const model = new ClusterModel(new EntryTree());
  const receive = (n, from, kind, verdict = "ok") =>
    model.apply(event(n, { type: "msg.recv", d: { from, kind, verdict, granted: true } }));
  model.apply(event(0, { type: "role.change", term: 2, d: { to: "pre-candidate" } }));
  receive(1, "n2", "PreVoteReply");
  assert.deepEqual(model.nodes.get("n1").votes, ["n1", "n2"]);
  model.apply(event(2, { type: "role.change", term: 3, d: { to: "candidate" } }));
  receive(3, "n3", "PreVoteReply");
  receive(4, "n4", "RequestVoteReply", "stale-term");
  receive(5, "n5", "RequestVoteReply");
  model.apply(event(6, { node: "n6", type: "vote", d: { for: "n1", term: 3, granted: true } }));
  assert.deepEqual(model.nodes.get("n1").votes, ["n1", "n5"]);
});
