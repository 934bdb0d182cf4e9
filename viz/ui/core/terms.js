// Infers the terms of log entries for which there is no log.append event. With -trace core, nodes
// report commits but not appends.
//
// Two rules apply. Terms never decrease along a log, so all entries between two entries of one term
// have that term. And a leader's first entry directly follows the log it had when it was elected.

import { asNumber, asString } from "./schema.js";

/** The number of runs to keep. Bootstrapping a new cluster starts a new run. */
const RUNS_MAX = 4;
/** The number of terms to keep per run. The lowest term is evicted first. */
const TERMS_MAX = 1024;
const HASHES_MAX = 4096;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/**
 * The range of indexes that are known to be committed with one term.
 * @typedef {{first: number, last: number}} Span
 */
/**
 * The index and term of a new leader's last log entry when it was elected.
 * @typedef {{last: number, lastTerm: number}} Election
 */

/** The known terms of one cluster's log. */
class RunTerms {
  constructor() {
    /** @type {Map<number, Span>} By term. */
    this.spans = new Map();
    /** @type {Map<number, Election>} By term. */
    this.elections = new Map();
    /** The indexes of committed entries, by their log hash. */
    this.indexByHash = /** @type {Map<string, number>} */ (new Map());
  }

  /**
   * Records that the entry at `index` was committed with `term`.
   * @param {number} term
   * @param {number} index
   */
  addCommitted(term, index) {
    if (term === 0 || index === 0) return;
    const span = this.spans.get(term);
    if (span) {
      span.first = Math.min(span.first, index);
      span.last = Math.max(span.last, index);
      return;
    }
    this.spans.set(term, { first: index, last: index });
    if (this.spans.size > TERMS_MAX) this.spans.delete(Math.min(...this.spans.keys()));
    this.#inferFromElection(term);
  }

  /**
   * Once an entry of a leader's term is committed, so is the log it had when it was elected.
   * @param {number} term
   */
  #inferFromElection(term) {
    const election = this.elections.get(term);
    if (!election || election.lastTerm >= term || !this.spans.has(term)) return;
    this.addCommitted(term, election.last + 1);
    this.addCommitted(election.lastTerm, election.last);
  }

  /**
   * @param {number} term
   * @param {Election} election
   */
  addElection(term, election) {
    this.elections.set(term, election);
    if (this.elections.size > TERMS_MAX) this.elections.delete(Math.min(...this.elections.keys()));
    this.#inferFromElection(term);
  }
}

export class TermIndex {
  constructor() {
    /** @type {Map<string, RunTerms>} */
    this.runs = new Map();
    /** The time of the last known commit in µs, or 0. */
    this.committedAt = 0;
  }

  /** @param {string} name */
  #getOrAddRun(name) {
    let run = this.runs.get(name);
    if (run) return run;
    run = new RunTerms();
    this.runs.set(name, run);
    if (this.runs.size > RUNS_MAX) this.runs.delete(this.runs.keys().next().value ?? "");
    return run;
  }

  /** @param {ClusterEvent} event Events may be applied in any order. */
  apply(event) {
    const d = event.d ?? {};
    switch (event.type) {
      case "commit": {
        this.committedAt = Math.max(this.committedAt, asNumber(event.at));
        const run = this.#getOrAddRun(runOf(event));
        if (asString(d["h"]) !== "") run.indexByHash.set(asString(d["h"]), asNumber(d["to"]));
        if (run.indexByHash.size > HASHES_MAX) {
          run.indexByHash.delete(run.indexByHash.keys().next().value ?? "");
        }
        return run.addCommitted(asNumber(d["t"]), asNumber(d["to"]));
      }
      case "snap.begin":
      case "snap.end":
      case "snap.install":
        return this.#getOrAddRun(runOf(event)).addCommitted(
          asNumber(d["term"]),
          asNumber(d["index"]),
        );
      case "role.change":
        if (d["to"] !== "leader") return;
        this.#getOrAddRun(runOf(event)).addElection(asNumber(event.term), {
          last: asNumber(d["last"]),
          lastTerm: asNumber(d["last_term"]),
        });
    }
  }

  /**
   * Returns the terms of a node's entries from `first` to `last` inclusive, with 0 where unknown.
   * @param {import("./model.js").NodeModel} node
   * @param {number} first
   * @param {number} last
   */
  forNode(node, first, last) {
    const run = this.runs.get(node.run);
    const found = new Array(Math.max(last - first + 1, 0)).fill(0);
    if (!run) return found;
    /** @type {(term: number, from: number, to: number) => void} */
    const fill = (term, from, to) =>
      void found.fill(term, Math.max(from - first, 0), Math.max(to - first + 1, 0));
    // A restarted node does not know its commit index yet, but its log hash may identify it.
    const committed = Math.max(node.commit, run.indexByHash.get(node.tip) ?? 0);
    for (const [term, span] of run.spans) fill(term, span.first, Math.min(span.last, committed));
    // No entry has a higher term than its node, so all entries after one of that term share it.
    const span = run.spans.get(node.term);
    const election = node.role === "leader" ? run.elections.get(node.term) : undefined;
    if (election) fill(node.term, election.last + 1, node.last);
    else if (span && span.first <= committed) fill(node.term, span.first, node.last);
    return found;
  }
}

/**
 * Returns the ID of the run that the event belongs to, or "".
 * @param {ClusterEvent} event
 */
export function runOf({ run }) {
  return typeof run === "string" ? run : "";
}
