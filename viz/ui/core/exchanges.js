// Groups the events of a full trace into exchanges: the few messages that make up one write, one
// election or one catch-up. The message diagram shows an exchange until the next one begins.
//
// Heartbeats, retransmissions and internal log entries begin no exchange. A node without a quorum
// repeats its pre-vote forever, so a pre-vote that is not won counts only as the first reaction to
// a fault, and so do the messages that a partition drops. An exchange holds its own events, and
// therefore outlives them in the journal.
//
// The formation of a cluster is no exchange. Until there is one, a round of heartbeats stands in.

import { asNumber, asString, isReply } from "./schema.js";
import { CLIENT_OPS } from "./tree.js";

const EXCHANGES_MAX = 5000;
/** The limit for each list of messages or events. */
const ITEMS_MAX = 40;
const IN_FLIGHT_MAX = 8192;
const NODES_MAX = 64;
/** The number of recent exchanges that can still grow, because writes overlap. */
const OPEN_MAX = 8;
/** A catch-up this soon after another one is part of it. */
const JOIN_US = 1_000_000;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/**
 * `end` is the receipt or the loss of the message, once that has been reported.
 * @typedef {{send: ClusterEvent, end?: ClusterEvent, reply?: Message}} Message
 */

export class Exchange {
  /**
   * @param {"write"|"pre-vote"|"election"|"catch-up"|"loss"|"heartbeat"} kind
   * @param {ClusterEvent} origin The event that begins the exchange.
   */
  constructor(kind, origin) {
    this.kind = kind;
    this.origin = origin;
    this.term = asNumber(origin.term);
    /** The index and log hash of the entry that is replicated: the write, or a leader's no-op. */
    this.entry = { i: 0, h: "" };
    /** @type {Map<string, Message>} */
    this.messages = new Map();
    /** The events other than messages. @type {ClusterEvent[]} */
    this.marks = [];
    /** For a loss, the ordinal of the latest drop. */
    this.droppedN = -1;
    /** The cluster before the first event. @type {import("./model.js").ClusterModel|null} */
    this.before = null;
  }

  /**
   * Adds a message with its future reply, unless it is a retransmission.
   * @param {Message|undefined} message
   */
  addMessage(message) {
    if (!message || this.messages.size >= ITEMS_MAX) return;
    const { node, d = {} } = message.send;
    const key = [node, d["to"], d["kind"], d["prev_index"], d["n"]].join(" ");
    if (!this.messages.has(key)) this.messages.set(key, message);
  }

  /** @param {ClusterEvent|undefined} event */
  addMark(event) {
    if (event && this.marks.length < ITEMS_MAX) this.marks.push(event);
  }

  /** Returns all events in order. */
  events() {
    const all = [...this.messages.values()].flatMap(({ send, end, reply }) =>
      this.kind !== "heartbeat" && isHeartbeat(send) && reply?.send.d?.["ok"]
        ? [send, end]
        : [send, end, reply?.send, reply?.end],
    );
    return [...new Set([...all, ...this.marks])]
      .filter((event) => event !== undefined)
      .sort((a, b) => a.n - b.n);
  }
}

/**
 * @typedef {object} Recent What a node did last, which may turn out to belong to an exchange.
 * @property {Message[]} unanswered The requests that it has received and not yet answered.
 * @property {Message} [received] The latest request.
 * @property {Message} [arrived] The latest message, which may be a reply.
 * @property {Message} [rejected] The latest AppendEntries that did not match its log.
 * @property {ClusterEvent} [truncation]
 * @property {Exchange} [preVote] Its latest round of pre-votes.
 */

export class Exchanges {
  /** Oldest first. @type {Exchange[]} */
  #list = [];
  /** @type {Map<string, Message>} */
  #inFlight = new Map();
  /** @type {Map<string, Recent>} */
  #nodes = new Map();
  /** What last happened since the latest exchange began. @type {"nothing"|"fault"|"repair"} */
  #since = "nothing";
  /** The ordinal of the first fault since then. */
  #faultN = -1;
  /** True from the election of a single voter until the first write or fault. */
  #isForming = false;
  /** The latest rounds of heartbeats, of which the first is complete. @type {Exchange[]} */
  #rounds = [];

  /**
   * Returns the last exchange that began before ordinal `end`, if any.
   * @param {number} end
   */
  before(end) {
    return (
      this.#list.findLast(({ origin }) => origin.n < end) ??
      this.#rounds.slice(0, -1).find(({ origin }) => origin.n < end)
    );
  }

  /** @param {ClusterEvent} event Must be called once for each event, in order. */
  apply(event) {
    if (this.#nodes.size > NODES_MAX) this.#nodes.clear();
    const recent = this.#nodes.get(event.node) ?? { unanswered: [] };
    this.#nodes.set(event.node, recent);
    switch (event.type) {
      case "msg.send":
        return this.#onSend(event, recent);
      case "msg.recv":
      case "msg.drop":
        return this.#onArrival(event, recent);
      case "role.change":
        return this.#onRoleChange(event, recent);
      case "log.append":
        return this.#onAppend(event, recent);
      case "snap.install":
        return this.#onCatchUp(event, recent);
      case "commit":
        return this.#onCommit(event, recent);
      case "log.truncate":
        recent.truncation = event;
        return;
      case "fault.begin":
      case "node.stop":
        if (this.#since !== "fault") this.#faultN = event.n;
        this.#since = "fault";
        this.#isForming = false;
        return;
      case "fault.end":
        this.#since = "repair";
        return;
      case "node.start":
        this.#since = "repair";
        this.#nodes.delete(event.node);
    }
  }

  /** @param {Exchange} exchange */
  #begin(exchange) {
    this.#since = "nothing";
    if (exchange.kind === "write") this.#isForming = false;
    if (this.#isForming) return exchange;
    if (this.#list.length >= EXCHANGES_MAX) this.#list.splice(0, EXCHANGES_MAX / 2);
    this.#list.push(exchange);
    return exchange;
  }

  /**
   * Returns the recent exchanges of the event's term whose entry has an index in (after, last].
   * @param {ClusterEvent} event
   * @param {number} after
   * @param {number} last
   */
  #replicating(event, after, last) {
    return this.#list
      .slice(-OPEN_MAX)
      .filter(({ term, entry }) => term === event.term && entry.i > after && entry.i <= last);
  }

  /** @param {ClusterEvent} event */
  #electionOf(event) {
    return this.#list
      .slice(-OPEN_MAX)
      .findLast(({ kind, term }) => kind === "election" && term === event.term);
  }

  /**
   * @param {ClusterEvent} send
   * @param {Recent} recent
   */
  #onSend(send, recent) {
    const { d = {} } = send;
    const message = { send };
    this.#inFlight.set(asString(d["id"]), message);
    if (this.#inFlight.size > IN_FLIGHT_MAX) {
      this.#inFlight.delete(this.#inFlight.keys().next().value ?? "");
    }
    for (const request of recent.unanswered) {
      if (answers(send, request.send)) request.reply = message;
    }
    recent.unanswered = recent.unanswered.filter(({ reply }) => !reply);
    if (d["kind"] === "PreVote") this.#onPreVote(message, recent);
    if (d["kind"] === "RequestVote") this.#electionOf(send)?.addMessage(message);
    if (d["kind"] !== "AppendEntries") return;
    if (this.#list.length === 0 && isHeartbeat(send)) this.#onHeartbeat(message);
    // Entries that are already committed belong to a catch-up.
    const after = Math.max(d["prev_index"], d["commit"]);
    for (const exchange of this.#replicating(send, after, d["prev_index"] + d["n"])) {
      exchange.addMessage(message);
    }
  }

  /**
   * @param {Message} message
   * @param {Recent} recent
   */
  #onPreVote(message, recent) {
    // A pre-candidate begins further rounds without a role change.
    if (!recent.preVote || recent.preVote.origin.cause !== message.send.cause) {
      recent.preVote = new Exchange("pre-vote", message.send);
    }
    recent.preVote.addMessage(message);
  }

  /**
   * @param {ClusterEvent} event
   * @param {Recent} recent
   */
  #onArrival(event, recent) {
    const { d = {} } = event;
    const message = this.#inFlight.get(d["id"]);
    if (!message) return;
    this.#inFlight.delete(d["id"]);
    message.end = event;
    if (event.type === "msg.drop") return this.#onDrop(message);
    recent.arrived = message;
    if (isReply(asString(d["kind"]))) return;
    recent.received = message;
    recent.unanswered = [...recent.unanswered.slice(-ITEMS_MAX), message];
    if (d["verdict"] === "mismatch") recent.rejected ??= message;
  }

  /** @param {Message} message */
  #onHeartbeat(message) {
    const { send } = message;
    const isRepeated = [...(this.#rounds.at(-1)?.messages.values() ?? [])].some(
      (earlier) => earlier.send.d?.["to"] === send.d?.["to"],
    );
    if (this.#rounds.length === 0 || isRepeated) {
      this.#rounds = [...this.#rounds.slice(-1), new Exchange("heartbeat", send)];
    }
    this.#rounds.at(-1)?.addMessage(message);
  }

  /** @param {Message} message */
  #onDrop(message) {
    if (this.#since !== "fault" || message.end?.d?.["why"] !== "partition") return;
    let exchange = this.#list.at(-1);
    if (exchange?.kind !== "loss" || exchange.droppedN < this.#faultN) {
      exchange = this.#begin(new Exchange("loss", message.send));
      this.#since = "fault";
    }
    exchange.droppedN = message.end.n;
    exchange.addMessage(message);
  }

  /**
   * @param {ClusterEvent} event
   * @param {Recent} recent
   */
  #onRoleChange(event, recent) {
    const { d = {} } = event;
    if (d["to"] === "leader" && d["votes"]?.length === 1 && this.#list.length <= 1) {
      this.#list = [];
      this.#isForming = true;
    } else if (d["to"] === "pre-candidate") {
      recent.preVote = new Exchange("pre-vote", event);
      recent.preVote.addMark(event);
      if (this.#since === "fault") this.#begin(recent.preVote);
    } else if (d["to"] === "candidate" || d["to"] === "leader") {
      this.#isForming = false;
      const preVote = d["why"] === "pre-vote-won" ? recent.preVote : undefined;
      const election =
        this.#electionOf(event) ?? this.#begin(new Exchange("election", preVote?.origin ?? event));
      election.term = asNumber(event.term);
      preVote?.messages.forEach((message) => election.addMessage(message));
      election.addMark(preVote?.marks[0]);
      election.addMark(event);
    } else if (d["from"] === "leader") {
      // The old leader may notice its loss only after the others have replaced it.
      const latest = this.#list.at(-1);
      if (latest && latest.term > asNumber(event.term)) latest.addMark(event);
    }
  }

  /**
   * @param {ClusterEvent} event
   * @param {Recent} recent
   */
  #onAppend(event, recent) {
    const { d = {} } = event;
    if (d["src"] === "leader") {
      if (recent.received?.send.d?.["commit"] >= d["first"]) this.#onCatchUp(event, recent);
      recent.rejected = undefined;
      recent.truncation = undefined;
      return;
    }
    const entries = Array.isArray(d["entries"]) ? d["entries"] : [];
    const entry = entries.findLast((item) => CLIENT_OPS.includes(item?.op));
    const election = this.#electionOf(event);
    if (election?.entry.i === 0 && entries[0]) election.entry = entries[0];
    if (!entry) return;
    const write = this.#begin(new Exchange("write", event));
    write.entry = entry;
    write.addMark(event);
  }

  /**
   * @param {ClusterEvent} event A follower stores entries that were committed without it.
   * @param {Recent} recent
   */
  #onCatchUp(event, recent) {
    let exchange = this.#list.at(-1);
    const continues = exchange?.kind === "catch-up" && event.at - exchange.origin.at < JOIN_US;
    if (
      !exchange ||
      ["pre-vote", "loss"].includes(exchange.kind) ||
      (this.#since === "repair" && !continues)
    ) {
      exchange = this.#begin(new Exchange("catch-up", recent.received?.end ?? event));
    }
    // Without a repair, the follower is merely slow, and this completes the write or the election.
    if (exchange.kind !== "catch-up" && event.d?.["first"] > exchange.entry.i) return;
    exchange.addMessage(recent.rejected);
    exchange.addMessage(recent.received);
    exchange.addMark(recent.truncation);
    exchange.addMark(event);
  }

  /**
   * @param {ClusterEvent} event
   * @param {Recent} recent
   */
  #onCommit(event, recent) {
    const { d = {} } = event;
    for (const exchange of this.#replicating(event, d["from"], d["to"])) {
      if (d["by"] === "quorum") exchange.addMark(event);
      else if (exchange.kind === "write" && d["from"] > 0) {
        // A follower that forwarded the write learns of its commit from the ForwardReply.
        exchange.addMessage(recent.arrived);
        exchange.addMark(event);
      }
    }
  }
}

/** @param {ClusterEvent} send */
function isHeartbeat({ d = {} }) {
  return d["kind"] === "AppendEntries" && d["n"] === 0;
}

/**
 * Returns true if the first message answers the second. A reply does not name its request, and one
 * AppendEntriesReply can acknowledge several.
 * @param {ClusterEvent} reply
 * @param {ClusterEvent} request
 */
function answers({ d: reply = {} }, { node, d: request = {} }) {
  if (reply["to"] !== node || reply["kind"] !== `${request["kind"]}Reply`) return false;
  return (
    request["kind"] !== "AppendEntries" ||
    !reply["ok"] ||
    reply["match"] >= request["prev_index"] + request["n"]
  );
}
