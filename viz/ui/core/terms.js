// Which term each entry of the common log has, also where no event brought the entries: with trace
// core nodes tell what they commit, and not what they append. Along a log terms never fall, so all
// between two entries of one term is of it; and a leader's term begins right after the log that it
// had when it won.

import { asNumber, asString } from "./schema.js";

/** Clusters that were founded anew; of more, the oldest is forgotten. */
const RUNS_MAX = 4;
/** Of more, the lowest is forgotten. */
const TERMS_MAX = 1024;
const HASHES_MAX = 4096;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {{first: number, last: number}} Span committed entries that are known to have a term */
/**
 * The index and term of a new leader's last log entry when it was elected.
 * @typedef {{last: number, lastTerm: number}} Election
 */

/** The log of one cluster, from its founding on. */
class RunTerms {
  constructor() {
    /** @type {Map<number, Span>} by term */
    this.spans = new Map();
    /** @type {Map<number, Election>} by term */
    this.elections = new Map();
    /** Indexes of committed entries by their hash, which names the whole log up to there. */
    this.indexByHash = /** @type {Map<string, number>} */ (new Map());
  }

  /**
   * The entry is committed, so it has this term for ever.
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
   * Of a leader whose own entry was committed, the whole log was.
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

  /** @param {ClusterEvent} event of any time: what it tells holds at all times */
  apply(event) {
    const d = event.d ?? {};
    switch (event.type) {
      case "commit": {
        const run = this.#getOrAddRun(runOf(event));
        if (asString(d["h"]) !== "") run.indexByHash.set(asString(d["h"]), asNumber(d["to"]));
        if (run.indexByHash.size > HASHES_MAX) {
          run.indexByHash.delete(run.indexByHash.keys().next().value ?? "");
        }
        return run.addCommitted(asNumber(d["t"]), asNumber(d["to"]));
      }
      case "snap.begin": case "snap.end": case "snap.install":
        return this.#getOrAddRun(runOf(event))
          .addCommitted(asNumber(d["term"]), asNumber(d["index"]));
      case "role.change":
        if (d["to"] !== "leader") return;
        this.#getOrAddRun(runOf(event)).addElection(asNumber(event.term),
          { last: asNumber(d["last"]), lastTerm: asNumber(d["last_term"]) });
    }
  }

  /**
   * The terms of a node's entries from one index to another, 0 where it is not known.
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
    // A node that has just started does not know how much of its log is committed.
    const committed = Math.max(node.commit, run.indexByHash.get(node.tip) ?? 0);
    for (const [term, span] of run.spans) fill(term, span.first, Math.min(span.last, committed));
    // No entry is of a later term than its node: after one of that term all are.
    const span = run.spans.get(node.term);
    const election = node.role === "leader" ? run.elections.get(node.term) : undefined;
    if (election) fill(node.term, election.last + 1, node.last);
    else if (span && span.first <= committed) fill(node.term, span.first, node.last);
    return found;
  }
}

/** @param {ClusterEvent} event */
export function runOf({ run }) {
  return typeof run === "string" ? run : "";
}
