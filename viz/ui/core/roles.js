// The node order, role labels and term colors that all views share.

import { sanitize } from "./sanitize.js";

const ORDER = new Intl.Collator("en", { numeric: true });

/**
 * Returns the node names in natural order: "node2" precedes "node10".
 * @param {import("./types.js").ClusterState|null} state
 */
export function nodeNames(state) {
  return Object.keys(state?.nodes ?? {}).sort(ORDER.compare);
}

/**
 * Returns the node's role if it is up, and otherwise "silent", "paused" or "stopped".
 * @param {import("./types.js").NodeState} node
 */
export function roleLabel(node) {
  return sanitize(node.alive === "up" ? node.role : node.alive, 14);
}

/**
 * Returns the suffix of the term's CSS class: 0 to 6, or "none" for term 0.
 * @param {number} term
 */
export function termColor(term) {
  return term > 0 ? (term - 1) % 7 : "none";
}

/**
 * Marks the nodes that an injected fault has killed or paused. They cannot report that themselves.
 * @param {Pick<import("./types.js").ClusterState, "nodes"|"faults">} state
 */
export function applyProcessFaults({ nodes, faults }) {
  for (const { kind, nodes: [name = ""] = [] } of faults) {
    const node = Object.hasOwn(nodes, name) && nodes[name];
    if (!node || node.alive === "stopped") continue;
    if (kind === "kill") node.alive = "stopped";
    if (kind === "pause") node.alive = "paused";
  }
}
