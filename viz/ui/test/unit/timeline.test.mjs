// The story as the page keeps it, and where the reader stands in it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { INCIDENTS_MAX, Timeline } from "../../core/timeline.js";
import { dayTime, formatDuration } from "../../core/time.js";
import { STORIES, withMembers } from "../stories.mjs";

const { idle, killed } = STORIES;
const storyOf = (told) => {
  const story = new Timeline();
  story.receive({ type: "welcome", run: "a" });
  story.receive({ type: "story", ...told });
  return story;
};
const headOf = (story) => story.summary?.title.flat()
  .map((part) => (typeof part === "string" ? part : part.t)).join("");

test("news replace what they name, and merge incidents", () => {
  const story = storyOf(idle);
  const [newest, older] = idle.incidents;
  story.receive({ type: "story", now: killed.now, incidents: [{ ...older, to: null }], gone: ["x"] });
  assert.deepEqual(story.incidents.map(({ id }) => id), idle.incidents.map(({ id }) => id));
  assert.equal(story.incidents[1].to, null);
  assert.deepEqual(story.leaders, idle.leaders);
  assert.equal(headOf(story), "node0 is down.node2 leads.");
  story.receive({ type: "story", incidents: [], gone: [newest.id] });
  assert.equal(story.open.id, older.id);
});

test("what is empty may be left out", () => {
  const story = storyOf({ members: ["a"], now: { at: 5, level: "ok" },
    leaders: [{ from: 1, to: 5 }],
    incidents: [{ id: "1", from: 1, steps: [{ at: 1, icon: "note" }] }], healthy_periods: [] });
  assert.equal(story.leaders[0].leader, null);
  assert.equal(story.open.to, null);
  assert.deepEqual(story.summary.states, []);
  story.moveStep(1);
  assert.deepEqual([story.summary.title, story.summary.states, story.summary.level], [[[]], [], "ok"]);
});

test("the story of another record replaces the one before, the same one goes on", () => {
  const story = storyOf(idle);
  let asked = 0;
  story.onLogChange = () => (asked += 1);
  const [one] = killed.incidents;
  story.receive({ type: "welcome", run: "a" });
  story.receive({ type: "story", incidents: [{ ...one, id: "new" }] });
  assert.deepEqual([story.incidents.length, asked], [idle.incidents.length + 1, 0]);
  story.receive({ type: "welcome", run: "b" });
  story.receive({ type: "story", ...killed });
  assert.deepEqual([story.incidents.map(({ id }) => id), asked],
    [killed.incidents.map(({ id }) => id), 1]);
});

test("a recorded run is over: its clock stands still", () => {
  const story = new Timeline();
  story.receive({ type: "welcome", run: "a", recorded: true });
  story.receive({ type: "story", ...idle });
  assert.deepEqual([story.live, story.clock], [false, idle.now.at]);
  story.receive({ type: "welcome", run: "b" });
  assert.equal(story.live, true);
});

test("an answer that is older than the news only adds what is missing", () => {
  const story = storyOf({ ...idle, incidents: idle.incidents.slice(0, 1) });
  story.mergeFetched({ ...idle, now: killed.now });
  assert.equal(headOf(story), "All is well.node1 leads.");
  assert.equal(story.incidents.length, idle.incidents.length);
  story.mergeFetched({ ...killed, now: { ...killed.now, at: idle.now.at + 1 } });
  assert.equal(headOf(story), "node0 is down.node2 leads.");
});

test("only so many incidents are kept, and the oldest go", () => {
  const [one] = idle.incidents;
  const incidents = Array.from({ length: INCIDENTS_MAX + 5 }, (_, at) =>
    ({ ...one, id: `${at}`, from: at }));
  const story = storyOf({ ...idle, incidents });
  assert.equal(story.incidents.length, INCIDENTS_MAX);
  assert.equal(story.incidents.at(-1).from, 5);
});

test("the cursor goes from row to row, and to the row that was in force at a time", () => {
  const story = storyOf(idle);
  const [newest, older] = idle.incidents;
  assert.equal(story.moveStep(-1), false);
  assert.equal(story.moveStep(1), true);
  assert.equal(headOf(story), "node2, the leader, was cut off from both others.");
  assert.equal(story.summary.at, newest.steps[0].at);
  story.moveIncident(1);
  assert.deepEqual([story.open.id, story.stepIndex], [older.id, -1]);
  story.seek(older.steps[1].at + 500);
  assert.equal(story.stepIndex, 1);
  story.follow();
  assert.deepEqual([story.open.id, story.summary.at], [older.id, 0]);
});

test("an expert's cursor has the story's words where something happened, else its own", () => {
  const story = storyOf(idle);
  const [newest] = idle.incidents;
  const seen = { at: newest.steps[2].at + 10, title: [["node1 leads term 4."]], level: "ok",
    facts: [],
    likely: false, members: [], states: [], votes: [], member: "" };
  story.setCursorSummary(seen);
  assert.match(headOf(story), /^node1 leads term 4, with the vote of node0/);
  story.setCursorSummary({ ...seen, at: idle.now.at - 1e6 });
  assert.equal(headOf(story), "node1 leads term 4.");
  story.setCursorSummary(seen);
  story.adoptCursor();
  assert.deepEqual([story.open.id, story.stepIndex], [newest.id, 2]);
  story.setCursorSummary({ ...seen, at: 0 });
  assert.equal(headOf(story), "All is well.node1 leads.");
});

test("a link may name an incident before it is told, and one that never comes does no harm", () => {
  const story = new Timeline();
  story.select(idle.incidents[1].id, 2);
  story.update(idle);
  assert.equal(story.stepIndex, 2);
  story.select("gone", 2);
  assert.deepEqual([story.open.id, story.stepIndex], [idle.incidents[0].id, -1]);
});

test("a broken rule stays open until it is over", () => {
  const [newest, older, ...rest] = idle.incidents;
  const broken = { ...older, kind: "invariant-violated", to: null };
  assert.equal(storyOf({ ...idle, incidents: [newest, broken, ...rest] }).open.id, older.id);
});

test("durations are told as the story tells them", () => {
  const told = [36_000, 99_600, 680_000, 9_100_000, 75e6, 600e6, 7200e6, 3 * 86400e6];
  assert.deepEqual(told.map((us) => formatDuration(us).replace("\u00a0", " ")),
    ["36 ms", "0.10 s", "0.68 s", "9.1 s", "75 s", "10 minutes", "2 hours", "3 days"]);
});

test("a time has its day when that is another one", () => {
  const noon = new Date(2026, 10, 24, 12, 3, 4).getTime() * 1000;
  assert.equal(dayTime(noon, noon + 3600e6), "12:03:04");
  assert.equal(dayTime(noon, noon + 86400e6), "24 Nov, 12:03:04");
});

test("names are told apart by what differs in them, in whole words", async () => {
  const { shortenNames } = await import("../../views/incident_diagram.js");
  const short = (...names) => shortenNames(names).join(" ");
  assert.equal(short("node0", "node1", "node2"), "0 1 2");
  assert.equal(short("node1", "node10"), "1 10");
  assert.equal(short("etcd-a.eu-1.example", "etcd-b.eu-1.example"), "a b");
  assert.equal(short("10.0.0.11", "10.0.0.12"), "11 12");
  assert.equal(short("berlin", "bern"), "berlin bern");
  assert.equal(short("node", "node1"), "node node1");
  assert.equal(short("alone"), "alone");
});

test("with many members only those have a lane of whom there is something to see", async () => {
  const { lanesOf } = await import("../../views/incident_diagram.js");
  const many = withMembers(STORIES.nine, 15);
  const lanes = lanesOf(many.incidents[0], many.members, false);
  assert.deepEqual(lanes.labels, ["node0", "node2", "+13"]);
});

test("who joined later, or was removed before, has no lane", async () => {
  const { lanesOf } = await import("../../views/incident_diagram.js");
  const states = [{ role: "follower", term: 2 }, { role: "absent" }, { role: "leader", term: 2 }];
  const steps = [{ at: 1, icon: "elected", member: "node2", text: [], states }];
  const lanes = lanesOf({ id: "a", from: 1, to: 2, title: [], before: states, steps },
    ["node0", "node1", "node2"], false);
  assert.deepEqual(lanes.labels, ["node0", "node2"]);
});

test("of a quiet cluster the last entry is drawn at once, and what comes later with the next tick", () => {
  const story = storyOf(idle);
  const state = { nodes: { node0: { commit: 4, last: 4 } }, counters: { events: 9 } };
  story.receive({ type: "skip", keyframe: state });
  let drawn = 0;
  story.onChange = () => { drawn += 1; };
  const commit = { type: "commit", at: 7, d: { to: 4, t: 2 } };
  story.receive({ type: "events", events: [commit], state });
  assert.equal(drawn, 1);
  story.receive({ type: "events", events: [{ ...commit, at: 8 }], state });
  assert.equal(drawn, 1);
});
