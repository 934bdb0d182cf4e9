// The moment at the cursor of the expert's views, for headline and nodes. The story has better
// words for it, where something happened.

import { nodeNames } from "../core/roles.js";

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").ClusterState} ClusterState */

/** @type {Record<string, string>} */
const ROLES = { leader: "leader", follower: "follower", learner: "learner", candidate: "candidate",
  "pre-candidate": "candidate" };
const CUTS = ["isolate", "partition"];

/** @param {ClusterState} state */
function membersOf(state) {
  const cut = state.faults.filter(({ kind }) => CUTS.includes(kind))
    .flatMap(({ nodes = [] }) => nodes);
  return nodeNames(state).map((name) => {
    const { role = "", term = 0, alive } = state.nodes[name] ?? {};
    const is = alive === "up" ? ROLES[role] ?? "unknown" : "down";
    return { role: is, term, partitioned: cut.includes(name) };
  });
}

/**
 * @param {Store} store
 * @returns {import("../core/timeline.js").Moment|null}
 */
export function momentOf(store) {
  const state = store.shownState;
  const members = nodeNames(state);
  if (!state || members.length === 0) return null;
  const [lead = "", ...rest] = state.verdict.text.split(" · ");
  return { at: store.selected >= 0 || store.paused ? store.cursorAt : 0, level: state.verdict.level,
    title: [[`${lead}.`]], facts: [rest.join(" · ")], likely: false, members,
    states: membersOf(state), votes: [], member: "" };
}
