// The servers of a lesson in a ring, with a button for each message in flight.

import { el, icon, setAttribute, svg } from "../core/dom.js";
import { sidesOf } from "../core/links.js";
import { sizeOf, stageZoom } from "../core/paint.js";
import { isReply } from "../core/schema.js";
import { along, RingLayout } from "../views/ring_layout.js";
import { drawLine, linkLines } from "../views/ring_links.js";
import { RingNode } from "../views/ring_node.js";

const MESSAGES_SHOWN = 80;
/** The diameter of a message's button with a gap, at zoom 1. */
const MESSAGE_PX = 28;
/** A message that was just sent is at this fraction of its way. */
const START = 0.25;
/** The ring is laid out for at most this width at zoom 1, so that no label is beside a server. */
const WIDTH_PX_MAX = 490;

/** @typedef {import("./types.js").Replay} Replay */
/** @typedef {import("./types.js").Message} Message */
/** @typedef {import("./stage.js").Choice} Choice */

/** @param {import("./types.js").Server} server */
export function isVoter({ role }) {
  return role !== "learner" && role !== "no member";
}

/**
 * Returns the replay in the shape that the views of a live cluster take.
 * @param {Replay} replay
 * @returns {import("../core/types.js").ClusterState}
 */
function toClusterState({ servers, cuts }) {
  const nodes = Object.fromEntries(servers.map((server) => {
    const cutCount = cuts.filter((cut) => cut.includes(server.name)).length;
    let state = cutCount > 0 && cutCount === servers.length - 1 ? "cut off" : "";
    if (server.role === "down") state = "down";
    return [server.name, { ...server, state }];
  }));
  const faults = cuts.map(([a, b]) => ({ kind: "partition", cut: true, nodes: [a], peer: b }));
  return /** @type {any} */ ({ nodes, faults });
}

/** @param {Message} message */
function iconOf({ kind, label, is_positive: isPositive }) {
  if (isPositive !== undefined) return isPositive ? "check" : "cross";
  if (kind.endsWith("Vote")) return "question";
  if (kind === "InstallSnapshot") return "camera";
  if (kind === "AppendEntries") return label === "heartbeat" ? "pulse" : "plus";
  return "dot";
}

export class Ring {
  /** @param {(choice: Choice) => void} onChoose */
  constructor(onChoose) {
    this.onChoose = onChoose;
    /** @type {Map<string, RingNode>} */
    this.nodes = new Map();
    /** @type {Map<string, HTMLElement>} */
    this.buttons = new Map();
    this.lines = svg("svg", { class: "links", "aria-hidden": "true" });
    this.messages = el("div");
    this.element = el("div", { class: "ring", role: "group", "aria-label": "cluster" });
    this.element.style.maxWidth = `calc(${WIDTH_PX_MAX} * var(--unit))`;
  }

  /** @param {Choice} choice */
  focus({ kind, name }) {
    (kind === "server" ? this.nodes.get(name)?.element : this.buttons.get(name))?.focus();
  }

  /**
   * @param {Replay} replay
   * @param {Choice|null} chosen
   */
  draw(replay, chosen) {
    const names = replay.servers.map(({ name }) => name);
    this.#createNodes(names);
    const state = toClusterState(replay);
    const layout =
      new RingLayout(names, sidesOf(names, state.faults), sizeOf(this.element), stageZoom());
    this.element.classList.toggle("crowded", layout.radius < 25 * layout.zoom);
    for (const server of replay.servers) {
      const { name, role, votes = 0, quorum = 0, timer_us: timerUs = 0 } = server;
      const [view, node, place] =
        [this.nodes.get(name), state.nodes[name], layout.places.get(name)];
      if (!view || !node || !place) continue;
      const model =
        { role, votes: Array(votes), timerAt: 0, timerUs: isVoter(server) ? timerUs : 0 };
      view.draw(node, model, server.timer_elapsed_us ?? 0, quorum);
      view.moveTo(place, layout.radius);
      const isChosen = chosen?.kind === "server" && chosen.name === name;
      setAttribute(view.element, "aria-expanded", isChosen);
    }
    const messages = replay.messages.slice(0, MESSAGES_SHOWN);
    const routes = messages.flatMap((message) => {
      const [from, to] = [layout.places.get(message.from), layout.places.get(message.to)];
      return from && to ? [{ style: "route", from, to }] : [];
    });
    const partitions = layout.partitions.map(([from, to]) => ({ style: "partition", from, to }));
    this.lines.replaceChildren(
      ...[...routes, ...linkLines(state, layout), ...partitions].flatMap(drawLine));
    this.#createButtons(messages, chosen);
    this.#placeButtons(messages, replay.latency_us, layout);
  }

  /** @param {string[]} names */
  #createNodes(names) {
    if (names.join() === [...this.nodes.keys()].join()) return;
    this.nodes = new Map(names.map((name) => [name, new RingNode(name)]));
    for (const [name, { element }] of this.nodes) {
      element.addEventListener("click", () => this.onChoose({ kind: "server", name }));
    }
    this.element.replaceChildren(this.lines,
      ...[...this.nodes.values()].map(({ element }) => element), this.messages);
  }

  /**
   * A button lasts as long as its message, so that it keeps the focus and can glide.
   * @param {Message[]} messages
   * @param {Choice|null} chosen
   */
  #createButtons(messages, chosen) {
    const old = this.buttons;
    this.buttons = new Map();
    for (const message of messages) {
      const { name, from, to, kind, title } = message;
      const button = old.get(name) ?? this.messages.appendChild(el("button"));
      if (!old.delete(name)) {
        button.addEventListener("click", () => this.onChoose({ kind: "message", name }));
      }
      const label = `${title} from ${from} to ${to}`;
      for (const attribute of ["aria-label", "title"]) setAttribute(button, attribute, label);
      button.classList.add("message");
      button.classList.toggle("vote", kind.includes("Vote"));
      button.classList.toggle("answer", isReply(kind));
      setAttribute(button, "aria-expanded", chosen?.kind === "message" && chosen.name === name);
      button.replaceChildren(el("i"), icon(iconOf(message)));
      this.buttons.set(name, button);
    }
    for (const button of old.values()) button.remove();
  }

  /**
   * Messages keep to the right of their link, and the older ones are ahead.
   * @param {Message[]} messages
   * @param {number} latencyUs
   * @param {RingLayout} layout
   */
  #placeButtons(messages, latencyUs, { places, radius, zoom }) {
    const size = MESSAGE_PX * zoom;
    for (const message of messages) {
      const [from, to] = [places.get(message.from), places.get(message.to)];
      const button = this.buttons.get(message.name);
      if (!from || !to || !button) continue;
      const queue = messages.filter((each) => each.from === message.from && each.to === message.to);
      const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
      const way = Math.max(length - 2 * radius - 1.5 * size, 0);
      const gap = Math.min(size, way / Math.max(queue.length - 1, 1));
      const behind = queue.length - 1 - queue.indexOf(message);
      const progress = START + (1 - 2 * START) * Math.min(message.age_us / latencyUs, 1);
      const distance =
        radius + 0.75 * size + progress * (way - gap * (queue.length - 1)) + behind * gap;
      const { x, y } = along(from, to, distance / length);
      const side = size / 2 / length;
      button.style.left = `${x - (to.y - from.y) * side}px`;
      button.style.top = `${y + (to.x - from.x) * side}px`;
      button.style.setProperty("--heading", `${Math.atan2(to.y - from.y, to.x - from.x)}rad`);
    }
  }
}
