// Stories as `GET /api/story` has them: of recorded runs, in the states that the page has to show.

import { readFileSync } from "node:fs";

const read = (name) => JSON.parse(readFileSync(new URL(`stories/${name}.json`, import.meta.url)));

/** By their state: all is well, a leader was just killed, one is cut off, nine nodes, etcd's logs. */
export const STORIES = Object.fromEntries(
  ["idle", "killed", "partition", "nine", "etcd"].map((name) => [name, read(name)]));

/** What vizor tells when nothing has reported yet. */
export const NOTHING = { members: [], now: { at: 0, level: "ok", title: [], facts: [], states: [] },
  leaders: [], incidents: [], healthy_periods: [] };

/** A story of nine nodes as one of so many: who is not there anew only follows. */
export function withMembers(story, count) {
  const members = Array.from({ length: count }, (_, at) => `node${at}`);
  const fit = (states) => members.map((_, at) => states[at] ?? states.at(-1));
  const known = (row) => ({ ...row, states: fit(row.states),
    ...(row.votes && { votes: row.votes.filter(([name]) => members.includes(name)) }) });
  return { ...story, members, now: { ...story.now, states: fit(story.now.states) },
    incidents: story.incidents.map((one) => ({ ...one, before: fit(one.before),
      steps: one.steps.filter((row) => members.includes(row.member)).map(known) })) };
}

/** The same when those from `first` on are down, in vizor's words. */
export function withDown(story, first, count) {
  const { now, members } = story;
  const names = members.slice(first, first + count);
  const trouble = `${names.slice(0, 3).join(", ")} and ${count - 3} others are down.`;
  const states = now.states.map((state, at) =>
    at >= first && at < first + count ? { role: "down", term: state.term } : state);
  return { ...story, now: { ...now, level: "warn", title: [[trouble], now.title[1]], states } };
}

/** The same with other names. */
export function renamed(story, names) {
  return JSON.parse(names.reduce((text, name, at) => text.replaceAll(`node${at}`, name),
    JSON.stringify(story)));
}
