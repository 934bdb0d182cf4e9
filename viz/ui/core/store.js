// The state of the advanced views: the loaded events, the filter and the cursor. Views read it
// when they draw, and change it through its methods.

import { compileFilter, DEFAULT_FILTER, parseFilter } from "./filter.js";
import { causalChain, Heartbeats } from "./causes.js";
import { HistoryLoader } from "./history_loader.js";
import { PRESENT } from "./schema.js";
import { Journal } from "./journal.js";
import { source } from "./source.js";
import { Replay, stateOf } from "./replay.js";
import { addHistory, reduce } from "./reduce.js";
import { Rows } from "./table.js";
import { Rate } from "./time.js";

/** @typedef {import("./types.js").ClusterState} ClusterState */
/** @typedef {import("./types.js").Phase} Phase */

export class Store {
  /** @param {Pick<import("./timeline.js").Timeline, "momentAt">} [verdicts] */
  constructor(verdicts = { momentAt: () => undefined }) {
    this.verdicts = verdicts;
    this.journal = new Journal();
    this.heartbeats = new Heartbeats();
    this.replay = new Replay();
    this.rows = new Rows();
    this.rate = new Rate();
    /** @type {ClusterState|null} */
    this.state = null;
    /** The ordinal of the next event of the stream, or -1 before it has begun. */
    this.position = -1;
    /** The ordinal of the oldest event that vizor still has. */
    this.serverFirst = 0;
    /** The first ordinal that vizor recorded after this connection was established. */
    this.liveFrom = 0;
    /** The ID of vizor's event log. */
    this.run = "";
    /** How far the stream is behind vizor's event log in ms, or -1. */
    this.lag = -1;
    /** The number of messages of the stream that could not be parsed. */
    this.unreadable = 0;
    /** True if vizor executes the UI's commands. */
    this.commands = false;
    /** @type {Phase} */
    this.phase = { name: "connecting", since: 0, retryAt: 0, why: "" };
    /** @type {import("./types.js").Pause|null} */
    this.paused = null;
    this.filterText = DEFAULT_FILTER;
    this.filterError = "";
    this.filter = compileFilter(parseFilter(DEFAULT_FILTER));
    /** @type {"nodes"|"flat"} */
    this.mode = "nodes";
    this.view = "overview";
    /** The ordinal of the selected event, or -1 if the cursor is at the end of the shown events. */
    this.selected = -1;
    /** The ordinal that the user last selected or scrolled to. It stays loaded during a pause. */
    this.focus = 0;
    /** True if the selected event's details are expanded in the table. */
    this.open = false;
    this.playing = false;
    this.chainKey = "";
    /** @type {number[]} */
    this.chainList = [];
    this.modelKey = "";
    /** @type {import("./model.js").ClusterModel} */
    this.cursorModel = this.replay.live;
    this.history = new HistoryLoader(this);
    this.notice = "";
    /**
     * Incremented when rows move: after loading history, changing the filter, a vizor restart or
     * a return to the latest event.
     */
    this.generation = 0;
    /**
     * Called after each change. `streamed` is true if user input did not cause it.
     * @type {(streamed?: boolean) => void}
     */
    this.onChange = () => {};
  }

  changed() {
    this.onChange();
  }

  // ---- the stream ----

  /**
   * @param {any} message
   * @param {number} now ms
   */
  receive(message, now) {
    if (message.type === "garbled") this.unreadable += 1;
    const outcome = reduce(this, message);
    if (message.type === "welcome") this.liveFrom = message.next;
    if (message.type === "events") this.#countLive(message, now);
    if (outcome === "restarted") this.#onRestart();
    if (outcome === "grown") this.#onGrowth();
    if (message.type === "welcome") this.history.loadFirst(message.next - message.from);
    this.onChange(true);
  }

  /**
   * Updates the event rate, excluding events that vizor recorded before the connection was made.
   * @param {any} message
   * @param {number} now
   */
  #countLive(message, now) {
    const end = message.from + message.events.length;
    this.rate.add(Math.max(end - Math.max(message.from, this.liveFrom), 0), now);
  }

  #onRestart() {
    this.modelKey = "";
    this.notice = "vizor started a new event log; now showing the new events";
    this.#rebuild();
    this.follow();
  }

  #onGrowth() {
    if (this.#trim(this.paused ? this.focus : this.journal.end)) this.#rebuild();
    else this.rows.refilter(this.journal, this.filter, this.rows.scannedEnd);
  }

  /**
   * Bounds the journal, and returns true if it dropped events. A file is in memory anyway.
   * @param {number} focus The ordinal around which events are kept.
   */
  #trim(focus) {
    if (source.local || !this.journal.trim(focus)) return false;
    if (!this.journal.row(this.selected)) this.selected = -1;
    return true;
  }

  #rebuild() {
    this.rows.refilter(this.journal, this.filter);
    this.generation += 1;
  }

  /** @param {Phase} phase */
  setPhase(phase) {
    this.phase = phase;
    this.changed();
  }

  /**
   * Adds events that precede those of the stream.
   * @param {import("./types.js").ClusterEvent[]} events
   * @param {number} focus The ordinal around which events are kept.
   */
  addHistory(events, focus) {
    addHistory(this, events);
    this.modelKey = "";
    this.chainKey = "";
    this.#trim(focus);
    this.#rebuild();
  }

  // ---- the cursor ----

  /** One past the ordinal of the last event whose effect the views show. */
  get cursorEnd() {
    if (this.selected >= 0) return this.selected + 1;
    return this.paused ? this.paused.n : this.journal.end;
  }

  /** The time at the cursor in µs. */
  get cursorAt() {
    return this.journal.timeAt(this.cursorEnd - 1);
  }

  /** The cluster model at the cursor. */
  get model() {
    const end = this.cursorEnd;
    const key = `${end} ${end >= this.replay.next ? "live" : ""}`;
    if (key !== this.modelKey) {
      this.modelKey = key;
      this.cursorModel = this.replay.at(end, this.journal);
    }
    return this.cursorModel;
  }

  /**
   * The latest cluster state. While the UI is catching up from a keyframe, vizor sends no health
   * summary, so the state is derived from the model.
   */
  get latest() {
    const { state, replay } = this;
    if (!state || state.verdict.text !== "" || replay.live.nodes.size === 0) return state;
    return stateOf(replay.live, state, this.verdicts.momentAt(Infinity));
  }

  /** The cluster state at the cursor, or null before vizor has sent one. */
  get shownState() {
    if (this.selected < 0) return this.paused ? this.paused.state : this.latest;
    return stateOf(this.model, this.state, this.verdicts.momentAt(this.cursorAt));
  }

  /** The ordinals of the selected event and its known causes; empty if nothing is selected. */
  get chain() {
    const key = `${this.selected} ${this.journal.first}`;
    if (key === this.chainKey) return this.chainList;
    this.chainKey = key;
    this.chainList = this.selected >= 0 ? causalChain(this.journal, this.selected) : [];
    return this.chainList;
  }

  /** The ordinal of the event at the cursor: the selected event, or else the last one shown. */
  get cursor() {
    return this.selected >= 0 ? this.selected : this.journal.nearest(this.cursorEnd, -1, PRESENT);
  }

  get shownRows() {
    return this.paused ? this.rows.countBelow(this.paused.n) : this.rows.length;
  }

  get newRows() {
    return this.rows.length - this.shownRows;
  }

  /**
   * Freezes the views at the latest event. New events are still received.
   * @param {number} now ms
   */
  pause(now) {
    if (this.paused) return;
    this.paused = { n: this.journal.end, at: now, state: this.latest };
    this.focus = this.journal.end;
    // Later events must not change the counts in the rows that are shown.
    this.heartbeats.repeats.reset();
    this.changed();
  }

  /** Clears the selection and resumes following the latest event. */
  follow() {
    this.playing = false;
    this.paused = null;
    this.selected = -1;
    this.open = false;
    this.generation += 1;
    this.changed();
  }

  /**
   * Applies a filter. If the text is invalid, sets `filterError` and keeps the previous filter.
   * @param {string} text
   */
  setFilter(text) {
    this.filterText = text;
    const parsed = parseFilter(text);
    this.filterError = parsed.error;
    if (parsed.error === "") {
      this.filter = compileFilter(parsed);
      this.#rebuild();
    }
    this.changed();
  }

  /** @param {"nodes"|"flat"} mode */
  setMode(mode) {
    this.mode = mode;
    this.changed();
  }

  /** @param {string} view */
  setView(view) {
    this.view = view;
    this.changed();
  }

  /**
   * Pauses and selects event `n`; -1 clears the selection.
   * @param {number} n
   * @param {boolean} open Whether to expand the event's details in the table.
   * @param {number} now ms
   */
  select(n, open, now) {
    this.pause(now);
    this.selected = n;
    if (n >= 0) this.focus = n;
    this.open = open && n >= 0;
    this.changed();
  }
}
