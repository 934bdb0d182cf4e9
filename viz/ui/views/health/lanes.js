// Assigns the members to the lanes of an incident's diagram, and labels the lanes.

import { sanitize } from "../../core/sanitize.js";

/** With more members than this, those that remain followers share one lane. */
const LANES_MAX = 9;
const LABEL_MAX = 12;
const CHAR_PX = 7;
const NAMES_PX = 20;
/** The space to the left and to the right of the lanes together. */
export const MARGINS_PX = 12;
/** The horizontal and vertical extent of a label rotated by 45°, relative to its length. */
const ROTATED_SCALE = Math.SQRT1_2;

/** @typedef {import("../../core/timeline.js").Incident} Incident */
/**
 * @typedef {object} Lanes
 * @property {number[]} members The member index of each lane; -1 for the shared lane.
 * @property {string[]} labels
 * @property {number} gap The distance between lanes in pixels.
 * @property {number} first The x coordinate of the first lane.
 * @property {number} width px
 * @property {number} top The height reserved for the labels, in pixels.
 * @property {boolean} rotated
 */

/** @param {string} [char] */
function charClass(char = "") {
  if (/\d/.test(char)) return "digit";
  if (/\p{L}/u.test(char)) return "letter";
  return char;
}

/**
 * Returns the length of the names' common prefix, without splitting a word or a number.
 * @param {string[][]} names Each name as an array of characters.
 */
function commonPrefixLength(names) {
  const [first = []] = names;
  let count = 0;
  while (count < first.length && names.every((name) => name[count] === first[count])) count += 1;
  const splitsWord = (/** @type {string[]} */ name) =>
    charClass(name[count - 1]) === charClass(name[count]);
  while (count > 0 && names.some(splitsWord)) count -= 1;
  return count;
}

/**
 * Removes the names' common prefix and suffix: "etcd-a.eu" and "etcd-b.eu" become "a" and "b".
 * Returns the names unchanged if one would become empty.
 * @param {string[]} names
 */
export function shortenNames(names) {
  if (names.length < 2) return names;
  const chars = names.map((name) => [...name]);
  const first = commonPrefixLength(chars);
  const rest = chars.map((name) => name.slice(first));
  const last = commonPrefixLength(rest.map((name) => [...name].reverse()));
  const short = rest.map((name) => name.slice(0, name.length - last).join(""));
  return short.includes("") ? names : short;
}

/**
 * Returns the indexes of the members that belonged to the cluster during the incident.
 * @param {Pick<Incident, "before"|"steps">} incident
 * @param {string[]} members
 */
export function presentMembers({ before, steps }, members) {
  const known = [before, ...steps.map((row) => row.states)];
  return members
    .map((_, i) => i)
    .filter(
      (at) =>
        steps.some((row) => row.member === members[at]) ||
        known.some((states) => states[at]?.role !== "absent"),
    );
}

/**
 * Returns the member index of each lane. In a large cluster, only the members involved in the
 * incident get their own lane, and a final -1 represents the rest.
 * @param {Incident} incident
 * @param {string[]} members
 */
export function laneMembers(incident, members) {
  const { before, steps } = incident;
  const all = presentMembers(incident, members);
  if (all.length <= LANES_MAX) return all;
  const known = [before, ...steps.map((row) => row.states)];
  const involved = all.filter(
    (at) =>
      steps.some((row) => row.member === members[at]) ||
      known.some(
        (states) => !["follower", "learner"].includes(states[at]?.role ?? "") || states[at]?.state,
      ),
  );
  return [...involved.slice(0, LANES_MAX - 1), -1];
}

/**
 * Returns the distance between adjacent lanes in pixels.
 * @param {number} count The number of lanes.
 * @param {boolean} narrow
 */
function laneGap(count, narrow) {
  if (count <= 3) return narrow ? 28 : 44;
  if (count <= 5) return narrow ? 21 : 32;
  return narrow ? 13 : 23;
}

/**
 * Computes the horizontal layout of the diagram.
 * @param {Incident} incident
 * @param {string[]} names The names of all members.
 * @param {boolean} narrow
 * @returns {Lanes}
 */
export function lanesOf(incident, names, narrow) {
  const members = laneMembers(incident, names);
  const count = members.length;
  const gap = laneGap(count, narrow);
  const fits = (/** @type {string} */ text) => text.length * CHAR_PX <= gap;
  const short = names.every(fits) ? names : shortenNames(names);
  const labels = members.map((at) =>
    at < 0
      ? `+${presentMembers(incident, names).length - count + 1}`
      : sanitize(short[at], LABEL_MAX),
  );
  const rotated = !labels.every(fits);
  const longest = Math.max(...labels.map((label) => label.length)) * CHAR_PX * ROTATED_SCALE;
  return {
    members,
    labels,
    gap,
    rotated,
    first: Math.round(gap / 2 + 4),
    width: gap * count + MARGINS_PX + (rotated ? Math.max(longest - gap / 2, 0) : 0),
    top: NAMES_PX + (rotated ? longest : 0),
  };
}
