// The member table in Health. At present, it has each member's latest metrics with sparklines of
// the last minute, from GET api/members. For the past, it has only the roles.

import { transferLeadership } from "../../console/actions.js";
import { bdi, h, useLayoutEffect } from "../../core/html.js";
import { page } from "../../core/page.js";
import { Poll, pollFailure } from "../../core/poll.js";
import { sanitize } from "../../core/sanitize.js";
import { mayWrite, shownAt, store, timeline } from "../../core/shell.js";
import { clamp, dayTime, formatCount, formatDuration, formatSize } from "../../core/time.js";
import { rolesOf } from "./as_of.js";

/** @typedef {import("../../core/timeline.js").Finding} Finding */
/** @typedef {"fsync_p99_us"|"rtt_us"|"lag"|"requests"|"request_p99_us"|"db_bytes"} Series */
/**
 * @typedef {{id: string, role: string, current: boolean, quota_bytes: number, at: number[],
 *   problem: string, address: string, version: string, uptime_us: number|null,
 *   certificate_left_us: number|null, memory_scarcer: boolean}
 *   & Record<Series, (number|null)[]>} Member
 */
/** @typedef {{at: number, members: Member[], pull_error?: string}} Reports */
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

/** @type {Poll<Reports>} */
const poll = new Poll(POLL_MS, () => "members").exportAs("members");

/**
 * The members share one scale, so that an outlier stands out.
 * @param {Member} member
 * @param {Column} column
 * @param {Reports} reports
 */
function sparkline(member, { series, floor }, { at: now, members }) {
  const top = Math.max(floor, ...members.flatMap((other) => other[series].map(Number)));
  const span = clamp(now - Math.min(...members.map(({ at }) => at[0] ?? now)), GAP_US, WINDOW_US);
  let [path, previous] = ["", -Infinity];
  member.at.forEach((at, i) => {
    const value = member[series][i] ?? null;
    if (value === null || now - at > WINDOW_US) return;
    const x = WIDTH * (1 - Math.max(now - at, 0) / span);
    const point = `${x.toFixed(1)} ${(HEIGHT - 1 - ((HEIGHT - 2) * value) / top).toFixed(1)}`;
    path += at - previous > GAP_US ? `M${point}h0` : `L${point}`;
    previous = at;
  });
  return h("svg", { width: WIDTH, height: HEIGHT, "aria-hidden": true }, h("path", { d: path }));
}

/**
 * A report is a second old or more, so after a failover the events know the role better.
 * @param {Member} member
 */
function presentRole({ id, problem, role }) {
  const { role: latest = "", state = "" } =
    timeline.now?.states[timeline.members.indexOf(id)] ?? {};
  // To the events, a learner is a follower.
  const isNewer = latest === "leader" || (latest === "follower" && role === "leader");
  return state || problem || (isNewer ? latest : role);
}

/**
 * Returns what follows a member's address, which is empty without a current report.
 * @param {Member} member
 */
function describeProcess({ version, uptime_us: uptime, certificate_left_us: left }) {
  let expiry = "";
  if (left !== null) {
    expiry = left <= 0 ? "certificate expired" : `certificate expires in ${formatDuration(left)}`;
  }
  const parts = [
    version && `version ${version}`,
    uptime !== null && `up ${formatDuration(uptime)}`,
  ];
  return [...parts, expiry].map((part) => part && ` · ${sanitize(part)}`);
}

/**
 * @param {{id: string, role: string}} row
 * @param {Reports|null} reports Null if there are no figures for the shown moment.
 * @param {string|undefined} address
 * @param {Finding[]} findings The ongoing ones.
 */
function memberRow({ id, role }, reports, address, findings) {
  const member = reports?.members.find((each) => each.id === id);
  const cells = COLUMNS.map((column) => {
    const { series, title, format, cause } = column;
    // The members share the quota.
    const finding = findings.find(
      (each) => each.cause === cause && (series === "db_bytes" || each.members.includes(id)),
    );
    const value = member?.current ? (member[series].at(-1) ?? null) : null;
    const text = member && value !== null ? format(value, member) : "–";
    return h(
      "td",
      { "data-title": title, class: finding && `is-${finding.severity}` },
      h("div", {}, reports && member && sparkline(member, column, reports), h("span", {}, text)),
    );
  });
  const process = [sanitize(address ?? ""), member && describeProcess(member)];
  const name = [bdi(id), h("small", {}, sanitize(role)), h("span", { class: "process" }, process)];
  return h("tr", { key: id }, h("th", { scope: "row" }, name), cells);
}

/** @param {{findings: Finding[]}} props The findings as of the shown moment. */
export function Members({ findings }) {
  const at = shownAt();
  const latest = poll.read();
  const failure = pollFailure("figures", poll);
  const pullError = latest?.pull_error ?? "";
  // The banner shows this error, which only the polling of this table keeps up to date.
  useLayoutEffect(() => {
    timeline.pullError = pullError;
    page.changed(true);
    return () => (timeline.pullError = "");
  }, [pullError]);
  const reports = at === 0 && !failure && latest?.members.length ? latest : null;
  const rows =
    reports?.members.map((member) => ({ id: member.id, role: presentRole(member) })) ??
    rolesOf(store.shownState, timeline.momentAt(at || Infinity));
  if (rows.length === 0 && !failure) return null;
  const followers = rows.filter(({ role }) => role === "follower").map(({ id }) => id);
  const metrics = h("a", { href: page.href({ view: "metrics" }) }, "Metrics");
  const period = at > 0 && [`at ${dayTime(at, timeline.clock)}; see `, metrics, " for the figures"];
  const ongoing = findings.filter((finding) => finding.ongoing);
  const addressOf = (/** @type {string} */ id) =>
    latest?.members.find((member) => member.id === id)?.address;
  const titles = ["Member", ...COLUMNS.map(({ title }) => title)];
  return h(
    "vizor-members",
    { class: "wrap", role: "region", "aria-label": "members" },
    h(
      "h2",
      { class: "part" },
      "Members",
      h("span", {}, reports ? "last minute" : period),
      at === 0 &&
        mayWrite() &&
        followers.length > 0 &&
        h("button", { onClick: () => transferLeadership(followers) }, "Transfer leadership"),
    ),
    failure,
    h(
      "table",
      { class: "member-table" },
      h("thead", {}, h("tr", {}, ...titles.map((title) => h("th", { scope: "col" }, title)))),
      h(
        "tbody",
        {},
        rows.map((row) => memberRow(row, reports, addressOf(row.id), ongoing)),
      ),
    ),
  );
}
