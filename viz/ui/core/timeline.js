// The browser's copy of the incident timeline, as vizor reports it. vizor writes all descriptions;
// this module only stores them.

/**
 * A piece of text. `ids` are the events that are evidence for it, and `term` colors it.
 * @typedef {string|{t: string, ids?: string[], term?: number, strong?: boolean}} Part
 */
/** @typedef {Part[]} Text One or more sentences. */
/** @typedef {{role: string, term?: number, state?: string}} MemberState */
/**
 * @typedef {object} Step One step of an incident.
 * @property {number} at µs
 * @property {string} icon
 * @property {string} member
 * @property {Text} text
 * @property {Text} [why]
 * @property {[string, boolean][]} [votes] The nodes that replied to `member`, and whether they
 *   granted their vote.
 * @property {MemberState[]} states The state of each member from this step on.
 * @property {boolean} [writes_unavailable] True if no write can commit until the next step.
 */
/**
 * @typedef {object} Incident
 * @property {string} id
 * @property {number} from µs
 * @property {number|null} to µs, or null while the incident is ongoing.
 * @property {string} [kind]
 * @property {string} [level] "ok", "warn" or "bad".
 * @property {Text} title
 * @property {Text} [impact]
 * @property {string} [cause] A cause code, such as "slow-disk".
 * @property {Text} [explanation]
 * @property {MemberState[]} before
 * @property {Step[]} steps
 */
/**
 * @typedef {object} Now The current health of the cluster.
 * @property {number} at µs
 * @property {string} level
 * @property {Text[]} title
 * @property {Text} [facts]
 * @property {string} [writes] Present if this is a verdict on what the members report.
 * @property {number} [election_timeout_ms]
 * @property {MemberState[]} states
 */
/**
 * @typedef {object} Moment vizor's verdict on the cluster, from `at` until the next moment.
 * @property {number} at µs
 * @property {string} level
 * @property {string[]} title
 * @property {Record<string, string>} states The state of each member that is not simply serving.
 * @property {string} [leader]
 * @property {import("./types.js").Fault[]} faults
 */
/**
 * @typedef {object} Finding A problem of one or more members (viz/health/diagnosis/finding.hpp).
 * @property {string} cause
 * @property {string} severity "info", "warning" or "critical".
 * @property {number|null} [textAt] When the text was written, if that is after the shown moment.
 * @property {string[]} members
 * @property {string} [subject] Distinguishes findings with the same cause and members.
 * @property {number|null} from µs
 * @property {number|null} to µs
 * @property {boolean} ongoing
 * @property {number} count
 * @property {string} explanation
 * @property {string} consequence
 * @property {string} advice
 * @property {string} sample
 * @property {number|null} [since] The start of the last episode.
 * @property {[number, number][]} [episodes] The periods with evidence in µs, oldest first.
 */
/** @typedef {{from: number, to: number, leader: string|null, term?: number}} LeaderPeriod */
/** @typedef {{from: number, to: number, text: Text}} HealthyPeriod */
/** @typedef {import("./types.js").Phase} Phase */

/** The number of incidents to keep. The oldest are dropped. */
export const INCIDENTS_MAX = 200;
const MOMENTS_MAX = 2000;
/** Members report once per second, so a verdict follows an election within this time. */
const REPORT_LAG_US = 1_500_000;

export class Timeline {
  constructor() {
    /** @type {string[]} */
    this.members = [];
    /** @type {Now|null} */
    this.now = null;
    /** Worst first. @type {Finding[]} */
    this.findings = [];
    /** @type {LeaderPeriod[]} */
    this.leaders = [];
    /** Newest first. @type {Incident[]} */
    this.incidents = [];
    /** Newest first. @type {HealthyPeriod[]} */
    this.healthy_periods = [];
    /** Oldest first. @type {Moment[]} */
    this.moments = [];
    /** @type {Phase} */
    this.phase = { name: "connecting", since: 0, retryAt: 0, why: "" };
    /** The name of the file that is shown; empty if the data comes from vizor's stream. */
    this.source = "";
    /** The opened recording, if any. @type {import("./files.js").Recording|null} */
    this.file = null;
    /** False until vizor has sent a timeline. */
    this.received = false;
    this.vizor = capabilitiesOf({});
    /** Why vizor cannot pull the events of any member; empty if it can. */
    this.pullError = "";
    /** vizor's clock minus the browser's clock, in µs. */
    this.clockOffset = 0;
    /** The ID of vizor's event log; empty if unknown. */
    this.run = "";
    this.onChange = () => {};
    /** Called after a reconnection. The stream does not repeat all that was missed. */
    this.onResume = () => {};
    /** Called when vizor has started a new event log. */
    this.onLogChange = () => {};
  }

  /** @param {Phase} phase */
  setPhase(phase) {
    if (this.source === "") this.phase = phase;
    this.onChange();
  }

  /** @param {any} message A WebSocket message from vizor. */
  receive(message) {
    if (this.source !== "") return;
    if (message.type === "welcome") {
      this.vizor = capabilitiesOf(message);
      this.#setRun(String(message.run ?? ""));
    }
    if (message.type === "story") {
      this.update(message);
      this.onChange();
    }
  }

  /** @param {string} run */
  #setRun(run) {
    const before = this.run;
    this.run = run;
    if (before === "") return;
    if (run === before) this.onResume();
    else this.onLogChange();
  }

  /**
   * Merges a timeline that was fetched over HTTP. If the stream has meanwhile delivered a newer
   * update, only what is missing is added.
   * @param {Partial<Timeline>} full
   */
  mergeFetched(full) {
    if (!this.received || !this.now || (full.now?.at ?? 0) > this.now.at) return this.replace(full);
    const known = new Set(this.incidents.map(({ id }) => id));
    const { leaders, healthy_periods } = this;
    this.update({
      incidents: full.incidents?.filter(({ id }) => !known.has(id)),
      moments: full.moments,
      leaders: full.leaders,
      healthy_periods: full.healthy_periods,
    });
    this.update({ leaders, healthy_periods });
    this.onChange();
  }

  /**
   * Applies a delta. Incidents and moments are merged, and the periods before the delta's first
   * leader are kept; any other field that is present is replaced.
   * @param {Partial<Timeline> & {gone?: string[]}} delta `gone` lists the IDs of removed incidents.
   */
  update({ members, now, findings, leaders, healthy_periods, incidents, moments, gone = [] }) {
    this.received = true;
    if (members) this.members = members;
    if (findings) this.findings = findings;
    if (now) {
      this.now = { ...now, title: now.title ?? [], states: now.states ?? [] };
      this.clockOffset = now.at - Date.now() * 1000;
    }
    const start = leaders?.[0]?.from ?? -Infinity;
    if (leaders) {
      const named = leaders.map((period) => ({ ...period, leader: period.leader || null }));
      const earlier = this.leaders.filter(({ from }) => from < start);
      this.leaders = [...earlier.slice(-MOMENTS_MAX), ...named];
    }
    if (healthy_periods) {
      const end = Math.min(start, healthy_periods.at(-1)?.from ?? start);
      const earlier = this.healthy_periods.filter(({ to }) => to < end);
      this.healthy_periods = [...healthy_periods, ...earlier.slice(0, INCIDENTS_MAX)];
    }
    if (moments?.length) {
      const byTime = new Map([...this.moments, ...moments].map((moment) => [moment.at, moment]));
      this.moments = [...byTime.values()].sort((a, b) => a.at - b.at).slice(-MOMENTS_MAX);
    }
    if (!incidents) return;
    const ids = new Set(gone.concat(incidents.map(({ id }) => id)));
    const others = this.incidents.filter(({ id }) => !ids.has(id));
    this.incidents = incidents
      .map(withDefaults)
      .concat(others)
      .sort((a, b) => b.from - a.from)
      .slice(0, INCIDENTS_MAX);
  }

  /**
   * Replaces the entire timeline. `source` names the file that it was read from.
   * @param {Partial<Timeline>} full
   * @param {string} [source]
   */
  replace(full, source = "") {
    Object.assign(this, {
      members: [],
      now: null,
      findings: [],
      leaders: [],
      incidents: [],
      healthy_periods: [],
      moments: [],
      source,
    });
    this.update(full);
    this.onChange();
  }

  /**
   * Shows a file instead of vizor's stream.
   * @param {string} name
   * @param {Partial<Timeline>} [full] Its timeline, if it has one.
   */
  showFile(name, full = {}) {
    this.phase = { name: "file", since: Date.now(), retryAt: 0, why: name };
    this.replace(full, name);
  }

  /** True unless the timeline comes from a file or a finished recording. */
  get live() {
    return this.source === "" && !this.vizor.isRecording;
  }

  /** vizor's current time in µs, or the end of the timeline if vizor does not continue it. */
  get clock() {
    const last = this.now?.at ?? this.incidents[0]?.from ?? 0;
    const isRunning = this.live && ["connecting", "live"].includes(this.phase.name);
    return isRunning ? Date.now() * 1000 + this.clockOffset : last;
  }

  /**
   * Returns vizor's verdict at a time, if it had one. A verdict that names a new leader has waited
   * for the members' reports, so it counts from the election.
   * @param {number} at µs
   */
  momentAt(at) {
    const { from = 0, to = 0, leader } = this.leaders.findLast((each) => each.from <= at) ?? {};
    const end = Math.min(to, from + REPORT_LAG_US);
    const first =
      leader && at < end && this.moments.find((each) => each.at >= from && each.leader === leader);
    if (first && at < first.at && first.at <= end) return first;
    return this.moments.findLast((moment) => moment.at <= at);
  }

  /**
   * Returns the latest incident that was in progress at a time, if any.
   * @param {number} at µs
   */
  incidentAt(at) {
    return this.incidents.find(({ from, to }) => from <= at && at <= (to ?? Infinity));
  }

  /**
   * Returns the incident that ended last before a time, or a worse one that overlapped it.
   * @param {number} at µs
   * @returns {Incident|undefined}
   */
  incidentBefore(at) {
    const endOf = (/** @type {Incident} */ { to }) => to ?? Infinity;
    const ended = this.incidents.filter((incident) => endOf(incident) < at);
    const [last] = ended.sort((a, b) => endOf(b) - endOf(a));
    if (!last) return undefined;
    const overlapping = ended.filter((incident) => endOf(incident) >= last.from);
    return overlapping.find(({ level }) => level === "bad") ?? last;
  }
}

/**
 * Returns what this vizor is and can do.
 * @param {any} welcome The first message of its stream.
 */
function capabilitiesOf(welcome) {
  return {
    /** It serves a finished recording. */
    isRecording: welcome.recorded === true,
    /** It is part of `graftd demo`, which can restart nodes. */
    isDemo: welcome.demo === true,
    allowsWrites: welcome.writes === true,
    /** It shows an archive instead of a cluster. */
    hasArchive: welcome.archive === true,
    /** It has the addresses of a cluster. */
    isAttached: welcome.attached === true,
  };
}

/**
 * Fills in the empty fields that vizor omits.
 * @param {Incident} incident
 * @returns {Incident}
 */
function withDefaults({ to = null, title = [], before = [], steps = [], ...rest }) {
  return {
    ...rest,
    to,
    title,
    before,
    steps: steps.map((step) => ({
      ...step,
      member: step.member ?? "",
      text: step.text ?? [],
      states: step.states ?? [],
    })),
  };
}
