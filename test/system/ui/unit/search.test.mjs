// Tests core/search.js: a search through vizor's API finds what the filter finds in the tab.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseFilter } from "../../../../viz/ui/core/filter.js";
import { Rows } from "../../../../viz/ui/core/table.js";
import { asVizorJson, event, journalOf } from "./support.mjs";

const COUNT = 12_000;
const LOADED = 100;
/** The fake scans this many events per request, and returns at most this many. */
const [REACH, RESPONSE_MAX] = [5000, 200];
const BEGIN = new Date(2026, 11, 20, 14, 56, 25).getTime() * 1000;

// The events are 10 s apart, and so span two days.
const EVENTS = Array.from({ length: COUNT }, (_, n) =>
  event(n, {
    at: BEGIN + n * 10e6,
    node: `n${n % 3}`,
    term: 1 + Math.floor(n / 5000),
    type: n % 700 === 5 ? "vote" : "commit",
    d: n % 1000 === 7 ? { key: "x", val: String(n % 3000) } : {},
  }),
);
const TEXTS = EVENTS.map((one) => asVizorJson(one).toLowerCase());

/** Fakes vizor, which has evicted the events before `first`. Returns what it has served. */
function fakeVizor(t, first = 0) {
  const served = { events: 0 };
  const answer = (path, { from, before, n, q }) => {
    if (path === "/api/events") {
      const start = Math.max(Number(from), first);
      const events = EVENTS.slice(start, start + Math.min(Number(n), RESPONSE_MAX));
      served.events += events.length;
      return events;
    }
    const numbers = [];
    let next = Math.max(Number(before ?? from), first);
    for (let i = 0; i < REACH && numbers.length < n && next !== (before ? first : COUNT); i += 1) {
      const at = before ? --next : next++;
      if (TEXTS[at].includes(q.toLowerCase())) numbers.push(at);
    }
    return { numbers, next, first, end: COUNT };
  };
  t.mock.method(globalThis, "fetch", async (path) => {
    const { pathname, searchParams } = new URL(path, "http://vizor.invalid/");
    return { ok: true, json: async () => answer(pathname, Object.fromEntries(searchParams)) };
  });
  return served;
}

function startSearch(text) {
  const rows = new Rows(parseFilter(text));
  rows.update(journalOf(...EVENTS.slice(-LOADED)), { from: 0, to: COUNT - LOADED });
  return rows;
}

async function searchAll(text, step) {
  const rows = startSearch(text);
  while (rows.gaps.length > 0) {
    await rows.search(rows.gaps.at(-1), step);
    assert.equal(rows.error, "");
  }
  return rows.list.map(({ n }) => n);
}

const ALL_ROWS = journalOf(...EVENTS).rows;
const expected = (text) => ALL_ROWS.filter(parseFilter(text).shows).map(({ n }) => n);

// Each case has a search, and the most events that it may fetch.
for (const [text, fetchedMax] of [
  ["x=7", 1200],
  ["node:n1 x=7", 1200],
  ["type:vote,role T2", 6000],
  ["nothing", 0],
  ["n<10", 300],
  ["n:5,9000", 600],
  ["14:57:05", 5500],
  ["14:58", 5500],
  ["-node:n1 term<2", Infinity],
]) {
  test(`the search ${text} finds every match once, in either direction`, async (t) => {
    const served = fakeVizor(t);
    for (const step of [-1, 1]) {
      served.events = 0;
      assert.deepEqual(await searchAll(text, step), expected(text));
      assert.ok(served.events <= fetchedMax, `${served.events} events were fetched`);
    }
    assert.equal(expected(text).length === 0, text === "nothing");
  });
}

test("a search ends if vizor has evicted its oldest events", async (t) => {
  fakeVizor(t, 4000);
  for (const text of ["x=7", "-node:n1", "14:58"]) {
    const remaining = expected(text).filter((n) => n >= 4000);
    for (const step of [-1, 1]) assert.deepEqual(await searchAll(text, step), remaining, text);
  }
});

test("a failed request leaves the gap, says why, and is not repeated at once", async (t) => {
  t.mock.method(globalThis, "fetch", async () => ({ ok: false, status: 500 }));
  const rows = startSearch("x=7");
  while (await rows.search(rows.gaps[0], -1));
  assert.match(rows.error, /HTTP 500/);
  assert.deepEqual(rows.gaps, [{ from: 0, to: COUNT - LOADED }]);
});
