// What vizor tells in words, and where the reader stands in it: which incident is open, and at
// which of its rows the cursor is. No sentence about what happened is made here.

import { LogTail } from "./tail.js";

/** @typedef {string|{t: string, ids?: string[], term?: number, strong?: boolean}} Part */
/** @typedef {Part[]} Text a sentence or a few */
/** @typedef {{role: string, term?: number, partitioned?: boolean, paused?: boolean}} MemberState */
/**
 * @typedef {object} Step one station of an incident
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
 * @property {Step[]} steps
 */
/**
 * @typedef {object} Now
 * @property {number} at µs
 * @property {string} level
 * @property {Text[]} title
 * @property {Text} [facts]
 * @property {MemberState[]} states
 */
/** @typedef {{from: number, to: number, leader: string|null, term?: number}} LeaderPeriod */
/** @typedef {{from: number, to: number, text: Text}} HealthyPeriod */
/** @typedef {import("./types.js").ClusterState} ClusterState */
/** @typedef {import("./types.js").Phase} Phase */

/**
 * @typedef {object} Summary what headline and nodes show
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
const HEALTHY_ROLES = ["leader", "follower", "learner", "absent"];

export class Timeline {
  constructor() {
    /** @type {string[]} */
    this.members = [];
    /** @type {Now|null} */
    this.now = null;
    /** @type {LeaderPeriod[]} */
    this.leaders = [];
    /** The newest first. @type {Incident[]} */
    this.incidents = [];
    /** The newest first. @type {HealthyPeriod[]} */
    this.healthy_periods = [];
    /** @type {Phase} */
    this.phase = { name: "connecting", since: 0, retryAt: 0, why: "" };
    /** What was read instead of a live cluster; empty: it is live. */
    this.source = "";
    /** The opened log files, if any. @type {import("./log_upload.js").OpenedLogs|null} */
    this.file = null;
    /** What could not be done, or only in part. */
    this.notice = "";
    /** Whether vizor has told the story, and not only this browser's memory. */
    this.received = false;
    /** Whether vizor has a run that is over. */
    this.recorded = false;
    /** Whether this vizor has lessons. */
    this.hasLessons = false;
    /** How far vizor's clock is ahead of this machine's, µs. */
    this.clockOffset = 0;
    /** @type {ClusterState|null} */
    this.state = null;
    this.tail = new LogTail();
    /** The incident that the reader opened; empty: the newest. */
    this.selectedId = "";
    /** The row of it that the cursor is to be at; -1: none. */
    this.requestedStep = -1;
    /** Whether the cursor goes on by itself. */
    this.playing = false;
    /** What an expert's view has at its cursor. @type {Summary|null} */
    this.cursorSummary = null;
    /** The record that it is of, if vizor has said so. */
    this.run = "";
    this.onChange = () => {};
    /** Vizor has another record than before. */
    this.onLogChange = () => {};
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
      this.hasLessons = message.lessons === true;
      this.recorded = message.recorded === true;
      this.#setRun(String(message.run ?? ""));
      this.tail.before = Number(message.from ?? 0);
    }
    if (message.type === "story") {
      // What was only remembered may be of another record.
      if (!this.received) this.incidents = [];
      this.update(message);
      this.onChange();
    } else this.#updateState(message);
  }

  /**
   * Figures come with every event: they are drawn with the next tick. Only the first are drawn at
   * once, and the first entry that is known.
   * @param {any} message
   */
  #updateState({ type, checks, state, keyframe, events = [] }) {
    const { state: before, tail: { at } } = this;
    this.tail.addEvents(events);
    if (type === "checks" && before) before.checks = checks;
    else if (state ?? keyframe) {
      this.state = { checks: before?.checks ?? [], ...(state ?? keyframe) };
    }
    if (this.state && (!before || (at === 0 && this.tail.at > 0))) this.onChange();
  }

  /** @param {string} run */
  #setRun(run) {
    const changed = this.run !== "" && run !== this.run;
    this.run = run;
    if (!changed) return;
    this.incidents = [];
    this.tail = new LogTail();
    this.onLogChange();
  }

  /**
   * The whole story, when it was asked for. News that came meanwhile are newer.
   * @param {Partial<Timeline>} full
   */
  mergeFetched(full) {
    if (!this.received || !this.now || (full.now?.at ?? 0) > this.now.at) return this.replace(full);
    const known = new Set(this.incidents.map(({ id }) => id));
    this.update({ incidents: full.incidents?.filter(({ id }) => !known.has(id)) });
    this.onChange();
  }

  /**
   * Takes what has changed: a field replaces the one before, incidents are merged.
   * @param {Partial<Timeline> & {gone?: string[]}} news gone: incidents that are told no more
   */
  update({ members, now, leaders, healthy_periods, incidents, gone = [] }) {
    this.received = true;
    if (members) this.members = members;
    if (now) {
      this.now = { ...now, title: now.title ?? [], states: now.states ?? [] };
      this.clockOffset = now.at - Date.now() * 1000;
    }
    if (leaders) {
      this.leaders = leaders.map((period) => ({ ...period, leader: period.leader || null }));
    }
    if (healthy_periods) this.healthy_periods = healthy_periods;
    if (!incidents) return;
    const ids = new Set(gone.concat(incidents.map(({ id }) => id)));
    const others = this.incidents.filter(({ id }) => !ids.has(id));
    this.incidents = incidents.map(withDefaults).concat(others)
      .sort((a, b) => b.from - a.from).slice(0, INCIDENTS_MAX);
  }

  /**
   * The whole story instead of the one before.
   * @param {Partial<Timeline>} full
   * @param {string} [source]
   */
  replace(full, source = "") {
    Object.assign(this,
      { members: [], now: null, leaders: [], incidents: [], healthy_periods: [], source });
    this.update(full);
    this.onChange();
  }

  /** Whether it goes on. */
  get live() {
    return this.source === "" && !this.recorded;
  }

  /** What vizor's clock says, µs; it stands still when the story is over. */
  get clock() {
    const last = this.now?.at ?? this.incidents[0]?.from ?? 0;
    return this.live ? Date.now() * 1000 + this.clockOffset : last;
  }

  // ---- where the reader stands ----

  /** The incident that is shown whole: a broken rule stays open. */
  get open() {
    const { incidents, selectedId } = this;
    return incidents.find(({ id }) => id === selectedId) ??
      incidents.find(({ kind, to }) => kind === "invariant-violated" && to === null) ??
      incidents[0];
  }

  /** The row at the cursor, of the open incident; -1: the cursor is at the end. */
  get stepIndex() {
    const { open, selectedId, requestedStep } = this;
    return open?.id === selectedId && requestedStep < open.steps.length ? requestedStep : -1;
  }

  /**
   * @param {string} id
   * @param {number} [stepIndex]
   */
  select(id, stepIndex = -1) {
    Object.assign(this, { selectedId: id, requestedStep: stepIndex, cursorSummary: null });
    this.onChange();
  }

  /** To the end of the story. */
  follow() {
    this.select(this.open === this.incidents[0] ? "" : this.selectedId);
  }

  /**
   * An expert's view has moved its cursor, or has come to the end.
   * @param {Summary|null} cursorSummary
   */
  setCursorSummary(cursorSummary) {
    this.requestedStep = -1;
    this.cursorSummary = cursorSummary;
    this.onChange();
  }

  /** The expert's views are left: the cursor goes to the row that was in force. */
  adoptCursor() {
    const { cursorSummary } = this;
    if (!cursorSummary) return;
    const open = this.#incidentAt(cursorSummary.at);
    if (open) this.select(open.id, stepIndexAt(open, cursorSummary.at));
    else this.select("");
  }

  /**
   * To the next row, or the one before; within the open incident.
   * @param {1|-1} direction
   */
  moveStep(direction) {
    const { open } = this;
    if (!open) return false;
    const index = this.stepIndex + direction;
    if (index < 0 || index >= open.steps.length) return false;
    this.select(open.id, index);
    return true;
  }

  /**
   * To a newer incident, or an older one.
   * @param {1|-1} direction 1: an older one
   */
  moveIncident(direction) {
    const { open, incidents } = this;
    const next = open && incidents[incidents.indexOf(open) + direction];
    if (next) this.select(next.id);
    return Boolean(next);
  }

  /**
   * To the last thing that had happened at that time.
   * @param {number} at µs
   */
  seek(at) {
    const incident = this.incidents.find(({ from }) => from <= at) ?? this.incidents.at(-1);
    if (incident) this.select(incident.id, Math.max(stepIndexAt(incident, at), 0));
  }

  // ---- what headline and nodes show ----

  /** @returns {Summary|null} null: nothing is known */
  get summary() {
    const { now, members, cursorSummary } = this;
    const open = cursorSummary ? this.#incidentAt(cursorSummary.at) : this.open;
    const step = open?.steps[cursorSummary ? stepIndexAt(open, cursorSummary.at) : this.stepIndex];
    if (open && step) {
      return { ...summarizeStep(open, step, members), at: cursorSummary?.at ?? step.at };
    }
    if (cursorSummary?.at || !now || members.length === 0) return cursorSummary;
    return { likely: false, votes: [], member: "", ...now, at: 0, members,
      facts: now.facts ?? [] };
  }

  /**
   * The incident that was going on.
   * @param {number} at µs
   */
  #incidentAt(at) {
    return this.incidents.find(({ from, to }) => from <= at && at <= (to ?? Infinity));
  }
}

/**
 * What is empty may be left out on the way here.
 * @param {Incident} incident
 * @returns {Incident}
 */
function withDefaults({ to = null, title = [], before = [], steps = [], ...rest }) {
  return { ...rest, to, title, before, steps: steps.map((step) =>
    ({ ...step, member: step.member ?? "", text: step.text ?? [], states: step.states ?? [] })) };
}

/**
 * The last row before a moment; -1: none.
 * @param {Incident} incident
 * @param {number} at µs
 */
function stepIndexAt({ steps }, at) {
  return steps.filter((step) => step.at <= at).length - 1;
}

/**
 * @param {Incident} incident
 * @param {Step} row
 * @param {string[]} members
 * @returns {Summary}
 */
function summarizeStep(incident, { at, text, why = [], likely = false, ...step }, members) {
  const healthy = step.states.every(({ role, partitioned, paused }) =>
    HEALTHY_ROLES.includes(role) && !partitioned && !paused);
  return { at, level: step.writes_unavailable ? "bad" : healthy ? "ok" : "warn",
    title: [text], members,
    facts: why.length > 0 ? why : incident.title, likely: likely && why.length > 0,
    states: step.states, votes: step.votes ?? [], member: step.member };
}
