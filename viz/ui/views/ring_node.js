// A node in the ring, which is also the button that opens its menu. Its color and number show the
// term; its outline and label show the role and the state.

import { el, icon, setAttribute, setIcon, setText, svg } from "../core/dom.js";
import { isHalted, isTroubled, roleLabel, termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";

/** @typedef {import("../core/types.js").NodeState} NodeState */
/**
 * @typedef {Pick<import("../core/model.js").NodeModel, "role"|"votes"|"timerAt"|"timerUs">}
 *   NodeModel
 */

const TIMER_RADIUS = 59;
const TIMER_LENGTH = 2 * Math.PI * TIMER_RADIUS;

export class RingNode {
  /** @param {string} name */
  constructor(name) {
    this.timer = svg("circle", { r: TIMER_RADIUS, transform: "rotate(-90)" });
    this.term = el("b", { class: "term" });
    this.icon = icon("crown");
    this.role = el("span", { class: "role" });
    this.note = el("span", { class: "remark" });
    this.element = el(
      "button",
      { "data-node": sanitize(name), "aria-expanded": "false" },
      svg("svg", { class: "timer", viewBox: "-50 -50 100 100", "aria-hidden": "true" }, this.timer),
      el(
        "span",
        { class: "label" },
        el("b", {}, sanitize(name, 14)),
        " ",
        this.role,
        " ",
        this.note,
      ),
      " ",
      el("span", { class: "body" }, this.term, this.icon),
    );
  }

  /**
   * @param {import("./ring_layout.js").Place} place
   * @param {number} radius
   */
  moveTo({ x, y, label }, radius) {
    Object.assign(this.element.style, {
      left: `${x - radius}px`,
      top: `${y - radius}px`,
      width: `${2 * radius}px`,
    });
    setAttribute(this.element, "data-label", label);
  }

  /**
   * @param {NodeState} node
   * @param {NodeModel|undefined} model
   * @param {number} at The time at the cursor in µs.
   * @param {number} quorum The number of votes needed to win.
   */
  draw(node, model, at, quorum) {
    const halted = isHalted(node);
    setAttribute(this.element, "data-role", halted ? null : sanitize(node.role));
    setAttribute(this.element, "data-state", node.state ? sanitize(node.state) : null);
    setAttribute(this.element, "data-term", node.term);
    setAttribute(
      this.element,
      "class",
      `ring-node t${termColor(node.term)}${isTroubled(node) ? " troubled" : ""}`,
    );
    setText(this.term, node.term > 0 ? `T${node.term}` : "–");
    setIcon(this.icon, { down: "cross", paused: "pause" }[node.state ?? ""] ?? "crown");
    setText(this.role, roleLabel(node));
    setText(
      this.note,
      halted ? "" : describeVotes(node, model, quorum) || sanitize(node.state, 24),
    );
    this.#drawTimer(halted || node.role === "leader" ? undefined : model, at);
  }

  /**
   * Draws the remaining election timeout as an arc.
   * @param {NodeModel|undefined} model
   * @param {number} at
   */
  #drawTimer(model, at) {
    const left = model?.timerUs ? Math.max(1 - (at - model.timerAt) / model.timerUs, 0) : 0;
    setAttribute(
      this.timer,
      "stroke-dasharray",
      `${(left * TIMER_LENGTH).toFixed(0)} ${TIMER_LENGTH.toFixed(0)}`,
    );
  }
}

/**
 * Returns a text such as "2 pre-votes, needs 3", or "" unless the node campaigns.
 * @param {NodeState} node
 * @param {NodeModel|undefined} model
 * @param {number} quorum
 */
function describeVotes({ role }, model, quorum) {
  if (!role.endsWith("candidate") || model?.role !== role) return "";
  const count = model.votes.length;
  const noun = role === "candidate" ? "vote" : "pre-vote";
  const plural = count === 1 ? "" : "s";
  return `${count} ${noun}${plural}, needs ${quorum}`;
}
