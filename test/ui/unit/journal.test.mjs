// Tests the browser's event storage: core/journal.js and the payload cache in core/source.js.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CHUNK_ROWS, CHUNKS_MAX, Journal, StringTable } from "../../../viz/ui/core/journal.js";
import { PayloadCache } from "../../../viz/ui/core/source.js";
import { ELECTION, FOLD, GAP, LATE, PRESENT } from "../../../viz/ui/core/schema.js";
import { Rows } from "../../../viz/ui/core/table.js";
import { event, journalOf } from "./support.mjs";

const ALL = () => true;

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

test("earlier events can be inserted before existing ones, across chunks", () => {
  const journal = journalOf(event(CHUNK_ROWS + 1), event(CHUNK_ROWS));
  journal.put(event(CHUNK_ROWS - 1), false);
  assert.equal(journal.first, CHUNK_ROWS - 1);
  assert.equal(journal.end, CHUNK_ROWS + 2);
});

test("the nearest event with a flag is found across chunks, folds and unloaded ranges", () => {
  const far = 5 * CHUNK_ROWS + 7;
  const leads = { type: "role.change", d: { to: "leader" } };
  const journal = journalOf(event(3, leads), event(CHUNK_ROWS - 1), event(CHUNK_ROWS), event(far),
    event(far + 1, leads));
  journal.putFold({ from: CHUNK_ROWS + 1, to: far, counts: {} });
  const steps = (n, step, flags) => {
    const found = [];
    while ((n = journal.nearest(n, step, flags)) >= 0) found.push(n);
    return found;
  };
  const all = [3, CHUNK_ROWS - 1, CHUNK_ROWS, far, far + 1];
  assert.deepEqual(steps(2, 1, PRESENT), all);
  assert.deepEqual(steps(far + 2, -1, PRESENT), [...all].reverse());
  assert.deepEqual(steps(2, 1, ELECTION), [3, far + 1]);
  assert.deepEqual(steps(far + 1, -1, ELECTION), [3]);
  assert.equal(journal.nearest(3, -1, PRESENT), -1);
});

test("lost events are marked as a gap", () => {
  assert.ok(journalOf(event(0, { type: "trace.gap" })).row(0).flags & GAP);
});

test("long text is truncated, and the internal separator is removed from it", () => {
  const journal = journalOf(event(0, { text: "\u001fa\u001f".repeat(1000) }));
  assert.ok(journal.row(0).text.length <= 400);
  assert.match(journal.row(0).text, /^a+$/);
});

test("fields of the wrong type are tolerated", () => {
  const journal = journalOf({ n: 0, at: NaN, d: { key: 7, entries: [null, 3, { key: {} }] } });
  assert.equal(journal.row(0).type, "");
  journal.put({ n: 1, at: 1, term: -5, type: 5, node: {}, text: null, d: null }, false);
  assert.equal(journal.row(1).term, 0);
});

test("beyond a million events, the oldest chunk is evicted as a whole", () => {
  const journal = new Journal();
  for (let chunk = 0; chunk <= CHUNKS_MAX; chunk += 1) {
    journal.put(event(chunk * CHUNK_ROWS), true);
    journal.put(event(chunk * CHUNK_ROWS + 7), false);
  }
  journal.putFold({ from: 9, to: 20, counts: {} });
  assert.equal(journal.trim(), true);
  assert.equal(journal.trim(), false);
  assert.equal(journal.first, CHUNK_ROWS);
  assert.equal(journal.count, CHUNKS_MAX * 2);
  assert.equal(journal.routine, CHUNKS_MAX);
  assert.equal(journal.folds.size, 0);
  assert.equal(journal.row(0), null);
  const rows = new Rows();
  rows.refilter(journal, ALL);
  assert.equal(rows.length, CHUNKS_MAX * 2);
});

test("a fold is one row that stands for its whole range of ordinals", () => {
  const journal = journalOf(event(0));
  journal.putFold({ from: 1, to: 100, counts: {} });
  journal.put(event(100), false);
  const rows = new Rows();
  rows.refilter(journal, ALL);
  assert.deepEqual([...rows.list.slice(0, rows.length)], [0, 1, 100]);
  assert.ok(journal.row(1).flags & FOLD);
  assert.equal(journal.count, 2);
});

test("strings beyond the table's limit share its last index", () => {
  const names = new StringTable();
  for (let i = 0; i < 6000; i += 1) names.intern(`name ${i}`);
  assert.equal(names.list.length, 4096);
  assert.equal(names.intern("one more"), 4095);
  assert.equal(names.intern("name 17"), 17);
});

test("the payload cache keeps recently used events and stays within its limit", () => {
  const payloads = new PayloadCache(4);
  for (let n = 0; n < 100; n += 1) {
    payloads.put(event(n));
    assert.equal(payloads.get(0)?.n, 0);
    assert.ok(payloads.recent.size + payloads.older.size <= 4);
  }
  assert.equal(payloads.get(1), undefined);
  assert.equal(payloads.get(99)?.n, 99);
});

test("descriptions round-trip with any Unicode characters", () => {
  const journal = new Journal();
  const texts = ["plain", "", "na\u00efve n\u0153uds", "\u65e5\u672c", "ascii, then \u{1f600}",
    "plain again"];
  texts.forEach((text, n) => journal.put(event(n, { text }), false));
  assert.deepEqual(texts.map((_, n) => journal.row(n).text), texts);
});

test("an event uses at most 50 bytes plus 1.25 times the size of its text", () => {
  const journal = new Journal();
  const count = 100_000;
  for (let n = 0; n < count; n += 1) {
    const text = `commits entry ${n} because a quorum has it`;
    journal.put(event(n, { text, d: { key: `k${n}` } }), false);
  }
  const chunks = [...journal.chunks.values()];
  for (const chunk of chunks.slice(0, -1)) {
    const bytes = Object.values(chunk).reduce((sum, { byteLength = 0 }) => sum + byteLength, 0);
    assert.ok(bytes - chunk.text.length <= 50 * CHUNK_ROWS);
    assert.ok(chunk.text.length <= chunk.textUsed * 1.25,
      `${chunk.text.length} bytes for ${chunk.textUsed} of text`);
  }
  assert.ok(chunks.length > 10);
});
