// Tests core/filter.js: parsing and evaluating the event filter.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter, parseFilter, toggleWord } from "../../../../viz/ui/core/filter.js";
import { event, journalOf } from "./support.mjs";

const EVENTS = [
  event(0, { node: "n1", type: "vote", term: 2, text: "grants its vote to n2" }),
  event(1, { node: "n2", type: "role.change", term: 3, mod: "raft", text: "LEADS term 3" }),
  event(2, { node: "n2", type: "msg.send", term: 3, d: { kind: "AppendEntries", last: 15 } }),
  event(3, { node: "n3", type: "log", term: 0, mod: "http", lvl: "warn", text: "slow: k1 \u00dc" }),
  event(4, {
    node: "n 4,x",
    type: "log.append",
    term: 12,
    d: { first: 7, entries: [{ key: "k1" }, { key: "a b" }] },
  }),
];

/** Returns a predicate on the journal's ordinals. */
function compile(parsed, journal) {
  const passes = compileFilter(parsed);
  return (n) => passes(journal.row(n));
}

function matches(text, journal = journalOf(...EVENTS)) {
  const parsed = parseFilter(text);
  assert.equal(parsed.error, "");
  const passes = compile(parsed, journal);
  return EVENTS.map((one) => one.n).filter(passes);
}

test("an empty filter passes everything", () => {
  assert.deepEqual(matches("  "), [0, 1, 2, 3, 4]);
});

test("the values of one filter term are ORed, and filter terms are ANDed", () => {
  assert.deepEqual(matches("node:n1,n2"), [0, 1, 2]);
  assert.deepEqual(matches("node:n2 type:vote,role"), [1]);
});

test("a type matches its subtypes, but not other types with the same prefix", () => {
  assert.deepEqual(matches("type:msg"), [2]);
  assert.deepEqual(matches("type:log"), [3, 4]);
  assert.deepEqual(matches("type:lo"), []);
  assert.deepEqual(matches("type:lo*"), [3, 4]);
});

test("numbers are compared as numbers", () => {
  assert.deepEqual(matches("term>=3"), [1, 2, 4]);
  assert.deepEqual(matches("term>3"), [4]);
  assert.deepEqual(matches("term<=2"), [0, 3]);
  assert.deepEqual(matches("term:2,12"), [0, 4]);
  assert.deepEqual(matches("term=3"), [1, 2]);
  assert.deepEqual(matches("idx:15"), [2]);
  assert.deepEqual(matches("n>=3 n<4"), [3]);
});

test("log levels are ordered", () => {
  assert.deepEqual(matches("lvl>=warn"), [3]);
  assert.deepEqual(matches("lvl:info -mod:http"), [0, 1, 2, 4]);
});

test("a key must equal one of the event's keys exactly", () => {
  assert.deepEqual(matches("key:k1"), [4]);
  assert.deepEqual(matches('key:"a b"'), [4]);
  assert.deepEqual(matches("key:a"), []);
});

test("free text is matched case-insensitively, in the description only", () => {
  assert.deepEqual(matches("leads"), [1]);
  assert.deepEqual(matches('"its vote"'), [0]);
  assert.deepEqual(matches('"its  vote"'), []);
  assert.deepEqual(matches("\u00dc"), [3]);
  assert.deepEqual(matches("k1"), [3]);
});

test("a name with spaces and commas can be quoted", () => {
  assert.deepEqual(matches('node:"n 4,x"'), [4]);
  assert.deepEqual(matches('node:n1,"n 4,x"'), [0, 4]);
  assert.deepEqual(matches('node:"n 4"*'), [4]);
  assert.deepEqual(matches("msg:AppendEntries"), [2]);
});

test("a minus sign negates a filter term", () => {
  assert.deepEqual(matches("-node:n2"), [0, 3, 4]);
  assert.deepEqual(matches("-leads -type:vote"), [2, 3, 4]);
});

test("hb matches the rows that are flagged as heartbeats", () => {
  const journal = journalOf(...EVENTS);
  journal.put(event(5), true);
  const passes = compile(parseFilter("-hb"), journal);
  assert.equal(passes(5), false);
  assert.equal(passes(4), true);
  assert.equal(compile(parseFilter("hb"), journal)(5), true);
});

test("a fold passes every filter, so missing events are never hidden", () => {
  const journal = journalOf(...EVENTS);
  journal.putFold({ from: 5, to: 50, counts: {} });
  assert.equal(compile(parseFilter("node:nobody"), journal)(5), true);
});

test("a filter matches a name that first appears after it was compiled", () => {
  const journal = journalOf(event(0, { node: "n1" }));
  const passes = compile(parseFilter("node:n9"), journal);
  assert.equal(passes(0), false);
  journal.put(event(1, { node: "n9" }), false);
  assert.equal(passes(1), true);
});

test("an invalid filter gets an error message that explains the fix", () => {
  assert.match(parseFilter("nodes:n1").error, /“nodes” is not a field: use node/);
  assert.match(parseFilter("term>=x").error, /needs a number/);
  assert.match(parseFilter("node>n1").error, /supports only “:”/);
  assert.match(parseFilter("lvl>=loud").error, /one of trace/);
  assert.match(parseFilter("term>=1,2").error, /takes one value/);
  assert.match(parseFilter("node:").error, /needs a value/);
});

test("malformed input never makes the parser throw", () => {
  const texts = ['"', "-", "--", ":", "a:", '""', 'key:"', "-hb -hb", "🙂:1", "x".repeat(9999)];
  for (const text of texts) {
    const parsed = parseFilter(text);
    compile(parsed, journalOf(...EVENTS))(0);
  }
});

test("toggling a word adds it if absent and removes it if present", () => {
  assert.equal(toggleWord("node:n1 -hb", "-hb"), "node:n1");
  assert.equal(toggleWord("node:n1", "-hb"), "node:n1 -hb");
  assert.equal(toggleWord("", "-hb"), "-hb");
});
