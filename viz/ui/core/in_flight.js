// Finds the messages that are in flight at the cursor, for the ring diagram.

import { affectsLink } from "./links.js";
import { clamp } from "./time.js";

/** The number of events after the cursor to scan for the arrival of a message. */
const LOOKAHEAD_EVENTS = 400;
/** An undelivered message that is this much overdue is no longer shown. */
const AGE_MAX_US = 1_000_000;

/**
 * @typedef {object} InFlightMessage
 * @property {string} from
 * @property {string} to
 * @property {string} kind
 * @property {boolean} hb
 * @property {number} progress The fraction of the distance traveled, from 0 to 1.
 * @property {number} n The event that a click on the message selects.
 */

/**
 * Returns the messages in flight, and the message that the selected event received.
 * @param {import("./store.js").Store} store
 * @param {import("./types.js").Fault[]} faults
 * @returns {InFlightMessage[]}
 */
export function messagesInFlight(store, faults) {
  const { model, journal, cursorAt, cursorEnd } = store;
  const delays = faults.filter(({ delay_us }) => delay_us);
  const delayOf = (/** @type {{from: string, to: string}} */ { from, to }) =>
    delays.find((fault) => affectsLink(fault, from, to))?.delay_us ?? 0;
  const pending = [...model.inFlight.values()].filter(
    (sent) => cursorAt - sent.at < delayOf(sent) + AGE_MAX_US,
  );
  /** @type {InFlightMessage[]} */
  const messages = [];
  const current = store.selected >= 0 ? journal.event(store.selected) : undefined;
  if (current?.type === "msg.recv") {
    messages.push({
      from: String(current.d?.["from"]),
      to: current.node,
      kind: String(current.d?.["kind"] ?? "message"),
      hb: current.d?.["hb"] === true,
      progress: 1,
      n: current.n,
    });
  }
  if (pending.length === 0) return messages;
  /** @type {Map<string, import("./types.js").ClusterEvent>} */
  const ends = new Map();
  const stop = Math.min(cursorEnd + LOOKAHEAD_EVENTS, journal.end);
  for (let n = cursorEnd; n < stop; n += 1) {
    const event = journal.event(n);
    if (event?.type !== "msg.recv" && event?.type !== "msg.drop") continue;
    const id = String(event.d?.["id"]);
    if (!ends.has(id)) ends.set(id, event);
  }
  for (const sent of pending) {
    const end = ends.get(sent.id);
    const age = Math.max(cursorAt - sent.at, 1);
    const duration = end ? Math.max(end.at - sent.at, 1) : delayOf(sent) || 2 * age;
    const reach = end?.type === "msg.drop" ? 0.4 : 0.96;
    messages.push({
      from: sent.from,
      to: sent.to,
      kind: sent.kind,
      hb: sent.hb,
      progress: clamp((age / duration) * reach, 0.04, 0.96),
      n: sent.n,
    });
  }
  return messages;
}
