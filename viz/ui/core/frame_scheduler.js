// Schedules drawing: at most once per frame, with a delay after expensive frames. Browsers give
// painting priority over socket input, so on a busy machine a UI that draws as often as it can
// stops receiving messages.

/** A frame of this duration is followed by an equal delay. The delay grows quadratically. */
const CHEAP_FRAME_MS = 8;
const DELAY_MAX_MS = 200;

/**
 * @typedef {object} Dependencies The browser functions that tests replace.
 * @property {() => void} draw
 * @property {(callback: () => void) => void} requestFrame Calls back before the next paint.
 * @property {(callback: () => void) => void} afterPaint Calls back after the current paint.
 * @property {(callback: () => void, ms: number) => void} setTimer
 * @property {() => number} now ms
 */

export class FrameScheduler {
  /** @param {Dependencies} deps */
  constructor(deps) {
    this.deps = deps;
    /** @type {"idle"|"delayed"|"due"} */
    this.state = "idle";
    this.notBefore = 0;
  }

  /**
   * Schedules a draw. All requests before that draw are coalesced.
   * @param {boolean} [isUrgent] True to skip the delay, after user input.
   */
  request(isUrgent = false) {
    const { requestFrame, setTimer, now } = this.deps;
    const delay = isUrgent ? 0 : this.notBefore - now();
    if (this.state === "due" || (this.state === "delayed" && delay > 0)) return;
    this.state = delay > 0 ? "delayed" : "due";
    if (delay > 0) setTimer(() => this.state === "delayed" && this.request(true), delay);
    else requestFrame(() => this.#draw());
  }

  #draw() {
    const { draw, now, afterPaint } = this.deps;
    this.state = "idle";
    const startedAt = now();
    draw();
    afterPaint(() => {
      const end = now();
      this.notBefore = end + Math.min((end - startedAt) ** 2 / CHEAP_FRAME_MS, DELAY_MAX_MS);
    });
  }
}

/**
 * Returns a scheduler that uses the browser's frames and timers.
 * @param {() => void} draw
 */
export function createScheduler(draw) {
  /** @type {(() => void)[]} */
  const waiting = [];
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => waiting.shift()?.();
  return new FrameScheduler({
    draw,
    requestFrame: (callback) => void requestAnimationFrame(callback),
    // A message posted during a frame is delivered after that frame is painted.
    afterPaint: (callback) => {
      waiting.push(callback);
      port2.postMessage(0);
    },
    setTimer: (callback, ms) => void setTimeout(callback, ms),
    now: () => performance.now(),
  });
}
