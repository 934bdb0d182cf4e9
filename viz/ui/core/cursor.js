// Moves the cursor: to what may not be loaded, as the event of a link, a far time or a text in the
// whole record, and on by itself.

import { findEvent } from "./causes.js";
import { PRESENT } from "./schema.js";
import { findNearest } from "./search.js";

const LINK_WAIT_MS = 5000;
const LINK_LOADS_MAX = 40;
/** So long the page says that a search began anew. */
const NOTICE_MS = 5000;

/** @typedef {import("./store.js").Store} Store */

/**
 * @param {Store} store
 * @param {(n: number) => void} selectEvent
 */
export function createSeeker(store, selectEvent) {
  /** @param {number} n */
  const jump = async (n) => {
    while (store.loading) await sleep(50);
    await store.loadAround(n);
    if (store.journal.has(n)) selectEvent(n);
  };

  /**
   * Goes to the nearest event that holds the text, in the whole record; after the last one to the
   * first again.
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
        notice = n < 0 ? `no event contains “${text}”`
          : n === from ? `no other event contains “${text}”`
            : `“${text}”: search wrapped to the ${step > 0 ? "start" : "end"}`;
      }
      if (n >= 0) await jump(n);
    } catch (error) {
      notice = /** @type {Error} */ (error).message;
    }
    store.notice = notice;
    store.changed();
    if (notice !== "") setTimeout(() => {
      if (store.notice !== notice) return;
      store.notice = "";
      store.changed();
    }, NOTICE_MS);
  };

  /**
   * Finds the event of a link, loading earlier ones as far as needed.
   * @param {string} id
   * @param {number} near its ordinal when the link was made; -1 if it is not known
   */
  const openLinkedEvent = async (id, near) => {
    const isEmpty = () => store.journal.count === 0;
    for (let waited = 0; isEmpty() && waited < LINK_WAIT_MS; waited += 50) await sleep(50);
    const hasHint = near >= store.serverFirst;
    for (let loads = 0; loads < LINK_LOADS_MAX; loads += 1) {
      const n = findEvent(store.journal, id);
      if (n >= 0) return selectEvent(n);
      if (hasHint ? store.journal.has(near) : !store.hasEarlier) break;
      if (store.loading) await sleep(50);
      else await (hasHint ? store.loadAround(near) : store.loadEarlier());
    }
    store.notice = `the linked event ${id} is not in vizor’s event log`;
    store.changed();
  };
  return { jump, find, openLinkedEvent };
}

/** @param {number} ms */
function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Moves the cursor on in proportion to the time between the events. */
export class Player {
  /**
   * @param {Store} store
   * @param {() => number} speed how fast, 1 is as it happened
   * @param {(n: number) => void} onMove
   */
  constructor(store, speed, onMove) {
    this.store = store;
    this.speed = speed;
    this.onMove = onMove;
    this.drawnAt = 0;
    this.time = 0;
  }

  toggle() {
    const { store } = this;
    store.playing = !store.playing;
    store.changed();
    if (!store.playing) return;
    const first = store.journal.nearest(store.journal.first - 1, 1, PRESENT);
    if (store.selected < 0) store.select(first, false, Date.now());
    this.time = store.cursorAt;
    this.drawnAt = performance.now();
    requestAnimationFrame((now) => this.#advance(now));
  }

  /** @param {number} now ms */
  #advance(now) {
    const { store } = this;
    if (!store.playing) return;
    this.time += Math.max(now - this.drawnAt, 0) * 1000 * this.speed();
    this.drawnAt = now;
    const n = store.journal.nearest(store.journal.atTime(this.time) + 1, -1, PRESENT);
    if (n > store.selected) {
      store.select(n, false, Date.now());
      this.onMove(n);
    }
    if (store.journal.nearest(store.selected, 1, PRESENT) < 0) store.playing = false;
    store.changed();
    requestAnimationFrame((next) => this.#advance(next));
  }
}
