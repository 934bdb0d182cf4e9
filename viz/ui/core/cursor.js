// Moves the cursor: to what may not be loaded, as the event of a link, a far time or a text in the
// whole record, and on by itself.

import { findEvent } from "./causes.js";
import { PRESENT } from "./schema.js";
import { nearestWith } from "./search.js";

const LINK_WAIT_MS = 5000;
const LINK_LOADS_MAX = 40;
/** So long the page says that a search began anew. */
const AGAIN_MS = 5000;

/** @typedef {import("./store.js").Store} Store */

/**
 * @param {Store} store
 * @param {(n: number) => void} choose
 */
export function seekerOf(store, choose) {
  /** @param {number} n */
  const jump = async (n) => {
    while (store.loading) await pause(50);
    await store.loadAround(n);
    if (store.journal.has(n)) choose(n);
  };

  /**
   * Goes to the nearest event that holds the text, in the whole record; after the last one to the
   * first again.
   * @param {string} text
   * @param {1|-1} step
   */
  const find = async (text, step) => {
    const from = store.cursor;
    let said = "";
    try {
      let n = await nearestWith(text, from, step);
      if (n < 0) {
        n = await nearestWith(text, step > 0 ? -1 : store.position, step);
        said = n < 0 ? `no event contains “${text}”`
          : n === from ? `no other event contains “${text}”`
            : `“${text}”: search wrapped to the ${step > 0 ? "start" : "end"}`;
      }
      if (n >= 0) await jump(n);
    } catch (error) {
      said = /** @type {Error} */ (error).message;
    }
    store.notice = said;
    store.changed();
    if (said !== "") setTimeout(() => {
      if (store.notice !== said) return;
      store.notice = "";
      store.changed();
    }, AGAIN_MS);
  };

  /**
   * Finds the event of a link, loading earlier ones as far as needed.
   * @param {string} id
   * @param {number} near its ordinal when the link was made; -1 if it is not known
   */
  const openMoment = async (id, near) => {
    const none = () => store.journal.count === 0;
    for (let waited = 0; none() && waited < LINK_WAIT_MS; waited += 50) await pause(50);
    const known = near >= store.serverFirst;
    for (let loads = 0; loads < LINK_LOADS_MAX; loads += 1) {
      const n = findEvent(store.journal, id);
      if (n >= 0) return choose(n);
      if (known ? store.journal.has(near) : !store.hasEarlier) break;
      if (store.loading) await pause(50);
      else await (known ? store.loadAround(near) : store.loadEarlier());
    }
    store.notice = `the linked event ${id} is not in vizor’s event log`;
    store.changed();
  };
  return { jump, find, openMoment };
}

/** @param {number} ms */
function pause(ms) {
  return new Promise((done) => setTimeout(done, ms));
}

/** Moves the cursor on in proportion to the time between the events. */
export class Player {
  /**
   * @param {Store} store
   * @param {() => number} factor how fast, 1 is as it happened
   * @param {(n: number) => void} onMove
   */
  constructor(store, factor, onMove) {
    this.store = store;
    this.factor = factor;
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
    requestAnimationFrame((now) => this.#on(now));
  }

  /** @param {number} now ms */
  #on(now) {
    const { store } = this;
    if (!store.playing) return;
    this.time += Math.max(now - this.drawnAt, 0) * 1000 * this.factor();
    this.drawnAt = now;
    const n = store.journal.nearest(store.journal.atTime(this.time) + 1, -1, PRESENT);
    if (n > store.selected) {
      store.select(n, false, Date.now());
      this.onMove(n);
    }
    if (store.journal.nearest(store.selected, 1, PRESENT) < 0) store.playing = false;
    store.changed();
    requestAnimationFrame((next) => this.#on(next));
  }
}
