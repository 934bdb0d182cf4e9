// The clients view: the heaviest clients and prefixes of the last minute on all members, their
// errors, and the latest slow requests with their stages.

import { bdi, el, muted } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount, formatDuration, formatSize } from "../core/time.js";
import { call } from "./api.js";
import { authorCell, keyLink, legend, meter, section, table, timeCell } from "./parts.js";

/** @typedef {Record<string, any>} Row A row of GET /v1/top. */

const ROWS_SHOWN = 12;
const STAGES = ["queue", "disk", "quorum", "apply", "send"];
const LOAD_TITLES = ["Load", "#Requests", "#Bytes", "#Time", "#Watches", "#Leases"];

/**
 * Returns the figure by which members rank loads too (net/clients/activity.cpp).
 * @param {Row} load
 */
function weightOf({ requests, leases, watches, bytes, time_us: time, watch_stall_us: stall }) {
  return 20 * (requests + leases + watches) + bytes / 32 + time + stall;
}

/**
 * Adds up the rows with the same name, and returns the heaviest.
 * @param {Row[]} rows
 * @param {(row: Row) => unknown} nameOf
 */
function heaviest(rows, nameOf) {
  const byWeight = (/** @type {Row} */ a, /** @type {Row} */ b) => weightOf(b) - weightOf(a);
  /** @type {Map<unknown, Row>} */
  const sums = new Map();
  for (const row of rows.sort(byWeight)) {
    const sum = sums.get(nameOf(row));
    if (!sum) sums.set(nameOf(row), row);
    else {
      for (const name of ["requests", "bytes", "time_us", "watches", "leases"]) {
        sum[name] += row[name];
      }
      for (const name of ["watch_lag", "watch_stall_us"]) {
        sum[name] = Math.max(sum[name], row[name]);
      }
    }
  }
  return [...sums.values()].sort(byWeight).slice(0, ROWS_SHOWN);
}

/**
 * @param {Row} load
 * @param {Row[]} all
 */
function loadCells(load, [first = load]) {
  const { requests, bytes, time_us: time, watches, watch_lag: lag, watch_stall_us: stall } = load;
  return [
    meter([["m0", weightOf(load)]], weightOf(first)),
    formatCount(requests),
    formatSize(bytes),
    formatDuration(time),
    el(
      "span",
      {},
      formatCount(watches),
      lag > 0 && el("small", {}, `${formatCount(lag)} behind`),
      stall > 1e6 && el("small", { class: "level-warn" }, `unread for ${formatDuration(stall)}`),
    ),
    formatCount(load["leases"]),
  ];
}

/** @param {Row} request */
function slowRequestCells(request) {
  const { key, range_end: end, took_us: took } = request;
  const times = STAGES.map((stage) => request[`${stage}_us`]);
  const longest = Math.max(...times);
  return [
    el(
      "span",
      {},
      key !== "" && keyLink(end ? "prefix" : "key", key === "\0" ? "" : key),
      el("small", {}, bdi(request["method"])),
    ),
    authorCell(request),
    el("span", {}, timeCell(request["time"]), el("small", {}, bdi(request["member"]))),
    el(
      "span",
      { title: STAGES.map((name, i) => `${name} ${formatDuration(times[i])}`).join(", ") },
      meter(
        times.map((time, i) => [`m${i}`, time]),
        took,
      ),
      el("small", {}, `${formatDuration(longest)} in ${STAGES[times.indexOf(longest)]}`),
    ),
    formatDuration(took),
  ];
}

/** @param {Row} error */
function errorCells(error) {
  return [
    authorCell(error),
    el("span", { class: "error-code" }, bdi(error["code"]), el("small", {}, bdi(error["member"]))),
    el("span", {}, bdi(error["message"]), el("small", {}, bdi(error["request"]))),
    formatCount(error["count"]),
  ];
}

export async function clientsView() {
  /** @type {[string, Row][]} */
  const members = Object.entries((await call("GET", "top")).members);
  /** @type {(name: string) => Row[]} */
  const rowsOf = (name) =>
    members.flatMap(([member, top]) =>
      (top[name] ?? []).map((/** @type {Row} */ row) => ({ ...row, member })),
    );
  const clients = heaviest(rowsOf("clients"), ({ user, address, user_agent: agent }) =>
    JSON.stringify([user, address, agent]),
  );
  const prefixes = heaviest(rowsOf("prefixes"), ({ prefix }) => prefix);
  const errors = rowsOf("errors").sort((a, b) => b["count"] - a["count"]);
  const slow = rowsOf("slow_requests").sort((a, b) => b["time"].localeCompare(a["time"]));
  return [
    section(
      "Errors",
      "last minute",
      table(
        ["Client", "Code", "Latest", "#Errors"],
        errors.slice(0, ROWS_SHOWN).map(errorCells),
        "No request has failed.",
      ),
    ),
    section(
      "Heaviest clients",
      `last minute on ${sanitize(members.map(([name]) => name).join(", "))}`,
      table(
        ["Client", "Main prefix", ...LOAD_TITLES],
        clients.map((load) => [
          authorCell(load),
          load["prefix"] === undefined ? muted("–") : keyLink("prefix", load["prefix"]),
          ...loadCells(load, clients),
        ]),
        "No client has sent a request.",
      ),
    ),
    section(
      "Heaviest prefixes",
      "last minute",
      table(
        ["Prefix", ...LOAD_TITLES],
        prefixes.map((load) => [keyLink("prefix", load["prefix"]), ...loadCells(load, prefixes)]),
        "No key was used.",
      ),
    ),
    section(
      "Slow requests",
      "the latest",
      slow.length > 0 && legend(STAGES.map((stage, i) => [`m${i}`, stage])),
      table(
        ["Request", "Client", "Time", "Stages", "#Took"],
        slow.slice(0, 2 * ROWS_SHOWN).map(slowRequestCells),
        "No request has been slow.",
      ),
    ),
  ];
}
