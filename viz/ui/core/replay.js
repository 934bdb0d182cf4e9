// Reconstructs the cluster at any loaded event, and summarizes its health in the same words that
// vizor uses for the live state.

import { Exchanges } from "./exchanges.js";
import { ClusterModel } from "./model.js";
import { applyProcessFaults } from "./roles.js";
import { EntryTree } from "./tree.js";

const KEYFRAME_EVERY = 512;
const KEYFRAMES_MAX = 2048;
/** The maximum number of events to replay. Without a keyframe that close, a replay starts empty. */
const REPLAY_MAX = 4096;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./types.js").ClusterState} ClusterState */
/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {import("./journal.js").Journal} Journal */
/** @typedef {{end: number, model: ClusterModel}} Keyframe The model before event `end`. */

/**
 * Maintains the live model and saves periodic copies as keyframes, so that any earlier state can be
 * rebuilt by replaying a few events.
 */
export class Replay {
  constructor() {
    this.tree = new EntryTree();
    this.live = new ClusterModel(this.tree);
    this.exchanges = new Exchanges();
    this.next = 0;
    /** @type {Keyframe[]} */
    this.keyframes = [];
    /**
     * The result of the last at() call for each slot, from which the next call can continue.
     * @type {(Keyframe|null)[]}
     */
    this.last = [];
  }

  /** @param {ClusterEvent} event The next event of the stream. */
  apply(event) {
    const newest = this.keyframes.at(-1);
    if (!newest || event.n - newest.end >= KEYFRAME_EVERY) this.#addKeyframe(event.n);
    this.live.apply(event);
    this.exchanges.apply(event);
    this.next = event.n + 1;
  }

  /** @param {number} end */
  #addKeyframe(end) {
    this.keyframes.push({ end, model: this.live.copy() });
    // Drop every other keyframe instead of the oldest, so that the whole log stays covered.
    if (this.keyframes.length > KEYFRAMES_MAX) {
      this.keyframes = this.keyframes.filter((_, i) => i % 2 === 0);
    }
  }

  /**
   * Continues at ordinal `n` with vizor's `state`, after the stream has skipped events.
   * @param {number} n
   * @param {ClusterState} state
   */
  rebase(n, state) {
    this.live.loadState(state);
    this.next = n;
    this.#addKeyframe(n);
  }

  /** @param {ClusterEvent[]} events Earlier events, in order. */
  addHistory(events) {
    for (const event of events) this.tree.apply(event);
    this.last = [];
  }

  /**
   * Returns the model before event `end`. A later call may modify the returned model.
   * @param {number} end
   * @param {Journal} journal
   * @param {number} [slot] Identifies the caller. Calls with other slots do not affect its model.
   * @returns {ClusterModel}
   */
  at(end, journal, slot = 0) {
    if (end >= this.next) return this.live;
    const start = this.#nearest(end, journal, this.last[slot] ?? null);
    const model = start === this.last[slot] ? start.model : start.model.copy();
    for (let n = start.end; n < end; n += 1) {
      const event = journal.event(n);
      if (event) model.apply(event);
    }
    this.last[slot] = { end, model };
    return model;
  }

  /**
   * Returns the closest starting point for a replay up to `end`.
   * @param {number} end
   * @param {Journal} journal
   * @param {Keyframe|null} last
   * @returns {Keyframe}
   */
  #nearest(end, journal, last) {
    let best = last && last.end <= end ? last : null;
    for (const keyframe of this.keyframes) {
      if (keyframe.end <= end && (best === null || keyframe.end > best.end)) best = keyframe;
    }
    const floor = Math.max(journal.first, end - REPLAY_MAX);
    if (best && best.end >= floor) return best;
    return { end: floor, model: new ClusterModel(this.tree) };
  }
}

/**
 * Converts a model to the format in which vizor reports the cluster state.
 * @param {ClusterModel} model
 * @param {Partial<ClusterState>|null} latest Supplies counters, violations and checks.
 * @returns {ClusterState}
 */
export function stateOf(model, latest) {
  /** @type {Record<string, NodeState>} */
  const nodes = Object.create(null);
  let [term, commit] = [0, 0];
  for (const [name, node] of model.nodes) {
    nodes[name] = { ...node, leader: node.leader || null, vote: node.vote || null,
      last_seen: node.seenAt, alive: node.aliveAt(model.at) };
    term = Math.max(term, node.term);
    commit = Math.max(commit, node.commit);
  }
  const faults = [...model.faults.values()].map(({ id, kind, node, peer, text }) =>
    ({ id, kind, nodes: [node], peer, text }));
  applyProcessFaults({ nodes, faults });
  const leader = leaderOf(nodes);
  const state = { leader, term, commit, nodes, faults, counters: latest?.counters ?? {},
    violations: latest?.violations ?? [], checks: latest?.checks ?? [],
    verdict: { level: "warn", text: "" } };
  state.verdict = healthSummary(state, model);
  return state;
}

/**
 * Returns the name of the running leader with the highest term, or null.
 * @param {Record<string, NodeState>} nodes
 */
function leaderOf(nodes) {
  /** @type {string|null} */
  let leader = null;
  for (const [name, node] of Object.entries(nodes)) {
    const isLeader = node.role === "leader" && node.alive === "up";
    if (isLeader && (leader === null || node.term > (nodes[leader]?.term ?? 0))) leader = name;
  }
  return leader;
}

/**
 * @param {ClusterState} state
 * @param {ClusterModel} model
 */
function healthSummary(state, model) {
  const { leader, nodes } = state;
  const all = Object.entries(nodes);
  const up = all.filter(([, node]) => node.alive === "up").length;
  const upCount = `${up} of ${all.length} up`;
  const faults = [...new Set(state.faults.map((fault) => fault.kind))].join(", ");
  const end = faults === "" ? [] : [`${faults} active`];
  if (leader !== null) {
    const stale = all.filter(([name, node]) => name !== leader && node.role === "leader" &&
      node.alive === "up")
      .map(([name, node]) => `${name} still believes it leads term ${node.term}`);
    const healthy = up === all.length && stale.length === 0 && faults === "";
    const progress = `${state.commit} committed`;
    return { level: healthy ? "ok" : "warn", text: [`${leader} leads term ${nodes[leader]?.term}`,
      upCount, progress, ...stale, ...end].join(" · "), progress };
  }
  const voters = model.voters.length || all.length;
  if (up < Math.floor(voters / 2) + 1) {
    return { level: "bad", text: [`quorum lost: ${upCount}`, ...end].join(" · ") };
  }
  return { level: "warn", text: [electionText(state, model, voters), upCount, ...end].join(" · ") };
}

/**
 * @param {ClusterState} state
 * @param {ClusterModel} model
 * @param {number} voters
 */
function electionText(state, model, voters) {
  const candidates = [...model.nodes].filter(([name, node]) => node.role.endsWith("candidate") &&
    state.nodes[name]?.alive === "up").sort(([, a], [, b]) => b.term - a.term);
  const [name, node] = candidates[0] ?? ["", null];
  if (!node) return `no leader in term ${state.term}: waiting for an election`;
  const quorum = Math.floor(voters / 2) + 1;
  const votes = `${name} has ${node.votes.length} of ${quorum} votes needed`;
  return node.role === "candidate" ? `election in term ${node.term}: ${votes}`
    : `no leader in term ${node.term}: ${name} is requesting pre-votes`;
}
