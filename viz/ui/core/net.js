// The WebSocket to vizor: greets with the record and the last ordinal the page has of it, reads
// messages, and after a break tries again, with growing pauses, from where it stood.

export const PROTOCOL_VERSION = 1;
const BACKOFF_MIN_MS = 250;
const BACKOFF_MAX_MS = 5000;
/** A server that does not greet within this time is given up and tried again. */
const HANDSHAKE_TIMEOUT_MS = 5000;

/** @typedef {import("./types.js").Phase} Phase */
/** @typedef {(callback: () => void, ms: number) => any} Timer */

/**
 * @typedef {object} Dependencies
 * @property {() => WebSocket} open
 * @property {() => string} run the record that the page has events of; empty for none
 * @property {() => number} after the last ordinal the page has, -1 for none
 * @property {(message: any) => void} onMessage
 * @property {() => void} onUnreadable a message that is not JSON
 * @property {(phase: Phase) => void} onPhase
 * @property {() => number} now ms
 * @property {Timer} setTimer
 */

export class Connection {
  /** @param {Dependencies} deps */
  constructor(deps) {
    this.deps = deps;
    this.backoffMs = BACKOFF_MIN_MS;
    /** @type {WebSocket|null} */
    this.socket = null;
    this.attempt = 0;
    this.lostSince = 0;
    this.waiting = false;
  }

  connect() {
    this.waiting = false;
    this.attempt += 1;
    const attempt = this.attempt;
    if (this.lostSince === 0) this.#setPhase("connecting", 0, "");
    const socket = this.deps.open();
    this.socket = socket;
    let welcomed = false;
    socket.onopen = () => {
      const { run, after } = this.deps;
      socket.send(JSON.stringify({ type: "hello", run: run(), after: after() }));
    };
    socket.onmessage = (message) => {
      if (attempt !== this.attempt) return;
      const parsed = this.#parse(message.data);
      if (parsed?.type === "welcome") {
        if (!this.#checkVersion(parsed)) return;
        welcomed = true;
        this.#onWelcome();
      }
      if (parsed) this.deps.onMessage(parsed);
    };
    socket.onclose = () => this.#onClose(attempt);
    this.deps.setTimer(() => {
      if (!welcomed && attempt === this.attempt) socket.close();
    }, HANDSHAKE_TIMEOUT_MS);
  }

  /** Does not wait for the pause to end: the network is back, or the user asks. */
  retryNow() {
    if (this.waiting) this.connect();
  }

  /** Greets anew, because who hears has changed. */
  reconnect() {
    const { socket } = this;
    if (!socket) return;
    this.connect();
    socket.close();
  }

  /** Listens no more: the page shows a file. */
  stop() {
    this.attempt += 1;
    this.waiting = false;
    this.socket?.close();
    this.socket = null;
  }

  /** @param {unknown} data */
  #parse(data) {
    try {
      const message = JSON.parse(String(data));
      if (message && typeof message === "object") return message;
    } catch {
      // Counted below: a message that cannot be read is shown as a figure, not an end.
    }
    this.deps.onUnreadable();
    return null;
  }

  /** @param {any} welcome */
  #checkVersion(welcome) {
    if (welcome.version === PROTOCOL_VERSION) return true;
    this.attempt += 1;
    this.socket?.close();
    this.#setPhase("refused", 0, `vizor uses protocol version ${welcome.version}, ` +
      `this page uses ${PROTOCOL_VERSION}: reload the page`);
    return false;
  }

  #onWelcome() {
    this.backoffMs = BACKOFF_MIN_MS;
    this.lostSince = 0;
    this.#setPhase("live", 0, "");
  }

  /** @param {number} attempt */
  #onClose(attempt) {
    if (attempt !== this.attempt) return;
    this.attempt += 1;
    this.socket = null;
    this.waiting = true;
    if (this.lostSince === 0) this.lostSince = this.deps.now();
    this.#setPhase("lost", this.deps.now() + this.backoffMs, "");
    this.deps.setTimer(() => this.retryNow(), this.backoffMs);
    this.backoffMs = Math.min(this.backoffMs * 2, BACKOFF_MAX_MS);
  }

  /**
   * @param {Phase["name"]} name
   * @param {number} retryAt
   * @param {string} why
   */
  #setPhase(name, retryAt, why) {
    this.deps.onPhase({ name, since: this.lostSince || this.deps.now(), retryAt, why });
  }
}

/**
 * @typedef {object} Listener
 * @property {(message: any, now: number) => void} receive
 * @property {(phase: Phase) => void} setPhase
 */

/**
 * The connection of this page, to the vizor it came from.
 * @param {Listener[]} listeners
 * @param {Pick<Dependencies, "run"|"after">} resumePoint
 */
export function createConnection(listeners, resumePoint) {
  return new Connection({
    open: () => new WebSocket(new URL("ws", location.href.replace(/^http/, "ws"))),
    run: () => resumePoint.run(),
    after: () => resumePoint.after(),
    onMessage: (message) => listeners.forEach((listener) => listener.receive(message, Date.now())),
    onUnreadable: () => listeners.forEach((listener) => listener.receive({ type: "garbled" }, 0)),
    onPhase: (phase) => listeners.forEach((listener) => listener.setPhase(phase)),
    now: Date.now,
    setTimer: (callback, ms) => setTimeout(callback, ms),
  });
}
