// A compact, column-oriented index of up to a million events. Each event takes about 45 bytes plus
// its searchable text, in chunks addressed by ordinal. Complete events are in source.js.

import {
  FOLD, GAP, indexOf, INFERRED, keysOf, kindOf, LATE, LEVELS, notableFlags, PRESENT, REPEATED,
  ROUTINE,
} from "./schema.js";
import { clamp } from "./time.js";

export const CHUNK_ROWS = 8192;
/** Beyond this many chunks (a million events), trim() drops the oldest. */
export const CHUNKS_MAX = 123;
const NAMES_MAX = 4096;
const TEXT_MAX = 400;
const KEYS_BYTES_MAX = 2048;
/** Terminates the description and each key in the searchable text of a row. */
export const SEPARATOR = "\u001f";

/** Maps repeated strings to small integer IDs. Once it is full, new strings share the last ID. */
export class StringTable {
  constructor() {
    /** @type {Map<string, number>} */
    this.ids = new Map();
    /** @type {string[]} */
    this.list = [];
  }

  /** @param {string} name */
  intern(name) {
    const existing = this.ids.get(name);
    if (existing !== undefined) return existing;
    if (this.list.length === NAMES_MAX) return NAMES_MAX - 1;
    this.ids.set(name, this.list.length);
    this.list.push(name.slice(0, 256));
    return this.list.length - 1;
  }

  /** @param {number} id */
  at(id) {
    return this.list[id] ?? "";
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The columns of CHUNK_ROWS consecutive ordinals. Strings are stored as StringTable IDs. */
class Chunk {
  constructor() {
    this.flags = new Uint16Array(CHUNK_ROWS);
    this.level = new Uint8Array(CHUNK_ROWS);
    this.node = new Uint16Array(CHUNK_ROWS);
    this.type = new Uint16Array(CHUNK_ROWS);
    this.module = new Uint16Array(CHUNK_ROWS);
    this.location = new Uint16Array(CHUNK_ROWS);
    this.message = new Uint16Array(CHUNK_ROWS);
    this.term = new Uint32Array(CHUNK_ROWS);
    this.index = new Uint32Array(CHUNK_ROWS);
    this.time = new Float64Array(CHUNK_ROWS);
    // The parts of the event's ID, the distance to its cause, and a hash of its message or fault
    // ID.
    this.inc = new Uint16Array(CHUNK_ROWS);
    this.seq = new Uint32Array(CHUNK_ROWS);
    this.cause = new Uint16Array(CHUNK_ROWS);
    this.mid = new Uint32Array(CHUNK_ROWS);
    this.textAt = new Uint32Array(CHUNK_ROWS);
    this.textLength = new Uint16Array(CHUNK_ROWS);
    this.text = new Uint8Array(CHUNK_ROWS * 16);
    this.textUsed = 0;
  }

  /**
   * @param {number} slot
   * @param {string} text
   */
  setText(slot, text) {
    const needed = this.textUsed + text.length * 3;
    if (needed > this.text.length) {
      // Grow by only 20%, because each of over a hundred chunks keeps its unused capacity.
      const larger = new Uint8Array(needed * 1.2);
      larger.set(this.text.subarray(0, this.textUsed));
      this.text = larger;
    }
    const written = this.#write(text);
    this.textAt[slot] = this.textUsed;
    this.textLength[slot] = written;
    this.textUsed += written;
  }

  /**
   * Appends the text as UTF-8. ASCII is copied directly, because the overhead of calling
   * TextEncoder exceeds the cost of copying a typical description.
   * @param {string} text
   * @returns {number} The number of bytes written.
   */
  #write(text) {
    const { length } = text;
    for (let i = 0; i < length; i += 1) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return encoder.encodeInto(text, this.text.subarray(this.textUsed)).written;
      this.text[this.textUsed + i] = code;
    }
    return length;
  }

  /** @param {number} slot */
  textBytes(slot) {
    const from = this.textAt[slot] ?? 0;
    return this.text.subarray(from, from + (this.textLength[slot] ?? 0));
  }
}

/** @param {number|undefined} value */
function unsigned32(value) {
  return clamp(value ?? 0, 0, 0xffffffff);
}

/**
 * Returns the difference between the sequence numbers of the event and its cause, which is on the
 * same node and incarnation. Returns 0 if there is no cause or the distance exceeds 16 bits.
 * @param {import("./types.js").ClusterEvent} event
 */
function causeDistance({ cause, seq }) {
  const id = String(cause ?? "");
  const number = Number(id.slice(id.lastIndexOf("/") + 1)) || 0;
  const distance = (seq ?? 0) - number;
  return number > 0 && distance > 0 && distance <= 0xffff ? distance : 0;
}

/**
 * Returns the 32-bit FNV-1a hash, or 0 for an empty string or a non-string. Hashes can collide.
 * @param {unknown} text
 */
function digestOf(text) {
  if (typeof text !== "string" || text === "") return 0;
  let digest = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) {
    digest = Math.imul(digest ^ text.charCodeAt(i), 0x01000193);
  }
  return digest >>> 0;
}

/** The loaded events by ordinal. There may be gaps, which are marked by folds. */
export class Journal {
  constructor() {
    this.nodes = new StringTable();
    this.types = new StringTable();
    this.modules = new StringTable();
    this.incarnations = new StringTable();  // Interned because some are Unix timestamps.
    this.locations = new StringTable();
    this.messages = new StringTable();
    /** @type {Map<number, Chunk>} */
    this.chunks = new Map();
    /** @type {Map<number, import("./types.js").Fold>} */
    this.folds = new Map();
    /** The groups of repeated events, by the ordinal of their first event. */
    this.repeated = /** @type {Map<number, import("./repeats.js").RepeatGroup>} */ (new Map());
    /** The lowest loaded ordinal. `end` is one past the highest. */
    this.first = 0;
    this.end = 0;
    this.count = 0;
    this.routine = 0;
  }

  clear() {
    this.chunks.clear();
    this.folds.clear();
    this.repeated.clear();
    this.first = 0;
    this.end = 0;
    this.count = 0;
    this.routine = 0;
  }

  /** @param {number} n */
  #slot(n) {
    return n % CHUNK_ROWS;
  }

  /** @param {number} n */
  chunkOf(n) {
    return this.chunks.get(Math.floor(n / CHUNK_ROWS));
  }

  /** @param {number} n */
  #chunkFor(n) {
    const number = Math.floor(n / CHUNK_ROWS);
    let chunk = this.chunks.get(number);
    if (!chunk) {
      chunk = new Chunk();
      this.chunks.set(number, chunk);
    }
    return chunk;
  }

  /**
   * Returns the row flags (schema.js) of ordinal `n`, or 0 if it is not loaded.
   * @param {number} n
   */
  flags(n) {
    return this.chunkOf(n)?.flags[this.#slot(n)] ?? 0;
  }

  /**
   * Returns the time in µs of the last loaded event at or before `n`, or NaN if there is none.
   * @param {number} n
   */
  timeAt(n) {
    const at = this.nearest(n + 1, -1, PRESENT);
    return this.chunkOf(at)?.time[this.#slot(at)] ?? NaN;
  }

  /**
   * Returns the first ordinal whose time is at least `us`. Uses binary search, which is adequate
   * because vizor orders events almost exactly by time.
   * @param {number} us
   */
  atTime(us) {
    let low = this.first;
    let high = this.end;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.timeAt(middle) < us) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Returns the nearest event after (step 1) or before (step -1) `n` that has any of `flags`, or
   * -1.
   * @param {number} n
   * @param {1|-1} step
   * @param {number} flags
   */
  nearest(n, step, flags) {
    let at = n + step;
    while (at >= this.first && at < this.end) {
      // Scan only the flags column, and skip chunks that are not loaded.
      const chunkFlags = this.chunkOf(at)?.flags;
      const start = at - this.#slot(at);
      const stop = step > 0 ? start + CHUNK_ROWS : start - 1;
      for (; chunkFlags && at !== stop; at += step) {
        const found = chunkFlags[at - start] ?? 0;
        if ((found & (PRESENT | FOLD)) === PRESENT && found & flags) return at;
      }
      at = stop;
    }
    return -1;
  }

  /**
   * Returns true if event `n` is loaded. A fold does not count as an event.
   * @param {number} n
   */
  has(n) {
    return (this.flags(n) & (PRESENT | FOLD)) === PRESENT;
  }

  /**
   * Stores the columns of an event.
   * @param {import("./types.js").ClusterEvent} event
   * @param {boolean} routine
   * @param {number} [row] The ordinal of the row that represents the event, if it is a repetition.
   * @returns {boolean} False, without any change, if the event is already loaded.
   */
  put(event, routine, row = event.n) {
    if (this.has(event.n)) return false;
    const chunk = this.#chunkFor(event.n);
    const slot = this.#slot(event.n);
    const type = String(event.type ?? "");
    const gap = type === "trace.gap";
    chunk.flags[slot] =
      PRESENT | (routine ? ROUTINE : 0) | (event.late ? LATE : 0) |
      (row === event.n ? 0 : REPEATED) |
      (event.inferred ? INFERRED : 0) | (gap ? GAP : 0) | notableFlags(event);
    chunk.level[slot] = Math.max(LEVELS.indexOf(event.lvl ?? "info"), 0);
    chunk.node[slot] = this.nodes.intern(String(event.node ?? ""));
    chunk.type[slot] = this.types.intern(type);
    chunk.module[slot] = this.modules.intern(String(event.mod ?? ""));
    chunk.location[slot] = this.locations.intern(String(event.loc ?? ""));
    chunk.message[slot] = this.messages.intern(String(event.d?.["kind"] ?? ""));
    chunk.term[slot] = unsigned32(event.term);
    chunk.index[slot] = unsigned32(indexOf(event));
    chunk.time[slot] = event.at;
    chunk.inc[slot] = this.incarnations.intern(String(event.inc ?? 0));
    chunk.seq[slot] = unsigned32(event.seq);
    chunk.cause[slot] = causeDistance(event);
    chunk.mid[slot] = digestOf(event.d?.["id"] ?? "");
    chunk.setText(slot, searchableText(event));
    this.count += 1;
    if (routine) this.routine += 1;
    this.#extendRange(event.n);
    return true;
  }

  /** @param {number} n */
  #extendRange(n) {
    if (this.end === 0 || n < this.first) this.first = n;
    this.end = Math.max(this.end, n + 1);
  }

  /**
   * Marks a range of events as not loaded. The fold occupies one row, at its first ordinal.
   * @param {import("./types.js").Fold} fold
   */
  putFold(fold) {
    if (fold.to <= fold.from) return;
    const chunk = this.#chunkFor(fold.from);
    const slot = this.#slot(fold.from);
    if ((chunk.flags[slot] ?? 0) & PRESENT) return;
    chunk.flags[slot] = PRESENT | FOLD;
    chunk.type[slot] = this.types.intern("fold");
    chunk.time[slot] = NaN;
    this.folds.set(fold.from, fold);
    this.#extendRange(fold.from);
    this.end = Math.max(this.end, fold.to);
  }

  /**
   * Removes the fold that starts at `from`, before its events are added.
   * @param {number} from
   */
  removeFold(from) {
    if (!this.folds.delete(from)) return;
    const chunk = this.chunkOf(from);
    if (chunk) chunk.flags[this.#slot(from)] = 0;
  }

  /**
   * Drops the oldest chunks in excess of CHUNKS_MAX.
   * @returns {boolean} True if a chunk was dropped.
   */
  trim() {
    if (this.chunks.size <= CHUNKS_MAX) return false;
    const numbers = [...this.chunks.keys()].sort((a, b) => a - b);
    for (const number of numbers.slice(0, numbers.length - CHUNKS_MAX)) this.#drop(number);
    const lowest = numbers[numbers.length - CHUNKS_MAX] ?? 0;
    this.first = Math.max(this.first, lowest * CHUNK_ROWS);
    return true;
  }

  /** @param {number} number */
  #drop(number) {
    for (const flags of this.chunks.get(number)?.flags ?? []) {
      if ((flags & (PRESENT | FOLD)) === PRESENT) this.count -= 1;
      if (flags & ROUTINE) this.routine -= 1;
    }
    for (const rows of [this.folds, this.repeated]) {
      for (const n of rows.keys()) if (Math.floor(n / CHUNK_ROWS) === number) rows.delete(n);
    }
    this.chunks.delete(number);
  }

  /**
   * Returns the fields of a table row, or null if ordinal `n` is neither an event nor a fold.
   * @param {number} n
   */
  row(n) {
    const chunk = this.chunkOf(n);
    const slot = this.#slot(n);
    const flags = chunk?.flags[slot] ?? 0;
    if (!chunk || !(flags & PRESENT)) return null;
    const type = this.types.at(chunk.type[slot] ?? 0);
    const text = decoder.decode(chunk.textBytes(slot));
    return {
      n,
      flags,
      type,
      kind: kindOf(type, this.modules.at(chunk.module[slot] ?? 0)),
      node: flags & FOLD ? "" : this.nodes.at(chunk.node[slot] ?? 0),
      level: LEVELS[chunk.level[slot] ?? 0] ?? "info",
      mid: chunk.mid[slot] ?? 0,
      location: this.locations.at(chunk.location[slot] ?? 0),
      term: chunk.term[slot] ?? 0,
      time: chunk.time[slot] ?? NaN,
      text: text.slice(0, Math.max(text.indexOf(SEPARATOR), 0)),
    };
  }
}

/** @typedef {NonNullable<ReturnType<Journal["row"]>>} Row */

/**
 * Returns the event's description and keys, each terminated by SEPARATOR.
 * @param {import("./types.js").ClusterEvent} event
 */
function searchableText(event) {
  const text = String(event.text ?? event.type ?? "").slice(0, TEXT_MAX);
  let keys = "";
  for (const key of keysOf(event)) {
    if (keys.length + key.length > KEYS_BYTES_MAX) break;
    keys += key.replaceAll(SEPARATOR, "") + SEPARATOR;
  }
  return text.replaceAll(SEPARATOR, "") + SEPARATOR + keys;
}
