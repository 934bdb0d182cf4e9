// Plays the rounds of the shown step: the messages of a round travel, and then its state appears.
// Uses no DOM.

import { clamp } from "../core/time.js";

/** The times at speed 1. A round stays for long enough to read its sentences. */
const TRAVEL_MS = 900;
const STAY_MS = { min: 500, perCharacter: 18, max: 3500 };

/** @typedef {import("./types.js").Replay} Replay */
/**
 * @typedef {object} Flight A message that reaches the end of its way.
 * @property {Pick<import("./types.js").Message, "name"|"from"|"to"|"kind"|"label"|"is_positive">}
 *   message
 * @property {boolean} isLost
 * @property {boolean} isNew True if it was sent in the same round.
 */
/**
 * @typedef {object} Moment What the views show. Each change creates a new object.
 * @property {number} round The round whose state is shown; 0 is the state before the step.
 * @property {import("./types.js").State} state
 * @property {Flight[]} flights They begin now.
 * @property {number} flightMs
 */

/**
 * Returns the messages that arrive or are lost in a round.
 * @param {Replay} replay
 * @param {number} round
 * @returns {Flight[]}
 */
function flightsOf({ diagram }, round) {
  const sends = new Map(
    diagram.filter(({ type }) => type === "send").map((send) => [send["message"], send]),
  );
  return diagram.flatMap(({ type, message, round: endRound }) => {
    const send = sends.get(message);
    if (!send || type === "send" || endRound !== round) return [];
    return [
      {
        message: /** @type {any} */ ({ ...send, name: `m${message}` }),
        isLost: type === "loss",
        isNew: send["round"] === round,
      },
    ];
  });
}

export class Rounds {
  /** @type {Replay|null} */
  replay = null;
  /** @type {Moment|null} */
  moment = null;
  /** The round that is shown, or whose messages are traveling. */
  round = 0;
  /** True if one round follows another by itself. */
  isRunning = false;
  /** True once the last round has been shown. */
  hasEnded = true;
  /** A factor. With 0, each round waits for the student. */
  speed = 1;
  /** @type {ReturnType<typeof setTimeout>|undefined} */
  #timer;

  /**
   * @param {() => void} onChange
   * @param {() => boolean} allowsMotion
   */
  constructor(onChange, allowsMotion) {
    this.onChange = onChange;
    this.allowsMotion = allowsMotion;
  }

  /** The number of the last round, or 0 if the step has none to play. */
  get last() {
    return this.replay?.earlier_states.length ?? 0;
  }

  /** True if the present state is shown, on which a command would act. */
  get isAtEnd() {
    return (this.moment?.round ?? 0) === this.last;
  }

  /**
   * Shows the end of a replay's last step.
   * @param {Replay|null} replay
   */
  show(replay) {
    this.replay = replay;
    this.goTo(this.last);
  }

  /**
   * Plays a replay's last step from its beginning.
   * @param {Replay} replay
   */
  play(replay) {
    if (replay.earlier_states.length === 0) return this.show(replay);
    Object.assign(this, { replay, round: 0, hasEnded: false, isRunning: this.speed > 0 });
    this.#advance();
  }

  /**
   * Stops, and shows the state after a round.
   * @param {number} round It may be out of range.
   */
  goTo(round) {
    this.isRunning = false;
    this.round = clamp(round, 0, this.last);
    this.#arrive([]);
  }

  /** Stops, and plays only the next round. */
  next() {
    if (this.round === this.last) return this.goTo(this.last);
    this.isRunning = false;
    this.#advance();
  }

  /** Plays the remaining rounds. */
  resume() {
    if (this.round === this.last) return this.goTo(this.last);
    this.isRunning = true;
    this.#advance();
  }

  #advance() {
    this.round += 1;
    const flights = this.replay ? flightsOf(this.replay, this.round) : [];
    // A message on a cut link is lost only after the state that shows why it was sent.
    const isLate = (/** @type {Flight} */ { isLost, isNew }) => isLost && isNew;
    const arrive = () => this.#arrive(flights.filter(isLate), flights);
    if (flights.every(isLate) || !this.allowsMotion()) return arrive();
    this.#setMoment(
      this.round - 1,
      flights.filter((flight) => !isLate(flight)),
    );
    this.#timer = setTimeout(arrive, this.moment?.flightMs);
    this.onChange();
  }

  /**
   * @param {Flight[]} late
   * @param {Flight[]} [all]
   */
  #arrive(late, all = []) {
    this.#setMoment(this.round, this.allowsMotion() ? late : []);
    if (this.round === this.last) Object.assign(this, { isRunning: false, hasEnded: true });
    if (this.isRunning) this.#timer = setTimeout(() => this.#advance(), this.#stayMs(all));
    this.onChange();
  }

  /**
   * @param {number} round
   * @param {Flight[]} flights
   */
  #setMoment(round, flights) {
    clearTimeout(this.#timer);
    const state = this.replay?.earlier_states[round] ?? this.replay;
    const flightMs = this.allowsMotion() ? TRAVEL_MS / (this.speed || 1) : 0;
    this.moment = state && { round, state, flights, flightMs };
  }

  /**
   * Pre-votes that are simply granted pass quickly.
   * @param {Flight[]} flights
   */
  #stayMs(flights) {
    const { sentences = [] } = this.moment?.state ?? {};
    const isQuick =
      sentences.length === 1 &&
      flights.length > 0 &&
      flights.every(({ message }) => message.kind === "PreVote");
    const readingMs = isQuick ? 0 : STAY_MS.perCharacter * sentences.join().length;
    return Math.min(STAY_MS.min + readingMs, STAY_MS.max) / (this.speed || 1);
  }
}
