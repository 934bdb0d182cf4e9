// The state of the cluster after a sequence of events, which the views draw. The model is
// deterministic, and anything that no event has reported remains unknown. Whether a node is alive
// is not part of it: only vizor decides that (Timeline.momentAt).

import { asNumber, asString } from "./schema.js";
import { runOf } from "./terms.js";

const IN_FLIGHT_MAX = 256;
const NODES_MAX = 64;
/** The kind of message that a node in each campaigning role waits for. */
const VOTE_REPLIES = new Map([
  ["pre-candidate", "PreVoteReply"],
  ["candidate", "RequestVoteReply"],
]);
/** The reasons for which an injected fault drops a message. */
const INJECTED_DROPS = ["partition", "loss"];

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./tree.js").EntryTree} EntryTree */
/**
 * @typedef {object} SentMessage
 * @property {string} id
 * @property {string} from
 * @property {string} to
 * @property {string} kind
 * @property {boolean} hb
 * @property {number} at µs
 * @property {number} n
 */

export class NodeModel {
  constructor() {
    this.role = "unknown";
    this.term = 0;
    this.vote = "";
    this.leader = "";
    this.commit = 0;
    this.applied = 0;
    this.last = 0;
    /** The log hash at the last entry; empty if unknown. */
    this.tip = "";
    this.inc = 0;
    /** True if the indexes come only from the reports that vizor pulls. */
    this.sampled = false;
    this.timerAt = 0;
    this.timerUs = 0;
    this.run = "";
    /** The nodes that voted for this node while it is a candidate. @type {string[]} */
    this.votes = [];
  }

  /**
   * Returns this leader with the entries that later samples of its followers show as committed.
   * @param {NodeModel[]} nodes
   */
  withCommitsOf(nodes) {
    const commit = Math.max(
      this.commit,
      ...nodes
        .filter(({ term, run }) => term === this.term && run === this.run)
        .map((node) => node.commit),
    );
    return Object.assign(this.copy(), { commit, last: Math.max(this.last, commit) });
  }

  copy() {
    return Object.assign(new NodeModel(), this);
  }
}

export class ClusterModel {
  /** @param {EntryTree} tree */
  constructor(tree) {
    this.tree = tree;
    /** @type {Map<string, NodeModel>} */
    this.nodes = new Map();
    /**
     * The latest message that an injected fault dropped, for each sender and recipient.
     * @type {Map<string, {from: string, to: string, at: number}>}
     */
    this.losses = new Map();
    /** The former members, whose events are ignored. @type {string[]} */
    this.removed = [];
    /**
     * Messages that were sent and neither received nor dropped, by ID.
     * @type {Map<string, SentMessage>}
     */
    this.inFlight = new Map();
    /** @type {string[]} */
    this.voters = [];
    /** The voters and learners of the latest known configuration entry, and its index. */
    this.members = { index: 0, names: /** @type {string[]} */ ([]) };
    this.run = "";
    this.at = 0;
  }

  copy() {
    const clone = new ClusterModel(this.tree);
    for (const [name, node] of this.nodes) clone.nodes.set(name, node.copy());
    clone.losses = new Map(this.losses);
    clone.removed = this.removed;
    clone.inFlight = new Map(this.inFlight);
    clone.voters = this.voters;
    clone.members = this.members;
    clone.run = this.run;
    clone.at = this.at;
    return clone;
  }

  /**
   * Overwrites the model with a keyframe from vizor, where the preceding events are not loaded.
   * @param {import("./types.js").ClusterState} state
   */
  loadState(state) {
    this.inFlight.clear();
    for (const [name, reported] of Object.entries(state.nodes)) {
      const node = this.#getOrAddNode(name);
      if (!node) continue;
      if (node.last !== reported.last) node.tip = "";
      Object.assign(node, {
        role: reported.role,
        term: reported.term,
        vote: reported.vote ?? "",
        leader: reported.leader ?? "",
        commit: reported.commit,
        applied: reported.applied,
        last: reported.last,
        inc: reported.inc ?? 0,
      });
    }
    for (const name of this.nodes.keys()) {
      if (!Object.hasOwn(state.nodes, name)) this.nodes.delete(name);
    }
  }

  /** @param {string} name */
  #getOrAddNode(name) {
    let node = this.nodes.get(name);
    if (!node && this.nodes.size < NODES_MAX && !this.removed.includes(name)) {
      node = new NodeModel();
      this.nodes.set(name, node);
    }
    return node;
  }

  /** @param {ClusterEvent} event */
  apply(event) {
    const details = event.d ?? {};
    const type = String(event.type ?? "");
    this.at = Math.max(this.at, event.at);
    this.tree.apply(event);
    if (type === "node.start" && runOf(event) && runOf(event) !== this.run) {
      // The log indexes and the members of a new cluster are unrelated to those of the old one.
      Object.assign(this, { run: runOf(event), removed: [], members: { index: 0, names: [] } });
    }
    // vizor's checker, `graftd chaos` and clients also emit events, but they are not nodes.
    const fromNode = event.seq !== undefined && !/^(check|fault|op)\./.test(type);
    const node = fromNode ? this.#getOrAddNode(String(event.node)) : undefined;
    if (!node) return;
    node.run = runOf(event) || node.run;
    if ((event.inc ?? node.inc) !== node.inc) node.inc = event.inc ?? 0;
    if (asNumber(event.term) > node.term) {
      Object.assign(node, { term: asNumber(event.term), vote: "", leader: "" });
    }
    this.#applyToNode(String(event.node), node, event, type, details);
    node.sampled = event.excerpt === true;
  }

  /**
   * Applies a configuration change. A joining node replays older ones, which are ignored.
   * @param {Record<string, any>} d
   */
  #applyConfig(d) {
    const names = (/** @type {string} */ field) =>
      Array.isArray(d[field]) ? d[field].map(String).slice(0, NODES_MAX) : [];
    const index = asNumber(d["index"]);
    if (index < this.members.index) return;
    this.voters = names("voters");
    const members = this.voters.concat(names("learners"));
    this.removed = [...new Set([...this.removed, ...this.members.names])]
      .filter((name) => !members.includes(name))
      .slice(-NODES_MAX);
    for (const name of this.removed) this.nodes.delete(name);
    this.members = { index, names: members };
  }

  /**
   * @param {string} name
   * @param {NodeModel} node
   * @param {ClusterEvent} event
   * @param {string} type
   * @param {Record<string, any>} d
   */
  #applyToNode(name, node, event, type, d) {
    switch (type) {
      case "node.start":
        return this.#applyStart(node, d);
      case "role.change":
        return this.#applyRoleChange(name, node, d);
      case "leader.seen":
        node.leader = asString(d["leader"]);
        return;
      case "timer.fire":
        if (node.role === "pre-candidate") node.votes = [name];
        return;
      case "vote":
        if (d["granted"] === true && d["pre"] !== true) node.vote = asString(d["for"]);
        return;
      case "msg.send":
        if (node.role === "unknown" && d["kind"] === "AppendEntries") node.role = "leader";
        return this.#applySend(name, event, d);
      case "msg.recv":
        // If no event has reported the role, accepting AppendEntries implies a follower.
        if (d["kind"] === "AppendEntries" && d["verdict"] !== "stale-term") {
          if (node.role === "unknown") node.role = "follower";
          node.leader ||= asString(d["from"]);
        }
        this.#countVote(node, d);
        this.inFlight.delete(asString(d["id"]));
        if (this.losses.size > 0) this.losses.delete(`${d["from"]} ${name}`);
        if (asNumber(d["el"]) > 0) {
          Object.assign(node, { timerAt: event.at, timerUs: asNumber(d["el"]) });
        }
        return;
      case "msg.drop":
        return this.#applyDrop(event, d);
      case "config.change":
        return this.#applyConfig(d);
      default:
        return this.#applyLogEvent(node, type, d);
    }
  }

  /**
   * @param {NodeModel} node
   * @param {string} type
   * @param {Record<string, any>} d
   */
  #applyLogEvent(node, type, d) {
    switch (type) {
      case "log.append": {
        const list = Array.isArray(d["entries"]) ? d["entries"] : [];
        const all = asNumber(d["entries_n"]) || list.length;
        node.last = asNumber(d["first"]) + all - 1;
        node.tip = all === list.length ? asString(list[all - 1]?.h) : "";
        return;
      }
      case "log.truncate":
        node.last = Math.max(asNumber(d["from"]) - 1, 0);
        node.tip = asString(d["new_tip"]);
        return;
      case "commit":
        node.commit = Math.max(node.commit, asNumber(d["to"]));
        // With -trace core there are no log.append events, so infer the last index from the commit.
        if (node.commit > node.last) {
          Object.assign(node, { last: node.commit, tip: asString(d["h"]) });
        }
        return;
      case "apply":
        node.applied = Math.max(node.applied, asNumber(d["last"]));
        return;
      case "node.stat":
        // A report without hashes has overtaken the events that wait for a slow disk.
        if (!d["tip"] && "fsync_pending_us" in d) return;
        Object.assign(node, {
          commit: asNumber(d["commit"]),
          applied: asNumber(d["applied"]),
          last: asNumber(d["last"]),
          tip: asString(d["tip"]) || node.tip,
        });
        return;
      case "snap.install":
        Object.assign(node, {
          commit: Math.max(node.commit, asNumber(d["index"])),
          applied: asNumber(d["index"]),
          last: Math.max(node.last, asNumber(d["index"])),
        });
    }
  }

  /**
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #applyStart(node, d) {
    const restored = d["restored"] ?? {};
    const { inc, run } = node;
    Object.assign(node, new NodeModel(), {
      role: "follower",
      inc,
      run,
      term: asNumber(restored["term"]),
      vote: asString(restored["voted_for"]),
      last: asNumber(restored["last"]),
      tip: asString(restored["tip"]),
    });
  }

  /**
   * @param {string} name
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #applyRoleChange(name, node, d) {
    node.role = asString(d["to"]) || node.role;
    node.votes = Array.isArray(d["votes"]) ? d["votes"].map(String).slice(0, NODES_MAX) : [];
    if (node.role.endsWith("candidate") && !node.votes.includes(name)) node.votes.push(name);
    if (node.role === "leader") Object.assign(node, { leader: name, timerUs: 0 });
    if (asString(d["tip"]) !== "") {
      Object.assign(node, { tip: d["tip"], last: asNumber(d["last"]) });
    }
  }

  /**
   * A vote counts once its reply has arrived. A late pre-vote is not a vote.
   * @param {NodeModel} node
   * @param {Record<string, any>} d The details of a received message.
   */
  #countVote(node, d) {
    const awaited = VOTE_REPLIES.get(node.role);
    if (d["kind"] === awaited && d["granted"] === true && d["verdict"] === "ok") {
      node.votes = [...new Set([...node.votes, asString(d["from"])])].slice(0, NODES_MAX);
    }
  }

  /**
   * @param {string} from
   * @param {ClusterEvent} event
   * @param {Record<string, any>} d
   */
  #applySend(from, event, d) {
    const id = asString(d["id"]);
    if (id === "") return;
    this.inFlight.set(id, {
      id,
      from,
      to: asString(d["to"]),
      kind: asString(d["kind"]),
      hb: d["hb"] === true,
      at: event.at,
      n: event.n,
    });
    if (this.inFlight.size > IN_FLIGHT_MAX) {
      this.inFlight.delete(this.inFlight.keys().next().value ?? "");
    }
  }

  /**
   * @param {ClusterEvent} event
   * @param {Record<string, any>} d
   */
  #applyDrop({ at }, d) {
    this.inFlight.delete(asString(d["id"]));
    const [from, to] = [asString(d["from"]), asString(d["to"])];
    if (INJECTED_DROPS.includes(d["why"]) && this.nodes.has(from) && this.nodes.has(to)) {
      this.losses.set(`${from} ${to}`, { from, to, at });
    }
  }

  /**
   * Returns the terms of the last `count` committed entries on each node, with 0 for the entries
   * that a node lacks. Returns no rows if one of the terms is unknown.
   * @param {number} count
   */
  lastTerms(count) {
    const nodes = [...this.nodes.values()];
    const last = Math.max(0, ...nodes.map((node) => node.commit));
    const first = Math.max(last - count + 1, 1);
    const terms = nodes
      .filter((node) => node.commit === last)
      .map((node) => this.tree.terms.forNode(node, first, last))
      .find((row) => !row.includes(0));
    if (last === 0 || !terms) return [];
    return nodes.map((node) => terms.map((term, i) => (first + i <= node.last ? term : 0)));
  }
}
