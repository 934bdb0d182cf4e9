import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter, DEFAULT_FILTER, parseFilter } from "../../core/filter.js";
import { reduce } from "../../core/reduce.js";
import { Rows } from "../../core/table.js";
import { event, record } from "./support.mjs";

// What the table shows of these events by default: the text of each row.
function rowsOf(events, { others = 2, filter = DEFAULT_FILTER } = {}) {
  const shown = record();
  reduce(shown, { type: "events", from: 0, events });
  const { journal } = shown;
  const rows = new Rows();
  rows.refilter(journal, compileFilter(parseFilter(filter), journal));
  return Array.from({ length: rows.length }, (_, at) => {
    const { n, text } = journal.row(rows.at(at));
    return journal.repeated.get(n)?.describe(text, others) ?? text;
  });
}

// A leader that beats, and is not heard by these.
function lost(n, to, more = {}) {
  const id = `n1.1.${n}`;
  return [
    event(n, { type: "msg.send", d: { id, to, kind: "AppendEntries", hb: true } }),
    event(n + 1, { type: "msg.drop", text: `n1 loses a message to ${to}: loss`, ...more,
      d: { id, from: "n1", to, why: "loss" } }),
  ];
}

test("heartbeats that reach nobody are one row, and those that one misses another", () => {
  const all = [0, 1, 2, 3].flatMap((at) => lost(at * 2, at % 2 ? "n2" : "n3"));
  assert.deepEqual(rowsOf(all), ["4 heartbeats from n1 reach no peer"]);
  assert.deepEqual(rowsOf(all, { others: 4 }), ["4 heartbeats from n1 do not reach n3, n2"]);
  assert.equal(rowsOf(all, { filter: "" }).length, 8);
  assert.deepEqual(rowsOf(lost(0, "n2")), ["n1 loses a message to n2: loss"]);
});

test("the same entries that are sent again and again are one row, for ten seconds", () => {
  const probe = (n, at) => event(n, { at, type: "msg.send", text: "n1 sends to n2: entry 7",
    d: { id: `a${n}`, to: "n2", kind: "AppendEntries", hb: false } });
  const events = [0, 1, 2, 9.9, 10, 11].map((s, n) => probe(n, 1e15 + s * 1e6));
  assert.deepEqual(rowsOf(events), ["4 × n1 sends to n2: entry 7", "2 × n1 sends to n2: entry 7"]);
});

test("notable events have a row each, and what follows an election begins anew", () => {
  const vote = (n) => event(n, { type: "vote", text: "n2 votes for n1", d: { granted: true } });
  const probe = (n) => event(n, { type: "msg.send", text: "n1 asks n2", d: { kind: "PreVote" } });
  const won = event(6, { type: "role.change", text: "n1 leads", d: { to: "leader" } });
  const events = [vote(0), vote(1), probe(2), vote(3), probe(4), probe(5), won, probe(7), probe(8)];
  assert.deepEqual(rowsOf(events), ["n2 votes for n1", "n2 votes for n1", "3 × n1 asks n2",
    "n2 votes for n1", "n1 leads", "2 × n1 asks n2"]);
});

test("many kinds take no more room than there is", () => {
  const shown = record();
  const events = Array.from({ length: 5000 }, (_, n) => event(n, { type: "apply" }));
  reduce(shown, { type: "events", from: 0, events });
  const { recent, older } = shown.heartbeats.repeats;
  assert.ok(recent.size + older.size <= 1024);
  assert.equal(shown.journal.repeated.size, 0);
});
