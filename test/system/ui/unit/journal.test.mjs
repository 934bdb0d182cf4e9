// Tests core/journal.js, which holds a tab's events.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Journal, ROWS_MAX } from "../../../../viz/ui/core/journal.js";
import { ELECTION, FOLD, GAP, LATE, PRESENT } from "../../../../viz/ui/core/schema.js";
import { parseFilter } from "../../../../viz/ui/core/filter.js";
import { Rows } from "../../../../viz/ui/core/table.js";
import { event, journalOf } from "./support.mjs";

test("a row returns the fields of its event", () => {
  const journal = journalOf(event(3, { node: "n\u0000x", text: "grüße \u{1f600}", late: true }));
  const row = journal.row(3);
  assert.equal(row.node, "n\u0000x");
  assert.equal(row.text, "grüße \u{1f600}");
  assert.equal(row.term, 1);
  assert.equal(row.kind.label, "commit");
  assert.ok(row.flags & LATE);
  assert.equal(journal.row(2), null);
  assert.equal(journal.row(4), null);
});

test("a second event with the same ordinal is ignored", () => {
  const journal = journalOf(event(1, { text: "first" }));
  assert.equal(journal.put(event(1, { text: "second" }), false), false);
  assert.equal(journal.row(1).text, "first");
  assert.equal(journal.count, 1);
});

test("earlier events can be inserted before existing ones", () => {
  const journal = journalOf(event(101), event(100));
  journal.put(event(99), false);
  assert.equal(journal.first, 99);
  assert.equal(journal.end, 102);
});

test("the nearest event with a flag is found across folds and unloaded ranges", () => {
  const far = 5000;
  const leads = { type: "role.change", d: { to: "leader" } };
  const journal = journalOf(
    event(3, leads),
    event(99),
    event(100),
    event(far),
    event(far + 1, leads),
  );
  journal.putFold({ from: 101, to: far, counts: {} });
  const steps = (n, step, flags) => {
    const found = [];
    while ((n = journal.nearest(n, step, flags)) >= 0) found.push(n);
    return found;
  };
  const all = [3, 99, 100, far, far + 1];
  assert.deepEqual(steps(2, 1, PRESENT), all);
  assert.deepEqual(steps(far + 2, -1, PRESENT), [...all].reverse());
  assert.deepEqual(steps(2, 1, ELECTION), [3, far + 1]);
  assert.deepEqual(steps(far + 1, -1, ELECTION), [3]);
  assert.equal(journal.nearest(3, -1, PRESENT), -1);
});

test("lost events are marked as a gap", () => {
  assert.ok(journalOf(event(0, { type: "trace.gap" })).row(0).flags & GAP);
});

test("long text is truncated", () => {
  assert.equal(journalOf(event(0, { text: "a".repeat(1000) })).row(0).text.length, 400);
});

test("fields of the wrong type are tolerated", () => {
  const journal = journalOf({ n: 0, at: NaN, d: { key: 7, entries: [null, 3, { key: {} }] } });
  assert.equal(journal.row(0).type, "");
  journal.put({ n: 1, at: 1, term: -5, type: 5, node: {}, text: null, d: null }, false);
  assert.equal(journal.row(1).term, 0);
});

test("a fold is one row that stands for its whole range of ordinals", () => {
  const journal = journalOf(event(0));
  journal.putFold({ from: 1, to: 100, counts: {} });
  journal.put(event(100), false);
  const rows = new Rows(parseFilter(""));
  rows.update(journal);
  assert.deepEqual(
    rows.list.map(({ n }) => n),
    [0, 1, 100],
  );
  assert.ok(journal.row(1).flags & FOLD);
  assert.equal(journal.count, 2);
});

test("a full journal drops its oldest events and folds", () => {
  const journal = new Journal();
  journal.putFold({ from: 0, to: 2, counts: {} });
  for (let n = 2; n < ROWS_MAX + 2; n += 1) journal.put(event(n), n % 2 === 0);
  assert.equal(journal.trim(journal.end), true);
  assert.equal(journal.trim(journal.end), false);
  assert.equal(journal.count, journal.end - journal.first);
  assert.equal(journal.routine, journal.count / 2);
  assert.equal(journal.folds.size, 0);
  assert.equal(journal.row(2), null);
});

test("a full journal keeps the events around the focus, and folds those up to the newest", () => {
  const journal = new Journal();
  const focus = ROWS_MAX / 4;
  for (let n = 0; n < 2 * ROWS_MAX; n += 1) {
    journal.put(event(n), false);
    journal.trim(focus);
    assert.ok(journal.rows.length <= ROWS_MAX);
  }
  assert.ok([focus - 5000, focus, focus + 5000, journal.end - 1].every((n) => journal.has(n)));
  assert.equal(journal.folds.size, 1);
  const [{ from, to }] = journal.folds.values();
  assert.ok(journal.has(from - 1) && journal.has(to));
  assert.equal(journal.count + to - from, journal.end - journal.first);
});
