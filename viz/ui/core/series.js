// Converts the members' `node.stat` events to time series for the metrics view.

/** A sample stands for this many seconds, so that jitter in the reports leaves no gaps. */
const SAMPLE_LIFETIME_S = 2;
const MEMBERS_MAX = 15;
const SPAN_MIN_S = 10;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {"us"|"bytes"|"/s"|"%"|""} Unit */
/** @typedef {{member: string, second: number, values: Record<string, unknown>}} Sample */

/**
 * Returns one sample per event, with the event's fields and `lag`: the number of entries that any
 * member had already reported as committed and that this member has not applied.
 * @param {ClusterEvent[]} events `node.stat` events in log order.
 * @returns {Sample[]}
 */
export function samplesOf(events) {
  /** The highest commit index, by cluster ID. @type {Map<unknown, number>} */
  const commits = new Map();
  return events.map(({ node, at, run, d = {} }) => {
    const commit = Math.max(commits.get(run) ?? 0, Number(d["commit"]) || 0);
    commits.set(run, commit);
    return {
      member: String(node),
      second: Math.floor(at / 1e6),
      values: { ...d, lag: Math.max(commit - Number(d["applied"]), 0) },
    };
  });
}

/**
 * Returns the sorted names of the members that reported most recently.
 * @param {Sample[]} samples
 */
export function membersOf(samples) {
  return [...new Set(samples.map(({ member }) => member).reverse())].slice(0, MEMBERS_MAX).sort();
}

/**
 * Returns the first and the last second to chart, which are at most `span` apart. The range ends
 * with the newest samples, or is centered on an earlier moment.
 * @param {Sample[]} samples
 * @param {number} moment In seconds; Infinity for now.
 * @param {number} span
 * @returns {[number, number]}
 */
export function rangeOf(samples, moment, span) {
  // The median keeps one member's wrong clock from moving the range away from the others.
  const recent = samples.slice(-membersOf(samples).length).sort((a, b) => a.second - b.second);
  const to = Math.min(recent[recent.length >> 1]?.second ?? 0, Math.floor(moment) + span / 2);
  const first = Math.min(samples[0]?.second ?? 0, Math.floor(moment), to - SPAN_MIN_S);
  return [Math.max(first, to - span), to];
}

/**
 * Returns, for each member, the value of `field` in each second from `from` to `to`, inclusive. The
 * value is null where the member did not report it.
 * @param {Sample[]} samples
 * @param {string[]} members
 * @param {string} field
 * @param {number} from
 * @param {number} to
 * @returns {(number|null)[][]}
 */
export function seriesOf(samples, members, field, from, to) {
  const lines = new Map(members.map((member) => [member, Array(to - from + 1).fill(null)]));
  for (const { member, second, values } of samples) {
    const end = second - from + SAMPLE_LIFETIME_S;
    if (end > 0 && Number.isFinite(values[field])) {
      lines.get(member)?.fill(values[field], Math.max(second - from, 0), end);
    }
  }
  return [...lines.values()];
}

/** The factor between consecutive suffixes, and the suffixes. */
const SCALES = /** @type {Record<Unit, [number, string[]]>} */ ({
  us: [1000, [" µs", " ms", " s"]],
  bytes: [1024, [" B", " KiB", " MiB", " GiB", " TiB"]],
  "/s": [1000, ["/s", "k/s"]],
  "%": [1, ["%"]],
  "": [1000, ["", "k", "M"]],
});

/**
 * Formats a value with three significant digits and its unit, such as "1.25 ms", or null as "–".
 * @param {number|null|undefined} value
 * @param {Unit} unit
 */
export function formatValue(value, unit) {
  if (value === null || value === undefined) return "–";
  const [factor, suffixes] = SCALES[unit];
  let power = 0;
  while (power + 1 < suffixes.length && value >= factor ** (power + 1)) power += 1;
  return `${Number((value / factor ** power).toPrecision(3))}${suffixes[power]}`;
}
