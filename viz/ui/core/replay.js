// Reconstructs the cluster at any loaded event.

import { Exchanges } from "./exchanges.js";
import { ClusterModel, NodeModel } from "./model.js";
import { isHalted } from "./roles.js";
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

  /**
   * Adds vizor's `state` before an earlier event, which tells what preceded the loaded events.
   * @param {number} n
   * @param {ClusterState} state
   * @param {Journal} journal
   */
  addEarlier(n, state, journal) {
    if (n >= this.next || this.keyframes.some(({ end }) => end <= n && n - end < KEYFRAME_EVERY)) {
      return;
    }
    const model = this.at(n, journal).copy();
    model.loadState(state);
    this.keyframes = [...this.keyframes, { end: n, model }].sort((a, b) => a.end - b.end);
    this.last = [];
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
 * @param {import("./timeline.js").Moment} [moment] vizor's verdict at that time, if there is one.
 * @returns {ClusterState}
 */
export function stateOf(model, latest, moment) {
  const { states = {}, faults = [], level = "", title = [] } = moment ?? {};
  /** @type {Record<string, NodeState>} */
  const nodes = Object.create(null);
  let [term, commit] = [0, 0];
  // A node that is down or paused has no events, so the loaded ones may not mention it.
  const silent = Object.entries(states)
    .filter(([name, state]) => isHalted({ role: "", state }) && !model.nodes.has(name))
    .map(([name]) => /** @type {const} */ ([name, new NodeModel()]));
  for (const [name, node] of [...model.nodes, ...silent]) {
    nodes[name] = {
      ...node,
      leader: node.leader || null,
      vote: node.vote || null,
      state: Object.hasOwn(states, name) ? states[name] : "",
    };
    term = Math.max(term, node.term);
    commit = Math.max(commit, node.commit);
  }
  return {
    leader: leaderOf(nodes),
    term,
    commit,
    nodes,
    faults,
    counters: latest?.counters ?? {},
    violations: latest?.violations ?? [],
    checks: latest?.checks ?? [],
    verdict: { level, text: title.join(" ") },
  };
}

/**
 * Returns the name of the running leader with the highest term, or null.
 * @param {Record<string, NodeState>} nodes
 */
function leaderOf(nodes) {
  /** @type {string|null} */
  let leader = null;
  for (const [name, node] of Object.entries(nodes)) {
    const isLeader = node.role === "leader" && !isHalted(node);
    if (isLeader && (leader === null || node.term > (nodes[leader]?.term ?? 0))) leader = name;
  }
  return leader;
}
