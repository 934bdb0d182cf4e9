// Computes rates and latencies from the cached events, and interprets vizor's histogram of the
// entire event log.

import { clamp } from "./time.js";

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {{from: number, to: number, bins: Bin[], total: Totals}} Metrics */
/**
 * @typedef {object} Bin The measurements in one of BINS equal time intervals.
 * @property {number} events
 * @property {number} ok The number of successful client responses.
 * @property {number} other
 * @property {number[]} requestUs One latency per request.
 * @property {number[]} diskUs
 * @property {number[]} networkUs
 * @property {Map<string, number>} commits The last commit index that each node reported.
 */
/**
 * @typedef {object} Totals
 * @property {number} ok
 * @property {number} other
 * @property {number[]} requestUs
 * @property {number[]} diskUs
 * @property {number[]} networkUs
 * @property {number} elections
 * @property {number} lost
 */

export const BINS = 80;
const SAMPLES_MAX = 200_000;

/**
 * Aggregates at most SAMPLES_MAX events into bins and totals.
 * @param {Iterable<ClusterEvent>} events In log order.
 * @param {number} from µs
 * @param {number} to µs
 * @returns {Metrics}
 */
export function computeMetrics(events, from, to) {
  const bins = Array.from({ length: BINS }, emptyBin);
  /** @type {Totals} */
  const total = { ok: 0, other: 0, requestUs: [], diskUs: [], networkUs: [], elections: 0,
    lost: 0 };
  /** @type {Map<string, number>} */
  const sent = new Map();
  let remaining = SAMPLES_MAX;
  for (const event of events) {
    remaining -= 1;
    const index = Math.floor(((event.at - from) / Math.max(to - from, 1)) * BINS);
    const bin = bins[clamp(index, 0, BINS - 1)];
    if (!bin || remaining < 0) break;
    bin.events += 1;
    addEvent(event, bin, total, sent);
  }
  return { from, to, bins, total };
}

/** @returns {Bin} */
function emptyBin() {
  return { events: 0, ok: 0, other: 0, requestUs: [], diskUs: [], networkUs: [],
    commits: new Map() };
}

/**
 * @param {ClusterEvent} event
 * @param {Bin} bin
 * @param {Totals} total
 * @param {Map<string, number>} sent The send time of each undelivered message, by ID.
 */
function addEvent(event, bin, total, sent) {
  const d = event.d ?? {};
  const us = Number(d["us"]);
  switch (event.type) {
    case "client.resp": {
      const ok = d["status"] === "ok" || d["status"] === "missing";
      bin[ok ? "ok" : "other"] += 1;
      total[ok ? "ok" : "other"] += 1;
      if (us >= 0) pushBoth(bin.requestUs, total.requestUs, us);
      return;
    }
    case "hs.persist": case "log.persist":
      if (us > 0) pushBoth(bin.diskUs, total.diskUs, us);
      return;
    case "msg.send":
      sent.set(String(d["id"]), event.at);
      return;
    case "msg.recv": {
      const at = sent.get(String(d["id"]));
      sent.delete(String(d["id"]));
      if (at !== undefined) pushBoth(bin.networkUs, total.networkUs, Math.max(event.at - at, 0));
      return;
    }
    case "msg.drop":
      total.lost += 1;
      return;
    case "role.change":
      if (d["to"] === "leader") total.elections += 1;
      return;
    case "commit":
      bin.commits.set(String(event.node), Number(d["to"]) || 0);
  }
}

/**
 * @param {number[]} a
 * @param {number[]} b
 * @param {number} value
 */
function pushBoth(a, b, value) {
  a.push(value);
  b.push(value);
}

/**
 * @param {number[]} values
 * @param {number} fraction
 * @returns {number} NaN if there are no values.
 */
export function quantile(values, fraction) {
  if (values.length === 0) return NaN;
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(Math.floor(sorted.length * fraction), sorted.length - 1)] ?? NaN;
}

/**
 * Returns the difference between the highest and lowest commit index at the end of each bin.
 * @param {Bin[]} bins
 */
export function commitLags(bins) {
  /** @type {Map<string, number>} */
  const commits = new Map();
  return bins.map((bin) => {
    for (const [name, to] of bin.commits) commits.set(name, Math.max(to, commits.get(name) ?? 0));
    return commits.size === 0 ? NaN : Math.max(...commits.values()) - Math.min(...commits.values());
  });
}

// ---- histogram of the entire event log ----

/**
 * @typedef {object} Histogram The response of api/histogram?all.
 * @property {number} begin_us
 * @property {number} width_us
 * @property {Record<string, number>[]} bins The number of events of each type, per bin.
 * @property {number[]} starts The ordinal of each bin's first event.
 */

/**
 * @param {Histogram} density
 * @returns {[number, number][]} The midpoint in µs and the event count of each bin.
 */
export function histogramBars({ begin_us, width_us, bins }) {
  return bins.map((types, i) => [begin_us + (i + 0.5) * width_us,
    Object.values(types).reduce((sum, count) => sum + count, 0)]);
}

/**
 * Estimates the ordinal at time `us`, assuming that events are spread evenly within a bin.
 * @param {Histogram} density
 * @param {number} us
 * @param {number} end One past the latest ordinal.
 */
export function ordinalAt({ begin_us, width_us, starts }, us, end) {
  const position = clamp((us - begin_us) / width_us, 0, starts.length - 0.001);
  const index = Math.floor(position);
  const first = starts[index] ?? 0;
  return Math.floor(first + (position - index) * ((starts[index + 1] ?? end) - first));
}
