// Tests what Health derives for a moment, and the lanes of its diagrams.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Timeline } from "../../../../viz/ui/core/timeline.js";
import * as asOf from "../../../../viz/ui/views/health/as_of.js";
import { lanesOf, shortenNames } from "../../../../viz/ui/views/health/lanes.js";
import { TIMELINES, withMembers } from "../timelines.mjs";

const { idle } = TIMELINES;
const [newest, older, ...rest] = idle.incidents;

function timelineOf(story) {
  const timeline = new Timeline();
  timeline.update(story);
  return timeline;
}

test("a finding is absent before it began, and ongoing only during its episodes", () => {
  const episodes = [
    [10, 20],
    [40, 50],
  ];
  const statesOf = (ongoing) =>
    [5, 15, 30, 45, 60, 0].map((at) =>
      asOf
        .findingsAt([{ from: 10, to: 50, since: 40, episodes, ongoing }], at)
        .map((then) => (then.ongoing ? `since ${then.since}` : `ended ${then.to}`))
        .join(),
    );
  assert.deepEqual(statesOf(false), [
    "",
    "since 10",
    "ended 20",
    "since 40",
    "ended 50",
    "ended 50",
  ]);
  assert.deepEqual(statesOf(true), [
    "",
    "since 10",
    "ended 20",
    "since 40",
    "since 40",
    "since 40",
  ]);
});

test("a member's role is the verdict on it, or else what the events say", () => {
  const nodes = { a: { role: "leader" }, b: { role: "unknown" }, c: { role: "candidate" } };
  const roles = asOf.rolesOf({ nodes }, { leader: "b", states: { a: "cut off", d: "down" } });
  assert.deepEqual(
    roles.map(({ id, role }) => `${id} ${role}`),
    ["a cut off", "b leader", "c candidate", "d down"],
  );
});

test("the open incident is the chosen one at present, and follows the moment in the past", () => {
  const timeline = timelineOf(idle);
  const open = (at, chosen) => asOf.openIncident(timeline, at, chosen).id;
  assert.deepEqual(
    [open(0, ""), open(0, "gone"), open(0, older.id), open(newest.from, older.id)],
    [newest.id, newest.id, older.id, newest.id],
  );
  assert.equal(open(newest.from - 1, newest.id), older.id);
  assert.equal(open(1, ""), idle.incidents.at(-1).id);
});

test("an ongoing invariant violation stays open in preference to newer incidents", () => {
  const violation = { ...older, kind: "invariant-violated", to: null };
  const timeline = timelineOf({ ...idle, incidents: [newest, violation, ...rest] });
  assert.equal(asOf.openIncident(timeline, 0, "").id, older.id);
});

test("choosing a step of the newest incident does not keep later incidents closed", () => {
  const timeline = timelineOf(idle);
  const [first, second] = timeline.incidents;
  assert.equal(asOf.moveTo(timeline, first, first.steps[1].at).fields.incident, "");
  assert.equal(asOf.moveTo(timeline, second, second.steps[1].at).fields.incident, second.id);
});

test("the current step is the last one before a time within the incident", () => {
  const { at } = older.steps[1];
  assert.deepEqual(
    [0, older.from - 1, at, at + 500, older.to + 1e6].map((time) =>
      asOf.currentStepAt(older, time),
    ),
    [0, 0, at, at, 0],
  );
});

test("names are shortened to the whole words in which they differ", () => {
  const short = (...names) => shortenNames(names).join(" ");
  assert.equal(short("node0", "node1", "node2"), "0 1 2");
  assert.equal(short("node1", "node10"), "1 10");
  assert.equal(short("etcd-a.eu-1.example", "etcd-b.eu-1.example"), "a b");
  assert.equal(short("10.0.0.11", "10.0.0.12"), "11 12");
  assert.equal(short("berlin", "bern"), "berlin bern");
  assert.equal(short("node", "node1"), "node node1");
  assert.equal(short("alone"), "alone");
});

test("with many members, only those involved in the incident get a lane", () => {
  const many = withMembers(TIMELINES.nine, 15);
  const lanes = lanesOf(many.incidents[0], many.members, false);
  assert.deepEqual(lanes.labels, ["node0", "node2", "+13"]);
});

test("a member that is absent during the incident has no lane", () => {
  const states = [{ role: "follower", term: 2 }, { role: "absent" }, { role: "leader", term: 2 }];
  const steps = [{ at: 1, icon: "elected", member: "node2", text: [], states }];
  const lanes = lanesOf(
    { id: "a", from: 1, to: 2, title: [], before: states, steps },
    ["node0", "node1", "node2"],
    false,
  );
  assert.deepEqual(lanes.labels, ["node0", "node2"]);
});
