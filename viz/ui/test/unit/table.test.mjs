import assert from "node:assert/strict";
import { test } from "node:test";
import { CHUNK_ROWS } from "../../core/journal.js";
import { Rows, VirtualScroll } from "../../core/table.js";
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

test("what comes into the middle of the rows leaves the others as they are", () => {
  const ordinals = (rows) => [...rows.list.slice(0, rows.length)];
  const journal = journalOf(event(3), event(CHUNK_ROWS + 5));
  journal.putFold({ from: 4, to: CHUNK_ROWS + 5, counts: {} });
  const rows = new Rows();
  rows.refilter(journal, ALL);
  assert.deepEqual(ordinals(rows), [3, 4, CHUNK_ROWS + 5]);

  journal.removeFold(4);
  for (let n = 4; n < 9000; n += 1) if (n < 7 || n > CHUNK_ROWS + 5) journal.put(event(n), false);
  const looked = [];
  const even = (n) => looked.push(n) && n % 2 === 0;
  rows.refilter(journal, even, 4, CHUNK_ROWS);
  assert.deepEqual(looked, [4, 5, 6]);
  assert.deepEqual(ordinals(rows), [3, 4, 6, CHUNK_ROWS + 5]);
  assert.equal(rows.scannedEnd, 9000);

  rows.refilter(journal, ALL, CHUNK_ROWS + 6);
  assert.equal(rows.length, 4 + 9000 - CHUNK_ROWS - 6);
  assert.equal(rows.at(rows.length - 1), 8999);
});

test("a record that began anew leaves no rows of the one before", () => {
  const journal = journalOf(event(3), event(50));
  const rows = new Rows();
  rows.refilter(journal, ALL);
  journal.clear();
  journal.put(event(7), false);
  rows.refilter(journal, ALL);
  assert.deepEqual([...rows.list.slice(0, rows.length)], [7]);
});

function scroll(rows, viewport = 440) {
  const it = new VirtualScroll();
  it.rows = rows;
  it.heightPx = viewport;
  return it;
}

test("a short table scrolls pixel by pixel", () => {
  const it = scroll(1000);
  it.scrolledTo(2211);
  assert.equal(it.y, 2211);
  assert.equal(it.firstRow, 100);
  assert.equal(it.top, 2211);
});

test("a million rows fit into a scroller that browsers can make", () => {
  const it = scroll(1_000_000);
  assert.ok(it.scrollerHeight <= 8_000_000);
  it.scrolledTo(it.scrollerHeight - it.heightPx);
  assert.equal(it.y, it.yMax);
  assert.equal(it.firstRow, 999_980);
  it.scrolledTo(0);
  assert.equal(it.y, 0);
});

test("in a million rows a wheel step still moves by its pixels, the thumb in proportion", () => {
  const it = scroll(1_000_000);
  it.scrolledTo(4_000_000);
  const before = it.y;
  assert.ok(before > 10_000_000);
  it.scrolledTo(4_000_100);
  assert.equal(it.y, before + 100);
});

test("every row of a million can be reached", () => {
  const it = scroll(1_000_000);
  for (const row of [0, 1, 499_999, 999_998, 999_999]) {
    it.reveal(row);
    const visible = it.yOf(row) - it.y;
    assert.ok(visible >= 0 && visible <= it.heightPx - 22, `row ${row} at ${visible}`);
  }
});

test("open details push later rows down and count as their row", () => {
  const it = scroll(100);
  it.openRow = 3;
  it.openHeight = 200;
  assert.equal(it.yOf(3), 66);
  assert.equal(it.yOf(4), 288);
  it.moveTo(150);
  assert.equal(it.firstRow, 3);
  it.moveTo(288);
  assert.equal(it.firstRow, 4);
  it.moveTo(0);
  it.heightPx = 100;
  it.reveal(3);
  assert.equal(it.y, 66);
});

test("the position stays inside the table", () => {
  const it = scroll(10);
  it.moveTo(5000);
  assert.equal(it.y, 0);
  it.rows = 100;
  it.moveTo(1e9);
  assert.equal(it.y, 2200 - 440);
  it.moveTo(-5);
  assert.equal(it.y, 0);
});
