// Tests core/search.js: searching through vizor's API and in a local file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeeker } from "../../../../viz/ui/core/cursor.js";
import { findNearest, findNearestRemote, searchPatterns } from "../../../../viz/ui/core/search.js";
import { source } from "../../../../viz/ui/core/source.js";

// Fakes /api/search for an event log [first, end) in which the ordinals `matches` match. Each
// request scans at most `reach` events. Returns the fetch function and the requested paths.
function fakeSearchApi(matches, { first = 0, end = 1000, reach = 100 } = {}) {
  const paths = [];
  const fetchJson = async (path) => {
    paths.push(path);
    const [, direction, at] = /^search\?n=1&(from|before)=(\d+)&q=/.exec(path);
    const begin = Math.min(Math.max(Number(at), first), end);
    if (direction === "from") {
      const stop = Math.min(begin + reach, end);
      const found = matches.find((n) => n >= begin && n < stop);
      return { numbers: found === undefined ? [] : [found], next: found ?? stop, first, end };
    }
    const stop = Math.max(begin - reach, first);
    const found = matches.findLast((n) => n < begin && n >= stop);
    return { numbers: found === undefined ? [] : [found], next: found ?? stop, first, end };
  };
  return { fetchJson, paths };
}

test("the nearest match is found in either direction, across several requests", async () => {
  const { fetchJson, paths } = fakeSearchApi([3, 500, 750]);
  assert.equal(await findNearestRemote(fetchJson, "x", 3, 1), 500);
  assert.equal(await findNearestRemote(fetchJson, "x", 500, 1), 750);
  assert.equal(await findNearestRemote(fetchJson, "x", 750, 1), -1);
  assert.equal(await findNearestRemote(fetchJson, "x", 750, -1), 500);
  assert.equal(await findNearestRemote(fetchJson, "x", 500, -1), 3);
  assert.equal(await findNearestRemote(fetchJson, "x", 3, -1), -1);
  assert.ok(paths.length > 10);
});

test("the query is URL-encoded, and without a cursor the search starts at the oldest event", async () => {
  const { fetchJson, paths } = fakeSearchApi([0]);
  assert.equal(await findNearestRemote(fetchJson, "a&b c", -1, 1), 0);
  assert.match(paths[0], /from=0&q=a%26b%20c$/);
  assert.equal(await findNearestRemote(fetchJson, "x", -1, -1), -1);
});

test("the search terminates if the oldest events have been evicted", async () => {
  const { fetchJson } = fakeSearchApi([], { first: 400 });
  assert.equal(await findNearestRemote(fetchJson, "x", 10, -1), -1);
  assert.equal(await findNearestRemote(fetchJson, "x", 10, 1), -1);
});

test("a recording opened from a file is searched in the browser", async () => {
  source.local = [{ n: 0, text: "Vote" }, { n: 1 }, { n: 2, d: { key: "vote" } }];
  try {
    assert.equal(await findNearest("VOTE", 0, 1), 2);
    assert.equal(await findNearest("vote", 2, -1), 0);
    assert.equal(await findNearest("vote", 2, 1), -1);
  } finally {
    source.local = null;
  }
});

test("the search wraps around, and reports when nothing matches", async () => {
  source.local = [0, 1, 2, 3].map((n) => ({ n, at: 1e15, text: n % 2 ? "votes for n2" : "x" }));
  const journal = { count: 4, has: () => true };
  const store = {
    journal,
    cursor: 3,
    position: 4,
    notice: "",
    changed() {},
    history: { loading: false, async loadAround() {} },
  };
  const { find } = createSeeker(store, (n) => (store.cursor = n));
  try {
    await find("votes for", 1);
    assert.deepEqual([store.cursor, store.notice], [1, "“votes for”: search wrapped to the start"]);
    await find("votes for", 1);
    assert.deepEqual([store.cursor, store.notice], [3, ""]);
    await find("votes for", -1);
    await find("votes for", -1);
    assert.deepEqual([store.cursor, store.notice], [3, "“votes for”: search wrapped to the end"]);
    await find("nothing", 1);
    assert.deepEqual([store.cursor, store.notice], [3, "no event contains “nothing”"]);
  } finally {
    source.local = null;
  }
});

test("terms and times match as displayed, and text is escaped as vizor stores it", async () => {
  const at = new Date(2026, 11, 20, 14, 56, 25, 703).getTime() * 1000;
  source.local = [0, 0, 1.4, 61, 3600, 86_400].map((s, n) => ({
    n,
    at: at + s * 1e6,
    term: n < 3 ? 3 : 30,
    d: {},
  }));
  try {
    assert.equal(await findNearest("T3", -1, 1), 0);
    assert.equal(await findNearest("T3", 6, -1), 2);
    assert.equal(await findNearest("T30", -1, 1), 3);
    assert.equal(await findNearest("14:56:25", -1, 1), 0);
    assert.equal(await findNearest("14:56:25", 0, 1), 1);
    assert.equal(await findNearest("14:56:25", 1, 1), 5, "the same time on the next day");
    assert.equal(await findNearest("14:56:25.70", 5, -1), 0);
    assert.equal(await findNearest("14:57", -1, 1), 3);
    assert.equal(await findNearest("14:58", -1, 1), 4, "the next event after that time");
    assert.equal(await findNearest("23:59", -1, 1), 5);
  } finally {
    source.local = null;
  }
  assert.deepEqual(searchPatterns('Zürich "x"'), ['Z\\u00fcrich "x"', 'Z\\u00fcrich \\"x\\"']);
});
