// Tests the terms of the last log entries, which the home view shows as a thumbnail.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Replay } from "../../../../viz/ui/core/replay.js";
import { event } from "./support.mjs";

/** Returns the terms of the last four entries after commits of the form [node, index, term]. */
function termsAfter(...commits) {
  const { live } = new Replay();
  commits.forEach(([node, to, t], n) => live.apply(event(n, { node, term: t, d: { to, t } })));
  return live.lastTerms(4);
}

test("each node's last entries have the terms from the commit events", () => {
  assert.deepEqual(termsAfter(["a", 1, 1], ["b", 2, 1], ["a", 3, 1], ["a", 4, 2]), [
    [1, 1, 1, 2],
    [1, 1, 0, 0],
  ]);
});

test("there are no rows if the term of an entry is unknown", () => {
  assert.deepEqual(termsAfter(), []);
  assert.deepEqual(termsAfter(["a", 2, 1], ["a", 5, 2]), []);
});

test("only the last entries are shown, however many there are", () => {
  assert.deepEqual(termsAfter(["a", 1, 3], ["a", 500, 3]), [[3, 3, 3, 3]]);
});
