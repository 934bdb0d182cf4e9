// Finds the messages that are in flight at the cursor, for the ring diagram.

import { clamp } from "./time.js";

/** The number of events after the cursor to scan for the arrival of a message. */
const LOOKAHEAD_EVENTS = 400;
/** An undelivered message older than this is no longer shown. */
const AGE_MAX_US = 1_000_000;

/**
 * @typedef {object} InFlightMessage
 * @property {string} from
 * @property {string} to
 * @property {string} kind
 * @property {boolean} hb
 * @property {boolean} lost
 * @property {number} progress The fraction of the distance traveled, from 0 to 1.
 * @property {number} n The event that a click on the message selects.
 */

/**
 * Returns the messages in flight, and the message that the selected event received or dropped.
 * @param {import("./store.js").Store} store
 * @returns {InFlightMessage[]}
 */
export function messagesInFlight(store) {
  const { model, journal, cursorAt, cursorEnd } = store;
  const pending = [...model.inFlight.values()].filter((sent) => cursorAt - sent.at < AGE_MAX_US);
  /** @type {InFlightMessage[]} */
  const messages = [];
  const current = store.selected >= 0 ? journal.event(store.selected) : undefined;
  if (current && (current.type === "msg.recv" || current.type === "msg.drop")) {
    const lost = current.type === "msg.drop";
    messages.push({ from: String(current.d?.["from"]),
      to: String(current.d?.["to"] ?? current.node), lost,
      kind: String(current.d?.["kind"] ?? "message"), hb: current.d?.["hb"] === true,
      progress: lost ? 0.5 : 1, n: current.n });
  }
  if (pending.length === 0) return messages;
  /** @type {Map<string, import("./types.js").ClusterEvent>} */
  const ends = new Map();
  const stop = Math.min(store.paused?.n ?? journal.end, cursorEnd + LOOKAHEAD_EVENTS, journal.end);
  for (let n = cursorEnd; n < stop; n += 1) {
    const event = journal.event(n);
    if (event?.type !== "msg.recv" && event?.type !== "msg.drop") continue;
    const id = String(event.d?.["id"]);
    if (!ends.has(id)) ends.set(id, event);
  }
  for (const sent of pending) {
    const end = ends.get(sent.id);
    const duration = end ? Math.max(end.at - sent.at, 1) : 2 * Math.max(cursorAt - sent.at, 1);
    const progress = clamp((cursorAt - sent.at) / duration, 0.04, 0.96);
    const lost = end?.type === "msg.drop";
    messages.push({ from: sent.from, to: sent.to, kind: sent.kind, hb: sent.hb,
      lost: lost && progress > 0.5, progress, n: sent.n });
  }
  return messages;
}
