// Draws what lies between the nodes of the ring: the leader's links, partitions, delays, and the
// messages that are in flight or were just lost.

import { svg } from "../core/dom.js";
import { messagesInFlight } from "../core/in_flight.js";
import { affectsLink } from "../core/links.js";
import { isHalted } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { isReply } from "../core/schema.js";
import { formatDuration } from "../core/time.js";
import { along } from "./ring_layout.js";

const FLIGHTS_SHOWN = 40;
/** A loss is shown for this long, which is longer than a heartbeat interval in slow motion. */
const LOSS_SHOWN_US = 1_500_000;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").ClusterState} ClusterState */
/** @typedef {import("./ring_layout.js").RingLayout} RingLayout */
/** @typedef {import("./ring_layout.js").Point} Point */
/** @typedef {{style: string, from: Point, to: Point, text?: string}} Line */

export class RingLinks {
  constructor() {
    this.key = "";
    this.lines = svg("g");
    this.flights = svg("g", { class: "flights" });
    this.element = svg("svg", { class: "links", "aria-hidden": "true" }, this.flights, this.lines);
  }

  /**
   * @param {Store} store
   * @param {ClusterState} state
   * @param {RingLayout} layout
   */
  draw(store, state, layout) {
    const lines = [
      ...linkLines(state, layout),
      ...lossLines(store, layout),
      ...layout.partitions.map(([from, to]) => ({ style: "partition", from, to })),
    ];
    const key = JSON.stringify(lines);
    if (key !== this.key) {
      this.key = key;
      this.lines.replaceChildren(...lines.flatMap(drawLine));
    }
    const flights = messagesInFlight(store, state.faults);
    const stride = Math.ceil(flights.length / FLIGHTS_SHOWN);
    const marks = flights
      .filter((_, i) => i % stride === 0)
      .flatMap((flight) => drawFlight(flight, layout));
    if (marks.length > 0 || this.flights.firstChild) this.flights.replaceChildren(...marks);
  }
}

/**
 * Returns a line from each leader to its followers, and one for each faulty link that no partition
 * line crosses.
 * @param {ClusterState} state
 * @param {RingLayout} layout
 * @returns {Line[]}
 */
export function linkLines({ nodes, faults }, { places, partitions }) {
  const follows = (/** @type {string} */ name, /** @type {string} */ leader) =>
    nodes[name]?.leader === leader &&
    nodes[leader]?.role === "leader" &&
    nodes[name].term === nodes[leader].term &&
    !isHalted(nodes[name]) &&
    !isHalted(nodes[leader]);
  const linkFaults = faults.filter(({ kind }) => kind !== "kill" && kind !== "pause");
  const all = [...places];
  const labeled = new Set();
  return all.flatMap(([a, from], i) =>
    all.slice(i + 1).flatMap(([b, to]) => {
      const affecting = linkFaults.filter((each) => affectsLink(each, a, b));
      const fault = affecting.find(({ cut }) => cut) ?? affecting[0];
      if (!fault) return follows(a, b) || follows(b, a) ? [{ style: "orbit", from, to }] : [];
      if (fault.cut) return partitions.length > 0 ? [] : [{ style: "cut", from, to }];
      const label = fault.delay_us
        ? `${formatDuration(fault.delay_us)} late`
        : sanitize(fault.kind, 12);
      const text = labeled.has(fault) ? "" : label;
      labeled.add(fault);
      return [{ style: "slow", from, to, text }];
    }),
  );
}

/**
 * Returns a line from the sender of each message that was just lost to where it was lost.
 * @param {Store} store
 * @param {RingLayout} layout
 * @returns {Line[]}
 */
function lossLines({ model, cursorAt }, layout) {
  return [...model.losses.values()].flatMap((loss) => {
    const [from, to] = [layout.places.get(loss.from), layout.places.get(loss.to)];
    if (!from || !to || cursorAt - loss.at > LOSS_SHOWN_US) return [];
    const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const fraction = layout.crossing(from, to) - (12 * layout.zoom) / length;
    return [{ style: "lost", from, to: along(from, to, fraction) }];
  });
}

/** @param {Line} line */
export function drawLine({ style, from, to, text }) {
  const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
  /** @type {SVGElement[]} */
  const shapes = [svg("line", { class: style, ...ends })];
  if (style === "partition") shapes.unshift(svg("line", { class: "partition-band", ...ends }));
  if (style === "lost") {
    shapes.push(svg("path", { class: "loss", d: `M${to.x - 5} ${to.y - 5}l10 10m0-10-10 10` }));
  }
  if (text) shapes.push(svg("text", { ...along(from, to, 0.5), "text-anchor": "middle" }, text));
  return shapes;
}

/**
 * Requests are filled and replies are hollow. Both keep to the right of their link.
 * @param {import("../core/in_flight.js").InFlightMessage} flight
 * @param {RingLayout} layout
 */
function drawFlight({ from, to, kind, hb, progress, n }, { places, radius, zoom }) {
  const [a, b] = [places.get(from), places.get(to)];
  if (!a || !b) return [];
  const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
  const { x, y } = along(a, b, (radius + progress * (length - 2 * radius)) / length);
  const offset = (5 * zoom) / length;
  let style = hb ? "beat" : "entries";
  if (/Vote/.test(kind)) style = "vote";
  return [
    svg(
      "circle",
      {
        class: `flight ${style}${isReply(kind) ? " answer" : ""}`,
        "data-n": n,
        cx: (x - (b.y - a.y) * offset).toFixed(1),
        cy: (y + (b.x - a.x) * offset).toFixed(1),
        r: (hb ? 4 : 6) * zoom,
      },
      svg("title", {}, sanitize(`${kind} ${from} → ${to}`, 80)),
    ),
  ];
}
