// Plays the past back, by moving the page's moment in proportion to the time that passes.

import { page } from "./page.js";

export class Player {
  /** Cluster seconds per real second. */
  speed = 1;
  /** The fragment to which the player last moved the page, or "" if it is not playing. */
  #hash = "";
  #frame = 0;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.store = store;
  }

  /** Any other move of the page ends the playback. */
  get isPlaying() {
    return this.#hash === page.hash;
  }

  stop() {
    cancelAnimationFrame(this.#frame);
    this.#hash = "";
    page.flush();
    page.changed();
  }

  /** Plays from the shown moment, or from the first event if the page is at the end. */
  play() {
    const { store } = this;
    this.stop();
    // The first move is an entry in the history, so that Back returns to the start.
    this.#moveTo(store.isPast ? store.cursorAt + 1 : store.startAt, false);
  }

  /**
   * @param {number} at µs
   * @param {boolean} replace
   */
  #moveTo(at, replace) {
    const { store } = this;
    const movedAt = performance.now();
    store.seek(Math.min(at, store.endAt), { replace });
    if (at >= store.endAt) return this.stop();
    this.#hash = page.hash;
    this.#frame = requestAnimationFrame(() => {
      if (!this.isPlaying) return this.stop();
      const elapsedMs = store.status === "loading" ? 0 : performance.now() - movedAt;
      this.#moveTo(at + elapsedMs * 1000 * this.speed, true);
    });
  }
}
