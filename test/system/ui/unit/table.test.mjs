// Tests core/table.js: the filtered row list and virtual scrolling.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ROWS_MAX } from "../../../../viz/ui/core/journal.js";
import { Rows, VirtualScroll } from "../../../../viz/ui/core/table.js";
import { event, journalOf } from "./support.mjs";

const ALL = () => true;

test("rows are found by ordinal", () => {
  const journal = journalOf(event(2), event(5), event(9));
  const rows = new Rows();
  rows.refilter(journal, ALL);
  assert.deepEqual(
    [0, 2, 3, 9, 10].map((n) => rows.countBelow(n)),
    [0, 0, 1, 2, 3],
  );
  journal.put(event(10), false);
  rows.refilter(journal, ALL, rows.scannedEnd);
  assert.equal(rows.at(3), 10);
  assert.equal(rows.at(4), -1);
  assert.equal(rows.at(-1), -1);
});

test("refiltering from an ordinal leaves the earlier rows unchanged", () => {
  const journal = journalOf(event(3), event(4), event(5), event(6));
  const rows = new Rows();
  rows.refilter(journal, ALL);
  rows.refilter(journal, ({ n }) => n % 2 === 0, 4);
  assert.deepEqual(
    rows.list.map(({ n }) => n),
    [3, 4, 6],
  );
});

test("a new journal replaces all old rows", () => {
  const rows = new Rows();
  rows.refilter(journalOf(event(3), event(50)), ALL);
  rows.refilter(journalOf(event(7)), ALL);
  assert.deepEqual(
    rows.list.map(({ n }) => n),
    [7],
  );
});

function scroll(rows, viewport = 440) {
  const scroller = new VirtualScroll();
  scroller.rows = rows;
  scroller.heightPx = viewport;
  return scroller;
}

test("a table scrolls pixel by pixel", () => {
  const scroller = scroll(1000);
  scroller.scrolledTo(2211);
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
