// Chooses what the headline says about the cluster. vizor writes the sentences.

/** @typedef {import("./timeline.js").MemberState} MemberState */
/** @typedef {import("./timeline.js").Text} Text */
/**
 * @typedef {object} Summary The contents of the headline.
 * @property {number} at µs, or 0 for the present.
 * @property {string} level
 * @property {Text[]} title
 * @property {Text} facts
 * @property {string[]} members
 * @property {MemberState[]} states
 */

/**
 * Returns the cluster at the selected step, at the cursor of the advanced views, or at present.
 * @param {import("./timeline.js").Timeline} timeline
 * @returns {Summary|null} Null if nothing is known.
 */
export function summaryOf(timeline) {
  const { now, members } = timeline;
  const { cursorAt, open, stepIndex } = timeline.selection;
  const step = open?.steps[stepIndex];
  if (open && step) {
    const { at, text, why = [], states } = step;
    return {
      at,
      level: timeline.momentAt(at)?.level ?? "",
      title: [text],
      members,
      states,
      facts: why.length > 0 ? why : open.title,
    };
  }
  if (!now || (members.length === 0 && !now.writes)) return null;
  if (cursorAt === 0) return { ...now, at: 0, members, facts: now.facts ?? [] };
  const { level = "", title = ["vizor has no verdict for this time."] } =
    timeline.momentAt(cursorAt) ?? {};
  return {
    at: cursorAt,
    level,
    title: title.map((sentence) => [sentence]),
    members,
    states: [],
    facts: [],
  };
}
