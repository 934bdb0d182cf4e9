// The Metrics view: charts of the values that each member reports once per second in `node.stat`,
// on one time axis, with the incidents of that period. The URL's field `minutes` is the range.

import { h, muted, panelHead, scrollBox, useMemo, useState } from "../../core/html.js";
import { page } from "../../core/page.js";
import { Poll, pollFailure } from "../../core/poll.js";
import { formatValue, membersOf, rangeOf, samplesOf, seriesOf } from "../../core/series.js";
import { isConnected, shownAt, timeline } from "../../core/shell.js";
import { source } from "../../core/source.js";
import { clamp, clockTime } from "../../core/time.js";
import { moveTo } from "../health/as_of.js";
import { plainText } from "../rich_text.js";
import { Chart } from "./chart.js";

const POLL_MS = 1000;
const EVENTS_MAX = 20_000;
const INCIDENTS_MAX = 20;
const RANGES_MINUTES = [1, 5, 15];
const DEFAULT_MINUTES = 5;
const NO_METRICS =
  "There are no metrics for this period. Running graftd nodes report them once per second.";

/**
 * The field, title and unit of each chart. A chart is hidden if no member reports its field.
 * @type {[string, string, import("../../core/series.js").Unit][]}
 */
const CHARTS = [
  ["fsync_p99_us", "Disk fsync, p99", "us"],
  ["rtt_us", "Peer round-trip time", "us"],
  ["lag", "Replication lag, in entries", ""],
  ["requests", "Request rate", "/s"],
  ["request_p99_us", "Request latency, p99", "us"],
  ["db_bytes", "Store size", "bytes"],
  ["keys", "Keys", ""],
  ["cpu", "CPU, of one core", "%"],
  ["rss", "Resident memory", "bytes"],
];

/** @typedef {import("../../core/types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("../../core/timeline.js").Incident} Incident */

/** The `node.stat` events in log order. @type {Poll<ClusterEvent[]>} */
const poll = new Poll(
  POLL_MS,
  (known) => `stats?from=${(known?.at(-1)?.n ?? -1) + 1}`,
  (added, known) => (known ?? []).concat(added).slice(-EVENTS_MAX),
);

/** @param {Incident} incident */
function colorOf({ level }) {
  return level === "bad" || level === "warn" ? level : "muted";
}

/**
 * Returns the data of each chart that has any between two times in seconds.
 * @param {import("../../core/series.js").Sample[]} samples
 * @param {number} from
 * @param {number} to
 */
function chartsOf(samples, from, to) {
  const members = membersOf(samples);
  const seconds = Array.from({ length: to - from + 1 }, (_, i) => from + i);
  const latest = samples.findLast(({ second }) => second <= to)?.values ?? {};
  const quota = latest["memory_scarcer"] ? 0 : Number(latest["quota_bytes"]);
  return CHARTS.flatMap(([field, title, unit]) => {
    const lines = seriesOf(samples, members, field, from, to);
    if (lines.every((line) => line.every((value) => value === null))) return [];
    const note = field === "db_bytes" && quota > 0 ? ` quota ${formatValue(quota, "bytes")}` : "";
    /** @type {import("./chart.js").Props["data"]} */
    const data = [seconds, ...lines];
    return [{ key: field, title, note, unit, members, data }];
  });
}

/**
 * @param {Incident} incident
 * @param {number} index
 */
function incidentRow(incident, index) {
  const href = page.href(moveTo(timeline, incident, page.at === 0 ? 0 : incident.from));
  return h(
    "li",
    { key: incident.id },
    h("b", { class: `level-${colorOf(incident)}` }, index + 1),
    h("time", { class: "muted" }, clockTime(incident.from / 1000)),
    h("a", { class: "w", href }, plainText(incident.title)),
  );
}

/** @param {number} chosen The range in minutes. */
function rangeButtons(chosen) {
  const buttons = RANGES_MINUTES.map((minutes) => {
    const onClick = () => page.go({ fields: { minutes: String(minutes) } }, { replace: true });
    const props = { "data-minutes": minutes, "aria-pressed": minutes === chosen, onClick };
    return h("button", props, `${minutes} min`);
  });
  return h("span", { class: "tail", role: "group", "aria-label": "time range" }, buttons);
}

export function Metrics() {
  const [pointer, onPointer] = useState(/** @type {number|null} */ (null));
  const events = source.local ?? poll.read();
  const samples = useMemo(
    () => samplesOf(events?.filter(({ type }) => type === "node.stat") ?? []),
    [events],
  );
  const minutes =
    RANGES_MINUTES.find((each) => String(each) === page.field("minutes")) ?? DEFAULT_MINUTES;
  const moment = shownAt() / 1e6 || Infinity;
  const [from, to] = useMemo(
    () => rangeOf(samples, moment, minutes * 60),
    [samples, moment, minutes],
  );
  const charts = useMemo(() => chartsOf(samples, from, to), [samples, from, to]);
  const incidents = timeline.incidents
    .filter((item) => item.from < (to + 1) * 1e6 && (item.to ?? Infinity) >= from * 1e6)
    .slice(0, INCIDENTS_MAX)
    .reverse();
  const at = clamp(moment, from, to);
  const marks = useMemo(() => {
    const bands = incidents.map((incident, i) => ({
      from: clamp(incident.from / 1e6, from, to),
      to: clamp((incident.to ?? Infinity) / 1e6, from, to),
      color: colorOf(incident),
      label: String(i + 1),
    }));
    return moment === Infinity ? bands : [...bands, { from: at, to: at, color: "text", label: "" }];
  }, [timeline.incidents, from, to, moment]);
  const index = Math.min(pointer ?? Math.floor(at) - from, to - from);
  const failure = pollFailure("metrics", poll);
  let empty = NO_METRICS;
  if (!events) empty = isConnected() ? "Loading …" : "The metrics need a connection to vizor.";
  const summary = charts.length > 0 && `values at ${clockTime((from + index) * 1000)}`;
  return h(
    "vizor-metrics",
    {},
    panelHead("Metrics", muted(summary), rangeButtons(minutes)),
    failure,
    scrollBox("charts-box", "charts", [
      charts.length === 0 && !failure && h("p", { class: "view-message" }, empty),
      h("ol", { class: "chart-incidents", "aria-label": "incidents" }, incidents.map(incidentRow)),
      h(
        "div",
        { class: "charts" },
        charts.map((chart) => h(Chart, { ...chart, marks, index, onPointer })),
      ),
    ]),
  );
}

export const keyActions = {};

export function help() {
  return null;
}
