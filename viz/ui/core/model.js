// The cluster after a prefix of the stream, as far as its events tell: what every view draws. The
// same events always give the same model. What no event told yet is unknown, not guessed.

import { faultWords, placeOf, whole, words } from "./schema.js";
import { runOf } from "./terms.js";

const FLIGHT_MAX = 256;
const FAULTS_MAX = 64;
const NODES_MAX = 64;
/** Without an event for this long a node counts as silent: a healthy one reports each second. */
const SILENT_US = 1_500_000;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./tree.js").EntryTree} EntryTree */
/** @typedef {{match: number, next: number}} Peer */
/**
 * @typedef {object} ModelFault
 * @property {string} id
 * @property {string} kind
 * @property {string} node where it is in force
 * @property {string} peer towards whom: a name, an address or *
 * @property {string} text what it does
 */
/**
 * @typedef {object} Flight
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
    const twin = Object.assign(new NodeModel(), this);
    twin.peers = new Map(this.peers);
    return twin;
  }
}

export class ClusterModel {
  /** @param {EntryTree} tree */
  constructor(tree) {
    this.tree = tree;
    /** @type {Map<string, NodeModel>} */
    this.nodes = new Map();
    /** @type {Map<string, ModelFault>} */
    this.faults = new Map();
    /** Sent and neither received nor lost. @type {Map<string, Flight>} */
    this.flight = new Map();
    /** @type {string[]} */
    this.voters = [];
    /** By the latest entry that was told of. */
    this.members = { index: 0, names: /** @type {string[]} */ ([]) };
    this.at = 0;
  }

  copy() {
    const twin = new ClusterModel(this.tree);
    for (const [name, node] of this.nodes) twin.nodes.set(name, node.copy());
    twin.faults = new Map(this.faults);
    twin.flight = new Map(this.flight);
    twin.voters = this.voters;
    twin.members = this.members;
    twin.at = this.at;
    return twin;
  }

  /**
   * Takes over what vizor says of the cluster at a place where the page has no earlier events.
   * @param {import("./types.js").ClusterState} state
   */
  adopt(state) {
    this.flight.clear();
    for (const [name, told] of Object.entries(state.nodes)) {
      const node = this.#node(name);
      if (!node) continue;
      if (node.last !== told.last) node.tip = "";
      Object.assign(node, { role: told.role, term: told.term, vote: told.vote ?? "",
        leader: told.leader ?? "", commit: told.commit, applied: told.applied, last: told.last,
        inc: told.inc ?? 0, stopped: told.alive === "stopped", seenAt: told.last_seen ?? 0,
        inferred: told.inferred === true });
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
  #node(name) {
    let node = this.nodes.get(name);
    if (!node && this.nodes.size < NODES_MAX) {
      node = new NodeModel();
      this.nodes.set(name, node);
    }
    return node;
  }

  /** @param {ClusterEvent} event */
  take(event) {
    const details = event.d ?? {};
    const type = String(event.type ?? "");
    this.at = Math.max(this.at, event.at);
    this.tree.take(event);
    if (type.startsWith("fault.")) return this.#fault(event, details);
    // Vizor tells what it found, too, and clients what they heard: they are no nodes.
    const ofNode = (event.seq !== undefined || event.inferred) && !/^(check|op)\./.test(type);
    const node = ofNode ? this.#node(String(event.node)) : undefined;
    if (!node) return;
    node.seenAt = event.at;
    node.run = runOf(event) || node.run;
    node.inferred = event.seq === undefined;
    if ((event.inc ?? node.inc) !== node.inc) node.inc = event.inc ?? 0;
    if (whole(event.term) > node.term) {
      Object.assign(node, { term: whole(event.term), vote: "", leader: "" });
    }
    node.gone = false;
    if (type !== "node.stop") node.stopped = false;
    this.#change(String(event.node), node, event, type, details);
    infer(node, event.inferred);
    this.#forgetRemoved();
  }

  /**
   * Who joins reads old entries: they change nothing.
   * @param {Record<string, any>} d
   */
  #configure(d) {
    const names = (/** @type {string} */ field) =>
      Array.isArray(d[field]) ? d[field].map(String).slice(0, NODES_MAX) : [];
    const index = whole(d["index"]);
    this.voters = names("voters");
    if (index < this.members.index) return;
    this.members = { index, names: this.voters.concat(names("learners")) };
  }

  /** A server that is no member belongs to the past as soon as it tells no more. */
  #forgetRemoved() {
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
  #change(name, node, event, type, d) {
    switch (type) {
      case "node.start": return this.#start(node, d);
      case "node.stop":
        node.stopped = true;
        node.timerUs = 0;
        return;
      case "role.change": return this.#role(name, node, d);
      case "leader.seen":
        node.leader = words(d["leader"]);
        return;
      case "vote": return this.#vote(node, d);
      case "msg.send":
        if (node.role === "unknown" && d["kind"] === "AppendEntries") node.role = "leader";
        return this.#send(name, event, d);
      case "msg.recv":
        // Whoever takes entries follows: told by the deed, where no earlier event told it.
        if (d["kind"] === "AppendEntries" && d["verdict"] !== "stale-term") {
          if (node.role === "unknown") node.role = "follower";
          node.leader ||= words(d["from"]);
        }
        this.flight.delete(words(d["id"]));
        if (whole(d["el"]) > 0) Object.assign(node, { timerAt: event.at, timerUs: whole(d["el"]) });
        return;
      case "msg.drop":
        this.flight.delete(words(d["id"]));
        return;
      case "peer.conn": {
        const peer = this.nodes.get(words(d["peer"]));
        if (peer && /refused/i.test(words(d["error"]))) peer.gone = true;
        return;
      }
      case "config.change": return this.#configure(d);
      default: return this.#log(node, type, d);
    }
  }

  /**
   * @param {NodeModel} node
   * @param {string} type
   * @param {Record<string, any>} d
   */
  #log(node, type, d) {
    switch (type) {
      case "log.append": {
        const list = Array.isArray(d["entries"]) ? d["entries"] : [];
        const all = whole(d["entries_n"]) || list.length;
        node.last = whole(d["first"]) + all - 1;
        node.tip = all === list.length ? words(list[all - 1]?.h) : "";
        return;
      }
      case "log.truncate":
        node.last = Math.max(whole(d["from"]) - 1, 0);
        node.tip = words(d["new_tip"]);
        return;
      case "progress":
        node.peers.set(words(d["peer"]), { match: whole(d["match"]), next: whole(d["next"]) });
        return;
      case "commit":
        node.commit = Math.max(node.commit, whole(d["to"]));
        // With trace core no event told that it has the entries.
        if (node.commit > node.last) Object.assign(node, { last: node.commit, tip: words(d["h"]) });
        return;
      case "apply":
        node.applied = Math.max(node.applied, whole(d["last"]));
        return;
      case "node.stat":
        Object.assign(node, { commit: whole(d["commit"]), applied: whole(d["applied"]),
          last: whole(d["last"]), tip: words(d["tip"]) || node.tip });
        return;
      case "snap.install":
        Object.assign(node, { commit: Math.max(node.commit, whole(d["index"])),
          applied: whole(d["index"]), last: Math.max(node.last, whole(d["index"])) });
    }
  }

  /**
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #start(node, d) {
    const restored = d["restored"] ?? {};
    const { seenAt, inc, run } = node;
    Object.assign(node, new NodeModel(), { role: "follower", seenAt, inc, run,
      term: whole(restored["term"]), vote: words(restored["voted_for"]),
      last: whole(restored["last"]), tip: words(restored["tip"]),
      addresses: [words(d["raft"]), words(d["http"])].filter(Boolean) });
  }

  /**
   * @param {string} name
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #role(name, node, d) {
    node.role = words(d["to"]) || node.role;
    node.peers.clear();
    node.votes = Array.isArray(d["votes"]) ? d["votes"].map(String).slice(0, NODES_MAX) : [];
    if (node.role.endsWith("candidate") && !node.votes.includes(name)) node.votes.push(name);
    if (node.role === "leader") Object.assign(node, { leader: name, timerUs: 0 });
    if (words(d["tip"]) !== "") Object.assign(node, { tip: d["tip"], last: whole(d["last"]) });
  }

  /**
   * @param {NodeModel} node
   * @param {Record<string, any>} d
   */
  #vote(node, d) {
    if (d["granted"] !== true) return;
    const chosen = words(d["for"]);
    if (d["pre"] !== true) node.vote = chosen;
    const candidate = this.nodes.get(chosen);
    const name = [...this.nodes].find(([, one]) => one === node)?.[0] ?? "";
    if (candidate?.role.endsWith("candidate") && !candidate.votes.includes(name)) {
      candidate.votes = [...candidate.votes, name];
    }
  }

  /**
   * @param {string} from
   * @param {ClusterEvent} event
   * @param {Record<string, any>} d
   */
  #send(from, event, d) {
    const id = words(d["id"]);
    if (id === "") return;
    this.flight.set(id, { id, from, to: words(d["to"]), kind: words(d["kind"]),
      hb: d["hb"] === true, at: event.at, n: event.n });
    if (this.flight.size > FLIGHT_MAX) this.flight.delete(this.flight.keys().next().value ?? "");
  }

  /**
   * @param {ClusterEvent} event
   * @param {Record<string, any>} d
   */
  #fault(event, d) {
    const id = words(d["id"]);
    const node = this.#nameOf(placeOf(event));
    // The node tells of it, and who made it, who may know an address only: it is one fault.
    const [known, same] = [...this.faults].find(([, one]) => one.id === id &&
      (one.node === node || !this.nodes.has(one.node) || !this.nodes.has(node))) ?? [];
    if (event.type === "fault.begin" && same && !this.nodes.has(String(event.node))) return;
    if (known !== undefined) this.faults.delete(known);
    if (event.type !== "fault.begin" || this.faults.size >= FAULTS_MAX) return;
    this.faults.set(`${node} ${id}`, { id, kind: words(d["kind"]), node,
      peer: this.#nameOf(words(d["params"]?.["peer"]) || "*"),
      text: this.#withNames(faultWords(event)) });
  }

  /** @param {string} place a name or an address */
  #nameOf(place) {
    return [...this.nodes].find(([, one]) => one.addresses.includes(place))?.[0] ?? place;
  }

  /** @param {string} text */
  #withNames(text) {
    return text.split(" ").map((word) => this.#nameOf(word)).join(" ");
  }

  /**
   * Pairs of nodes between which a fault is in force.
   * @returns {[string, string, ModelFault][]}
   */
  cutLinks() {
    /** @type {[string, string, ModelFault][]} */
    const links = [];
    for (const fault of this.faults.values()) {
      if (!this.nodes.has(fault.node)) continue;
      for (const name of this.nodes.keys()) {
        const meant = [name, "*"].includes(fault.peer);
        if (name !== fault.node && meant) links.push([fault.node, name, fault]);
      }
    }
    return links;
  }
}

/**
 * Takes over what vizor read out of a log line: numbers, words and flags that a node has, too.
 * @param {any} node
 * @param {Record<string, unknown>} [told]
 */
function infer(node, told = {}) {
  for (const [name, value] of Object.entries(told)) {
    if (typeof value === typeof node[name] && typeof value !== "object") node[name] = value;
  }
}
