// Finds the causes and effects of events, and classifies routine events.
//
// An event names its cause on the same node, and the cause of a received message is the event that
// sent it.

import { RepeatGrouper } from "./repeats.js";
import { asString } from "./schema.js";

const CHAIN_MAX = 64;
const EFFECTS_MAX = 50;
const EFFECTS_SEARCH_MAX = 4000;
const HEARTBEATS_MAX = 8192;
const PROBE_KINDS = ["status", "members", "poll"];
/** The key that /readyz reads (net/rest/probes.cpp). */
const PROBE_KEY = "graftd-health-probe";

/** @typedef {import("./journal.js").Journal} Journal */
/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/**
 * Returns `n` followed by its cause, the cause of that, and so on, up to CHAIN_MAX ordinals.
 * @param {Journal} journal
 * @param {number} n
 */
export function causalChain(journal, n) {
  const chain = [n];
  let cause = causeOf(journal, n);
  while (cause >= 0 && chain.length < CHAIN_MAX) {
    chain.push(cause);
    cause = causeOf(journal, cause);
  }
  return chain;
}

/**
 * Returns the ordinal of the direct cause of event `n`, or -1 if there is none or it is not loaded.
 * @param {Journal} journal
 * @param {number} n
 */
export function causeOf(journal, n) {
  const event = journal.event(n);
  if (!event) return -1;
  const seq = causeSeqOf(event);
  if (seq > 0) {
    return journal.find(n, -1, (row) => row.event.seq === seq && isSameProcess(row.event, event));
  }
  if (!["msg.recv", "msg.drop"].includes(event.type)) return -1;
  return journal.find(n, -1, (row) => isSendOf(row.event, event));
}

/**
 * Returns the ordinals of the events that event `n` caused directly.
 * @param {Journal} journal
 * @param {number} n
 */
export function effectsOf(journal, n) {
  const event = journal.event(n);
  /** @type {number[]} */
  const found = [];
  if (!event) return found;
  const end = Math.min(journal.end, n + EFFECTS_SEARCH_MAX);
  for (let next = n + 1; next < end && found.length < EFFECTS_MAX; next += 1) {
    const other = journal.event(next);
    if (!other) continue;
    const seq = causeSeqOf(other);
    const caused = seq > 0 && seq === event.seq && isSameProcess(event, other);
    if (caused || isSendOf(event, other)) found.push(next);
  }
  return found;
}

/**
 * Returns the ordinal of the event with this ID (see idOf), or -1 if it is not loaded.
 * @param {Journal} journal
 * @param {string} id
 */
export function findEvent(journal, id) {
  return journal.find(journal.end, -1, (row) => idOf(row.event) === id);
}

/**
 * Returns the event's ID, "node/incarnation/sequence". An event parsed from a log line has neither
 * an incarnation nor a sequence number, and uses 0 and its ordinal instead.
 * @param {ClusterEvent} event
 */
export function idOf({ node, inc = 0, n, seq }) {
  return `${node}/${inc}/${seq || n}`;
}

/**
 * Returns the sequence number of the event's cause on the same node, or 0 if there is none.
 * @param {ClusterEvent} event
 */
function causeSeqOf({ cause }) {
  return Number(String(cause).split("/").at(-1)) || 0;
}

/**
 * @param {ClusterEvent} a
 * @param {ClusterEvent} b
 */
function isSameProcess(a, b) {
  return a.node === b.node && a.inc === b.inc;
}

/**
 * Returns true if `send` sent the message that `other` refers to.
 * @param {ClusterEvent} send
 * @param {ClusterEvent} other
 */
function isSendOf(send, other) {
  const id = asString(other.d?.["id"]);
  return send.type === "msg.send" && id !== "" && send.d?.["id"] === id;
}

// ---- routine events ----

/**
 * Classifies events as routine: heartbeats, their replies and timers, successful quorum checks, the
 * statistics that each node reports once per second, and the requests by which vizor and others
 * monitor a node.
 *
 * A reply does not name its request, so this class follows the causal chain. On the follower, the
 * reply is caused by the received heartbeat. On the leader, the reply has the same message ID, and
 * it causes the progress update. A reply is not routine if this object never saw the heartbeat.
 */
export class Heartbeats {
  constructor() {
    this.receipts = new RecentSet();
    this.replies = new RecentSet();
    this.sent = new RecentSet();
    /** The IDs of the monitoring requests. */
    this.probes = new RecentSet();
    this.repeats = new RepeatGrouper();
  }

  /**
   * Returns true if the event refers to a message that was sent as a heartbeat.
   * @param {ClusterEvent} event
   */
  isHeartbeat(event) {
    return this.sent.has(String(event.d?.["id"]));
  }

  /**
   * Returns true if the event is routine. Must be called once for each event, in order.
   * @param {ClusterEvent} event
   */
  isRoutine(event) {
    const details = event.d ?? {};
    switch (event.type) {
      case "node.stat":
        return true;
      case "client.req":
      case "client.resp":
      case "read.index": {
        const id = `${event.node}/${event.inc}/${details["op"]}`;
        const isProbe = PROBE_KINDS.includes(details["kind"]) || details["key"] === PROBE_KEY;
        if (isProbe) this.probes.add(id);
        return this.probes.has(id);
      }
      case "timer.fire":
        return details["timer"] === "heartbeat";
      case "quorum.check":
        return details["ok"] === true;
      case "progress":
        return this.receipts.has(causeIdOf(event));
      case "msg.send":
        return this.#isRoutineMessage(event, details);
      case "msg.recv": {
        const routine = this.#isRoutineMessage(event, details);
        if (routine) this.receipts.add(idOf(event));
        return routine;
      }
      default:
        return false;
    }
  }

  /**
   * @param {ClusterEvent} event
   * @param {Record<string, any>} details
   */
  #isRoutineMessage(event, details) {
    const id = String(details["id"] ?? details["mid"] ?? "");
    if (details["hb"] === true) {
      if (event.type === "msg.send") this.sent.add(id);
      return true;
    }
    if (details["kind"] !== "AppendEntriesReply" || details["ok"] === false) return false;
    if (event.type === "msg.recv") return this.replies.has(id);
    const routine = this.receipts.has(causeIdOf(event));
    if (routine && id !== "") this.replies.add(id);
    return routine;
  }
}

/** @param {ClusterEvent} event */
function causeIdOf(event) {
  if (typeof event.cause === "string") return event.cause;
  return `${event.node}/${event.inc}/${event.cause ?? 0}`;
}

/** A bounded set that evicts the older half of its items when it is full. */
class RecentSet {
  constructor() {
    /** @type {Set<string>} */
    this.recent = new Set();
    /** @type {Set<string>} */
    this.older = new Set();
  }

  /** @param {string} item */
  add(item) {
    this.recent.add(item);
    if (this.recent.size < HEARTBEATS_MAX / 2) return;
    this.older = this.recent;
    this.recent = new Set();
  }

  /** @param {string} item */
  has(item) {
    return this.recent.has(item) || this.older.has(item);
  }
}
