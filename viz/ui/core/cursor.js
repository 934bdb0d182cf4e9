// Moves the cursor to events that may have to be loaded first, such as search results and link
// targets, and advances the cursor during playback.

import { findEvent, idOf } from "./causes.js";
import { PRESENT } from "./schema.js";
import { findNearest } from "./search.js";
import { fetchEvents } from "./source.js";

const LINK_WAIT_MS = 5000;
/** How long the notice about a search stays visible. */
const NOTICE_MS = 5000;

/** @typedef {import("./store.js").Store} Store */

/**
 * Returns functions that load an event if necessary and then pass its ordinal to `selectEvent`.
 * @param {Store} store
 * @param {(n: number) => void} selectEvent
 */
export function createSeeker(store, selectEvent) {
  /** @param {number} n */
  const load = async (n) => {
    while (store.history.loading) await sleep(50);
    await store.history.loadAround(n);
  };

  /** @param {number} n */
  const jump = async (n) => {
    await load(n);
    if (store.journal.has(n)) selectEvent(n);
  };

  /**
   * Selects the last event at or before a time, or else the first one.
   * @param {number} at µs
   */
  const seek = async (at) => {
    if (store.history.loading) return;
    await store.history.loadAroundTime(at);
    const { journal } = store;
    const before = journal.nearest(journal.atTime(at) + 1, -1, PRESENT);
    selectEvent(before >= 0 ? before : journal.nearest(journal.first - 1, 1, PRESENT));
  };

  /**
   * Selects the nearest event in the entire event log that contains the text. The search wraps
   * around at the ends.
   * @param {string} text
   * @param {1|-1} step
   */
  const find = async (text, step) => {
    const from = store.cursor;
    let notice = "";
    try {
      let n = await findNearest(text, from, step);
      if (n < 0) {
        n = await findNearest(text, step > 0 ? -1 : store.position, step);
        if (n < 0) notice = `no event contains “${text}”`;
        else if (n === from) notice = `no other event contains “${text}”`;
        else notice = `“${text}”: search wrapped to the ${step > 0 ? "start" : "end"}`;
      }
      if (n >= 0) await jump(n);
    } catch (error) {
      notice = /** @type {Error} */ (error).message;
    }
    store.notice = notice;
    store.changed();
    if (notice !== "")
      setTimeout(() => {
        if (store.notice !== notice) return;
        store.notice = "";
        store.changed();
      }, NOTICE_MS);
  };

  /**
   * Selects the event that a link refers to, loading earlier events as needed. Sets a notice if the
   * event is not found.
   * @param {string} id
   * @param {number} near The event's ordinal when the link was created, or -1 if unknown.
   */
  const openLinkedEvent = async (id, near) => {
    const isEmpty = () => store.journal.count === 0;
    for (let waited = 0; isEmpty() && waited < LINK_WAIT_MS; waited += 50) await sleep(50);
    if (findEvent(store.journal, id) < 0) {
      const ordinal = near >= store.serverFirst ? near : await fetchOrdinal(store, id);
      if (ordinal >= 0) await load(ordinal);
    }
    const n = findEvent(store.journal, id);
    if (n >= 0) return selectEvent(n);
    store.notice = `the linked event ${id} is not in vizor’s event log`;
    store.changed();
  };
  return { seek, find, openLinkedEvent };
}

/**
 * Searches the event log backward for the event with this ID. Returns its ordinal, or -1.
 * @param {Store} store
 * @param {string} id
 */
async function fetchOrdinal({ position }, id) {
  const number = Number(id.split("/").at(-1));
  const matches = async (/** @type {number} */ n) =>
    (await fetchEvents(n, 1)).some((event) => event.n === n && idOf(event) === id);
  try {
    if (await matches(number)) return number; // The event has no sequence number.
    for (let n = position; ;) {
      n = await findNearest(`"seq":${number},`, n, -1);
      if (n < 0 || (await matches(n))) return n;
    }
  } catch {
    return -1; // The banner reports a lost connection.
  }
}

/** @param {number} ms */
function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Plays events back by advancing the cursor in proportion to the time between them. */
export class Player {
  /**
   * @param {Store} store
   * @param {() => number} speed Returns the playback speed; 1 is real time.
   * @param {(n: number) => void} onMove
   */
  constructor(store, speed, onMove) {
    this.store = store;
    this.speed = speed;
    this.onMove = onMove;
    this.drawnAt = 0;
    this.time = 0;
    /** The end of playBetween() and its speed; null during other playback. */
    this.segment = /** @type {{end: number, speed: number}|null} */ (null);
  }

  /**
   * Plays the events between two times, and stops there.
   * @param {number} start µs
   * @param {number} end µs
   * @param {number} speed
   */
  playBetween(start, end, speed) {
    const { store } = this;
    const wasPlaying = store.playing;
    store.paused = null; // The views end at the pause, which may precede these events.
    store.select(this.#eventAt(start), false, Date.now());
    store.playing = true;
    Object.assign(this, { time: start, segment: { end, speed }, drawnAt: performance.now() });
    if (!wasPlaying) requestAnimationFrame((now) => this.#advance(now));
  }

  /** @param {number} time µs */
  #eventAt(time) {
    const { journal } = this.store;
    return journal.nearest(journal.atTime(time) + 1, -1, PRESENT);
  }

  toggle() {
    const { store } = this;
    store.playing = !store.playing;
    store.changed();
    if (!store.playing) return;
    const first = store.journal.nearest(store.journal.first - 1, 1, PRESENT);
    if (store.selected < 0) store.select(first, false, Date.now());
    this.time = store.cursorAt;
    this.segment = null;
    this.drawnAt = performance.now();
    requestAnimationFrame((now) => this.#advance(now));
  }

  /** @param {number} now ms */
  #advance(now) {
    const { store } = this;
    if (!store.playing) return;
    const { end = Infinity, speed = this.speed() } = this.segment ?? {};
    this.time = Math.min(this.time + Math.max(now - this.drawnAt, 0) * 1000 * speed, end);
    this.drawnAt = now;
    const n = this.#eventAt(this.time);
    if (n > store.selected) {
      store.select(n, false, Date.now());
      this.onMove(n);
    }
    const isLast = !this.segment && store.journal.nearest(store.selected, 1, PRESENT) < 0;
    if (isLast || this.time === end) store.playing = false;
    store.changed();
    requestAnimationFrame((next) => this.#advance(next));
  }
}
