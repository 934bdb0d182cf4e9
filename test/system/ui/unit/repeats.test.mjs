// Tests core/repeats.js: collapsing repeated events into one row of the event table.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseFilter } from "../../../../viz/ui/core/filter.js";
import { reduce } from "../../../../viz/ui/core/reduce.js";
import { Rows } from "../../../../viz/ui/core/table.js";
import { clientState, event } from "./support.mjs";

// Returns the text of each row that the table shows for `events`. `others` is the number of peers.
function rowsOf(events, { others = 2, showsRoutine = false } = {}) {
  const client = clientState();
  reduce(client, { type: "events", from: 0, events });
  const { journal } = client;
  const rows = new Rows(parseFilter("", showsRoutine));
  rows.update(journal);
  return rows.list.map(({ n, text }) => journal.repeated.get(n)?.describe(text, others) ?? text);
}

// Returns two events: n1 sends a heartbeat to `to`, and the message is dropped.
function lost(n, to, more = {}) {
  const id = `n1.1.${n}`;
  return [
    event(n, { type: "msg.send", d: { id, to, kind: "AppendEntries", hb: true } }),
    event(n + 1, {
      type: "msg.drop",
      text: `n1 loses a message to ${to}: loss`,
      ...more,
      d: { id, from: "n1", to, why: "loss" },
    }),
  ];
}

test("dropped heartbeats collapse into one row that names the unreached peers", () => {
  const all = [0, 1, 2, 3].flatMap((at) => lost(at * 2, at % 2 ? "n2" : "n3"));
  assert.deepEqual(rowsOf(all), ["4 heartbeats from n1 reach no peer"]);
  assert.deepEqual(rowsOf(all, { others: 4 }), ["4 heartbeats from n1 do not reach n3, n2"]);
  assert.equal(rowsOf(all, { showsRoutine: true }).length, 8);
  assert.deepEqual(rowsOf(lost(0, "n2")), ["n1 loses a message to n2: loss"]);
});

test("retransmissions of the same entries collapse into one row per ten seconds", () => {
  const probe = (n, at) =>
    event(n, {
      at,
      type: "msg.send",
      text: "n1 sends to n2: entry 7",
      d: { id: `a${n}`, to: "n2", kind: "AppendEntries", hb: false },
    });
  const events = [0, 1, 2, 9.9, 10, 11].map((s, n) => probe(n, 1e15 + s * 1e6));
  assert.deepEqual(rowsOf(events), ["4 × n1 sends to n2: entry 7", "2 × n1 sends to n2: entry 7"]);
});

test("notable events are never collapsed, and an election starts new groups", () => {
  const vote = (n) => event(n, { type: "vote", text: "n2 votes for n1", d: { granted: true } });
  const probe = (n) => event(n, { type: "msg.send", text: "n1 asks n2", d: { kind: "PreVote" } });
  const won = event(6, { type: "role.change", text: "n1 leads", d: { to: "leader" } });
  const events = [vote(0), vote(1), probe(2), vote(3), probe(4), probe(5), won, probe(7), probe(8)];
  assert.deepEqual(rowsOf(events), [
    "n2 votes for n1",
    "n2 votes for n1",
    "3 × n1 asks n2",
    "n2 votes for n1",
    "n1 leads",
    "2 × n1 asks n2",
  ]);
});

test("the memory for tracking repeats is bounded", () => {
  const client = clientState();
  const events = Array.from({ length: 5000 }, (_, n) => event(n, { type: "apply" }));
  reduce(client, { type: "events", from: 0, events });
  const { recent, older } = client.heartbeats.repeats;
  assert.ok(recent.size + older.size <= 1024);
  assert.equal(client.journal.repeated.size, 0);
});

test("another program's log lines share a row only if their fields are equal", () => {
  const lines = [1, 2, 2].map((Index, n) => ({
    n,
    at: n,
    node: "n1",
    type: "log",
    text: "sent",
    d: { msg: "sent", kv: { request: { Index } } },
  }));
  assert.deepEqual(rowsOf(lines), ["sent", "2 × sent"]);
});
