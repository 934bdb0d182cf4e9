// Tests core/table.js: the filtered row list and virtual scrolling.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CHUNK_ROWS } from "../../../viz/ui/core/journal.js";
import { Rows, VirtualScroll } from "../../../viz/ui/core/table.js";
import { event, journalOf } from "./support.mjs";

const ALL = () => true;

test("rows are found by ordinal", () => {
  const journal = journalOf(event(2), event(5), event(9));
  const rows = new Rows();
  rows.refilter(journal, ALL);
  assert.deepEqual([0, 2, 3, 9, 10].map((n) => rows.countBelow(n)), [0, 0, 1, 2, 3]);
  journal.put(event(10), false);
  rows.refilter(journal, ALL, rows.scannedEnd);
  assert.equal(rows.at(3), 10);
  assert.equal(rows.at(4), -1);
  assert.equal(rows.at(-1), -1);
});

test("refiltering a range leaves the rows outside it unchanged", () => {
  const ordinals = (rows) => [...rows.list.slice(0, rows.length)];
  const journal = journalOf(event(3), event(CHUNK_ROWS + 5));
  journal.putFold({ from: 4, to: CHUNK_ROWS + 5, counts: {} });
  const rows = new Rows();
  rows.refilter(journal, ALL);
  assert.deepEqual(ordinals(rows), [3, 4, CHUNK_ROWS + 5]);

  journal.removeFold(4);
  for (let n = 4; n < 9000; n += 1) if (n < 7 || n > CHUNK_ROWS + 5) journal.put(event(n), false);
  const visited = [];
  const even = (n) => visited.push(n) && n % 2 === 0;
  rows.refilter(journal, even, 4, CHUNK_ROWS);
  assert.deepEqual(visited, [4, 5, 6]);
  assert.deepEqual(ordinals(rows), [3, 4, 6, CHUNK_ROWS + 5]);
  assert.equal(rows.scannedEnd, 9000);

  rows.refilter(journal, ALL, CHUNK_ROWS + 6);
  assert.equal(rows.length, 4 + 9000 - CHUNK_ROWS - 6);
  assert.equal(rows.at(rows.length - 1), 8999);
});

test("clearing the journal removes all old rows", () => {
  const journal = journalOf(event(3), event(50));
  const rows = new Rows();
  rows.refilter(journal, ALL);
  journal.clear();
  journal.put(event(7), false);
  rows.refilter(journal, ALL);
  assert.deepEqual([...rows.list.slice(0, rows.length)], [7]);
});

function scroll(rows, viewport = 440) {
  const scroller = new VirtualScroll();
  scroller.rows = rows;
  scroller.heightPx = viewport;
  return scroller;
}

test("a short table scrolls pixel by pixel", () => {
  const scroller = scroll(1000);
  scroller.scrolledTo(2211);
  assert.equal(scroller.y, 2211);
  assert.equal(scroller.firstRow, 100);
  assert.equal(scroller.top, 2211);
});

test("a million rows fit within the browser's maximum element height", () => {
  const scroller = scroll(1_000_000);
  assert.ok(scroller.scrollerHeight <= 8_000_000);
  scroller.scrolledTo(scroller.scrollerHeight - scroller.heightPx);
  assert.equal(scroller.y, scroller.yMax);
  assert.equal(scroller.firstRow, 999_980);
  scroller.scrolledTo(0);
  assert.equal(scroller.y, 0);
});

test("with a million rows, the wheel scrolls by pixels and the scrollbar proportionally", () => {
  const scroller = scroll(1_000_000);
  scroller.scrolledTo(4_000_000);
  const before = scroller.y;
  assert.ok(before > 10_000_000);
  scroller.scrolledTo(4_000_100);
  assert.equal(scroller.y, before + 100);
});

test("every row of a million can be reached", () => {
  const scroller = scroll(1_000_000);
  for (const row of [0, 1, 499_999, 999_998, 999_999]) {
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
