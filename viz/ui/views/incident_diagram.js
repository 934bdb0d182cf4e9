// Draws the SVG diagram of an incident. Time runs downward, each node has a lane, and the leader's
// lane is thick. Steps are in order but not to scale.

import { el, iconPath, svg } from "../core/dom.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";

/** With more members than this, those that remain followers share one lane. */
export const LANES_MAX = 9;
const DOTTED = "1 6";
const LABEL_MAX = 12;
const CHAR_PX = 7;
const NAMES_PX = 20;
/** The distance of a label above its lane. */
const LABEL_RAISE_PX = 8;
/** The space to the left and to the right of the lanes together. */
const MARGINS_PX = 12;
/** The horizontal and vertical extent of a label rotated by 45°, relative to its length. */
const ROTATED_SCALE = Math.SQRT1_2;

/** @typedef {import("../core/timeline.js").Incident} Incident */
/** @typedef {import("../core/timeline.js").MemberState} MemberState */
/** @typedef {import("../core/timeline.js").Step} Step */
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

/** The states in which a member's role is not drawn. */
const GONE = ["down", "unreachable"];

/** @param {MemberState|undefined} state */
const isLeading = (state) => state?.role === "leader" && !GONE.includes(state.state ?? "");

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
function presentMembers({ before, steps }, members) {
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
function laneMembers(incident, members) {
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

/**
 * @param {number} x1
 * @param {number} y1
 * @param {number} y2
 * @param {string} stroke
 * @param {number} width
 * @param {string|null} [dash]
 */
function verticalLine(x1, y1, y2, stroke, width, dash = null) {
  return svg("line", {
    x1,
    x2: x1,
    y1,
    y2,
    stroke,
    "stroke-width": width,
    "stroke-dasharray": dash,
    "stroke-linecap": dash === DOTTED ? "round" : null,
  });
}

/**
 * Returns the part of a lane between two y coordinates, styled for the member's state.
 * @param {number} x
 * @param {number} from
 * @param {number} to
 * @param {MemberState} [state]
 */
function laneSegment(x, from, to, state = { role: "absent" }) {
  const { role, term = 0, state: verdict = "" } = state;
  const paused = verdict === "paused";
  const group = svg("g", { class: `t${termColor(term)}` });
  if (to <= from || role === "absent") return group;
  if (verdict === "cut off") {
    group.append(
      ...[-10, 10].map((side) => verticalLine(x + side, from, to, "var(--bad)", 1.5, "1.5 4")),
    );
  }
  if (role === "unknown" || GONE.includes(verdict)) {
    const dashes = verdict === "down" ? DOTTED : "6 6";
    group.append(verticalLine(x, from + 6, to, "var(--edge)", 2, dashes));
    return group;
  }
  const wide = isLeading(state) || paused ? 10 : 4;
  let dashes = null;
  if (role === "candidate") dashes = "6 4";
  else if (paused) dashes = "4 4";
  group.append(
    verticalLine(x, from, to, isLeading(state) ? "var(--text)" : "var(--edge)", wide + 2),
    verticalLine(x, from, to, "var(--card)", wide),
    verticalLine(x, from, to, "var(--fill, var(--edge))", wide, dashes),
  );
  return group;
}

/**
 * @param {number} r
 * @param {string} fill
 * @param {string} stroke
 * @param {string|null} [dash]
 */
function circle(r, fill, stroke, dash = null) {
  return svg("circle", { r, fill, stroke, "stroke-width": 2, "stroke-dasharray": dash });
}

/**
 * Returns an icon centered on the origin.
 * @param {string} name
 * @param {number} size px
 * @param {string} stroke
 * @param {string} [fill]
 */
function centeredIcon(name, size, stroke, fill = "none") {
  return svg("path", {
    d: iconPath(name),
    fill,
    stroke,
    "stroke-width": 1.8,
    "stroke-linecap": "round",
    "stroke-linejoin": "round",
    transform: `scale(${size / 16}) translate(-8 -8)`,
  });
}

/** @param {Step} row */
function stepMarker({ icon: iconName }) {
  const [card, text, bad] = ["var(--card)", "var(--text)", "var(--bad)"];
  switch (iconName) {
    case "elected":
      return [
        circle(13, "var(--fill, var(--card))", text),
        centeredIcon("crown", 15, "var(--ink)", "var(--ink)"),
      ];
    case "stop":
      return [circle(11, card, bad), centeredIcon("cross", 11, bad)];
    case "cut":
      return [
        svg("path", { d: "M-13 0H13", stroke: card, "stroke-width": 9 }),
        svg("path", {
          d: "M-12-3.5H12M-12 3.5H12",
          stroke: bad,
          "stroke-width": 2.2,
          "stroke-linecap": "round",
        }),
      ];
    case "ask":
      return [circle(8, card, text, "3.2 2.4")];
    case "slow":
      return [circle(10, card, bad), centeredIcon("clock", 15, bad)];
    default:
      return [circle(iconName === "back" ? 8 : 6, card, text)];
  }
}

/**
 * Returns an arc from the candidate at x = `from` to each voter, or one line for more than two.
 * @param {number} from
 * @param {[number, boolean][]} replies Each voter's x coordinate and whether it granted its vote.
 * @param {number} y
 */
function voteArcs(from, replies, y) {
  const line = (/** @type {string} */ d) =>
    [
      ["var(--card)", 5],
      ["var(--text)", 1.7],
    ].map(([stroke, width]) => svg("path", { d, fill: "none", stroke, "stroke-width": width }));
  const at = (/** @type {number} */ x, /** @type {SVGElement[]} */ ...parts) =>
    svg("g", { transform: `translate(${x} ${y})` }, ...parts);
  if (replies.length > 2) {
    const all = [from, ...replies.map(([x]) => x)];
    return [
      ...line(`M${Math.min(...all)} ${y}H${Math.max(...all)}`),
      ...replies.map(([x, granted]) =>
        at(
          x,
          granted
            ? circle(4, "var(--text)", "var(--card)")
            : circle(4, "var(--card)", "var(--bad)"),
        ),
      ),
    ];
  }
  return replies.flatMap(([x, granted]) => {
    const color = granted ? "var(--text)" : "var(--bad)";
    const end = x - Math.sign(x - from) * 8;
    return [
      ...line(`M${from} ${y}Q${(from + x) / 2} ${y - 17} ${end} ${y - 3}`),
      at(x, circle(8, "var(--card)", color), centeredIcon(granted ? "check" : "cross", 9, color)),
    ];
  });
}

/** Converts members and steps to the coordinates of one incident's diagram. */
class Grid {
  /**
   * @param {Lanes} lanes
   * @param {string[]} names The names of all members.
   * @param {number[]} ys The y coordinate of each step.
   * @param {number} end The height in pixels.
   */
  constructor(lanes, names, ys, end) {
    this.lanes = lanes;
    this.names = names;
    this.ys = ys;
    this.end = end;
  }

  /** @param {number} lane */
  xOfLane(lane) {
    return this.lanes.first + lane * this.lanes.gap;
  }

  /** @param {string} name A member without a lane of its own is in the last one. */
  xOfMember(name) {
    const { members } = this.lanes;
    const lane = members.indexOf(this.names.indexOf(name));
    return this.xOfLane(lane < 0 ? members.length - 1 : lane);
  }

  /** @param {number} index -1 is the top, and the index after the last step is the bottom. */
  yOfStep(index) {
    return index < 0 ? this.lanes.top : (this.ys[index] ?? this.end);
  }
}

/**
 * Returns the background from a step to the next, for a time in which no write could commit.
 * @param {Grid} grid
 * @param {number} index
 */
function outageBand(grid, index) {
  const { gap, members } = grid.lanes;
  const y = grid.yOfStep(index);
  const height = Math.max(grid.yOfStep(index + 1) - y, 0);
  return svg("rect", {
    x: 0,
    y,
    width: gap * members.length + MARGINS_PX,
    height,
    fill: "var(--panel)",
  });
}

/** @param {Grid} grid */
function laneLabels(grid) {
  const { labels, top, rotated } = grid.lanes;
  const y = top - LABEL_RAISE_PX;
  return labels.map((label, lane) => {
    const x = grid.xOfLane(lane);
    const place = rotated
      ? { transform: `translate(${x - 2} ${y + 1}) rotate(-45)` }
      : { x, y, "text-anchor": "middle" };
    return svg("text", place, label);
  });
}

/**
 * Returns a segment for each lane and state. The shared lane shows its first member.
 * @param {Grid} grid
 * @param {Incident} incident
 */
function laneLines(grid, incident) {
  const { members } = grid.lanes;
  const sharing = presentMembers(incident, grid.names).find((at) => !members.includes(at)) ?? -1;
  const rows = [incident.before, ...incident.steps.map((step) => step.states)];
  return members.flatMap((member, lane) =>
    rows.map((states, row) => {
      const state = states[member] ?? states[sharing];
      return laneSegment(grid.xOfLane(lane), grid.yOfStep(row - 1), grid.yOfStep(row), state);
    }),
  );
}

/**
 * @param {Grid} grid
 * @param {Step} step
 * @param {number} index
 */
function stepVotes(grid, { member, votes = [] }, index) {
  /** @type {[number, boolean][]} */
  const replies = votes.map(([name, granted]) => [grid.xOfMember(name), granted]);
  return voteArcs(grid.xOfMember(member), replies, grid.yOfStep(index));
}

/**
 * Returns the step's marker on its member's lane, or "" if the step belongs to no member.
 * @param {Grid} grid
 * @param {Step} step
 * @param {number} index
 */
function placedMarker(grid, step, index) {
  const state = step.states[grid.names.indexOf(step.member)];
  if (!state) return "";
  const transform = `translate(${grid.xOfMember(step.member)} ${grid.yOfStep(index)})`;
  return svg("g", { transform, class: `t${termColor(state.term ?? 0)}` }, ...stepMarker(step));
}

/**
 * Replaces the contents of `picture` with the incident's diagram.
 * @param {SVGSVGElement} picture
 * @param {Lanes} lanes
 * @param {Incident} incident
 * @param {string[]} names The names of all members.
 * @param {number[]} ys The y coordinate of each step.
 * @param {number} end The height in pixels.
 */
export function drawDiagram(picture, lanes, incident, names, ys, end) {
  const grid = new Grid(lanes, names, ys, end);
  const { steps } = incident;
  picture.style.setProperty("width", `${lanes.width}px`);
  picture.style.setProperty("height", `${end}px`);
  picture.replaceChildren(
    ...steps.flatMap((step, index) => (step.writes_unavailable ? [outageBand(grid, index)] : [])),
    ...laneLabels(grid),
    ...laneLines(grid, incident),
    ...steps.flatMap((step, index) => stepVotes(grid, step, index)),
    ...steps.map((step, index) => placedMarker(grid, step, index)),
  );
}

/**
 * Returns a miniature of the diagram that shows only roles and terms.
 * @param {Incident} incident
 * @param {string[]} names
 */
export function thumbnail(incident, names) {
  const members = laneMembers(incident, names);
  const states = [incident.before, ...incident.steps.map((row) => row.states)];
  const [gap, rowHeight] = [
    members.length > 3 ? 24 / (members.length - 1) : 10,
    34 / states.length,
  ];
  const lines = members.flatMap((member, i) =>
    states.map((state, row) => {
      const { role, term = 0, state: verdict = "" } = state[member] ?? { role: "follower" };
      if (role === "absent" || GONE.includes(verdict)) return "";
      const line = verticalLine(
        3 + i * gap,
        1 + row * rowHeight,
        1 + (row + 1) * rowHeight,
        "var(--fill, var(--edge))",
        (role === "leader" ? 6 : 2.4) * (members.length > 5 ? 0.5 : 1),
      );
      return svg("g", { class: `t${termColor(term)}` }, line);
    }),
  );
  return svg("svg", { class: "mini", viewBox: "0 0 30 36", "aria-hidden": "true" }, ...lines);
}

/** The legend's entries: role, term, marker, title and explanation. */
const LEGEND = /** @type {const} */ ([
  ["follower", 2, "", "A line is a node", "Time runs downward."],
  ["leader", 3, "", "Thick: the leader", "The others are followers."],
  ["leader", 4, "", "The color is the term", "Each election starts a new term."],
  ["follower", 3, "ask", "Dashed: a candidate", "It needs a quorum of votes."],
  ["down", 0, "", "Dotted: node is down", "The others continue."],
]);

export function legend() {
  return el(
    "ul",
    { class: "reading" },
    ...LEGEND.map(([role, term, iconName, title, text]) =>
      el(
        "li",
        {},
        svg(
          "svg",
          { "aria-hidden": "true" },
          laneSegment(16, 0, 52, { role, term, state: role === "down" ? role : "" }),
          iconName &&
            svg(
              "g",
              { transform: "translate(16 26)" },
              ...stepMarker({ icon: iconName, at: 0, member: "", text: [], states: [] }),
            ),
        ),
        el("span", {}, el("b", {}, title), el("small", {}, text)),
      ),
    ),
  );
}
