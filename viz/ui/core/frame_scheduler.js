// When the page is drawn: once a frame at most, with a rest after each picture. A browser paints
// before it hears its sockets: on a busy machine a page that draws whenever it can hears nothing.

/** After a picture that took so long comes a rest as long; after one of twice that, four times. */
const CHEAP_FRAME_MS = 8;
const DELAY_MAX_MS = 200;
const ROUND_GAP_MS = 40;

/**
 * @typedef {object} Dependencies
 * @property {() => void} draw
 * @property {() => boolean} isUrgent the user waits for the picture: no rest
 * @property {(callback: () => void) => void} requestFrame Calls back before the next paint.
 * @property {(callback: () => void) => void} afterPaint calls back after this frame is painted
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

  /** Something changed: draws soon, once for all that changes until then. */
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
 * The wiring of a browser.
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
    // A message that is posted in a frame comes after the frame is painted.
    afterPaint: (callback) => {
      waiting.push(callback);
      port2.postMessage(0);
    },
    setTimer: (callback, ms) => void setTimeout(callback, ms),
    now: () => performance.now(),
  });
}

/**
 * While events stream in, a frame has no time for the whole page: each call draws the next part of
 * it. Between two rounds a while belongs to the first part.
 * @template T
 * @param {T[]} parts
 * @param {(part: T) => void} draw
 * @returns {(now: number, changes: number) => number} told how often something has changed, draws;
 *   in how many ms there is more to draw, -1: not before the next change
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
    // What changed meanwhile is not on the parts that were drawn before.
    return next ? 0 : changes > changesAtStart ? ROUND_GAP_MS : -1;
  };
}

/** Until something was painted; not for long, since a hidden page paints nothing. */
export function painted() {
  return new Promise((resolve) => {
    requestAnimationFrame(() => setTimeout(resolve));
    setTimeout(resolve, 100);
  });
}
