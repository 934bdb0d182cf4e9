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
  /** The mark of each active fault, and the rules that it had in the previous moment. */
  let active = /** @type {Map<string, {mark: Mark, rules: Set<string>}>} */ (new Map());
  for (const { at, faults } of moments) {
    const before = active;
    active = new Map();
    // The IDs of a fault's rules differ only after a dot.
    for (const [name, all] of Map.groupBy(faults, ({ id }) => id.replace(/\..*/, ""))) {
      const rules = new Set(all.map(({ nodes, peer, text }) => [nodes, peer, text].join()));
      const earlier = before.get(name)?.rules ?? new Set();
      let mark = before.get(name)?.mark;
      if (!mark || !rules.isSubsetOf(earlier)) {
        // A later command can use the same ID, for another node or to replace the fault.
        const isGrowingSplit =
          earlier.isSubsetOf(rules) && all.every(({ peer }) => peer && peer !== "*");
        if (mark && (isGrowingSplit || at - mark.at < COMMAND_US)) mark.at = at;
        else {
          mark = { at, icon: "bolt" };
          marks.push(mark);
        }
      }
      active.set(name, { mark, rules });
    }
  }
  return marks;
}

/**
 * Returns a mark for each election. A file has no timeline, so its events are searched.
 * @param {Store} store
 * @returns {Mark[]}
 */
export function electionMarks({ journal, timeline: { leaders } }) {
  const times =
    leaders.length === 0
      ? journal.rows.filter(({ flags }) => flags & ELECTION).map(({ time }) => time)
      : leaders.filter(({ leader }) => leader !== null).map(({ from }) => from);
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
