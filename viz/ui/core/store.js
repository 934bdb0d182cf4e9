// The loaded events, and the cluster that they describe at the page's moment.

import { causalChain, findEvent, Heartbeats, idOf } from "./causes.js";
import { HistoryLoader } from "./history_loader.js";
import { Journal } from "./journal.js";
import { ClusterModel } from "./model.js";
import { page } from "./page.js";
import { addHistory, reduce } from "./reduce.js";
import { Replay, stateOf } from "./replay.js";
import { PRESENT } from "./schema.js";
import { source } from "./source.js";
import { runOf } from "./terms.js";
import { Rate } from "./time.js";
import { Timeline } from "./timeline.js";

/** @typedef {import("./types.js").ClusterState} ClusterState */
/** @typedef {import("./types.js").Phase} Phase */
/**
 * @typedef {object} Place Where the page's moment lies in the event log.
 * @property {number} end One past the last ordinal that is shown, or 0 if that is not loaded.
 * @property {number} selected The ordinal of the selected event, or -1.
 */

/** @type {Place} */
const NOWHERE = { end: 0, selected: -1 };

export class Store {
  /** The last place that was found, and the moment that it belongs to. */
  #found = { moment: "", place: NOWHERE };
  /** The last moment whose events were requested, and whether that request has finished. */
  #request = { moment: "", isDone: true };
  /** The moment at which freeze() stopped the page. */
  #frozen = "";
  #chain = { of: "", ordinals: /** @type {number[]} */ ([]) };

  /** @param {Timeline} [timeline] Supplies vizor's verdicts. */
  constructor(timeline = new Timeline()) {
    this.timeline = timeline;
    this.journal = new Journal();
    this.heartbeats = new Heartbeats();
    this.replay = new Replay();
    this.rate = new Rate();
    this.history = new HistoryLoader(this);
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
    /** The ordinal that the user last moved or scrolled to. It stays loaded in the past. */
    this.focus = 0;
    /** Incremented whenever the journal changes in another way than by growing at its end. */
    this.generation = 0;
    /** Called when another cluster has begun to report. */
    this.onNewCluster = () => {};
  }

  // ---- the stream ----

  /**
   * @param {any} message
   * @param {number} now ms
   */
  receive(message, now) {
    if (message.type === "garbled") this.unreadable += 1;
    if (message.type === "events" && this.#startsNewCluster(message.events)) this.onNewCluster();
    const outcome = reduce(this, message);
    if (message.type === "events") {
      // The rate excludes the events that vizor recorded before the connection was made.
      const end = message.from + message.events.length;
      this.rate.add(Math.max(end - Math.max(message.from, this.liveFrom), 0), now);
    }
    if (outcome === "restarted") {
      this.#found = { moment: "", place: NOWHERE };
      this.generation += 1;
    }
    if (outcome === "grown") this.#trim(this.isPast ? this.focus : this.journal.end);
    if (message.type === "welcome") {
      this.liveFrom = message.next;
      this.#request = { moment: "", isDone: true };
      this.history.loadFirst(message.next - message.from);
    }
    page.changed(true);
  }

  /** @param {import("./types.js").ClusterEvent[]} events */
  #startsNewCluster(events) {
    const runs = [...this.replay.live.nodes.values()].map(({ run }) => run).filter(Boolean);
    // An earlier start does not count, because a fresh page would find it again.
    const starts = events.filter(
      (event) => event?.type === "node.start" && event.n >= this.liveFrom,
    );
    return runs.length > 0 && starts.some((event) => runOf(event) && !runs.includes(runOf(event)));
  }

  /**
   * Bounds the journal. A file is in memory anyway.
   * @param {number} focus The ordinal around which events are kept.
   */
  #trim(focus) {
    if (source.local || !this.journal.trim(focus)) return;
    this.generation += 1;
    this.#request = { moment: "", isDone: true };
  }

  /** @param {Phase} phase */
  setPhase(phase) {
    this.phase = phase;
    page.changed();
  }

  /**
   * Adds events that precede those of the stream.
   * @param {import("./types.js").ClusterEvent[]} events
   * @param {number} focus The ordinal around which events are kept.
   */
  addHistory(events, focus) {
    addHistory(this, events);
    this.#trim(focus);
    this.generation += 1;
  }

  /** The earliest time of which the page knows in µs, or 0. */
  get startAt() {
    const { journal, timeline } = this;
    const times = [
      journal.timeAt(journal.nearest(journal.first - 1, 1, PRESENT)),
      this.history.firstEventAt ?? 0,
      timeline.incidents.at(-1)?.from ?? 0,
    ];
    return Math.min(this.endAt, ...times.filter((time) => time > 0));
  }

  /** The latest time of which the page knows in µs, or 0. */
  get endAt() {
    const { journal, timeline } = this;
    const lastEventAt = journal.timeAt(journal.end - 1) || 0;
    return Math.max(lastEventAt, timeline.moments.at(-1)?.at ?? 0, timeline.now?.at ?? 0);
  }

  // ---- the page's moment ----

  /** True if the user has chosen a moment. */
  get isPast() {
    return page.at > 0 || page.event !== null;
  }

  /** True if the page is still where freeze() has stopped it. */
  get isFrozen() {
    return this.#frozen === page.moment;
  }

  /**
   * Whether the events of the page's moment are loaded. If not, the model is empty.
   * @returns {"ready"|"loading"|"missing"}
   */
  get status() {
    if (!this.isPast || this.#place !== NOWHERE) return "ready";
    const { moment, isDone } = this.#request;
    const hasFailed = moment === page.moment && isDone;
    return hasFailed || ["lost", "refused"].includes(this.phase.name) ? "missing" : "loading";
  }

  /** @returns {Place} */
  get #place() {
    const { journal } = this;
    if (!this.isPast) return { end: journal.end, selected: -1 };
    const { moment, place } = this.#found;
    if (moment === page.moment && journal.has(place.end - 1)) return place;
    const found = this.#locate();
    // Events that precede the moment may still be on their way, unless a later one has arrived.
    if (found.selected >= 0 || found.end < journal.end) this.#remember(found);
    return found;
  }

  /** @param {Place} place */
  #remember(place) {
    if (place === NOWHERE) return;
    this.#found = { moment: page.moment, place };
    this.focus = place.end - 1;
  }

  /** @returns {Place} */
  #locate() {
    const { journal } = this;
    const { at, event } = page;
    if (!event) {
      const n = this.eventAt(at);
      return n < 0 ? NOWHERE : { end: n + 1, selected: -1 };
    }
    const hinted = journal.event(event.n);
    const n = hinted && idOf(hinted) === event.id ? event.n : findEvent(journal, event.id);
    // Another cluster uses the same IDs, for events at other times.
    if (n < 0 || (at > 0 && journal.timeAt(n) > at)) return NOWHERE;
    return { end: n + 1, selected: n };
  }

  /**
   * Returns the ordinal of the last event at or before a time, or -1 if that may not be loaded.
   * @param {number} at µs
   */
  eventAt(at) {
    const { journal } = this;
    const n = journal.nearest(journal.atTime(Math.floor(at) + 1), -1, PRESENT);
    const isLast = n + 1 >= Math.max(journal.end, this.liveFrom) && at <= this.endAt;
    return n >= 0 && (isLast || journal.has(n + 1)) ? n : -1;
  }

  /** Loads the events of the page's moment if they are missing. The frame calls it to draw. */
  async loadMoment() {
    const isCaughtUp = this.position >= this.liveFrom || this.phase.name === "file";
    if (this.status !== "loading" || !this.#request.isDone || !isCaughtUp) return;
    const { moment, at, event } = page;
    const request = { moment, isDone: false };
    this.#request = request;
    if (event) await this.history.loadEvent(event);
    if (event && moment === page.moment && this.#place === NOWHERE) {
      page.go({ at }, { replace: true });
      page.notify(`the linked event ${event.id} is not in vizor’s event log`);
    } else if (!event) await this.history.loadAroundTime(at);
    request.isDone = true;
    page.changed();
  }

  /** The ordinal of the selected event, or -1. */
  get selected() {
    return this.#place.selected;
  }

  /** One past the ordinal of the last event whose effect the views show. */
  get cursorEnd() {
    return this.#place.end;
  }

  /** The ordinal of the last event that is shown, or -1. */
  get cursor() {
    return this.journal.nearest(this.cursorEnd, -1, PRESENT);
  }

  /** The time of the page's moment in µs. The present is the time of the latest event. */
  get cursorAt() {
    return page.at || this.journal.timeAt(this.cursorEnd - 1) || 0;
  }

  /** The cluster model at the page's moment. The object may be reused for another moment. */
  get model() {
    if (this.status !== "ready") return new ClusterModel(this.replay.tree);
    return this.replay.at(this.cursorEnd, this.journal);
  }

  /**
   * The latest cluster state. While the UI is catching up from a keyframe, vizor sends no health
   * summary, so the state is derived from the model.
   */
  get latest() {
    const { state, replay } = this;
    if (!state || state.verdict.text !== "" || replay.live.nodes.size === 0) return state;
    return stateOf(replay.live, state, this.timeline.momentAt(Infinity));
  }

  /** The cluster state at the page's moment, or null before vizor has sent one. */
  get shownState() {
    if (!this.isPast) return this.latest;
    return stateOf(this.model, this.state, this.timeline.momentAt(this.cursorAt));
  }

  /** The ordinals of the selected event and its known causes; empty if nothing is selected. */
  get chain() {
    const { selected } = this;
    const of = `${selected} ${this.generation}`;
    if (of !== this.#chain.of) {
      this.#chain = { of, ordinals: selected >= 0 ? causalChain(this.journal, selected) : [] };
    }
    return this.#chain.ordinals;
  }

  // ---- moving the page ----

  /** Stops the page at the latest known time. New events are still received. */
  freeze() {
    if (this.isPast || this.endAt === 0) return;
    page.go({ at: this.endAt });
    this.#frozen = page.moment;
    this.#remember({ end: this.journal.end, selected: -1 });
    // Later events must not change the counts in the rows that are shown.
    this.heartbeats.repeats.reset();
  }

  /**
   * Moves the page to event `n`, which must be loaded. -1 clears the selection, and keeps the time.
   * @param {number} n
   * @param {{replace?: boolean}} [options] See Page.go().
   */
  select(n, options) {
    const event = this.journal.event(n);
    if (!this.isPast) this.heartbeats.repeats.reset();
    if (event) page.go({ at: event.at, event: { id: idOf(event), n } }, options);
    else if (n < 0 && page.event) page.go({ at: this.cursorAt }, options);
  }

  /**
   * Moves the page to a time, and selects the last event before it if that is loaded.
   * @param {number} at µs
   * @param {{replace?: boolean}} [options] See Page.go().
   */
  seek(at, options) {
    const event = this.journal.event(this.eventAt(at));
    page.go({ at, event: event ? { id: idOf(event), n: event.n } : null }, options);
  }
}
