// Chooses what the headline says about the cluster. vizor writes the sentences.

import { isHalted } from "./roles.js";

/** @typedef {import("./timeline.js").Text} Text */
/**
 * @typedef {object} Summary The contents of the headline.
 * @property {string} level "ok", "warn", "bad", or "" if there is no verdict.
 * @property {Text[]} title
 * @property {Text} facts
 * @property {string} leader Empty if there is none.
 */

/**
 * Returns vizor's verdict on the cluster.
 * @param {import("./timeline.js").Timeline} timeline
 * @param {number} at µs, or 0 for the latest verdict.
 * @returns {Summary|null} Null if vizor knows no cluster.
 */
export function summaryOf(timeline, at) {
  const { now, members } = timeline;
  if (!now || (members.length === 0 && !now.writes)) return null;
  if (at === 0) {
    const terms = now.states.map((each) =>
      each.role === "leader" && !isHalted(each) ? (each.term ?? 0) : -1,
    );
    const leader = members[terms.indexOf(Math.max(0, ...terms))] ?? "";
    return { level: now.level, title: now.title, facts: now.facts ?? [], leader };
  }
  const moment = timeline.momentAt(at);
  const { level = "", title = ["vizor has no verdict for this time."], leader = "" } = moment ?? {};
  const step = timeline.incidents.flatMap(({ steps }) => steps).find((each) => each.at === at);
  const facts = step ? [...step.text, " ", ...(step.why ?? [])] : [];
  return { level, title: title.map((sentence) => [sentence]), facts, leader };
}
