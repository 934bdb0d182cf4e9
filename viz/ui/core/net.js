// The WebSocket connection to vizor. The handshake names the event log and the last ordinal that
// the UI has, so that the stream resumes there. Reconnects with exponential backoff.

export const PROTOCOL_VERSION = 1;
const BACKOFF_MIN_MS = 250;
const BACKOFF_MAX_MS = 5000;
/** A connection without a welcome message after this time is closed and retried. */
const HANDSHAKE_TIMEOUT_MS = 5000;
/** After this time without a message, vizor is probed. It has as long again to respond. */
const SILENCE_MS = 5000;

/** @typedef {import("./types.js").Phase} Phase */
/** @typedef {(callback: () => void, ms: number) => any} Timer */

/**
 * @typedef {object} Dependencies
 * @property {() => WebSocket} open
 * @property {() => string} run Returns the ID of the event log that the UI has events of, or "".
 * @property {() => number} after Returns the last ordinal that the UI has, or -1.
 * @property {(message: any) => void} onMessage
 * @property {() => void} onUnreadable Called for a message that is not a JSON object.
 * @property {(phase: Phase) => void} onPhase
 * @property {() => Promise<boolean>} probe Returns true if vizor responds to an HTTP request.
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
    /** When the last message arrived in ms, or Infinity while none is expected. */
    this.receivedAt = Infinity;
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
      this.receivedAt = this.deps.now();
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

  /** Skips the remaining backoff delay, if any. */
  retryNow() {
    if (this.waiting) this.connect();
  }

  /** Gives up a connection that hangs. Browsers notice that only after minutes, or never. */
  async checkSilence() {
    const { attempt, socket, deps } = this;
    if (!socket || deps.now() - this.receivedAt < SILENCE_MS) return;
    this.receivedAt = Infinity;
    const responds = await deps.probe();
    if (responds) this.receivedAt = deps.now();
    else if (this.receivedAt === Infinity) {
      this.#onClose(attempt);
      socket.close();
    }
  }

  /** Closes the connection and does not reconnect. */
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
      // Reported below. An unreadable message is counted but does not close the connection.
    }
    this.deps.onUnreadable();
    return null;
  }

  /**
   * Returns true if the protocol versions match. Otherwise closes the connection permanently.
   * @param {any} welcome
   */
  #checkVersion(welcome) {
    if (welcome.version === PROTOCOL_VERSION) return true;
    this.attempt += 1;
    this.socket?.close();
    this.#setPhase(
      "refused",
      0,
      `vizor uses protocol version ${welcome.version}, ` +
        `this page uses ${PROTOCOL_VERSION}: reload the page`,
    );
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
 * Returns a connection, not yet opened, to the vizor that served the UI.
 * @param {Listener[]} listeners
 * @param {{run: string, position: number}} store Provides the stream position for each handshake.
 */
export function createConnection(listeners, store) {
  return new Connection({
    open: () => new WebSocket(new URL("ws", location.href.replace(/^http/, "ws"))),
    run: () => store.run,
    after: () => store.position - 1,
    onMessage: (message) => listeners.forEach((listener) => listener.receive(message, Date.now())),
    onUnreadable: () => listeners.forEach((listener) => listener.receive({ type: "garbled" }, 0)),
    onPhase: (phase) => listeners.forEach((listener) => listener.setPhase(phase)),
    probe: () =>
      fetch("livez", { cache: "no-store", signal: AbortSignal.timeout(SILENCE_MS) }).then(
        () => true,
        () => false,
      ),
    now: Date.now,
    setTimer: (callback, ms) => setTimeout(callback, ms),
  });
}
