// The messages in the ring of a lesson. One that is in flight is a button, and a copy of it travels
// to the receiver when it arrives.

import { h, icon, useLayoutEffect, useRef } from "../core/html.js";
import { isReply } from "../core/schema.js";
import { classes } from "../views/stage/parts.js";
import { distance, keepRight } from "../views/stage/ring_layout.js";

export const MESSAGES_SHOWN = 80;
/** The diameter of a message's button with a gap, at zoom 1. */
const MESSAGE_PX = 28;
/** A message that was just sent is at this fraction of its way. */
const START = 0.25;

/** @typedef {import("./rounds.js").Flight} Flight */
/** @typedef {import("./types.js").Message} Message */
/** @typedef {import("./ring.js").Props & {layout: RingLayout}} Props */
/** @typedef {import("../views/stage/ring_layout.js").RingLayout} RingLayout */

/** @param {Props} props */
export function Messages(props) {
  const { moment, due } = props;
  const messages = moment.state.messages.slice(0, MESSAGES_SHOWN);
  const marksDue = !messages.every(({ digest }) => due.includes(digest));
  // A button lasts as long as its message, so that it keeps the focus and can glide.
  const buttons = messages.map((message) => {
    const isDue = marksDue && due.includes(message.digest);
    const way = wayOf(message.name, messages, props);
    return h(MessageButton, { ...props, key: message.name, message, isDue, way });
  });
  const copies = moment.flights.slice(0, MESSAGES_SHOWN).map((flight) => {
    const { name } = flight.message;
    return h(Traveler, { ...props, key: name, flight, way: wayOf(name, messages, props) });
  });
  return [h("div", {}, buttons), h("div", { class: "flights", "aria-hidden": true }, copies)];
}

/**
 * Returns the distance of a message from the center of its sender. The older messages on a link
 * are ahead, and one that is not in flight yet is at the sender's edge.
 * @param {string} name
 * @param {Message[]} messages
 * @param {Props} props
 */
function wayOf(name, messages, { layout, latencyUs }) {
  const message = messages.find((each) => each.name === name);
  if (!message) return layout.radius;
  const size = MESSAGE_PX * layout.zoom;
  const queue = messages.filter(({ from, to }) => from === message.from && to === message.to);
  const length = distance(layout.placeOf(message.from), layout.placeOf(message.to));
  const room = Math.max(length - 2 * layout.radius - 1.5 * size, 0);
  const gap = Math.min(size, room / Math.max(queue.length - 1, 1));
  const behind = queue.length - 1 - queue.indexOf(message);
  const progress = START + (1 - 2 * START) * Math.min(message.age_us / latencyUs, 1);
  return layout.radius + 0.75 * size + progress * (room - gap * (queue.length - 1)) + behind * gap;
}

/** @param {Props & {message: Message, isDue: boolean, way: number}} props */
function MessageButton({ message, isDue, way, moment, layout, choice, choose, emerges }) {
  const ref = useRef(/** @type {HTMLButtonElement|null} */ (null));
  const { name, from, to, title } = message;
  useLayoutEffect(() => {
    if (!emerges || moment.flightMs === 0) return;
    const start = { ...positionAt(message, 0, layout), opacity: 0, offset: 0 };
    ref.current?.animate([start], { duration: moment.flightMs / 3, easing: "ease-out" });
  }, []);
  const label = `${title} from ${from} to ${to}`;
  return h("button", {
    ...lookOf(message, way, layout, { due: isDue }),
    ref,
    title: label,
    hidden: moment.flights.some((flight) => flight.message.name === name),
    "aria-label": label,
    "aria-expanded": choice?.kind === "message" && choice.name === name,
    onClick: () => choose({ kind: "message", name }),
  });
}

/**
 * Moves a copy of a message to its receiver, or to where it is lost.
 * @param {Props & {flight: Flight, way: number}} props
 */
function Traveler({ flight, way, moment: { flightMs }, layout, choose }) {
  const ref = useRef(/** @type {HTMLSpanElement|null} */ (null));
  const { message, isLost, isNew } = flight;
  useLayoutEffect(() => {
    const [from, to] = [layout.placeOf(message.from), layout.placeOf(message.to)];
    const length = distance(from, to);
    const reach = isLost && isNew ? length * layout.crossing(from, to) : length - layout.radius;
    const [start, end] = [way, reach].map((each) => positionAt(message, each, layout));
    // A request and its reply can share a round of heartbeats.
    const duration = isNew && !isLost ? flightMs / 2 : flightMs;
    const delay = isReply(message.kind) ? flightMs - duration : 0;
    const frames = [{ ...start, opacity: 1 }, { ...end, opacity: 1, offset: 0.9 }, { ...end }];
    const animation = ref.current?.animate(frames, { duration, delay, easing: "ease-in-out" });
    return () => animation?.cancel();
  }, [flight]);
  const onClick = () => choose({ kind: "message", name: message.name });
  const look = lookOf(message, way, layout, { "is-lost": isLost, "is-new": isNew });
  return h("span", { ...look, ref, onClick });
}

/**
 * Returns the properties that give an element the look and the place of a message.
 * @param {Flight["message"]} message
 * @param {number} way
 * @param {RingLayout} layout
 * @param {Record<string, boolean>} marks
 */
function lookOf(message, way, layout, marks) {
  const { kind } = message;
  const [from, to] = [layout.placeOf(message.from), layout.placeOf(message.to)];
  const heading = `${Math.atan2(to.y - from.y, to.x - from.x)}rad`;
  const kinds = { vote: kind.includes("Vote"), "pre-vote": kind.startsWith("PreVote") };
  return {
    class: classes({ ...kinds, answer: isReply(kind), ...marks }, "message"),
    style: { ...positionAt(message, way, layout), "--heading": heading },
    children: [h("i", {}), icon(iconOf(message))],
  };
}

/**
 * @param {Flight["message"]} message
 * @param {number} way The distance from its sender.
 * @param {RingLayout} layout
 */
function positionAt({ from, to }, way, layout) {
  const gap = (MESSAGE_PX * layout.zoom) / 2;
  const { x, y } = keepRight(layout.placeOf(from), layout.placeOf(to), way, gap);
  return { left: `${x}px`, top: `${y}px` };
}

/** @param {Flight["message"]} message */
function iconOf({ kind, label, is_positive: isPositive }) {
  if (isPositive !== undefined) return isPositive ? "check" : "cross";
  if (kind.endsWith("Vote")) return "question";
  if (kind === "InstallSnapshot") return "camera";
  if (kind === "AppendEntries") return label === "heartbeat" ? "pulse" : "plus";
  return "dot";
}
