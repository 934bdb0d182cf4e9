// The cluster view: a ring diagram of the nodes and their messages, and vizor's input problems.

import { el, iconPath, setAttribute, setText, svg } from "../core/dom.js";
import { messagesInFlight } from "../core/in_flight.js";
import { nodeNames, roleLabel, termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { isReply } from "../core/schema.js";
import { formatCount } from "../core/time.js";

export const NODES_SHOWN = 16;
const FLIGHTS_SHOWN = 40;
const RING = { width: 380, x: 190, y: 144, radius: 88 };
/** The space below the lowest node and above the ring, for two-line labels. */
const BELOW_PX = 37;
const ABOVE_PX = 10;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").NodeState} NodeState */

export class ClusterView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    /** @type {Map<string, RingNode>} */
    this.nodes = new Map();
    /** @type {SVGSVGElement} */
    this.picture = svg("svg");
    this.ring = svg("g");
    this.leaderLines = svg("g");
    this.links = svg("g", { class: "cuts" });
    this.flights = svg("g", { class: "flights" });
    this.linksKey = "";
    this.leaderLinesKey = "";
    this.more = el("p", { class: "note", hidden: true });
    this.counters = el("p", { class: "note note-warn", id: "counters" });
    /** @type {(name: string) => void} */
    this.onSelect = () => {};
  }

  connectedCallback() {
    const stripes = svg("pattern",
      { id: "hatch", width: 6, height: 6, patternUnits: "userSpaceOnUse",
        transform: "rotate(45)" },
      svg("path", { d: "M0 0v6", class: "hatch" }));
    this.picture = svg("svg", { class: "ring", role: "img",
      "aria-label": "the nodes in a ring; the table has the same data" },
      svg("title", {}, "Crown: leader. Dashed: candidate. Arc: time until the election timeout."),
      svg("defs", {}, stripes),
      this.leaderLines, this.links, this.ring, this.flights);
    this.append(this.picture, this.more, this.counters);
  }

  /** @param {Store} store */
  draw(store) {
    const state = store.shownState;
    const names = nodeNames(state);
    const shown = names.slice(0, NODES_SHOWN);
    this.#layOut(shown);
    const { model, cursorAt } = store;
    const quorum = Math.floor((model.voters.length || names.length) / 2) + 1;
    this.#drawLeaderLines(state, shown);
    this.#drawLinks(store);
    this.#drawFlights(store);
    for (const name of shown) {
      const node = state?.nodes[name];
      const view = this.nodes.get(name);
      if (!node || !view) continue;
      view.draw(node, model.nodes.get(name), cursorAt, quorum);
    }
    const hidden = names.length - shown.length;
    this.more.hidden = hidden <= 0;
    setText(this.more, `${hidden} more nodes; only the first ${NODES_SHOWN} are shown.`);
    this.#drawCounters(store);
  }

  /**
   * Draws a line from the leader to each running node that follows it.
   * @param {import("../core/types.js").ClusterState|null} state
   * @param {string[]} names
   */
  #drawLeaderLines(state, names) {
    const leader = state?.leader ?? "";
    const followers = names.filter((name) => name !== leader &&
      state?.nodes[name]?.alive === "up" && state.nodes[name]?.leader === leader);
    const key = JSON.stringify([this.key, leader, followers]);
    if (key === this.leaderLinesKey) return;
    this.leaderLinesKey = key;
    const from = this.nodes.get(leader);
    this.leaderLines.replaceChildren(...followers.flatMap((name) => {
      const to = this.nodes.get(name);
      return from && to
        ? [svg("line", { class: "orbit", x1: from.x, y1: from.y, x2: to.x, y2: to.y })] : [];
    }));
  }

  /**
   * Draws a dashed line for each link that a fault affects.
   * @param {Store} store
   */
  #drawLinks(store) {
    const links = store.model.faultyLinks().slice(0, 120);
    const key = JSON.stringify([this.key, links.map(([a, b, fault]) => [a, b, fault.id])]);
    if (key === this.linksKey) return;
    this.linksKey = key;
    this.links.replaceChildren(...links.flatMap(([from, to, fault]) => {
      // If both ends report a fault, their dashes must coincide.
      const [a, b] = [from, to].sort().map((name) => this.nodes.get(name));
      if (!a || !b) return [];
      const style = fault.kind === "delay" ? "cut slow" : "cut";
      return [svg("line", { class: style, x1: a.x, y1: a.y, x2: b.x, y2: b.y },
        svg("title", {}, sanitize(fault.text, 60)))];
    }));
  }

  /**
   * Draws the messages in flight: requests are filled, replies are hollow, and drops are crosses.
   * @param {Store} store
   */
  #drawFlights(store) {
    const marks = messagesInFlight(store).slice(0, FLIGHTS_SHOWN).flatMap((flight) => {
      const [a, b] = [this.nodes.get(flight.from), this.nodes.get(flight.to)];
      if (!a || !b) return [];
      // Messages travel from edge to edge, offset to the right so that opposite directions do not
      // overlap.
      const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
      const [ux, uy] = [(b.x - a.x) / length, (b.y - a.y) / length];
      const distance = a.size + flight.progress * Math.max(length - a.size - b.size, 0);
      const [x, y] = [a.x + ux * distance - uy * 6, a.y + uy * distance + ux * 6];
      const style = messageStyle(flight);
      const title = svg("title", {}, sanitize(`${flight.kind} ${flight.from} → ${flight.to}`, 80));
      const shape = flight.lost ? svg("path", { d: "M-4-4 4 4M4-4-4 4" })
        : svg("path", { d: "M5 0A5 5 0 1 1-5 0 5 5 0 1 1 5 0M-5 0h-9" });
      shape.append(title);
      const angle = (Math.atan2(uy, ux) * 180) / Math.PI;
      const transform = `translate(${x.toFixed(1)} ${y.toFixed(1)}) rotate(${angle.toFixed(0)})`;
      return [svg("g", { class: `flight ${style}`, "data-n": flight.n, transform }, shape)];
    });
    const changed = marks.length > 0 || this.flights.childElementCount > 0;
    if (changed) this.flights.replaceChildren(...marks);
  }

  /**
   * Recreates the ring if the set of nodes has changed.
   * @param {string[]} names
   */
  #layOut(names) {
    const key = JSON.stringify(names);
    if (key === this.key) return;
    this.key = key;
    this.nodes.clear();
    names.forEach((name, i) => {
      const ringNode = new RingNode(name, i, names.length);
      ringNode.element.addEventListener("click", () => this.onSelect(name));
      this.nodes.set(name, ringNode);
    });
    const views = [...this.nodes.values()];
    const lowest = Math.max(...views.map(({ y, size }) => y + size), RING.y);
    setAttribute(this.picture, "viewBox",
      `0 ${-ABOVE_PX} ${RING.width} ${ABOVE_PX + Math.ceil(lowest) + BELOW_PX}`);
    this.ring.replaceChildren(...views.map((view) => view.element));
  }

  /** @param {Store} store */
  #drawCounters(store) {
    const counters = store.shownState?.counters ?? {};
    const parts = Object.entries(counters);
    if (store.unreadable > 0) parts.push(["unreadable messages", store.unreadable]);
    const text = parts.filter(([name, count]) => name !== "events" && name !== "late" && count)
      .map(([name, count]) => `${sanitize(name, 40)} ${formatCount(count)}`).join(" · ");
    setText(this.counters, text === "" ? "" : `received: ${text}`);
  }
}

/** A node in the ring. Its color and number show the term; its outline and label show the role. */
class RingNode {
  /**
   * @param {string} name
   * @param {number} at The node's position in the ring.
   * @param {number} count
   */
  constructor(name, at, count) {
    const angle = (at / count) * 2 * Math.PI - Math.PI / 2;
    const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
    const radius = count === 1 ? 0 : RING.radius;
    this.x = RING.x + radius * cos;
    this.y = RING.y + radius * sin;
    this.size = sizeFor(count);
    this.circle = svg("circle", { class: "body", cx: this.x, cy: this.y, r: this.size });
    this.timer = svg("circle", { class: "timer", cx: this.x, cy: this.y, r: this.size + 5,
      transform: `rotate(-90 ${this.x} ${this.y})` });
    this.hatch = svg("circle", { class: "hatching", cx: this.x, cy: this.y, r: this.size });
    this.term = svg("text", { class: "term", x: this.x, "text-anchor": "middle" });
    this.icon = svg("path", { class: "sign" });
    this.title = svg("title");
    const labelOffset = this.size + 11;
    let anchor = "middle";
    if (cos > 0.3) anchor = "start";
    else if (cos < -0.3) anchor = "end";
    const x = this.x + labelOffset * cos;
    const edge = this.y + this.size * sin;
    let y = this.y - 2;
    if (sin > 0.4) y = edge + 18;
    else if (sin < -0.4) y = edge - 23;
    this.name = svg("text", { class: "name", x, y, "text-anchor": anchor }, sanitize(name, 14));
    this.note = svg("text", { class: "note", x, y: y + 14, "text-anchor": anchor });
    this.element = svg("g", { "data-node": sanitize(name) },
      this.title, this.timer, this.circle, this.hatch, this.term, this.icon, this.name, this.note);
  }

  /**
   * @param {NodeState} node
   * @param {import("../core/model.js").NodeModel|undefined} model
   * @param {number} at The time at the cursor in µs.
   * @param {number} quorum The number of votes needed to win.
   */
  draw(node, model, at, quorum) {
    this.#drawTimer(node, model, at);
    const isCandidate = node.role.endsWith("candidate") && node.alive === "up";
    const votes = isCandidate && model ? `${model.votes.length} of ${quorum} votes` : "";
    const isLeader = node.role === "leader" && node.alive === "up";
    const crowned = isLeader && this.size > 15;
    setAttribute(this.element, "data-role", sanitize(node.role));
    setAttribute(this.element, "data-alive", sanitize(node.alive));
    setAttribute(this.element, "data-term", node.term);
    setAttribute(this.element, "class", `ring-node t${termColor(node.term)}`);
    setAttribute(this.circle, "r", node.role === "learner" ? this.size * 0.75 : this.size);
    setAttribute(this.term, "y", this.y + (crowned ? -1 : 4.5));
    setText(this.term, node.term > 0 ? `T${node.term}` : "–");
    setText(this.note, votes || roleLabel(node));
    setText(this.title, this.#tooltip(node));
    let sign = "M0 0";
    if (crowned) sign = iconPath("crown");
    else if (node.alive === "stopped") sign = "M0 0l16 16M16 0 0 16";
    setAttribute(this.icon, "d", sign);
    const shift = `translate(${this.x - 8} ${this.y + (crowned ? 4 : -8)})`;
    setAttribute(this.icon, "transform", shift);
  }

  /**
   * Draws the remaining election timeout as an arc.
   * @param {NodeState} node
   * @param {import("../core/model.js").NodeModel|undefined} model
   * @param {number} at
   */
  #drawTimer(node, model, at) {
    const running = model && model.timerUs > 0 && node.role !== "leader" && node.alive === "up";
    const left = running ? Math.max(1 - (at - model.timerAt) / model.timerUs, 0) : 0;
    const circumference = 2 * Math.PI * (this.size + 5);
    const dashes = `${(left * circumference).toFixed(1)} ${circumference.toFixed(1)}`;
    setAttribute(this.timer, "stroke-dasharray", dashes);
    setAttribute(this.timer, "class", left > 0 ? "timer" : "timer none");
  }

  /** @param {NodeState} node */
  #tooltip(node) {
    return `${node.role}, ${node.alive}, term ${node.term}, committed ${node.commit}`;
  }
}

/** @param {number} count */
function sizeFor(count) {
  if (count <= 5) return 25;
  return count <= 9 ? 19 : 13;
}

/** @param {import("../core/in_flight.js").InFlightMessage} message */
function messageStyle({ lost, kind, hb }) {
  if (lost) return "lost";
  if (isReply(kind)) return "answer";
  if (/Vote/.test(kind)) return "vote";
  return hb ? "beat" : "entries";
}
