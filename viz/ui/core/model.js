// The cluster after a prefix of the stream, as far as its events tell: what every view draws. The
// same events always give the same model. What no event told yet is unknown, not guessed.

import { describeFault, faultTarget, asNumber, asString } from "./schema.js";
import { runOf } from "./terms.js";

const IN_FLIGHT_MAX = 256;
const FAULTS_MAX = 64;
const NODES_MAX = 64;
/** Without an event for this long a node counts as silent: a healthy one reports each second. */
const SILENT_US = 1_500_000;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./tree.js").EntryTree} EntryTree */
/** @typedef {{match: number, next: number}} Peer */
/**
 * @typedef {object} ActiveFault
 * @property {string} id
 * @property {string} kind
 * @property {string} node where it is in force
 * @property {string} peer towards whom: a name, an address or *
 * @property {string} text what it does
 */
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
    /** The hash of its log; empty when it is not known. */
    this.tip = "";
    this.inc = 0;
    this.stopped = false;
    /** Others found that nobody listens there any more: it need not be silent for long. */
    this.gone = false;
    this.inferred = false;
    this.seenAt = 0;
    this.timerAt = 0;
    this.timerUs = 0;
    /** Where it hears the other nodes, and where clients. @type {string[]} */
    this.addresses = [];
    this.run = "";
    /** Who voted for it, while it is a candidate. @type {string[]} */
    this.votes = [];
    /** What it knows of its followers, while it leads. @type {Map<string, Peer>} */
    this.peers = new Map();
  }

  /** @param {number} at µs */
  aliveAt(at) {
    if (this.stopped) return "stopped";
    return this.gone || (!this.inferred && at - this.seenAt > SILENT_US) ? "silent" : "up";
  }

  copy() {
    const clone = Object.assign(new NodeModel(), this);
    clone.peers = new Map(this.peers);
    return clone;
  }
}

export class ClusterModel {
  /** @param {EntryTree} tree */
  constructor(tree) {
    this.tree = tree;
    /** @type {Map<string, NodeModel>} */
    this.nodes = new Map();
    /** @type {Map<string, ActiveFault>} */
    this.faults = new Map();
    /** Sent and neither received nor lost. @type {Map<string, SentMessage>} */
    this.inFlight = new Map();
    /** @type {string[]} */
    this.voters = [];
    /** By the latest entry that was told of. */
    this.members = { index: 0, names: /** @type {string[]} */ ([]) };
    this.at = 0;
  }

  copy() {
    const clone = new ClusterModel(this.tree);
    for (const [name, node] of this.nodes) clone.nodes.set(name, node.copy());
    clone.faults = new Map(this.faults);
    clone.inFlight = new Map(this.inFlight);
    clone.voters = this.voters;
    clone.members = this.members;
    clone.at = this.at;
    return clone;
  }

  /**
   * Takes over what vizor says of the cluster at a place where the page has no earlier events.
   * @param {import("./types.js").ClusterState} state
   */
  loadState(state) {
    this.inFlight.clear();
    for (const [name, reported] of Object.entries(state.nodes)) {
      const node = this.#getOrAddNode(name);
      if (!node) continue;
      if (node.last !== reported.last) node.tip = "";
      Object.assign(node, { role: reported.role, term: reported.term, vote: reported.vote ?? "",
        leader: reported.leader ?? "", commit: reported.commit, applied: reported.applied,
        last: reported.last, inc: reported.inc ?? 0, stopped: reported.alive === "stopped",
        seenAt: reported.last_seen ?? 0, inferred: reported.inferred === true });
    }
    for (const name of this.nodes.keys()) {
      if (!Object.hasOwn(state.nodes, name)) this.nodes.delete(name);
    }
    this.faults.clear();
    for (const fault of state.faults) {
      this.faults.set(fault.id, { id: fault.id, kind: fault.kind, node: fault.nodes?.[0] ?? "",
        peer: "*", text: fault.text ?? "" });
    }
  }

  /** @param {string} name */
  #getOrAddNode(name) {
    let node = this.nodes.get(name);
    if (!node && this.nodes.size < NODES_MAX) {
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
    if (type.startsWith("fault.")) return this.#applyFault(event, details);
    // Vizor tells what it found, too, and clients what they heard: they are no nodes.
    const fromNode = (event.seq !== undefined || event.inferred) && !/^(check|op)\./.test(type);
    const node = fromNode ? this.#getOrAddNode(String(event.node)) : undefined;
    if (!node) return;
    node.seenAt = event.at;
    node.run = runOf(event) || node.run;
    node.inferred = event.seq === undefined;
    if ((event.inc ?? node.inc) !== node.inc) node.inc = event.inc ?? 0;
    if (asNumber(event.term) > node.term) {
      Object.assign(node, { term: asNumber(event.term), vote: "", leader: "" });
    }
    node.gone = false;
    if (type !== "node.stop") node.stopped = false;
    this.#applyToNode(String(event.node), node, event, type, details);
    applyInferred(node, event.inferred);
    this.#dropRemovedNodes();
  }

  /**
   * Who joins reads old entries: they change nothing.
   * @param {Record<string, any>} d
   */
  #applyConfig(d) {
    const names = (/** @type {string} */ field) =>
      Array.isArray(d[field]) ? d[field].map(String).slice(0, NODES_MAX) : [];
    const index = asNumber(d["index"]);
    this.voters = names("voters");
    if (index < this.members.index) return;
    this.members = { index, names: this.voters.concat(names("learners")) };
  }

  /** A server that is no member belongs to the past as soon as it tells no more. */
  #dropRemovedNodes() {
    const { names } = this.members;
    for (const [name, node] of this.nodes) {
      if (names[0] && !names.includes(name) && node.aliveAt(this.at) !== "up")
        this.nodes.delete(name);
    }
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
      case "node.start": return this.#applyStart(node, d);
      case "node.stop":
        node.stopped = true;
        node.timerUs = 0;
        return;
      case "role.change": return this.#applyRoleChange(name, node, d);
      case "leader.seen":
        node.leader = asString(d["leader"]);
        return;
      case "vote": return this.#applyVote(node, d);
      case "msg.send":
        if (node.role === "unknown" && d["kind"] === "AppendEntries") node.role = "leader";
        return this.#applySend(name, event, d);
      case "msg.recv":
        // Whoever takes entries follows: told by the deed, where no earlier event told it.
        if (d["kind"] === "AppendEntries" && d["verdict"] !== "stale-term") {
          if (node.role === "unknown") node.role = "follower";
          node.leader ||= asString(d["from"]);
        }
        this.inFlight.delete(asString(d["id"]));
        if (asNumber(d["el"]) > 0) {
          Object.assign(node, { timerAt: event.at, timerUs: asNumber(d["el"]) });
        }
        return;
      case "msg.drop":
        this.inFlight.delete(asString(d["id"]));
        return;
      case "peer.conn": {
        const peer = this.nodes.get(asString(d["peer"]));
        if (peer && /refused/i.test(asString(d["error"]))) peer.gone = true;
        return;
      }
      case "config.change": return this.#applyConfig(d);
      default: return this.#applyLogEvent(node, type, d);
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
      case "progress":
        node.peers.set(asString(d["peer"]),
          { match: asNumber(d["match"]), next: asNumber(d["next"]) });
        return;
      case "commit":
        node.commit = Math.max(node.commit, asNumber(d["to"]));
        // With trace core no event told that it has the entries.
        if (node.commit > node.last) {
          Object.assign(node, { last: node.commit, tip: asString(d["h"]) });
        }
        return;
      case "apply":
        node.applied = Math.max(node.applied, asNumber(d["last"]));
        return;
      case "node.stat":
        Object.assign(node, { commit: asNumber(d["commit"]), applied: asNumber(d["applied"]),
          last: asNumber(d["last"]), tip: asString(d["tip"]) || node.tip });
        return;
      case "snap.install":
        Object.assign(node, { commit: Math.max(node.commit, asNumber(d["index"])),
          applied: asNumber(d["index"]), last: Math.max(node.last, asNumber(d["index"])) });
    }
  }

  /**
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #applyStart(node, d) {
    const restored = d["restored"] ?? {};
    const { seenAt, inc, run } = node;
    Object.assign(node, new NodeModel(), { role: "follower", seenAt, inc, run,
      term: asNumber(restored["term"]), vote: asString(restored["voted_for"]),
      last: asNumber(restored["last"]), tip: asString(restored["tip"]),
      addresses: [asString(d["raft"]), asString(d["http"])].filter(Boolean) });
  }

  /**
   * @param {string} name
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #applyRoleChange(name, node, d) {
    node.role = asString(d["to"]) || node.role;
    node.peers.clear();
    node.votes = Array.isArray(d["votes"]) ? d["votes"].map(String).slice(0, NODES_MAX) : [];
    if (node.role.endsWith("candidate") && !node.votes.includes(name)) node.votes.push(name);
    if (node.role === "leader") Object.assign(node, { leader: name, timerUs: 0 });
    if (asString(d["tip"]) !== "") {
      Object.assign(node, { tip: d["tip"], last: asNumber(d["last"]) });
    }
  }

  /**
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #applyVote(node, d) {
    if (d["granted"] !== true) return;
    const votedFor = asString(d["for"]);
    if (d["pre"] !== true) node.vote = votedFor;
    const candidate = this.nodes.get(votedFor);
    const name = [...this.nodes].find(([, other]) => other === node)?.[0] ?? "";
    if (candidate?.role.endsWith("candidate") && !candidate.votes.includes(name)) {
      candidate.votes = [...candidate.votes, name];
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
    this.inFlight.set(id, { id, from, to: asString(d["to"]), kind: asString(d["kind"]),
      hb: d["hb"] === true, at: event.at, n: event.n });
    if (this.inFlight.size > IN_FLIGHT_MAX) {
      this.inFlight.delete(this.inFlight.keys().next().value ?? "");
    }
  }

  /**
   * @param {ClusterEvent} event
   * @param {Record<string, any>} d
   */
  #applyFault(event, d) {
    const id = asString(d["id"]);
    const node = this.#nameOf(faultTarget(event));
    // The node tells of it, and who made it, who may know an address only: it is one fault.
    const [key, existing] = [...this.faults].find(([, other]) => other.id === id &&
      (other.node === node || !this.nodes.has(other.node) || !this.nodes.has(node))) ?? [];
    if (event.type === "fault.begin" && existing && !this.nodes.has(String(event.node))) return;
    if (key !== undefined) this.faults.delete(key);
    if (event.type !== "fault.begin" || this.faults.size >= FAULTS_MAX) return;
    this.faults.set(`${node} ${id}`, { id, kind: asString(d["kind"]), node,
      peer: this.#nameOf(asString(d["params"]?.["peer"]) || "*"),
      text: this.#withNames(describeFault(event)) });
  }

  /** @param {string} address a name or an address */
  #nameOf(address) {
    return [...this.nodes].find(([, other]) => other.addresses.includes(address))?.[0] ?? address;
  }

  /** @param {string} text */
  #withNames(text) {
    return text.split(" ").map((word) => this.#nameOf(word)).join(" ");
  }

  /**
   * Pairs of nodes between which a fault is in force.
   * @returns {[string, string, ActiveFault][]}
   */
  faultyLinks() {
    /** @type {[string, string, ActiveFault][]} */
    const links = [];
    for (const fault of this.faults.values()) {
      if (!this.nodes.has(fault.node)) continue;
      for (const name of this.nodes.keys()) {
        const targeted = [name, "*"].includes(fault.peer);
        if (name !== fault.node && targeted) links.push([fault.node, name, fault]);
      }
    }
    return links;
  }
}

/**
 * Takes over what vizor read out of a log line: numbers, words and flags that a node has, too.
 * @param {any} node
 * @param {Record<string, unknown>} [inferred]
 */
function applyInferred(node, inferred = {}) {
  for (const [name, value] of Object.entries(inferred)) {
    if (typeof value === typeof node[name] && typeof value !== "object") node[name] = value;
  }
}
