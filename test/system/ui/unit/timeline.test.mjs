// Tests core/timeline.js, the browser's copy of the incident timeline, and the helpers that
// display it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { summaryOf } from "../../../../viz/ui/core/headline.js";
import { INCIDENTS_MAX, Timeline } from "../../../../viz/ui/core/timeline.js";
import { dayTime, formatDuration } from "../../../../viz/ui/core/time.js";
import { TIMELINES } from "../timelines.mjs";

const { idle, killed } = TIMELINES;
const timelineOf = (input) => {
  const timeline = new Timeline();
  timeline.receive({ type: "welcome", run: "a" });
  timeline.receive({ type: "story", ...input });
  return timeline;
};
const titleOf = (timeline, at = 0) =>
  summaryOf(timeline, at)
    ?.title.flat()
    .map((part) => (typeof part === "string" ? part : part.t))
    .join("");

test("the incident before a time is the one that ended last, or a worse one during it", () => {
  const incident = (id, from, to, level) => ({ ...idle.incidents[0], id, from, to, level });
  const timeline = timelineOf({
    incidents: [
      incident("later", 70, 80, "warn"),
      incident("quorum", 42, 50, "bad"),
      incident("down", 40, 51, "warn"),
      incident("short", 15, 20, "warn"),
      incident("long", 10, 30, "warn"),
    ],
  });
  assert.deepEqual(
    [5, 35, 60, 90].map((at) => timeline.incidentBefore(at)?.id),
    [undefined, "long", "quorum", "later"],
  );
});

test("the verdict that names a new leader counts from the election", () => {
  const timeline = timelineOf({
    leaders: [
      { from: 0, to: 100, leader: "" },
      { from: 100, to: 900, leader: "a" },
    ],
    moments: [
      { at: 10, leader: "" },
      { at: 120, leader: "a" },
      { at: 800, leader: "" },
    ],
  });
  assert.deepEqual(
    [99, 100, 119, 120, 850].map((at) => timeline.momentAt(at).at),
    [10, 120, 120, 120, 800],
  );
});

test("an update replaces the fields that it contains and merges incidents", () => {
  const timeline = timelineOf(idle);
  const [newest, older] = idle.incidents;
  timeline.receive({
    type: "story",
    now: killed.now,
    incidents: [{ ...older, to: null }],
    gone: ["x"],
  });
  assert.deepEqual(
    timeline.incidents.map(({ id }) => id),
    idle.incidents.map(({ id }) => id),
  );
  assert.equal(timeline.incidents[1].to, null);
  assert.deepEqual(timeline.leaders, idle.leaders);
  assert.equal(titleOf(timeline), "node0 is down.node2 is the leader.");
  timeline.receive({ type: "story", incidents: [], gone: [newest.id] });
  assert.equal(timeline.incidents[0].id, older.id);
});

test("an update keeps the periods from before its first leader", () => {
  const period = (from) => ({ from, to: from + 5, leader: "a" });
  const timeline = timelineOf({ leaders: [10, 20].map(period), healthy_periods: [period(11)] });
  timeline.update({ leaders: [20, 30].map(period), healthy_periods: [period(21)] });
  assert.deepEqual(timeline.leaders, [10, 20, 30].map(period));
  assert.deepEqual(timeline.healthy_periods, [21, 11].map(period));
});

test("empty fields may be omitted", () => {
  const timeline = timelineOf({
    members: ["a"],
    now: { at: 5, level: "ok" },
    leaders: [{ from: 1, to: 5 }],
    incidents: [{ id: "1", from: 1, steps: [{ at: 1, icon: "note" }] }],
    healthy_periods: [],
  });
  assert.equal(timeline.leaders[0].leader, null);
  assert.equal(timeline.incidents[0].to, null);
  assert.deepEqual(summaryOf(timeline, 0), { level: "ok", title: [], facts: [], leader: "" });
  assert.equal(summaryOf(timeline, 1).level, "");
});

test("a new run ID is reported, and the same run ID continues it", () => {
  const timeline = timelineOf(idle);
  let logChanges = 0;
  timeline.onLogChange = () => (logChanges += 1);
  const [one] = killed.incidents;
  timeline.receive({ type: "welcome", run: "a" });
  timeline.receive({ type: "story", incidents: [{ ...one, id: "new" }] });
  assert.deepEqual([timeline.incidents.length, logChanges], [idle.incidents.length + 1, 0]);
  timeline.receive({ type: "welcome", run: "b" });
  assert.equal(logChanges, 1);
});

test("a recording is not live, and its clock does not advance", () => {
  const timeline = new Timeline();
  timeline.receive({ type: "welcome", run: "a", recorded: true });
  timeline.receive({ type: "story", ...idle });
  assert.deepEqual([timeline.live, timeline.clock], [false, idle.now.at]);
  timeline.receive({ type: "welcome", run: "b" });
  assert.equal(timeline.live, true);
});

test("the clock stops without the connection", () => {
  const timeline = timelineOf(idle);
  timeline.setPhase({ name: "lost" });
  assert.equal(timeline.clock, idle.now.at);
});

test("a response older than the last update only adds missing incidents", () => {
  const timeline = timelineOf({ ...idle, incidents: idle.incidents.slice(0, 1) });
  timeline.mergeFetched({ ...idle, now: killed.now });
  assert.equal(titleOf(timeline), "All is well.node1 is the leader.");
  assert.equal(timeline.incidents.length, idle.incidents.length);
  timeline.mergeFetched({ ...killed, now: { ...killed.now, at: idle.now.at + 1 } });
  assert.equal(titleOf(timeline), "node0 is down.node2 is the leader.");
});

test("the oldest incidents are evicted at the limit", () => {
  const [one] = idle.incidents;
  const incidents = Array.from({ length: INCIDENTS_MAX + 5 }, (_, at) => ({
    ...one,
    id: `${at}`,
    from: at,
  }));
  const timeline = timelineOf({ ...idle, incidents });
  assert.equal(timeline.incidents.length, INCIDENTS_MAX);
  assert.equal(timeline.incidents.at(-1).from, 5);
});

test("the headline of a past time is vizor's verdict for that time", () => {
  const [newest] = idle.incidents;
  const at = newest.steps[2].at + 10;
  const moment = (from, title) => ({
    at: from,
    level: "warn",
    title: [title],
    states: {},
    faults: [],
  });
  const timeline = timelineOf({ ...idle, moments: [moment(at + 1, "Later.")] });
  assert.deepEqual(
    [titleOf(timeline, at), summaryOf(timeline, at).level],
    ["vizor has no verdict for this time.", ""],
  );
  timeline.receive({ type: "story", moments: [moment(at - 9, "Earlier."), moment(at, "Then.")] });
  assert.deepEqual([titleOf(timeline, at), summaryOf(timeline, at).level], ["Then.", "warn"]);
  assert.equal(timeline.moments.length, 3);
  assert.equal(titleOf(timeline), "All is well.node1 is the leader.");
});

test("durations are formatted in a unit that suits their length", () => {
  const input = [440, 3000, 36_000, 99_600, 680_000, 9_100_000, 75e6, 600e6, 7200e6, 3 * 86400e6];
  assert.deepEqual(
    input.map((us) => formatDuration(us).replace("\u00a0", " ")),
    [
      "0.4 ms",
      "3 ms",
      "36 ms",
      "100 ms",
      "680 ms",
      "9.1 s",
      "75 s",
      "10 minutes",
      "2 hours",
      "3 days",
    ],
  );
});

test("a time includes its date if it is on another day", () => {
  const noon = new Date(2026, 10, 24, 12, 3, 4).getTime() * 1000;
  assert.equal(dayTime(noon, noon + 3600e6), "12:03:04");
  assert.equal(dayTime(noon, noon + 86400e6), "24 Nov, 12:03:04");
});
