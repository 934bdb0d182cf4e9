// The node order, labels and term colors that all views share.

import { sanitize } from "./sanitize.js";

const ORDER = new Intl.Collator("en", { numeric: true });
/** The states in which a node takes no part in Raft, whichever role it last reported. */
const HALTED = ["down", "paused", "starting"];
/** The states that say more about a node than the role that it last reported. */
const TROUBLED = [
  ...HALTED,
  "cut off",
  "unreachable",
  "excluded",
  "reloading",
  "delayed",
  "not reachable from here",
];

/** @typedef {{role: string, state?: string}} NodeStatus A node with vizor's verdict on it. */

/**
 * Returns the node names in natural order: "node2" precedes "node10".
 * @param {import("./types.js").ClusterState|null} state
 */
export function nodeNames(state) {
  return Object.keys(state?.nodes ?? {}).sort(ORDER.compare);
}

/** @param {NodeStatus} node */
export function isHalted({ state = "" }) {
  return HALTED.includes(state);
}

/** @param {NodeStatus} node */
export function isTroubled({ state = "" }) {
  return TROUBLED.includes(state);
}

/**
 * Returns the node's role, unless it is halted and therefore has none.
 * @param {NodeStatus} node
 */
export function roleLabel(node) {
  return sanitize(isHalted(node) ? node.state : node.role, 14);
}

/**
 * Returns the suffix of the term's CSS class: 0 to 6, or "none" for term 0.
 * @param {number} term
 */
export function termColor(term) {
  return term > 0 ? (term - 1) % 7 : "none";
}
