// What the cluster confirmed last, as far as the events say that pass by: the terms of a few
// entries, when, and which key was written. Of a quiet cluster vizor is asked. The expert's views
// know more.

/** As many entries as the picture has. */
export const COLUMNS = 8;
const TERMS_MAX = 64;
/** One answer is as far as vizor looks at once. */
const REQUESTS_MAX = 4;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./types.js").ClusterState} ClusterState */

export class LogTail {
  constructor() {
    /** The term of an entry, by its index. @type {Map<number, number>} */
    this.terms = new Map();
    /** When an entry was confirmed last, µs; 0: not known. */
    this.at = 0;
    /** The key that was written last, and when. */
    this.lastWrite = { key: "", at: 0 };
    /** Before which event nothing was looked at; 0: nothing is to be looked for. */
    this.before = 0;
  }

  /** @param {ClusterEvent[]} events */
  addEvents(events) {
    for (const { type, d, at } of events) {
      if (type === "log.append") this.#recordWrite(d?.["entries"], at);
      const [index, term] = [Number(d?.["to"]), Number(d?.["t"])];
      if (type !== "commit" || !(index > 0) || !(term > 0)) continue;
      this.terms.set(index, term);
      this.at = Math.max(this.at, at);
      if (this.terms.size > TERMS_MAX) this.terms.delete(Math.min(...this.terms.keys()));
    }
  }

  /**
   * @param {any} entries
   * @param {number} at µs
   */
  #recordWrite(entries, at) {
    const last = Array.isArray(entries) ? entries.filter(({ op }) => op === "put").at(-1) : null;
    if (last && at >= this.lastWrite.at) this.lastWrite = { key: String(last.key), at };
  }

  /**
   * Looks for what the stream of a quiet cluster does not bring any more; once.
   * @param {(path: string) => Promise<any>} request
   */
  async backfill(request) {
    const { before } = this;
    this.before = 0;
    const found = before > 0 && this.terms.size === 0 ? await Promise.all([
      findNewest(request, "commit", '"type"', COLUMNS, before),
      findNewest(request, "log.append", '"op":"put"', 1, before)]) : [];
    const events = await Promise.all(found.flat().map((n) => request(`events?from=${n}&n=1`)));
    this.addEvents(events.flat().sort((a, b) => a.n - b.n));
  }

  /**
   * Along a log terms never fall: what lies between two entries of one term is of it.
   * @param {number} index
   */
  #termAt(index) {
    const indexes = [...this.terms.keys()];
    const before = this.terms.get(Math.max(...indexes.filter((known) => known <= index)));
    const after = this.terms.get(Math.min(...indexes.filter((known) => known >= index)));
    return before === after ? before ?? 0 : 0;
  }

  /**
   * For each node the terms of its last entries, 0 where it has none.
   * @param {ClusterState|null} state
   * @returns {number[][]} nothing, where a term is not known
   */
  rows(state) {
    const nodes = Object.values(state?.nodes ?? {});
    const last = Math.max(0, ...nodes.map((node) => node.commit));
    const first = Math.max(last - COLUMNS + 1, 1);
    const terms = Array.from({ length: last - first + 1 }, (_, i) => this.#termAt(first + i));
    if (last === 0 || terms.includes(0)) return [];
    return nodes.map((node) => terms.map((term, i) => (first + i <= node.last ? term : 0)));
  }
}

/**
 * The numbers of the newest events of a type that hold a text.
 * @param {(path: string) => Promise<any>} request
 * @param {string} type
 * @param {string} text
 * @param {number} count
 * @param {number} before
 * @returns {Promise<number[]>}
 */
async function findNewest(request, type, text, count, before) {
  let at = before;
  for (let requests = 0; requests < REQUESTS_MAX; requests += 1) {
    const found = await request(
      `search?n=${count}&before=${at}&type=${type}&q=${encodeURIComponent(text)}`);
    if (found.numbers.length > 0) return found.numbers;
    if (found.next === at || found.next === found.first) break;
    at = found.next;
  }
  return [];
}
