// A node in the ring, which is also the button that opens its menu. Its color and number show the
// term; its outline and label show the role and the state.

import { h, icon } from "../../core/html.js";
import { isHalted, isTroubled, roleLabel, termColor } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { countOf } from "../../core/time.js";
import { classes } from "./parts.js";

const TIMER_RADIUS = 59;
const TIMER_LENGTH = Math.round(2 * Math.PI * TIMER_RADIUS);

/**
 * @typedef {object} Props
 * @property {string} name
 * @property {import("../../core/roles.js").NodeStatus & {term: number}} node
 * @property {import("./ring_layout.js").RingLayout} layout
 * @property {string} remark The line below the role.
 * @property {number} timerLeft The fraction of its election timeout that remains.
 * @property {boolean} isChosen
 * @property {() => void} onClick
 * @property {Record<string, boolean>} [marks] Further CSS classes, and whether each applies.
 */

/** @param {Props} props */
export function RingNode({ name, node, layout, remark, timerLeft, isChosen, onClick, marks }) {
  const { radius, center } = layout;
  const { x, y, label } = layout.placeOf(name);
  const arc = isHalted(node) || node.role === "leader" ? 0 : Math.max(timerLeft, 0);
  const timer = h("circle", {
    r: TIMER_RADIUS,
    transform: "rotate(-90)",
    "stroke-dasharray": `${Math.round(arc * TIMER_LENGTH)} ${TIMER_LENGTH}`,
  });
  return h(
    "button",
    {
      class: classes(
        { troubled: isTroubled(node), ...marks },
        `ring-node t${termColor(node.term)}`,
      ),
      style: {
        left: `${x - radius}px`,
        top: `${y - radius}px`,
        width: `${2 * radius}px`,
        "--side": Math.sign(Math.round(x - center.x)),
      },
      "data-node": sanitize(name),
      "data-role": isHalted(node) ? null : sanitize(node.role),
      "data-state": sanitize(node.state) || null,
      "data-term": node.term,
      "data-label": label,
      "aria-expanded": isChosen,
      onClick,
    },
    h("svg", { class: "timer", viewBox: "-50 -50 100 100", "aria-hidden": true }, timer),
    h(
      "span",
      { class: "label" },
      h("b", {}, sanitize(name, 14)),
      " ",
      h("span", { class: "role" }, roleLabel(node)),
      " ",
      h("span", { class: "remark" }, remark),
    ),
    " ",
    h(
      "span",
      { class: "body" },
      h("b", { class: "term" }, node.term > 0 ? `T${node.term}` : "–"),
      icon({ down: "cross", paused: "pause" }[node.state ?? ""] ?? "crown"),
    ),
  );
}

/**
 * Returns a text such as "2 pre-votes, needs 3", or "" unless the role is that of a candidate.
 * @param {string} role
 * @param {number} votes
 * @param {number} quorum
 */
export function describeVotes(role, votes, quorum) {
  if (!role.endsWith("candidate")) return "";
  return `${countOf(votes, role === "candidate" ? "vote" : "pre-vote")}, needs ${quorum}`;
}
