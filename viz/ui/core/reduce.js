// Applies vizor's WebSocket messages to the UI's copy of the event log. These functions use no
// clock, DOM or network, so the same messages always give the same result.

import { Heartbeats } from "./causes.js";
import { Exchanges } from "./exchanges.js";
import { Journal } from "./journal.js";
import { Replay } from "./replay.js";

const ORDINAL_MAX = 0xffff_ffff;
/** The cluster state before vizor has reported anything. @type {ClusterState} */
export const EMPTY = {
  verdict: { level: "warn", text: "" },
  leader: null,
  term: 0,
  commit: 0,
  nodes: {},
  faults: [],
  counters: {},
  violations: [],
  checks: [],
};

/** @typedef {import("./types.js").ClusterState} ClusterState */
/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */

/**
 * @typedef {object} EventLog The fields of the Store that these functions update.
 * @property {Journal} journal
 * @property {Heartbeats} heartbeats
 * @property {Replay} replay
 * @property {ClusterState|null} state
 * @property {number} position The next ordinal expected from the stream; -1 before the first.
 * @property {number} serverFirst The oldest ordinal that vizor still has.
 * @property {string} run The ID of vizor's event log; empty if unknown.
 * @property {number} lag ms
 * @property {boolean} commands True if vizor accepts commands from the UI.
 */

/**
 * What a message changed: rows were added, vizor has a new event log, only the state, or nothing.
 * @typedef {"grown"|"restarted"|"state"|"ignored"} Outcome
 */

/**
 * @param {EventLog} log
 * @param {any} message
 * @returns {Outcome}
 */
export function reduce(log, message) {
  switch (message.type) {
    case "welcome":
      return onWelcome(log, message);
    case "events":
      return onEvents(log, message);
    case "skip":
      return onSkip(log, message);
    case "state":
      setState(log, message.state);
      return "state";
    case "checks":
      if (log.state && Array.isArray(message.checks)) log.state.checks = message.checks;
      return "state";
    default:
      return "ignored";
  }
}

/**
 * @param {EventLog} log
 * @param {any} message
 * @returns {Outcome}
 */
function onWelcome(log, message) {
  const run = String(message.run ?? log.run);
  const restarted = message.next < log.position || (log.run !== "" && run !== log.run);
  if (restarted) reset(log);
  log.run = run;
  log.serverFirst = message.first ?? 0;
  log.commands = message.commands === true;
  setState(log, message.keyframe);
  const folded = foldUpTo(log, message.from);
  log.position = Math.max(log.position, message.from);
  if (message.keyframe && log.state) log.replay.rebase(log.position, log.state);
  if (restarted) return "restarted";
  return folded ? "grown" : "state";
}

/** @param {EventLog} log */
function reset(log) {
  log.journal = new Journal();
  log.heartbeats = new Heartbeats();
  log.replay = new Replay();
  log.position = -1;
  log.state = null;
}

/**
 * Adds a fold for the events between the stream position and `from`, which vizor did not send.
 * Returns false if there is no such gap.
 * @param {EventLog} log
 * @param {number} from
 */
function foldUpTo(log, from) {
  if (log.position < 0 || from <= log.position || log.journal.end === 0) return false;
  log.journal.putFold({ from: log.position, to: from, counts: {} });
  return true;
}

/**
 * @param {EventLog} log
 * @param {any} message
 * @returns {Outcome}
 */
function onEvents(log, message) {
  foldUpTo(log, message.from);
  for (const event of message.events) addEvent(log, event, log.heartbeats);
  log.position = Math.max(log.position, message.from + message.events.length);
  log.lag = Number(message.lag_ms ?? 0);
  setState(log, message.state);
  return "grown";
}

/**
 * @param {EventLog} log
 * @param {any} message
 * @returns {Outcome}
 */
function onSkip(log, message) {
  const from = Math.max(message.from, log.position);
  if (message.to > from) {
    log.journal.putFold({ from, to: message.to, counts: message.counts ?? {} });
    log.position = message.to;
  }
  setState(log, message.keyframe);
  if (message.keyframe && log.state) log.replay.rebase(log.position, log.state);
  return "grown";
}

/**
 * @param {EventLog} log
 * @param {ClusterEvent} event
 * @param {Heartbeats} heartbeats
 */
function addEvent(log, event, heartbeats) {
  if (!Number.isSafeInteger(event?.n) || event.n < 0 || event.n >= ORDINAL_MAX) return;
  const routine = heartbeats.isRoutine(event);
  const row = routine ? null : heartbeats.repeats.groupOf(event);
  // A duplicate event already has a row and must not start or join a group.
  if (!log.journal.put(event, routine, row?.n)) heartbeats.repeats.reset();
  else if (row) {
    row.add(event, heartbeats.isHeartbeat(event));
    if (row.count === 2) log.journal.repeated.set(row.n, row);
  }
  if (heartbeats === log.heartbeats && event.n >= log.replay.next) log.replay.apply(event);
}

/**
 * Adds fetched events that precede the loaded ones or lie inside a fold. `list` must be in order.
 * @param {EventLog} log
 * @param {ClusterEvent[]} list
 */
export function addHistory(log, list) {
  const heartbeats = new Heartbeats();
  const first = list[0]?.n;
  const last = list.at(-1)?.n;
  if (first === undefined || last === undefined) return;
  for (const [from, fold] of [...log.journal.folds]) {
    if (from > last || fold.to <= first) continue;
    log.journal.remove(from);
    if (from < first) log.journal.putFold({ ...fold, to: first });
    if (last + 1 < fold.to) log.journal.putFold({ from: last + 1, to: fold.to, counts: {} });
  }
  // A gap between the new events and the earlier start of the journal becomes a fold.
  const before = log.journal.first;
  for (const event of list) addEvent(log, event, heartbeats);
  if (last + 1 < before) log.journal.putFold({ from: last + 1, to: before, counts: {} });
  log.replay.addHistory(list.filter((event) => Number.isSafeInteger(event?.n)));
  log.replay.exchanges = new Exchanges();
  for (const { event } of log.journal.rows) log.replay.exchanges.apply(event);
}

/**
 * @param {EventLog} log
 * @param {Partial<ClusterState>|null|undefined} state
 */
function setState(log, state) {
  if (!state || typeof state !== "object") return;
  // Missing fields are reset, except for the checks, which arrive in messages of their own.
  log.state = { ...EMPTY, checks: log.state?.checks ?? [], ...state };
}
