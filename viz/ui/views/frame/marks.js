// The marks of the time bar: injected faults, elections and violations.

import { ELECTION } from "../../core/schema.js";

/** The nodes report the rules of one command within this time of each other. */
const COMMAND_US = 1_000_000;

/** @typedef {{at: number, icon: "bolt"|"crown"|"cross"}} Mark `at` is in µs. */
/** @typedef {import("../../core/store.js").Store} Store */

/**
 * Returns one mark for each injected fault, at the time when it is complete. A fault such as a
 * split consists of rules on several nodes, which report them one by one.
 * @param {import("../../core/timeline.js").Moment[]} moments
 * @returns {Mark[]}
 */
export function faultMarks(moments) {
  /** @type {Mark[]} */
  const marks = [];
  /** The kind of the last mark's fault, while it may be incomplete. */
  let growing = "";
  let before = new Set();
  for (const { at, faults } of moments) {
    const ids = new Set(faults.map(({ id, nodes }) => `${nodes} ${id}`));
    const added = faults.find(({ id, nodes }) => !before.has(`${nodes} ${id}`));
    if (!before.isSubsetOf(ids)) growing = "";
    before = ids;
    if (!added) continue;
    if (added.kind === growing && at - (marks.at(-1)?.at ?? 0) < COMMAND_US) marks.pop();
    marks.push({ at, icon: "bolt" });
    growing = added.kind;
  }
  return marks;
}

/**
 * Returns a mark for each time that the verdict named a new leader, which is a little after its
 * election. A file of events has no verdicts, so its elections are found in its events.
 * @param {Store} store
 * @returns {Mark[]}
 */
export function electionMarks({ journal, timeline: { leaders, moments, file } }) {
  const times = file
    ? journal.rows.filter(({ flags }) => flags & ELECTION).map(({ time }) => time)
    : leaders
        .filter(({ leader }) => leader !== null)
        .map(({ from, to, leader }) => {
          const first = moments.find((each) => each.at >= from && each.leader === leader);
          return first && first.at <= to ? first.at : from;
        });
  return times.map((at) => ({ at, icon: "crown" }));
}

/**
 * @param {Store} store
 * @returns {Mark[]}
 */
export function violationMarks({ journal, state }) {
  return (state?.violations ?? [])
    .filter(({ n = -1 }) => journal.has(n))
    .map(({ n = -1 }) => ({ at: journal.timeAt(n), icon: "cross" }));
}
