// Summarizes the cluster at the cursor of the advanced views, for the headline.
// During an incident, the Timeline uses the incident's description instead.

import { nodeNames } from "../core/roles.js";

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").ClusterState} ClusterState */

/** @type {Record<string, string>} */
const ROLES = { leader: "leader", follower: "follower", learner: "learner", candidate: "candidate",
  "pre-candidate": "candidate" };
const PARTITION_FAULTS = ["isolate", "partition"];

/** @param {ClusterState} state */
function membersOf(state) {
  const partitioned = state.faults.filter(({ kind }) => PARTITION_FAULTS.includes(kind))
    .flatMap(({ nodes = [] }) => nodes);
  return nodeNames(state).map((name) => {
    const { role = "", term = 0, alive } = state.nodes[name] ?? {};
    let shownRole = "unreachable";
    if (alive === "up") shownRole = ROLES[role] ?? "unknown";
    else if (alive === "stopped") shownRole = "down";
    return { role: shownRole, term, partitioned: partitioned.includes(name) };
  });
}

/**
 * Returns the summary at the cursor, or null if no node is known.
 * @param {Store} store
 * @returns {import("../core/timeline.js").Summary|null}
 */
export function summarizeCursor(store) {
  const state = store.shownState;
  const members = nodeNames(state);
  if (!state || members.length === 0) return null;
  const [headline = "", ...rest] = state.verdict.text.split(" · ");
  return { at: store.selected >= 0 || store.paused ? store.cursorAt : 0, level: state.verdict.level,
    title: [[`${headline}.`]], facts: [rest.join(" · ")], likely: false, members,
    states: membersOf(state) };
}
