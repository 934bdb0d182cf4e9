// Incident timelines in the format of `GET /api/story`, one for each cluster state that the home
// view has to show, and functions that derive variants from them.

import { readFileSync } from "node:fs";

const read = (name) => JSON.parse(readFileSync(new URL(`timelines/${name}.json`, import.meta.url)));

/**
 * idle: a healthy cluster. killed: the leader was just killed. partition: the old leader is
 * partitioned. nine: nine nodes. slow_disk: a finished recording, in the past tense.
 * recorded: what `graftd vizor replay` reports for the recording of recorded.mjs.
 */
export const TIMELINES = Object.fromEntries(
  ["idle", "killed", "partition", "nine", "slow_disk", "recorded"].map((name) => [
    name,
    read(name),
  ]),
);

/** The timeline before any node has reported. */
export const EMPTY_TIMELINE = {
  members: [],
  now: { at: 0, level: "ok", title: [], facts: [], states: [] },
  leaders: [],
  incidents: [],
  healthy_periods: [],
};

/** Resizes `timeline` to `count` members. Added members copy the state of the last one. */
export function withMembers(timeline, count) {
  const members = Array.from({ length: count }, (_, at) => `node${at}`);
  const fit = (states) => members.map((_, at) => states[at] ?? states.at(-1));
  const resizeStep = (step) => ({
    ...step,
    states: fit(step.states),
    ...(step.votes && { votes: step.votes.filter(([name]) => members.includes(name)) }),
  });
  return {
    ...timeline,
    members,
    now: { ...timeline.now, states: fit(timeline.now.states) },
    incidents: timeline.incidents.map((one) => ({
      ...one,
      before: fit(one.before),
      steps: one.steps.filter((step) => members.includes(step.member)).map(resizeStep),
    })),
  };
}

/**
 * Marks `count` members from index `first` on as down, with the headline that vizor would write.
 */
export function withDown(timeline, first, count) {
  const { now, members } = timeline;
  const names = members.slice(first, first + count);
  const problem = `${names.slice(0, 3).join(", ")} and ${count - 3} others are down.`;
  const states = now.states.map((state, at) =>
    at >= first && at < first + count ? { ...state, state: "down" } : state,
  );
  return { ...timeline, now: { ...now, level: "warn", title: [[problem], now.title[1]], states } };
}

/** Replaces node0, node1, ... with `names`. */
export function renamed(timeline, names) {
  return JSON.parse(
    names.reduce((text, name, at) => text.replaceAll(`node${at}`, name), JSON.stringify(timeline)),
  );
}
