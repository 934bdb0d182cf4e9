// Health's links to the other views at the same moment, each with a one-line caption.

import { h, icon } from "../../core/html.js";
import { page } from "../../core/page.js";
import { Poll } from "../../core/poll.js";
import { termColor } from "../../core/roles.js";
import { fetchTermEvents } from "../../core/search.js";
import { shownAt, store, timeline } from "../../core/shell.js";
import { formatCount, formatDuration } from "../../core/time.js";
import { countChecks } from "../checks/checks.js";

/** The numbers of entries and of nodes in the log thumbnail. */
const [COLUMNS, ROWS] = [8, 5];
const JUST_NOW_US = 1_000_000;
const BINS = 12;
const SPARK_PX = 24;
const COUNT_EVERY_MS = 60_000;

/** The number of events over time. The link works without it. @type {Poll<number[]>} */
const eventCounts = new Poll(
  COUNT_EVERY_MS,
  () => `histogram?all&bins=${BINS}`,
  (/** @type {{bins: Record<string, number>[]}} */ { bins }) =>
    bins.map((types) => Object.values(types).reduce((sum, count) => sum + count, 0)),
).exportAs("eventCounts");

/**
 * @param {string} view
 * @param {string} title
 * @param {string} caption
 * @param {import("../../core/html.js").Children} [mark] An arrow by default.
 */
function row(view, title, caption, mark) {
  const text = h("span", {}, h("b", {}, title), h("small", {}, caption));
  const props = { href: page.href({ view }), "data-closer": view };
  return h("li", {}, h("a", props, text, h("span", { class: "mark" }, mark || icon("ArrowRight"))));
}

/** The thumbnail has a square for each of the nodes' last log entries, colored by term. */
function overviewRow() {
  const rows = store.model.lastTerms(COLUMNS).slice(0, ROWS);
  if (rows.length === 0) void store.history.prefetch("terms", fetchTermEvents);
  const squares = rows.flatMap((terms, y) =>
    terms.map((term, x) =>
      h("rect", {
        class: `t${termColor(term)}`,
        x: x * 11 + 0.5,
        y: y * 11 + 0.5,
        width: 7,
        height: 7,
        rx: 2,
      }),
    ),
  );
  const size = { width: COLUMNS * 11 - 3, height: rows.length * 11 - 3 };
  const mark =
    rows.length > 0 && h("svg", { class: "squares", ...size, "aria-hidden": true }, squares);
  const { committedAt } = store.replay.tree.terms;
  const age = timeline.clock - committedAt;
  let caption = "the nodes, their logs and their messages";
  if (timeline.live && shownAt() === 0 && committedAt > 0) {
    caption = `last entry ${age < JUST_NOW_US ? "just now" : `${formatDuration(age)} ago`}`;
  }
  return row("overview", "Overview", caption, mark);
}

function eventsRow() {
  const total = store.state?.counters["events"] ?? 0;
  if (total === 0) return row("events", "Events", "all events");
  const counts = eventCounts.read() ?? [];
  const bars = counts.map((count, i) => {
    const height = Math.max((count / Math.max(...counts, 1)) * SPARK_PX, 2);
    return h("rect", { x: i * 6, y: SPARK_PX - height, width: 4, height, rx: 1 });
  });
  const size = { width: counts.length * 6 - 2, height: SPARK_PX };
  const mark =
    counts.length > 2 && h("svg", { class: "spark", ...size, "aria-hidden": true }, bars);
  const extent = timeline.live && shownAt() === 0 ? "so far" : "in total";
  return row("events", "Events", `${formatCount(total)} ${extent}`, mark);
}

function checksRow() {
  const checks = store.state?.checks ?? [];
  const counts = countChecks(checks);
  const scope = store.isPast ? ", over all events" : "";
  let [caption, mark] = ["Raft’s safety invariants", icon("ArrowRight")];
  if (counts.violated > 0) {
    caption = `${counts.violated} of ${checks.length} invariants violated${scope}`;
    mark = icon("cross", "level-bad");
  } else if (counts.holds < checks.length) {
    const open = /** @type {const} */ (["unknown", "not checked"]).filter((name) => counts[name]);
    const rest = open.map((name) => `, ${counts[name]} ${name}`).join("");
    caption = `${counts.holds} of ${checks.length} invariants hold${rest}`;
  } else if (checks.length > 0) {
    [caption, mark] = [`all ${checks.length} invariants hold`, icon("check", "level-ok")];
  }
  return row("checks", "Checks", caption, mark);
}

export function DetailLinks() {
  const metrics = row("metrics", "Metrics", "latency, lag and size over time");
  return h(
    "vizor-closer",
    { class: "closer", role: "region", "aria-label": "details" },
    h("h2", { class: "part" }, "Details"),
    h("ul", {}, overviewRow(), eventsRow(), metrics, checksRow()),
  );
}
