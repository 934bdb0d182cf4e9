// Tests core/filter.js: parsing and evaluating the event filter.

import assert from "node:assert/strict";
import { test } from "node:test";
import { adviceFor, needlesOf, parseFilter } from "../../../../viz/ui/core/filter.js";
import { asVizorJson, event, journalOf } from "./support.mjs";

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

/** Returns the ordinals that match, and asserts that vizor would find each by its needles. */
function matches(text, events = EVENTS) {
  const filter = parseFilter(text);
  assert.equal(filter.error, "");
  const rows = journalOf(...events).rows.filter(filter.shows);
  for (const row of rows) {
    const json = asVizorJson(row.event).toLowerCase();
    for (const needles of needlesOf(filter.terms)) {
      assert.ok(
        needles.some((needle) => json.includes(needle.toLowerCase())),
        `${json} lacks ${needles}`,
      );
    }
  }
  return rows.map(({ n }) => n);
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
  assert.deepEqual(matches("T3"), [1, 2]);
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

test("free text is matched case-insensitively, in the description and the fields", () => {
  assert.deepEqual(matches("leads"), [1]);
  assert.deepEqual(matches('"its vote"'), [0]);
  assert.deepEqual(matches('"its  vote"'), []);
  assert.deepEqual(matches("\u00dc"), [3]);
  assert.deepEqual(matches("\u00fc"), [3]);
  assert.deepEqual(matches("k1"), [3, 4]);
  assert.deepEqual(matches("entries"), [2], "the names of fields do not count");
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

test("a write is found as the Overview spells it, whatever its key and value", () => {
  const writes = [
    ["x", "2"],
    ["x", "20"],
    ["max", "2"],
    ["user:1", "bob"],
    ["/app/a.b[0]", "(1+1)*2"],
    ["n", "5"],
    ["node:1", "up"],
    ["a=b", "c=d"],
    ["my key", "two words"],
    ["cfg", '{"a": "b\\c"}'],
    ["Zürich", "東京"],
    ['say "hi"', "2"],
    ["rule", "a = b"],
    ["14:56", "T3"],
  ];
  const events = writes.flatMap(([key, val], i) => [
    event(3 * i, { type: "client.req", d: { kind: "put", key, val } }),
    event(3 * i + 1, { type: "log.append", d: { entries: [{ op: "put", key, val }] } }),
    event(3 * i + 2, {
      type: "txn.apply",
      d: {
        keys: [
          { key: "other", val: "" },
          { key, val },
        ],
      },
    }),
  ]);
  for (const [i, [key, val]] of writes.entries()) {
    for (const text of [`${key}=${val}`, `${key} = ${val}`]) {
      assert.deepEqual(matches(text, events), [3 * i, 3 * i + 1, 3 * i + 2], text);
    }
  }
  for (const text of ["x=", "x =", "x=2*", "x=2…"]) {
    assert.deepEqual(matches(text, events), [0, 1, 2, 3, 4, 5], text);
  }
  assert.deepEqual(matches("=bob", events), [9, 10, 11]);
  assert.deepEqual(matches("x = 2 type:log", events), [1]);
});

test("a deletion, a truncated value and the fields of a log line are found", () => {
  const events = [
    event(0, { d: { keys: [{ key: "x", deleted: true }] } }),
    event(1, { d: { key: "long", val: "v".repeat(128), vlen: 200 } }),
    event(2, { text: "elected leader term=7 votes=2/3" }),
  ];
  assert.deepEqual(matches('"del x"', events), [0]);
  assert.deepEqual(matches(`long=${"v".repeat(200)}`, events), [1]);
  assert.deepEqual(matches("term=7", events), [2]);
});

test("a lease is found by its hexadecimal ID, and a client by its name or address", () => {
  const events = [
    event(0, { d: { keys: [{ key: "x", lease: 0x14b385134f0d01 }] } }),
    event(1, { d: { revoked_leases: [0x14b385134f0d01] } }),
    event(2, { d: { lease: 0x14b385134f0d02, client: "alice at 10.0.0.7:51234 (grpc-go)" } }),
  ];
  for (const text of ["0014b385134f0d01", "lease:14B385134F0D01"]) {
    assert.deepEqual(matches(text, events), [0, 1], text);
  }
  for (const text of ["alice", "client:alice", "10.0.0.7:51234", "client:10.0.0.7:51234"]) {
    assert.deepEqual(matches(text, events), [2], text);
  }
});

test("heartbeats are hidden unless the search names them, their time or their number", () => {
  const journal = journalOf();
  journal.put(event(5, { at: new Date(2026, 11, 20, 9, 56, 25, 703).getTime() * 1000 }), true);
  const shows = (text, wantsRoutine) => parseFilter(text, wantsRoutine).shows(journal.row(5));
  for (const text of ["hb", "n:5", "9:56", "09:56:", "09:56:25", "09:56:25.7030"]) {
    assert.ok(shows(text), text);
  }
  for (const text of ["", "node:n1", "n>1", "09:56:26", "-hb 09:56"]) assert.ok(!shows(text), text);
  assert.deepEqual([shows("", true), shows("-hb", true)], [true, false]);
});

test("an invalid filter gets an error message that explains the fix", () => {
  assert.match(adviceFor(parseFilter("nodes:n1")), /“nodes” is not a field: use .*node/);
  assert.match(parseFilter("lease:xyz").error, /hexadecimal/);
  assert.match(parseFilter("term>=x").error, /needs a number/);
  assert.match(parseFilter("node>n1").error, /supports only “:”/);
  assert.match(parseFilter("lvl>=loud").error, /one of trace/);
  assert.match(parseFilter("term>=1,2").error, /takes one value/);
  assert.match(parseFilter("node:").error, /needs a value/);
});

test("malformed input never makes the parser throw", () => {
  const texts = ['"', "-", "--", ":", "a:", '""', 'key:"', "-hb -hb", "🙂:1", "x".repeat(9999)];
  for (const text of [...texts, "=", " = ", "(=[", "\\", "\ud800=\0"]) {
    const filter = parseFilter(text);
    journalOf(...EVENTS).rows.forEach(filter.shows);
    needlesOf(filter.terms).flat().forEach(encodeURIComponent);
  }
});
