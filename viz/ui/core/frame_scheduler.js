// Schedules drawing: at most once per frame, with a delay after expensive frames. Browsers give
// painting priority over socket input, so on a busy machine a UI that draws as often as it can
// stops receiving messages.

/** A frame of this duration is followed by an equal delay. The delay grows quadratically. */
const CHEAP_FRAME_MS = 8;
const DELAY_MAX_MS = 200;
const ROUND_GAP_MS = 40;

/**
 * @typedef {object} Dependencies The browser functions that tests replace.
 * @property {() => void} draw
 * @property {() => boolean} isUrgent Returns true to skip the delay, after user input.
 * @property {(callback: () => void) => void} requestFrame Calls back before the next paint.
 * @property {(callback: () => void) => void} afterPaint Calls back after the current paint.
 * @property {(callback: () => void, ms: number) => void} setTimer
 * @property {() => number} now ms
 */

export class FrameScheduler {
  /** @param {Dependencies} deps */
  constructor(deps) {
    this.deps = deps;
    this.scheduled = false;
    this.notBefore = 0;
  }

  /** Schedules a draw. All requests before that draw are coalesced. */
  request() {
    if (this.scheduled) return;
    this.scheduled = true;
    const { requestFrame, isUrgent, setTimer, now } = this.deps;
    const delay = isUrgent() ? 0 : this.notBefore - now();
    const draw = () => this.#draw();
    if (delay > 0) setTimer(() => requestFrame(draw), delay);
    else requestFrame(draw);
  }

  #draw() {
    const { draw, now, afterPaint } = this.deps;
    this.scheduled = false;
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
 * @param {() => boolean} isUrgent
 */
export function createScheduler(draw, isUrgent) {
  /** @type {(() => void)[]} */
  const waiting = [];
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => waiting.shift()?.();
  return new FrameScheduler({
    draw,
    isUrgent,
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

/**
 * Returns a function that draws one of `parts` per call, in turn, because drawing all views takes
 * longer than a frame. For ROUND_GAP_MS between two rounds it draws only the first part.
 * @template T
 * @param {T[]} parts
 * @param {(part: T) => void} draw
 * @returns {(now: number, changes: number) => number} Takes the time in ms and a change counter.
 *   Returns the ms until the next call is due, or -1 if everything is up to date.
 */
export function createRoundRobin(parts, draw) {
  let next = 0;
  let lastDrawAt = 0;
  let changesAtStart = 0;
  return (now, changes) => {
    draw(/** @type {T} */ (parts[next]));
    const wait = lastDrawAt + ROUND_GAP_MS - now;
    if (!next && wait > 0) return wait;
    if (!next) changesAtStart = changes;
    lastDrawAt = now;
    next = (next + 1) % parts.length;
    // A change during this round is missing from the parts drawn earlier, so another round follows.
    if (next) return 0;
    return changes > changesAtStart ? ROUND_GAP_MS : -1;
  };
}
