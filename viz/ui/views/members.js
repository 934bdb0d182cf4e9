// The member table of the home view: each member's latest metrics, with sparklines of the last
// minute. The data comes from GET api/members.

import { bdi, el, svg } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { clamp, formatCount, formatDuration, formatSize } from "../core/time.js";

/** @typedef {"fsync_p99_us"|"rtt_us"|"lag"|"requests"|"request_p99_us"|"db_bytes"} Series */
/**
 * @typedef {{id: string, role: string, current: boolean, quota_bytes: number, at: number[],
 *   problem: string, address: string, version: string, uptime_us: number|null,
 *   certificate_left_us: number|null, memory_scarcer: boolean}
 *   & Record<Series, (number|null)[]>} Member
 */
/**
 * @typedef {object} Column
 * @property {Series} series
 * @property {string} title
 * @property {(value: number, member: Member) => string} format
 * @property {number} floor The smallest top of the scale, so that noise stays flat.
 * @property {string} [cause] An ongoing finding with this cause colors the cell.
 */

const POLL_MS = 900;
const WINDOW_US = 60e6;
/** A sparkline is interrupted where reports are further apart than this. */
const GAP_US = 3e6;
const [WIDTH, HEIGHT] = [48, 20];

/** @type {Column[]} */
const COLUMNS = [
  {
    series: "fsync_p99_us",
    title: "fsync p99",
    format: formatDuration,
    floor: 25e3,
    cause: "slow-disk",
  },
  {
    series: "rtt_us",
    title: "Round trip",
    format: formatDuration,
    floor: 10e3,
    cause: "slow-link",
  },
  {
    series: "lag",
    title: "Lag (entries)",
    format: formatCount,
    floor: 100,
    cause: "replication-lag",
  },
  { series: "requests", title: "Requests/s", format: formatCount, floor: 10 },
  { series: "request_p99_us", title: "Request p99", format: formatDuration, floor: 50e3 },
  {
    series: "db_bytes",
    title: "Size / quota",
    floor: 2 ** 20,
    cause: "quota-exceeded",
    format: (bytes, { quota_bytes: quota, memory_scarcer: isMemoryQuota }) =>
      formatSize(bytes) + (quota > 0 && !isMemoryQuota ? ` / ${formatSize(quota)}` : ""),
  },
];

/**
 * @param {Member} member
 * @param {Series} series
 * @param {number} top The value at the upper edge.
 * @param {number} span The width, in µs.
 * @param {number} now The time at the right edge, in µs.
 */
function sparkline(member, series, top, span, now) {
  let [path, previous] = ["", -Infinity];
  member.at.forEach((at, i) => {
    const value = member[series][i] ?? null;
    if (value === null || now - at > WINDOW_US) return;
    const x = WIDTH * (1 - Math.max(now - at, 0) / span);
    const point = `${x.toFixed(1)} ${(HEIGHT - 1 - ((HEIGHT - 2) * value) / top).toFixed(1)}`;
    path += at - previous > GAP_US ? `M${point}h0` : `L${point}`;
    previous = at;
  });
  return svg(
    "svg",
    { width: WIDTH, height: HEIGHT, "aria-hidden": "true" },
    svg("path", { d: path }),
  );
}

/**
 * A report is a second old or more, so after a failover the events know the role better.
 * @param {Member} member
 * @param {import("../core/timeline.js").Timeline} timeline
 */
function displayedRole({ id, problem, role }, { now, members }) {
  const { role: latest = "", state = "" } = now?.states[members.indexOf(id)] ?? {};
  // To the events, a learner is a follower.
  const isNewer = latest === "leader" || (latest === "follower" && role === "leader");
  return sanitize(state || problem || (isNewer ? latest : role));
}

/**
 * Returns the line below a member's name. Only the address is known without a current report.
 * @param {Member} member
 */
function describeProcess(member) {
  const { address, version, uptime_us: uptime, certificate_left_us: left } = member;
  let expiry = "";
  if (left !== null) {
    expiry = left <= 0 ? "certificate expired" : `certificate expires in ${formatDuration(left)}`;
  }
  const parts = [
    address,
    version && `version ${version}`,
    uptime === null ? "" : `up ${formatDuration(uptime)}`,
    expiry,
  ];
  return sanitize(parts.filter(Boolean).join(" · "));
}

export class MembersView extends HTMLElement {
  constructor() {
    super();
    /** @type {{at: number, members: Member[], pull_error?: string}} */
    this.metrics = { at: 0, members: [] };
    this.nextPoll = 0;
    this.key = "";
    this.rows = el("tbody");
    this.transfer = el("button", { hidden: true }, "Transfer leadership");
    /** @type {string[]} */
    this.followers = [];
  }

  connectedCallback() {
    const titles = ["Member", ...COLUMNS.map(({ title }) => title)];
    this.replaceChildren(
      el("h2", { class: "part" }, "Members", el("span", {}, "last minute"), this.transfer),
      el(
        "table",
        { class: "member-table" },
        el("thead", {}, el("tr", {}, ...titles.map((title) => el("th", { scope: "col" }, title)))),
        this.rows,
      ),
    );
  }

  /** @param {import("../core/timeline.js").Timeline} timeline */
  draw(timeline) {
    const isConnected = timeline.source === "" && timeline.phase.name === "live";
    if (isConnected && performance.now() >= this.nextPoll) void this.#poll(timeline);
    const { at, members } = this.metrics;
    this.hidden = timeline.source !== "" || members.length === 0;
    const findings = timeline.findings.filter(({ ongoing }) => ongoing);
    const roles = members.map((member) => displayedRole(member, timeline));
    this.followers = members.filter((_, i) => roles[i] === "follower").map(({ id }) => id);
    this.transfer.hidden = !timeline.vizor.allowsWrites || this.followers.length === 0;
    const key = `${at} ${findings.length} ${roles.join()}`;
    if (key === this.key) return;
    this.key = key;
    this.rows.replaceChildren(
      ...members.map((member) =>
        el(
          "tr",
          {},
          el(
            "th",
            { scope: "row" },
            bdi(member.id),
            el("small", {}, displayedRole(member, timeline)),
            el("span", { class: "process" }, describeProcess(member)),
          ),
          ...COLUMNS.map((column) => this.#cell(member, column, findings)),
        ),
      ),
    );
  }

  /**
   * @param {Member} member
   * @param {Column} column
   * @param {import("../core/timeline.js").Finding[]} findings
   */
  #cell(member, { series, title, format, floor, cause }, findings) {
    const { at, members } = this.metrics;
    // The members share one scale, so that an outlier stands out. They also share the quota.
    const top = Math.max(floor, ...members.flatMap((other) => other[series].map(Number)));
    const span = clamp(at - Math.min(...members.flatMap((other) => other.at)), GAP_US, WINDOW_US);
    const finding = findings.find(
      (candidate) =>
        candidate.cause === cause &&
        (series === "db_bytes" || candidate.members.includes(member.id)),
    );
    const value = member.current ? (member[series].at(-1) ?? null) : null;
    return el(
      "td",
      { "data-title": title, class: finding && `is-${finding.severity}` },
      el(
        "div",
        {},
        sparkline(member, series, top, span, at),
        el("span", {}, value === null ? "–" : format(value, member)),
      ),
    );
  }

  /** @param {import("../core/timeline.js").Timeline} timeline */
  async #poll(timeline) {
    const next = performance.now() + POLL_MS;
    this.nextPoll = Infinity;
    try {
      const response = await fetch("api/members", { cache: "no-store" });
      if (response.ok) this.metrics = await response.json();
      timeline.pullError = this.metrics.pull_error ?? "";
    } catch {
      // The WebSocket connection already reports that vizor is unreachable.
    }
    this.draw(timeline);
    this.nextPoll = next;
  }
}
