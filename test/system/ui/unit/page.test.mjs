// Tests the page's one state: its URL, the links of 0.3.0, the events at its moment, and the marks
// of the time bar.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { translateLink } from "../../../../viz/ui/core/old_links.js";
import { page } from "../../../../viz/ui/core/page.js";
import { source } from "../../../../viz/ui/core/source.js";
import { Store } from "../../../../viz/ui/core/store.js";
import { faultMarks } from "../../../../viz/ui/views/frame/marks.js";
import { event, state } from "./support.mjs";

/** The browser's history. */
let entries = [];
globalThis.history = {
  pushState: (_state, _title, hash) => entries.push(hash),
  replaceState: (_state, _title, hash) => entries.splice(-1, 1, hash),
};

beforeEach(() => {
  page.open("#view=overview");
  entries = [page.hash];
});

const timeOf = (n) => event(n).at;

// Returns a store that has streamed the last ten of 9,000 events. vizor has those from 1,000 on.
function connectedStore() {
  const store = new Store();
  const events = Array.from({ length: 8000 }, (_, i) => event(1000 + i));
  source.local = events;
  store.history.loadFirst = () => {};
  store.setPhase({ name: "live" });
  store.receive({ type: "welcome", first: 1000, from: 8990, next: 9000, keyframe: state() }, 0);
  store.receive({ type: "events", from: 8990, events: events.slice(-10) }, 0);
  return store;
}

test("another view keeps the moment, and drops the fields and the notice", () => {
  page.go({ at: 5, event: { id: "a/b ü#&/1/163", n: 7 }, fields: { f: 'x="a b" & 100%+' } });
  page.open(page.hash);
  page.notify("no match");
  assert.deepEqual(
    [page.event, page.field("f")],
    [{ id: "a/b ü#&/1/163", n: 7 }, 'x="a b" & 100%+'],
  );
  page.go({ view: "health" });
  assert.deepEqual([page.at, page.event.n, page.field("f"), page.notice], [5, 7, "", ""]);
  page.go({ at: 0 });
  assert.equal(page.hash, "#view=health");
});

test("a series of small steps is one entry in the history", () => {
  page.go({ at: 1 });
  for (const at of [2, 3, 4]) page.go({ at }, { replace: true });
  page.go({ view: "events" });
  assert.deepEqual(entries, ["#view=overview", "#view=overview&t=4", "#view=events&t=4"]);
});

test("the links of 0.3.0 name their view", () => {
  for (const [old, link] of [
    ["#story", "#view=health"],
    ["#story=n/1/5&row=2", "#view=health&incident=n/1/5&row=2"],
    ["#view=nodes", "#view=events"],
    ["#view=flat&f=-hb+a+b", "#view=events&layout=flat&f=a+b"],
    ["#at=a&view=nodes&f=&z=1_0", "#view=events&hb=1&open=1&at=a"],
    ["#at=n4/1/163&n=9&z=0", "#view=overview&at=n4/1/163&n=9"],
    ["#at=a&z=0_0_700_12_1_5", "#view=overview&span=700&from=12&index=5&at=a"],
    ["#view=keys&key=%FF&moment=7", "#view=keys&key=%FF&moment=7"],
    ["#view=%3Cscript%3E", "#view=overview"],
  ]) {
    assert.equal(translateLink(old), link);
  }
});

test("a moment shows nothing until its own events are loaded", async () => {
  const store = connectedStore();
  for (const n of [5000, 1000, 7500]) {
    page.go({ at: timeOf(n) });
    assert.deepEqual([store.status, store.cursor, store.model.nodes.size], ["loading", -1, 0]);
    await store.loadMoment();
    assert.deepEqual([store.status, store.cursor, store.selected], ["ready", n, -1]);
  }
});

test("a moment that vizor no longer has, or does not have yet, is missing", async () => {
  const store = connectedStore();
  for (const at of [timeOf(999), timeOf(9500)]) {
    page.go({ at });
    await store.loadMoment();
    assert.deepEqual([store.status, store.cursor, store.cursorAt], ["missing", -1, at]);
  }
});

test("a linked event is loaded, unless it has only the same ID as the one in the link", async () => {
  const store = connectedStore();
  page.go({ event: { id: "n1/1/2001", n: 2000 } });
  await store.loadMoment();
  assert.deepEqual([store.selected, store.cursorAt], [2000, timeOf(2000)]);
  page.go({ at: timeOf(5), event: page.event });
  await store.loadMoment();
  assert.deepEqual([page.event, page.at], [null, timeOf(5)]);
  assert.match(page.notice, /not in vizor’s event log/);
});

test("a frozen page ignores later events, even those with an earlier time", () => {
  const store = connectedStore();
  store.freeze();
  store.receive({ type: "events", from: 9000, events: [event(9000, { at: timeOf(8995) })] }, 0);
  assert.equal(store.cursor, 8999);
  page.go({ at: 0 });
  assert.equal(store.cursor, 9000);
});

test("only a live start of a node with another cluster ID is a new cluster", () => {
  const store = connectedStore();
  let count = 0;
  store.onNewCluster = () => (count += 1);
  const counts = ["a", "a", "", "b", "b"].map((run, i) => {
    const events = [event(9000 + i, { type: "node.start", run })];
    store.receive({ type: "events", from: 9000 + i, events }, 0);
    return count;
  });
  assert.deepEqual(counts, [0, 0, 0, 1, 1]);
});

test("a fault is one mark, at the time when all of its rules are in place", () => {
  // A rule is "ID:NODE:PEER", and the time of each moment is in seconds.
  const marksOf = (moments) =>
    faultMarks(
      Object.entries(moments).map(([seconds, rules]) => ({
        at: seconds * 1e6,
        faults: rules
          .map((rule) => rule.split(":"))
          .map(([id, node, peer]) => ({ id, nodes: [node], peer })),
      })),
    ).map(({ at }) => at / 1e6);
  const split = ["s:a:b", "s.2:a:c", "s:b:a", "s:c:a"];
  assert.deepEqual(
    marksOf({ 1: split.slice(0, 1), 4: split, 5: split, 6: split.slice(1), 7: [] }),
    [4],
  );
  assert.deepEqual(marksOf({ 1: split, 2: [], 3: split }), [1, 3]);
  assert.deepEqual(marksOf({ 1: split, 5: ["s:b:a", "s.2:b:c", "s:a:b", "s:c:b"] }), [1, 5]);
  assert.deepEqual(marksOf({ 1: ["delay:a"], 4: ["delay:a", "delay:b"] }), [1, 4]);
  assert.deepEqual(marksOf({ 1.1: ["all:a"], 1.2: ["all:a", "all:b"] }), [1.2]);
});
