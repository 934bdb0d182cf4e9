// Tests core/tail.js, which derives the terms of the last log entries from the event stream.

import assert from "node:assert/strict";
import { test } from "node:test";
import { COLUMNS, LogTail } from "../../../viz/ui/core/tail.js";

const commit = (to, t) => ({ type: "commit", d: { from: to - 1, to, t, by: "quorum" } });
const state = (...lasts) => ({ nodes: Object.fromEntries(lasts.map((last, at) =>
  [`n${at}`, { commit: Math.max(...lasts), last }])) });

test("each node's last entries have the terms from the commit events", () => {
  const tail = new LogTail();
  tail.addEvents([commit(1, 1), commit(3, 1), { type: "apply", d: { last: 3 } }, commit(4, 2)]);
  assert.deepEqual(tail.rows(state(4, 4, 2)), [[1, 1, 1, 2], [1, 1, 1, 2], [1, 1, 0, 0]]);
});

test("there are no rows if the term of an entry is unknown", () => {
  const tail = new LogTail();
  assert.deepEqual(tail.rows(null), []);
  assert.deepEqual(tail.rows(state(5)), []);
  tail.addEvents([commit(2, 1), commit(5, 2)]);
  assert.deepEqual(tail.rows(state(5)), []);
});

test("only the last entries are kept, however many there are", () => {
  const tail = new LogTail();
  tail.addEvents(Array.from({ length: 500 }, (_, at) => commit(at + 1, 3)));
  assert.ok(tail.terms.size < 100);
  assert.deepEqual(tail.rows(state(500)), [Array(COLUMNS).fill(3)]);
});

test("the tail of an idle cluster is fetched from vizor, once", async () => {
  const eventLog = { 5: { ...commit(1, 1), n: 5, at: 500 }, 9: { ...commit(2, 1), n: 9, at: 950 } };
  const requests = [];
  const fetchJson = async (path) => {
    requests.push(path);
    const n = /events\?from=(\d+)&n=1$/.exec(path)?.[1];
    if (n) return [eventLog[n]];
    if (path.includes("before=5000")) return { numbers: [], next: 100, first: 0 };
    return { numbers: [9, 5], next: 5, first: 0 };
  };
  const tail = new LogTail();
  tail.before = 5000;
  await tail.backfill(fetchJson);
  assert.deepEqual(tail.rows(state(2)), [[1, 1]]);
  assert.equal(tail.at, 950);
  const { length } = requests;
  await tail.backfill(fetchJson);
  assert.equal(requests.length, length);
});
