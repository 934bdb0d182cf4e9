// The UI's knowledge of event types: their labels, icons and colors, which are notable, and how to
// read common fields. An unknown type is displayed with the generic label "event".

// ---- row flags ----

/** The row holds an event. A fold has only the flag FOLD. */
export const PRESENT = 1;
export const ROUTINE = 2;
/** The event reached vizor after later events had already been sent to the UI. */
export const LATE = 4;
/** The event reports that other events were lost. */
export const GAP = 16;
export const FOLD = 32;
/** This flag and the next three mark the events that shortcuts jump to. See notableFlags(). */
export const NOTABLE = 64;
export const ELECTION = 128;
export const FAULT = 256;
export const VIOLATION = 512;
/** The event repeats an earlier one and is counted in that event's row (repeats.js). */
export const REPEATED = 1024;

// ---- event types ----

/** @typedef {{label: string, icon: string, family: string}} Kind */

/**
 * Parses lines of words into a map from each line's first word to the rest. A Map is used because
 * an untrusted type name could be "constructor".
 * @param {string} text
 */
function parseTable(text) {
  const lines = text
    .trim()
    .split(/\s*\n\s*/)
    .map((line) => line.split(" "));
  return new Map(lines.map(([name = "", ...rest]) => [name, rest]));
}

/** Each line has an event type, its label, its icon and its color family. */
const KINDS = parseTable(`
  node.start start power node
  node.stop stop stop fault
  node.stat status pulse node
  node.stall stall clock fault
  log log text node
  trace.gap lost torn fault
  timer.fire timer clock role
  term.change term hash role
  role.change role crown role
  leader.seen role crown role
  vote vote ballot role
  hs.persist disk disk store
  quorum.check quorum people role
  transfer transfer crown role
  msg.send message out message
  msg.recv message in message
  msg.drop dropped cross fault
  peer.conn peer link message
  log.append append plus store
  log.truncate truncate scissors fault
  log.persist disk disk store
  log.compact compact disk store
  progress progress out store
  commit commit check commit
  apply apply gear commit
  txn.apply txn gear commit
  snap.begin snapshot camera store
  snap.end snapshot camera store
  snap.install snapshot camera store
  config.change members people role
  client.req client person client
  client.resp client person client
  read.index read person client
  op.invoke client person client
  op.return client person client
  fault.begin fault bolt fault
  fault.end fault bolt fault
  fault.hit fault bolt fault
  check.violation violation cross fault
  check.unknown unknown warn role
  fold folded torn fault
`);

/** Each line has the module of a plain log message, its icon and its color family. */
const MODULES = parseTable(`
  raft crown role
  store disk store
  snap camera store
  http person client
  client person client
  net link message
  chaos bolt fault
  node text node
`);

/** Each line has a section of the extended Raft paper and the event types that it covers. */
const PAPER = parseTable(`
  5.1 term.change hs.persist
  5.2 timer.fire role.change leader.seen
  5.3 log.append log.truncate log.persist progress apply
  5.4.1 vote
  5.4.2 commit
  6 config.change quorum.check
  7 snap.begin snap.end snap.install
  8 client.req client.resp read.index
`);

export const LEVELS = ["trace", "debug", "info", "warn", "error"];

/**
 * @param {string} type
 * @param {string} mod
 * @returns {Kind}
 */
export function kindOf(type, mod) {
  if (type === "log" && mod !== "") {
    const name = mod.replace(/^graftd-/, "");
    const [icon = "text", family = "node"] = MODULES.get(name) ?? [];
    return { label: mod, icon, family };
  }
  const [word = "event", icon = "dot", family = "node"] = KINDS.get(type) ?? [];
  return { label: word, icon, family };
}

/**
 * @param {string} type
 * @returns {string} A reference to the Raft paper, or "" if no section covers the type.
 */
export function paperSection(type) {
  for (const [section, types] of PAPER) {
    if (types.includes(type)) return `Raft paper §${section}`;
  }
  return "";
}

/**
 * Returns true if a message is drawn as a reply. WriteInProgress precedes a reply that awaits an
 * fsync.
 * @param {string} kind
 */
export function isReply(kind) {
  return kind.endsWith("Reply") || kind === "WriteInProgress";
}

/**
 * Returns the event's NOTABLE, ELECTION, FAULT and VIOLATION flags.
 * @param {import("./types.js").ClusterEvent} event
 */
export function notableFlags({ type, d = {} }) {
  switch (type) {
    case "role.change":
      return d["to"] === "leader" ? NOTABLE | ELECTION : NOTABLE;
    case "fault.begin":
    case "fault.end":
    case "node.start":
    case "node.stop":
      return NOTABLE | FAULT;
    case "check.violation":
      return NOTABLE | VIOLATION;
    case "vote":
      return d["pre"] === true ? 0 : NOTABLE;
    case "commit":
      return d["by"] === "quorum" ? NOTABLE : 0;
    case "fault.hit":
    case "log.truncate":
    case "client.req":
    case "client.resp":
    case "transfer":
    case "trace.gap":
    case "snap.install":
      return NOTABLE;
    default:
      return 0;
  }
}

/**
 * Returns the keys that an event mentions, for the filter "key:".
 * @param {import("./types.js").ClusterEvent} event
 * @returns {string[]}
 */
export function keysOf(event) {
  const details = event.d;
  if (!details) return [];
  const keys = typeof details["key"] === "string" ? [details["key"]] : [];
  const lists = [details["entries"], details["keys"], details["watch_events"]];
  for (const entry of lists.flatMap((list) => (Array.isArray(list) ? list : []))) {
    if (entry && typeof entry.key === "string" && entry.key !== "") keys.push(entry.key);
  }
  return keys;
}

const INDEX_FIELDS = ["index", "to", "last", "first", "match", "from"];

/**
 * Returns the log index that an event refers to, for the filter "idx:", or 0 if there is none.
 * @param {import("./types.js").ClusterEvent} event
 */
export function indexOf(event) {
  for (const field of INDEX_FIELDS) {
    const value = event.d?.[field];
    if (typeof value === "number" && Number.isSafeInteger(value) && value > 0) return value;
  }
  return 0;
}

/**
 * Formats up to ten fields on one line, such as "from 14 · to 15 · by quorum".
 * @param {Record<string, any>|undefined} details
 */
export function summaryOf(details) {
  if (!details) return "";
  const parts = [];
  for (const [name, value] of Object.entries(details)) {
    if (value === null || value === "" || value === false) continue;
    if (Array.isArray(value)) parts.push(`${name} ×${value.length}`);
    else if (typeof value === "object") parts.push(`${name} {…}`);
    else parts.push(`${name} ${String(value).slice(0, 64)}`);
    if (parts.length === 10) break;
  }
  return parts.join(" · ");
}

// ---- reading untrusted event fields ----

/**
 * Returns `value` if it is a finite, non-negative number, and 0 otherwise.
 * @param {unknown} value
 */
export function asNumber(value) {
  return typeof value === "number" && Number.isFinite(value) && value >= 0 ? value : 0;
}

/**
 * Returns `value` if it is a string, and "" otherwise.
 * @param {unknown} value
 */
export function asString(value) {
  return typeof value === "string" ? value : "";
}
