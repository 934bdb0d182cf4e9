// What the cluster confirmed last, as far as the events say that pass by: the terms of a few
// entries, when, and which key was written. Of a quiet cluster vizor is asked. The expert's views
// know more.

/** As many entries as the picture has. */
export const COLUMNS = 8;
const KNOWN_MAX = 64;
/** One answer is as far as vizor looks at once. */
const ANSWERS_MAX = 4;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./types.js").ClusterState} ClusterState */

export class Tail {
  constructor() {
    /** The term of an entry, by its index. @type {Map<number, number>} */
    this.known = new Map();
    /** When an entry was confirmed last, µs; 0: not known. */
    this.at = 0;
    /** The key that was written last, and when. */
    this.write = { key: "", at: 0 };
    /** Before which event nothing was looked at; 0: nothing is to be looked for. */
    this.before = 0;
  }

  /** @param {ClusterEvent[]} events */
  take(events) {
    for (const { type, d, at } of events) {
      if (type === "log.append") this.#write(d?.["entries"], at);
      const [index, term] = [Number(d?.["to"]), Number(d?.["t"])];
      if (type !== "commit" || !(index > 0) || !(term > 0)) continue;
      this.known.set(index, term);
      this.at = Math.max(this.at, at);
      if (this.known.size > KNOWN_MAX) this.known.delete(Math.min(...this.known.keys()));
    }
  }

  /**
   * @param {any} entries
   * @param {number} at µs
   */
  #write(entries, at) {
    const last = Array.isArray(entries) ? entries.filter(({ op }) => op === "put").at(-1) : null;
    if (last && at >= this.write.at) this.write = { key: String(last.key), at };
  }

  /**
   * Looks for what the stream of a quiet cluster does not bring any more; once.
   * @param {(path: string) => Promise<any>} ask
   */
  async lookBack(ask) {
    const { before } = this;
    this.before = 0;
    const found = before > 0 && this.known.size === 0 ? await Promise.all([
      newest(ask, "commit", '"type"', COLUMNS, before),
      newest(ask, "log.append", '"op":"put"', 1, before)]) : [];
    const events = await Promise.all(found.flat().map((n) => ask(`events?from=${n}&n=1`)));
    this.take(events.flat().sort((a, b) => a.n - b.n));
  }

  /**
   * Along a log terms never fall: what lies between two entries of one term is of it.
   * @param {number} index
   */
  #termAt(index) {
    const indexes = [...this.known.keys()];
    const before = this.known.get(Math.max(...indexes.filter((one) => one <= index)));
    const after = this.known.get(Math.min(...indexes.filter((one) => one >= index)));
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
    const terms = Array.from({ length: last - first + 1 }, (_, at) => this.#termAt(first + at));
    if (last === 0 || terms.includes(0)) return [];
    return nodes.map((node) => terms.map((term, at) => (first + at <= node.last ? term : 0)));
  }
}

/**
 * The numbers of the newest events of a type that hold a text.
 * @param {(path: string) => Promise<any>} ask
 * @param {string} type
 * @param {string} text
 * @param {number} count
 * @param {number} before
 * @returns {Promise<number[]>}
 */
async function newest(ask, type, text, count, before) {
  let at = before;
  for (let answers = 0; answers < ANSWERS_MAX; answers += 1) {
    const found = await ask(
      `search?n=${count}&before=${at}&type=${type}&q=${encodeURIComponent(text)}`);
    if (found.numbers.length > 0) return found.numbers;
    if (found.next === at || found.next === found.first) break;
    at = found.next;
  }
  return [];
}
