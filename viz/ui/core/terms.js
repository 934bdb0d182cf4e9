// Which term each entry of the common log has, also where no event brought the entries: with trace
// core nodes tell what they commit, and not what they append. Along a log terms never fall, so all
// between two entries of one term is of it; and a leader's term begins right after the log that it
// had when it won.

import { whole, words } from "./schema.js";

/** Clusters that were founded anew; of more, the oldest is forgotten. */
const RUNS_MAX = 4;
/** Of more, the lowest is forgotten. */
const TERMS_MAX = 1024;
const ENDS_MAX = 4096;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {{first: number, last: number}} Span committed entries that are known to have a term */
/** @typedef {{last: number, before: number}} Win a new leader's last entry, and the term of that */

/** The log of one cluster, from its founding on. */
class Run {
  constructor() {
    /** @type {Map<number, Span>} by term */
    this.spans = new Map();
    /** @type {Map<number, Win>} by term */
    this.wins = new Map();
    /** Indexes of committed entries by their hash, which names the whole log up to there. */
    this.ends = /** @type {Map<string, number>} */ (new Map());
  }

  /**
   * The entry is committed, so it has this term for ever.
   * @param {number} term
   * @param {number} index
   */
  learn(term, index) {
    if (term === 0 || index === 0) return;
    const span = this.spans.get(term);
    if (span) {
      span.first = Math.min(span.first, index);
      span.last = Math.max(span.last, index);
      return;
    }
    this.spans.set(term, { first: index, last: index });
    if (this.spans.size > TERMS_MAX) this.spans.delete(Math.min(...this.spans.keys()));
    this.#begin(term);
  }

  /**
   * Of a leader whose own entry was committed, the whole log was.
   * @param {number} term
   */
  #begin(term) {
    const win = this.wins.get(term);
    if (!win || win.before >= term || !this.spans.has(term)) return;
    this.learn(term, win.last + 1);
    this.learn(win.before, win.last);
  }

  /**
   * @param {number} term
   * @param {Win} win
   */
  won(term, win) {
    this.wins.set(term, win);
    if (this.wins.size > TERMS_MAX) this.wins.delete(Math.min(...this.wins.keys()));
    this.#begin(term);
  }
}

export class Terms {
  constructor() {
    /** @type {Map<string, Run>} */
    this.runs = new Map();
  }

  /** @param {string} name */
  #run(name) {
    let run = this.runs.get(name);
    if (run) return run;
    run = new Run();
    this.runs.set(name, run);
    if (this.runs.size > RUNS_MAX) this.runs.delete(this.runs.keys().next().value ?? "");
    return run;
  }

  /** @param {ClusterEvent} event of any time: what it tells holds at all times */
  take(event) {
    const d = event.d ?? {};
    switch (event.type) {
      case "commit": {
        const run = this.#run(runOf(event));
        if (words(d["h"]) !== "") run.ends.set(words(d["h"]), whole(d["to"]));
        if (run.ends.size > ENDS_MAX) run.ends.delete(run.ends.keys().next().value ?? "");
        return run.learn(whole(d["t"]), whole(d["to"]));
      }
      case "snap.begin": case "snap.end": case "snap.install":
        return this.#run(runOf(event)).learn(whole(d["term"]), whole(d["index"]));
      case "role.change":
        if (d["to"] !== "leader") return;
        this.#run(runOf(event)).won(whole(event.term),
          { last: whole(d["last"]), before: whole(d["last_term"]) });
    }
  }

  /**
   * The terms of a node's entries from one index to another, 0 where it is not known.
   * @param {import("./model.js").NodeModel} node
   * @param {number} first
   * @param {number} last
   */
  of(node, first, last) {
    const run = this.runs.get(node.run);
    const found = new Array(Math.max(last - first + 1, 0)).fill(0);
    if (!run) return found;
    /** @type {(term: number, from: number, to: number) => void} */
    const fill = (term, from, to) =>
      void found.fill(term, Math.max(from - first, 0), Math.max(to - first + 1, 0));
    // A node that has just started does not know how much of its log is committed.
    const common = Math.max(node.commit, run.ends.get(node.tip) ?? 0);
    for (const [term, span] of run.spans) fill(term, span.first, Math.min(span.last, common));
    // No entry is of a later term than its node: after one of that term all are.
    const span = run.spans.get(node.term);
    const win = node.role === "leader" ? run.wins.get(node.term) : undefined;
    if (win) fill(node.term, win.last + 1, node.last);
    else if (span && span.first <= common) fill(node.term, span.first, node.last);
    return found;
  }
}

/** @param {ClusterEvent} event */
export function runOf({ run }) {
  return typeof run === "string" ? run : "";
}
