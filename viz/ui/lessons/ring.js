// The servers of a lesson in a ring, with a button for each message in flight.

import { el, icon, setAttribute, setText, svg } from "../core/dom.js";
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
/** The sizes for RingLayout. A label has two lines, and a phone's ring is low. */
const SIZES = {
  high: { radius: 30, labelHeight: 44, margin: 34, stretch: 1.25 },
  low: { radius: 20, labelHeight: 42, margin: 44, stretch: 2 },
};
const LOW_PX = 300;

/** @typedef {import("./types.js").State} State */
/** @typedef {import("./types.js").Server} Server */
/** @typedef {import("./rounds.js").Moment} Moment */
/** @typedef {import("./rounds.js").Flight} Flight */
/** @typedef {import("./types.js").Message} Message */
/** @typedef {import("./stage.js").Choice} Choice */
/** @typedef {import("../views/ring_layout.js").Point} Point */

/** @param {Server} server */
export function isVoter({ role }) {
  return role !== "learner" && role !== "no member";
}

/**
 * Returns the state in the shape that the views of a live cluster take.
 * @param {State} state
 * @returns {import("../core/types.js").ClusterState}
 */
function toClusterState({ servers, cuts }) {
  const nodes = Object.fromEntries(
    servers.map((server) => {
      const cutCount = cuts.filter((cut) => cut.includes(server.name)).length;
      let state = cutCount > 0 && cutCount === servers.length - 1 ? "cut off" : "";
      if (server.role === "down") state = "down";
      return [server.name, { ...server, state, leader: server.is_removed ? "" : server.leader }];
    }),
  );
  const faults = cuts.map(([a, b]) => ({ kind: "partition", cut: true, nodes: [a], peer: b }));
  return /** @type {any} */ ({ nodes, faults });
}

/**
 * Returns the line below a server's name, unless it is a candidate with its count of votes.
 * @param {Server} server
 * @param {string} trouble
 */
function remarkOf({ name, role, vote, is_removed: isRemoved }, trouble) {
  if (isRemoved) return "removed";
  if (role === "down") return "";
  if (role.endsWith("candidate")) return null;
  if (trouble !== "" || vote === "" || role === "leader") return trouble;
  return `voted for ${vote === name ? "itself" : vote}`;
}

/**
 * Returns true if a server has voted in an election that is still open.
 * @param {Server} server
 * @param {Server[]} servers
 */
function hasOpenVote({ vote, term }, servers) {
  return servers.some(
    (each) => each.name === vote && each.term === term && each.role === "candidate",
  );
}

/**
 * Returns a line from each candidate to each server that has voted for it.
 * @param {Server[]} servers
 * @param {RingLayout} layout
 */
function voteLines(servers, { places }) {
  return servers
    .filter((server) => hasOpenVote(server, servers))
    .flatMap(({ name, vote }) => {
      const [from, to] = [places.get(name), places.get(vote)];
      return from && to ? [{ style: "ballot", from, to }] : [];
    });
}

/**
 * Gives an element the look of a message.
 * @param {HTMLElement} element
 * @param {Flight["message"]} message
 */
function dress(element, message) {
  element.classList.add("message");
  element.classList.toggle("vote", message.kind.includes("Vote"));
  element.classList.toggle("pre-vote", message.kind.startsWith("PreVote"));
  element.classList.toggle("answer", isReply(message.kind));
  element.replaceChildren(el("i"), icon(iconOf(message)));
}

/**
 * Returns the style of a message at `distance` from its sender. It keeps to the right of its link.
 * @param {Point} from
 * @param {Point} to
 * @param {number} distance
 * @param {number} zoom
 */
function positionAt(from, to, distance, zoom) {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const { x, y } = along(from, to, distance / length);
  const side = (MESSAGE_PX * zoom) / 2 / length;
  return { left: `${x - (to.y - from.y) * side}px`, top: `${y + (to.x - from.x) * side}px` };
}

/**
 * @param {HTMLElement} element
 * @param {Point} from
 * @param {Point} to
 */
function setHeading(element, from, to) {
  element.style.setProperty("--heading", `${Math.atan2(to.y - from.y, to.x - from.x)}rad`);
}

/** @param {Flight["message"]} message */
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
    this.flights = el("div", { class: "flights", "aria-hidden": "true" });
    /** The moment whose flights have begun. @type {Moment|null} */
    this.moment = null;
    this.element = el("div", { class: "ring", role: "group", "aria-label": "cluster" });
    this.element.style.maxWidth = `calc(${WIDTH_PX_MAX} * var(--unit))`;
  }

  /** @param {Choice} choice */
  focus({ kind, name }) {
    (kind === "server" ? this.nodes.get(name)?.element : this.buttons.get(name))?.focus();
  }

  /**
   * @param {Moment} moment
   * @param {{chosen: Choice|null, due: number[], latencyUs: number, emerges: boolean}} options
   *   `due` has the digests of the messages that the next step delivers. With `emerges`, a new
   *   message comes out of its sender.
   */
  draw(moment, { chosen, due, latencyUs, emerges }) {
    const { servers } = moment.state;
    const names = servers.map(({ name }) => name);
    this.#createNodes(names);
    const state = toClusterState(moment.state);
    const [size, zoom] = [sizeOf(this.element), stageZoom()];
    const layout = new RingLayout(
      names,
      sidesOf(names, state.faults),
      size,
      zoom,
      size.height < LOW_PX ? SIZES.low : SIZES.high,
    );
    this.element.classList.toggle("crowded", layout.radius < 25 * zoom);
    this.element.classList.toggle("many", names.length > 5);
    for (const server of servers) {
      this.#drawServer(server, state, layout, chosen);
      this.nodes.get(server.name)?.element.classList.toggle("voted", hasOpenVote(server, servers));
    }
    const messages = moment.state.messages.slice(0, MESSAGES_SHOWN);
    const routes = messages.flatMap((message) => {
      const [from, to] = [layout.places.get(message.from), layout.places.get(message.to)];
      return from && to ? [{ style: "route", from, to }] : [];
    });
    const partitions = layout.partitions.map(([from, to]) => ({ style: "partition", from, to }));
    this.lines.replaceChildren(
      ...[
        ...routes,
        ...linkLines(state, layout),
        ...voteLines(servers, layout),
        ...partitions,
      ].flatMap(drawLine),
    );
    const known = this.buttons;
    this.#createButtons(messages, chosen, due);
    this.#placeButtons(messages, latencyUs, layout);
    if (moment === this.moment) return;
    this.moment = moment;
    const sent = emerges ? messages.filter(({ name }) => !known.has(name)) : [];
    this.#animate(moment, sent, layout);
  }

  /**
   * @param {Server} server
   * @param {import("../core/types.js").ClusterState} state
   * @param {RingLayout} layout
   * @param {Choice|null} chosen
   */
  #drawServer(server, state, layout, chosen) {
    const { name, role, votes = 0, quorum = 0, timer_us: timerUs = 0 } = server;
    const [view, node, place] = [this.nodes.get(name), state.nodes[name], layout.places.get(name)];
    if (!view || !node || !place) return;
    const model = { role, votes: Array(votes), timerAt: 0, timerUs: isVoter(server) ? timerUs : 0 };
    view.draw(node, model, server.timer_elapsed_us ?? 0, quorum);
    view.moveTo(place, layout.radius);
    const side = Math.sign(Math.round(place.x - layout.center.x));
    view.element.style.setProperty("--side", String(side));
    const remark = remarkOf(server, node.state ?? "");
    if (remark !== null) setText(view.note, remark);
    view.element.classList.toggle("is-removed", server.is_removed);
    setAttribute(view.element, "aria-expanded", chosen?.kind === "server" && chosen.name === name);
  }

  /** @param {string[]} names */
  #createNodes(names) {
    if (names.join() === [...this.nodes.keys()].join()) return;
    this.nodes = new Map(names.map((name) => [name, new RingNode(name)]));
    for (const [name, { element }] of this.nodes) {
      element.addEventListener("click", () => this.onChoose({ kind: "server", name }));
    }
    this.element.replaceChildren(
      this.lines,
      ...[...this.nodes.values()].map(({ element }) => element),
      this.messages,
      this.flights,
    );
  }

  /**
   * A button lasts as long as its message, so that it keeps the focus and can glide.
   * @param {Message[]} messages
   * @param {Choice|null} chosen
   * @param {number[]} due
   */
  #createButtons(messages, chosen, due) {
    const old = new Map(this.buttons);
    const areAllDue = messages.every(({ digest }) => due.includes(digest));
    this.buttons = new Map();
    for (const message of messages) {
      const { name, from, to, digest, title } = message;
      const button = old.get(name) ?? this.messages.appendChild(el("button"));
      if (!old.delete(name)) {
        button.addEventListener("click", () => this.onChoose({ kind: "message", name }));
      }
      const label = `${title} from ${from} to ${to}`;
      for (const attribute of ["aria-label", "title"]) setAttribute(button, attribute, label);
      dress(button, message);
      button.classList.toggle("due", !areAllDue && due.includes(digest));
      setAttribute(button, "aria-expanded", chosen?.kind === "message" && chosen.name === name);
      this.buttons.set(name, button);
    }
    for (const button of old.values()) button.remove();
  }

  /**
   * The older messages on a link are ahead.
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
      Object.assign(button.style, positionAt(from, to, distance, zoom));
      setHeading(button, from, to);
    }
  }

  /**
   * @param {Moment} moment
   * @param {Message[]} sent The messages that come out of their senders.
   * @param {RingLayout} layout
   */
  #animate({ flights, flightMs }, sent, layout) {
    const { places, zoom } = layout;
    for (const [name, button] of this.buttons) {
      button.hidden = flights.some(({ message }) => message.name === name);
    }
    for (const { name, from, to } of flightMs > 0 ? sent : []) {
      const [a, b] = [places.get(from), places.get(to)];
      if (!a || !b) continue;
      this.buttons.get(name)?.animate([{ ...positionAt(a, b, 0, zoom), opacity: 0, offset: 0 }], {
        duration: flightMs / 3,
        easing: "ease-out",
      });
    }
    this.flights.replaceChildren();
    for (const flight of flights.slice(0, MESSAGES_SHOWN)) this.#fly(flight, flightMs, layout);
  }

  /**
   * Moves a copy of the message to its receiver, or to where it is lost.
   * @param {Flight} flight
   * @param {number} durationMs
   * @param {RingLayout} layout
   */
  #fly({ message, isLost, isNew }, durationMs, layout) {
    const { places, radius, zoom } = layout;
    const [from, to] = [places.get(message.from), places.get(message.to)];
    if (!from || !to) return;
    const element = this.flights.appendChild(el("span", { class: isLost ? "is-lost" : null }));
    dress(element, message);
    setHeading(element, from, to);
    const { name } = message;
    if (!isNew) element.addEventListener("click", () => this.onChoose({ kind: "message", name }));
    else element.style.pointerEvents = "none";
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const { left, top } =
      this.buttons.get(message.name)?.style ?? positionAt(from, to, radius, zoom);
    const end = positionAt(
      from,
      to,
      isLost && isNew ? length * layout.crossing(from, to) : length - radius,
      zoom,
    );
    // A request and its reply can share a round of heartbeats.
    const duration = isNew && !isLost ? durationMs / 2 : durationMs;
    const delay = isReply(message.kind) ? durationMs - duration : 0;
    element.animate([{ left, top, opacity: 1 }, { ...end, opacity: 1, offset: 0.9 }, { ...end }], {
      duration,
      delay,
      easing: "ease-in-out",
    });
  }
}
