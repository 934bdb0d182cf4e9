// Tests core/table.js: the filtered row list and virtual scrolling.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseFilter } from "../../../../viz/ui/core/filter.js";
import { ROWS_MAX } from "../../../../viz/ui/core/journal.js";
import { Rows, VirtualScroll } from "../../../../viz/ui/core/table.js";
import { event, journalOf } from "./support.mjs";

const ordinalsOf = (rows) => rows.list.map(({ n }) => n);

function rowsOf(journal, text = "", earlier = undefined) {
  const rows = new Rows(parseFilter(text));
  rows.update(journal, earlier);
  return rows;
}

test("rows are found by ordinal, and grow with the journal", () => {
  const journal = journalOf(event(2), event(5), event(9));
  const rows = rowsOf(journal);
  assert.deepEqual(
    [0, 2, 3, 9, 10].map((n) => rows.countBelow(n)),
    [0, 0, 1, 2, 3],
  );
  journal.put(event(10), false);
  rows.update(journal);
  assert.deepEqual(ordinalsOf(rows), [2, 5, 9, 10]);
});

test("a search has a row for each range that it has not seen, until the journal loads it", () => {
  const journal = journalOf(event(2), event(50));
  journal.putFold({ from: 3, to: 50, counts: {} });
  const rows = rowsOf(journal, "-n:1,2", { from: 0, to: 2 });
  assert.deepEqual([ordinalsOf(rows), rows.matches], [[0, 3, 50], 1]);
  for (const n of [0, 1]) journal.put(event(n), false);
  rows.update(journal);
  assert.deepEqual([ordinalsOf(rows), rows.gaps], [[0, 3, 50], [{ from: 3, to: 50 }]]);
});

test("a search keeps the matches that the journal drops", () => {
  const journal = journalOf(event(0), event(1), event(2));
  const rows = rowsOf(journal, "n<2");
  journal.remove(1);
  journal.putFold({ from: 1, to: 2, counts: {} });
  rows.update(journal);
  assert.deepEqual([ordinalsOf(rows), rows.gaps], [[0, 1], []]);
});

test("a hidden heartbeat has a row while it is selected", () => {
  const journal = journalOf(event(0), event(2));
  journal.put(event(1), true);
  const rows = rowsOf(journal);
  rows.pin(journal.row(1));
  assert.deepEqual(ordinalsOf(rows), [0, 1, 2]);
  for (const row of [journal.row(2), null]) rows.pin(row);
  assert.deepEqual(ordinalsOf(rows), [0, 2]);
});

function scroll(rows, viewport = 440) {
  const scroller = new VirtualScroll();
  scroller.rows = rows;
  scroller.heightPx = viewport;
  return scroller;
}

test("a table scrolls pixel by pixel", () => {
  const scroller = scroll(1000);
  scroller.moveTo(2211);
  assert.equal(scroller.y, 2211);
  assert.equal(scroller.firstRow, 100);
});

test("every row of a full table can be reached", () => {
  const scroller = scroll(ROWS_MAX);
  for (const row of [0, 1, ROWS_MAX / 2, ROWS_MAX - 2, ROWS_MAX - 1]) {
    scroller.reveal(row);
    const visible = scroller.yOf(row) - scroller.y;
    assert.ok(visible >= 0 && visible <= scroller.heightPx - 22, `row ${row} at ${visible}`);
  }
});

test("open details push later rows down and count as their row", () => {
  const scroller = scroll(100);
  scroller.openRow = 3;
  scroller.openHeight = 200;
  assert.equal(scroller.yOf(3), 66);
  assert.equal(scroller.yOf(4), 288);
  scroller.moveTo(150);
  assert.equal(scroller.firstRow, 3);
  scroller.moveTo(288);
  assert.equal(scroller.firstRow, 4);
  scroller.moveTo(0);
  scroller.heightPx = 100;
  scroller.reveal(3);
  assert.equal(scroller.y, 66);
});

test("the position stays inside the table", () => {
  const scroller = scroll(10);
  scroller.moveTo(5000);
  assert.equal(scroller.y, 0);
  scroller.rows = 100;
  scroller.moveTo(1e9);
  assert.equal(scroller.y, 2200 - 440);
  scroller.moveTo(-5);
  assert.equal(scroller.y, 0);
});
