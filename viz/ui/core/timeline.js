// What vizor tells in words, and where the reader stands in it: which incident is open, and at
// which of its rows the cursor is. No sentence about what happened is made here.

import { Tail } from "./tail.js";

/** @typedef {string|{t: string, ids?: string[], term?: number, strong?: boolean}} Part */
/** @typedef {Part[]} Text a sentence or a few */
/** @typedef {{role: string, term?: number, partitioned?: boolean, paused?: boolean}} MemberState */
/**
 * @typedef {object} Row one station of an incident
 * @property {number} at µs
 * @property {number} [to] µs: a clock that tells whole seconds knows a span only
 * @property {string} icon
 * @property {string} member
 * @property {Text} text
 * @property {Text} [why]
 * @property {boolean} [likely] `why` fits, and is not proved
 * @property {[string, boolean][]} [votes] who answered `member`, and whether with yes
 * @property {MemberState[]} states from here on, in the order of the members
 * @property {Text} [until_next]
 * @property {boolean} [writes_unavailable] from here on no write can be confirmed
 */
/**
 * @typedef {object} Incident
 * @property {string} id
 * @property {number} from µs
 * @property {number|null} to µs; null: it is still going on
 * @property {string} [kind]
 * @property {string} [level] ok, warn or bad
 * @property {Text} title
 * @property {Text} [impact]
 * @property {Text} [cause]
 * @property {boolean} [likely] of `cause`
 * @property {MemberState[]} before
 * @property {Row[]} steps
 */
/**
 * @typedef {object} Now
 * @property {number} at µs
 * @property {string} level
 * @property {Text[]} title
 * @property {Text} [facts]
 * @property {MemberState[]} states
 */
/** @typedef {{from: number, to: number, leader: string|null, term?: number}} Reign */
/** @typedef {{from: number, to: number, text: Text}} Quiet */
/** @typedef {import("./types.js").ClusterState} ClusterState */
/** @typedef {import("./types.js").Phase} Phase */

/**
 * @typedef {object} Moment what headline and nodes show
 * @property {number} at µs; 0: now
 * @property {string} level
 * @property {Text[]} title
 * @property {Text} facts
 * @property {boolean} likely of the facts
 * @property {string[]} members
 * @property {MemberState[]} states
 * @property {[string, boolean][]} votes
 * @property {string} member who asked for them
 */

/** More incidents than these are not kept: the oldest go. */
export const INCIDENTS_MAX = 200;
const WELL = ["leader", "follower", "learner", "absent"];

export class Story {
  constructor() {
    /** @type {string[]} */
    this.members = [];
    /** @type {Now|null} */
    this.now = null;
    /** @type {Reign[]} */
    this.leaders = [];
    /** The newest first. @type {Incident[]} */
    this.incidents = [];
    /** The newest first. @type {Quiet[]} */
    this.healthy_periods = [];
    /** @type {Phase} */
    this.phase = { name: "connecting", since: 0, retryAt: 0, why: "" };
    /** What was read instead of a live cluster; empty: it is live. */
    this.source = "";
    /** Its events, where it was read from files. @type {import("./log_upload.js").Opened|null} */
    this.file = null;
    /** What could not be done, or only in part. */
    this.notice = "";
    /** Whether vizor has told the story, and not only this browser's memory. */
    this.told = false;
    /** Whether vizor has a run that is over. */
    this.recorded = false;
    /** Whether this vizor has lessons. */
    this.teaches = false;
    /** How far vizor's clock is ahead of this machine's, µs. */
    this.ahead = 0;
    /** @type {ClusterState|null} */
    this.state = null;
    this.tail = new Tail();
    /** The incident that the reader opened; empty: the newest. */
    this.chosen = "";
    /** The row of it that the cursor is to be at; -1: none. */
    this.wanted = -1;
    /** Whether the cursor goes on by itself. */
    this.playing = false;
    /** What an expert's view has at its cursor. @type {Moment|null} */
    this.seen = null;
    /** The record that it is of, if vizor has said so. */
    this.run = "";
    this.onChange = () => {};
    /** Vizor has another record than before. */
    this.onAnew = () => {};
  }

  /** @param {Phase} phase */
  setPhase(phase) {
    if (this.source === "") this.phase = phase;
    this.onChange();
  }

  /** @param {any} message of vizor */
  receive(message) {
    if (this.source !== "") return;
    if (message.type === "welcome") {
      this.teaches = message.lessons === true;
      this.recorded = message.recorded === true;
      this.#greet(String(message.run ?? ""));
      this.tail.before = Number(message.from ?? 0);
    }
    if (message.type === "story") {
      // What was only remembered may be of another record.
      if (!this.told) this.incidents = [];
      this.update(message);
      this.onChange();
    } else this.#count(message);
  }

  /**
   * Figures come with every event: they are drawn with the next tick. Only the first are drawn at
   * once, and the first entry that is known.
   * @param {any} message
   */
  #count({ type, checks, state, keyframe, events = [] }) {
    const { state: before, tail: { at } } = this;
    this.tail.take(events);
    if (type === "checks" && before) before.checks = checks;
    else if (state ?? keyframe) {
      this.state = { checks: before?.checks ?? [], ...(state ?? keyframe) };
    }
    if (this.state && (!before || (at === 0 && this.tail.at > 0))) this.onChange();
  }

  /** @param {string} run */
  #greet(run) {
    const anew = this.run !== "" && run !== this.run;
    this.run = run;
    if (!anew) return;
    this.incidents = [];
    this.tail = new Tail();
    this.onAnew();
  }

  /**
   * The whole story, when it was asked for. News that came meanwhile are newer.
   * @param {Partial<Story>} whole
   */
  hear(whole) {
    if (!this.told || !this.now || (whole.now?.at ?? 0) > this.now.at) return this.begin(whole);
    const known = new Set(this.incidents.map(({ id }) => id));
    this.update({ incidents: whole.incidents?.filter(({ id }) => !known.has(id)) });
    this.onChange();
  }

  /**
   * Takes what has changed: a field replaces the one before, incidents are merged.
   * @param {Partial<Story> & {gone?: string[]}} news gone: incidents that are told no more
   */
  update({ members, now, leaders, healthy_periods, incidents, gone = [] }) {
    this.told = true;
    if (members) this.members = members;
    if (now) {
      this.now = { ...now, title: now.title ?? [], states: now.states ?? [] };
      this.ahead = now.at - Date.now() * 1000;
    }
    if (leaders) this.leaders = leaders.map((one) => ({ ...one, leader: one.leader || null }));
    if (healthy_periods) this.healthy_periods = healthy_periods;
    if (!incidents) return;
    const ids = new Set(gone.concat(incidents.map(({ id }) => id)));
    const others = this.incidents.filter(({ id }) => !ids.has(id));
    this.incidents = incidents.map(completed).concat(others)
      .sort((a, b) => b.from - a.from).slice(0, INCIDENTS_MAX);
  }

  /**
   * The whole story instead of the one before.
   * @param {Partial<Story>} whole
   * @param {string} [source]
   */
  begin(whole, source = "") {
    Object.assign(this,
      { members: [], now: null, leaders: [], incidents: [], healthy_periods: [], source });
    this.update(whole);
    this.onChange();
  }

  /** Whether it goes on. */
  get live() {
    return this.source === "" && !this.recorded;
  }

  /** What vizor's clock says, µs; it stands still when the story is over. */
  get clock() {
    const last = this.now?.at ?? this.incidents[0]?.from ?? 0;
    return this.live ? Date.now() * 1000 + this.ahead : last;
  }

  // ---- where the reader stands ----

  /** The incident that is shown whole: a broken rule stays open. */
  get open() {
    const { incidents, chosen } = this;
    return incidents.find(({ id }) => id === chosen) ??
      incidents.find(({ kind, to }) => kind === "invariant-violated" && to === null) ??
      incidents[0];
  }

  /** The row at the cursor, of the open incident; -1: the cursor is at the end. */
  get row() {
    const { open, chosen, wanted } = this;
    return open?.id === chosen && wanted < open.steps.length ? wanted : -1;
  }

  /**
   * @param {string} id
   * @param {number} [row]
   */
  choose(id, row = -1) {
    Object.assign(this, { chosen: id, wanted: row, seen: null });
    this.onChange();
  }

  /** To the end of the story. */
  follow() {
    this.choose(this.open === this.incidents[0] ? "" : this.chosen);
  }

  /**
   * An expert's view has moved its cursor, or has come to the end.
   * @param {Moment|null} seen
   */
  look(seen) {
    this.wanted = -1;
    this.seen = seen;
    this.onChange();
  }

  /** The expert's views are left: the cursor goes to the row that was in force. */
  settle() {
    const { seen } = this;
    if (!seen) return;
    const open = this.#during(seen.at);
    if (open) this.choose(open.id, rowAt(open, seen.at));
    else this.choose("");
  }

  /**
   * To the next row, or the one before; within the open incident.
   * @param {1|-1} by
   */
  step(by) {
    const { open } = this;
    if (!open) return false;
    const row = this.row + by;
    if (row < 0 || row >= open.steps.length) return false;
    this.choose(open.id, row);
    return true;
  }

  /**
   * To a newer incident, or an older one.
   * @param {1|-1} by 1: an older one
   */
  turn(by) {
    const { open, incidents } = this;
    const next = open && incidents[incidents.indexOf(open) + by];
    if (next) this.choose(next.id);
    return Boolean(next);
  }

  /**
   * To the last thing that had happened at that time.
   * @param {number} at µs
   */
  go(at) {
    const incident = this.incidents.find(({ from }) => from <= at) ?? this.incidents.at(-1);
    if (incident) this.choose(incident.id, Math.max(rowAt(incident, at), 0));
  }

  // ---- what headline and nodes show ----

  /** @returns {Moment|null} null: nothing is known */
  get moment() {
    const { now, members, seen } = this;
    const open = seen ? this.#during(seen.at) : this.open;
    const row = open?.steps[seen ? rowAt(open, seen.at) : this.row];
    if (open && row) return { ...momentOf(open, row, members), at: seen?.at ?? row.at };
    if (seen?.at || !now || members.length === 0) return seen;
    return { likely: false, votes: [], member: "", ...now, at: 0, members,
      facts: now.facts ?? [] };
  }

  /**
   * The incident that was going on.
   * @param {number} at µs
   */
  #during(at) {
    return this.incidents.find(({ from, to }) => from <= at && at <= (to ?? Infinity));
  }
}

/**
 * What is empty may be left out on the way here.
 * @param {Incident} incident
 * @returns {Incident}
 */
function completed({ to = null, title = [], before = [], steps = [], ...rest }) {
  return { ...rest, to, title, before, steps: steps.map((row) =>
    ({ ...row, member: row.member ?? "", text: row.text ?? [], states: row.states ?? [] })) };
}

/**
 * The last row before a moment; -1: none.
 * @param {Incident} incident
 * @param {number} at µs
 */
function rowAt({ steps }, at) {
  return steps.filter((row) => row.at <= at).length - 1;
}

/**
 * @param {Incident} incident
 * @param {Row} row
 * @param {string[]} members
 * @returns {Moment}
 */
function momentOf(incident, { at, text, why = [], likely = false, ...row }, members) {
  const well = row.states.every(({ role, partitioned, paused }) =>
    WELL.includes(role) && !partitioned && !paused);
  return { at, level: row.writes_unavailable ? "bad" : well ? "ok" : "warn", title: [text], members,
    facts: why.length > 0 ? why : incident.title, likely: likely && why.length > 0,
    states: row.states, votes: row.votes ?? [], member: row.member };
}
