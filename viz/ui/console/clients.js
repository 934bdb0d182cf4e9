// The clients view: the heaviest clients and prefixes of the last minute on all members, their
// errors, and the latest slow requests with their stages.

import { bdi, h, muted } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount, formatDuration, formatSize } from "../core/time.js";
import { call } from "./api.js";
import { authorCell, keyLink, legend, loaded, meter, section, timeCell } from "./parts.js";
import { useRead } from "./reads.js";
import { table } from "./table.js";

/** @typedef {Record<string, any>} Row A row of GET /v1/top. */

const POLL_MS = 3000;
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

/** @param {Row} row */
const clientOf = ({ user, address, user_agent: agent }) => JSON.stringify([user, address, agent]);

/**
 * Adds up the rows with the same name, and returns the heaviest.
 * @param {Row[]} rows
 * @param {(row: Row) => unknown} nameOf
 */
function heaviest(rows, nameOf) {
  const byWeight = (/** @type {Row} */ a, /** @type {Row} */ b) => weightOf(b) - weightOf(a);
  const sums = [...Map.groupBy(rows.sort(byWeight), nameOf).values()].map((group) => {
    const sum = { ...group[0] };
    for (const name of ["requests", "bytes", "time_us", "watches", "leases"]) {
      sum[name] = group.reduce((total, row) => total + row[name], 0);
    }
    for (const name of ["watch_lag", "watch_stall_us"]) {
      sum[name] = Math.max(...group.map((row) => row[name]));
    }
    return sum;
  });
  return sums.sort(byWeight).slice(0, ROWS_SHOWN);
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
    h(
      "span",
      {},
      formatCount(watches),
      lag > 0 && h("small", {}, `${formatCount(lag)} behind`),
      stall > 1e6 && h("small", { class: "level-warn" }, `unread for ${formatDuration(stall)}`),
    ),
    formatCount(load["leases"]),
  ];
}

/** @param {Row} request */
function slowRequestRow(request) {
  const { key, range_end: end, took_us: took } = request;
  const times = STAGES.map((stage) => request[`${stage}_us`]);
  const longest = Math.max(...times);
  const link = key !== "" && keyLink(end ? "prefix" : "key", key === "\0" ? "" : key);
  const title = STAGES.map((name, i) => `${name} ${formatDuration(times[i])}`).join(", ");
  /** @type {[string, number][]} */
  const parts = times.map((time, i) => [`m${i}`, time]);
  const stage = `${formatDuration(longest)} in ${STAGES[times.indexOf(longest)]}`;
  return [
    `${request["member"]} ${request["time"]} ${took}`,
    h("span", {}, link, h("small", {}, bdi(request["method"]))),
    authorCell(request),
    h("span", {}, timeCell(request["time"]), h("small", {}, bdi(request["member"]))),
    h("span", { title }, meter(parts, took), h("small", {}, stage)),
    formatDuration(took),
  ];
}

/** @param {Row} error */
function errorRow(error) {
  return [
    `${error["member"]} ${error["code"]} ${clientOf(error)}`,
    authorCell(error),
    h("span", { class: "error-code" }, bdi(error["code"]), h("small", {}, bdi(error["member"]))),
    h("span", {}, bdi(error["message"]), h("small", {}, bdi(error["request"]))),
    formatCount(error["count"]),
  ];
}

/** @param {{members: Record<string, Row>}} response */
function drawTop(response) {
  const members = Object.entries(response.members);
  /** @type {(name: string) => Row[]} */
  const rowsOf = (name) =>
    members.flatMap(([member, top]) =>
      (top[name] ?? []).map((/** @type {Row} */ row) => ({ ...row, member })),
    );
  const clients = heaviest(rowsOf("clients"), clientOf);
  const prefixes = heaviest(rowsOf("prefixes"), ({ prefix }) => prefix);
  const errors = rowsOf("errors").sort((a, b) => b["count"] - a["count"]);
  const slow = rowsOf("slow_requests").sort((a, b) => b["time"].localeCompare(a["time"]));
  return [
    section(
      "Errors",
      "last minute",
      table(
        ["Client", "Code", "Latest", "#Errors"],
        errors.slice(0, ROWS_SHOWN).map(errorRow),
        "No request has failed.",
      ),
    ),
    section(
      "Heaviest clients",
      `last minute on ${sanitize(members.map(([name]) => name).join(", "))}`,
      table(
        ["Client", "Main prefix", ...LOAD_TITLES],
        clients.map((load) => [
          clientOf(load),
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
        prefixes.map((load) => [
          load["prefix"],
          keyLink("prefix", load["prefix"]),
          ...loadCells(load, prefixes),
        ]),
        "No key was used.",
      ),
    ),
    section(
      "Slow requests",
      "the latest",
      slow.length > 0 && legend(STAGES.map((stage, i) => [`m${i}`, stage])),
      table(
        ["Request", "Client", "Time", "Stages", "#Took"],
        slow.slice(0, 2 * ROWS_SHOWN).map(slowRequestRow),
        "No request has been slow.",
      ),
    ),
  ];
}

export function Clients() {
  const top = useRead(() => call("GET", "top"), [], { pollMs: POLL_MS });
  return loaded(top, drawTop);
}
