// Draws the SVG diagram of an incident. Time runs downward, each node has a lane, and the leader's
// lane is thick. Steps are in order but not to scale.

import { h } from "../../core/html.js";
import { iconPath } from "../../core/icons.js";
import { termColor } from "../../core/roles.js";
import { laneMembers, MARGINS_PX, presentMembers } from "./lanes.js";

const [CARD, TEXT, BAD, EDGE] = ["var(--card)", "var(--text)", "var(--bad)", "var(--edge)"];
const TERM_FILL = "var(--fill, var(--edge))";
const DOTTED = "1 6";
/** The distance of a label above its lane. */
const LABEL_RAISE_PX = 8;
/** The states in which a member's role is not drawn. */
const GONE = ["down", "unreachable"];

/** @typedef {import("../../core/html.js").Children} Children */
/** @typedef {import("../../core/timeline.js").Incident} Incident */
/** @typedef {import("../../core/timeline.js").MemberState} MemberState */

/**
 * @param {string} d
 * @param {string} stroke
 * @param {number} width
 * @param {string} [dashes]
 */
function line(d, stroke, width, dashes) {
  const ends = dashes === DOTTED ? "round" : undefined;
  const style = { "stroke-width": width, "stroke-dasharray": dashes, "stroke-linecap": ends };
  return h("path", { d, fill: "none", stroke, ...style });
}

/**
 * @param {number} r
 * @param {string} fill
 * @param {string} stroke
 * @param {string} [dashes]
 */
function circle(r, fill, stroke, dashes) {
  return h("circle", { r, fill, stroke, "stroke-width": 2, "stroke-dasharray": dashes });
}

/**
 * Returns an icon centered on the origin.
 * @param {string} name
 * @param {number} size px
 * @param {string} stroke
 */
function centeredIcon(name, size, stroke, fill = "none") {
  const transform = `scale(${size / 16}) translate(-8 -8)`;
  return h("path", { class: "round", d: iconPath(name), fill, stroke, transform });
}

/**
 * Moves the origin of `shapes` to a point.
 * @param {number} x
 * @param {number} y
 * @param {...Children} shapes
 */
function placed(x, y, ...shapes) {
  return h("g", { transform: `translate(${x} ${y})` }, ...shapes);
}

/**
 * Gives `shapes` the color of a term.
 * @param {number|undefined} term
 * @param {...Children} shapes
 */
function inTerm(term, ...shapes) {
  return h("g", { class: `t${termColor(term ?? 0)}` }, ...shapes);
}

/**
 * Returns the part of a lane between two y coordinates, styled for the member's state.
 * @param {number} x
 * @param {number} from
 * @param {number} to
 * @param {MemberState} [member]
 */
function laneSegment(x, from, to, { role, term, state = "" } = { role: "absent" }) {
  if (to <= from || role === "absent") return null;
  const walls =
    state === "cut off" &&
    line(`M${x - 10} ${from}V${to}M${x + 10} ${from}V${to}`, BAD, 1.5, "1.5 4");
  if (role === "unknown" || GONE.includes(state)) {
    return [walls, line(`M${x} ${from + 6}V${to}`, EDGE, 2, state === "down" ? DOTTED : "6 6")];
  }
  const width = role === "leader" || state === "paused" ? 10 : 4;
  let dashes;
  if (role === "candidate") dashes = "6 4";
  else if (state === "paused") dashes = "4 4";
  const d = `M${x} ${from}V${to}`;
  const outline = line(d, role === "leader" ? TEXT : EDGE, width + 2);
  return inTerm(term, walls, outline, line(d, CARD, width), line(d, TERM_FILL, width, dashes));
}

/** @param {string} name A step's icon. */
function stepMarker(name) {
  switch (name) {
    case "elected":
      return [
        circle(13, "var(--fill, var(--card))", TEXT),
        centeredIcon("crown", 15, "var(--ink)", "var(--ink)"),
      ];
    case "stop":
      return [circle(11, CARD, BAD), centeredIcon("cross", 11, BAD)];
    case "cut":
      return [line("M-13 0H13", CARD, 9), line("M-13-3.5H13M-13 3.5H13", BAD, 2.2)];
    case "ask":
      return circle(8, CARD, TEXT, "3.2 2.4");
    case "slow":
      return [circle(10, CARD, BAD), centeredIcon("clock", 15, BAD)];
    default:
      return circle(name === "back" ? 8 : 6, CARD, TEXT);
  }
}

/**
 * Returns an arc from the candidate at x = `from` to each voter, or one line for more than two.
 * @param {number} from
 * @param {{x: number, granted: boolean}[]} replies
 * @param {number} y
 */
function voteArcs(from, replies, y) {
  const outlined = (/** @type {string} */ d) => [line(d, CARD, 5), line(d, TEXT, 1.7)];
  if (replies.length > 2) {
    const xs = [from, ...replies.map(({ x }) => x)];
    const dots = replies.map(({ x, granted }) =>
      placed(x, y, granted ? circle(4, TEXT, CARD) : circle(4, CARD, BAD)),
    );
    return [outlined(`M${Math.min(...xs)} ${y}H${Math.max(...xs)}`), dots];
  }
  return replies.map(({ x, granted }) => {
    const color = granted ? TEXT : BAD;
    const end = x - Math.sign(x - from) * 8;
    return [
      outlined(`M${from} ${y}Q${(from + x) / 2} ${y - 17} ${end} ${y - 3}`),
      placed(x, y, circle(8, CARD, color), centeredIcon(granted ? "check" : "cross", 9, color)),
    ];
  });
}

/**
 * Returns the incident's diagram.
 * @param {Incident} incident
 * @param {string[]} names The names of all members.
 * @param {import("./lanes.js").Lanes} lanes
 * @param {number[]} ys The y coordinate of each step, followed by that of the lower edge.
 */
export function diagram(incident, names, lanes, ys) {
  const { members, labels, first, gap, top, rotated, width } = lanes;
  const { before, steps } = incident;
  const height = ys.at(-1) ?? top;
  const yOf = (/** @type {number} */ step) => (step < 0 ? top : (ys[step] ?? height));
  // A member without a lane of its own is in the last one, which shows the first such member.
  const xOf = (/** @type {string} */ name) => {
    const lane = members.indexOf(names.indexOf(name));
    return first + gap * (lane < 0 ? members.length - 1 : lane);
  };
  const sharing = presentMembers(incident, names).find((at) => !members.includes(at)) ?? -1;
  const outages = steps.map(({ writes_unavailable: isOutage }, i) => {
    const size = { width: gap * members.length + MARGINS_PX, height: yOf(i + 1) - yOf(i) };
    return isOutage && h("rect", { y: yOf(i), ...size, fill: "var(--panel)" });
  });
  const titles = labels.map((label, lane) => {
    const [x, y] = [first + lane * gap, top - LABEL_RAISE_PX];
    const slanted = { transform: `translate(${x - 2} ${y + 1}) rotate(-45)` };
    return h("text", rotated ? slanted : { x, y, "text-anchor": "middle" }, label);
  });
  const segments = [before, ...steps.map((step) => step.states)].map((states, row) =>
    members.map((member, lane) =>
      laneSegment(first + lane * gap, yOf(row - 1), yOf(row), states[member] ?? states[sharing]),
    ),
  );
  const arcs = steps.map(({ member, votes = [] }, i) => {
    const replies = votes.map(([name, granted]) => ({ x: xOf(name), granted }));
    return voteArcs(xOf(member), replies, yOf(i));
  });
  const markers = steps.map(({ member, states, icon }, i) => {
    const state = states[names.indexOf(member)];
    return state && inTerm(state.term, placed(xOf(member), yOf(i), stepMarker(icon)));
  });
  const label = "Each node has a lane. Time runs down. The thick line is the leader.";
  const props = { width, height, role: "img", "aria-label": label };
  return h("svg", props, outages, titles, segments, arcs, markers);
}

/**
 * Returns a miniature of the diagram that shows only roles and terms.
 * @param {Incident} incident
 * @param {string[]} names
 */
export function thumbnail(incident, names) {
  const members = laneMembers(incident, names);
  const rows = [incident.before, ...incident.steps.map((step) => step.states)];
  const gap = members.length > 3 ? 24 / (members.length - 1) : 10;
  const height = 34 / rows.length;
  const lines = members.flatMap((member, lane) =>
    rows.map((states, row) => {
      const { role, term, state = "" } = states[member] ?? { role: "follower" };
      if (role === "absent" || GONE.includes(state)) return null;
      const width = (role === "leader" ? 6 : 2.4) * (members.length > 5 ? 0.5 : 1);
      const d = `M${3 + lane * gap} ${1 + row * height}v${height}`;
      return inTerm(term, line(d, TERM_FILL, width));
    }),
  );
  return h("svg", { class: "mini", viewBox: "0 0 30 36", "aria-hidden": true }, lines);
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
  const entries = LEGEND.map(([role, term, marker, title, text]) => {
    const lane = laneSegment(16, 0, 52, { role, term, state: role === "down" ? role : "" });
    return h(
      "li",
      {},
      h("svg", { "aria-hidden": true }, lane, marker && placed(16, 26, stepMarker(marker))),
      h("span", {}, h("b", {}, title), h("small", {}, text)),
    );
  });
  return h("ul", { class: "reading" }, entries);
}
