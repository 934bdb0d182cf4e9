// Tests core/terms.js, which infers the terms of log entries that no event describes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterModel } from "../../../../viz/ui/core/model.js";
import { EntryTree } from "../../../../viz/ui/core/tree.js";
import { event } from "./support.mjs";

const won = (n, term, last, before) =>
  event(n, {
    type: "role.change",
    term,
    d: { from: "candidate", to: "leader", last, last_term: before, tip: `h${last}` },
  });
const commit = (n, node, to, t, term = t) =>
  event(n, { node, term, type: "commit", d: { from: to - 1, to, h: `h${to}`, t, by: "leader" } });

function modelOf(...events) {
  const model = new ClusterModel(new EntryTree());
  events.forEach((one) => model.apply(one));
  const termsOf = (name, last = 8) => model.tree.terms.forNode(model.nodes.get(name), 1, last);
  return { model, termsOf };
}

test("the terms of unseen entries are inferred from commits and elections", () => {
  const { termsOf, model } = modelOf(
    won(0, 2, 1, 1),
    commit(1, "n2", 3, 2),
    won(2, 5, 4, 2),
    commit(3, "n1", 6, 5),
    commit(4, "n2", 6, 5),
  );
  assert.deepEqual(termsOf("n1"), [1, 2, 2, 2, 5, 5, 0, 0]);
  assert.equal(model.nodes.get("n2").last, 6);
});

test("the terms of uncommitted entries are reported only if they are certain", () => {
  const stat = (n, node, term, last) =>
    event(n, { node, term, type: "node.stat", d: { commit: 3, applied: 3, last, tip: "x" } });
  const { termsOf } = modelOf(
    won(0, 2, 1, 1),
    commit(1, "n2", 3, 2),
    stat(2, "n2", 2, 5),
    commit(3, "n3", 3, 2),
    stat(4, "n3", 4, 5),
  );
  assert.deepEqual(termsOf("n2"), [1, 2, 2, 2, 2, 0, 0, 0], "no later term than the node's");
  assert.deepEqual(termsOf("n3"), [1, 2, 2, 0, 0, 0, 0, 0], "could be term 2, 3 or 4");
});

test("a restarted node's terms are inferred from the hash of its last entry", () => {
  const { termsOf } = modelOf(
    won(0, 2, 1, 1),
    commit(1, "n1", 3, 2),
    event(2, {
      node: "n2",
      term: 3,
      type: "node.start",
      d: { restored: { term: 3, last: 3, tip: "h3" } },
    }),
  );
  assert.deepEqual(termsOf("n2"), [1, 2, 2, 0, 0, 0, 0, 0]);
});

test("earlier events add terms, and a newly bootstrapped cluster has its own log", () => {
  const { model, termsOf } = modelOf(commit(10, "n1", 7, 4));
  assert.deepEqual(termsOf("n1"), [0, 0, 0, 0, 0, 0, 4, 0]);
  model.tree.terms.apply(won(3, 4, 4, 1));
  assert.deepEqual(termsOf("n1"), [0, 0, 0, 1, 4, 4, 4, 0]);
  model.apply({ ...event(11, { type: "node.start" }), run: "second" });
  model.apply({ ...commit(12, "n1", 1, 1), run: "second" });
  assert.deepEqual(termsOf("n1"), [1, 0, 0, 0, 0, 0, 0, 0]);
});

test("contradictory terms do not cause a loop, and memory is bounded", () => {
  const { model } = modelOf(won(0, 3, 9, 7), won(1, 7, 9, 3), commit(2, "n1", 5, 3));
  for (let term = 1; term < 3000; term += 1) model.apply(commit(term + 3, "n1", term, term));
  const [run] = model.tree.terms.runs.values();
  assert.ok(run.spans.size <= 1024 && run.elections.size <= 1024);
});
