// The findings in Health: the problems of members, worst first. vizor writes their text.

import { h, icon, useState } from "../../core/html.js";
import { page } from "../../core/page.js";
import { sanitize } from "../../core/sanitize.js";
import { shownAt, timeline } from "../../core/shell.js";
import { dayTime, formatCount } from "../../core/time.js";
import { withCode } from "../rich_text.js";

/** @typedef {import("../../core/timeline.js").Finding} Finding */
/** @typedef {{isOpen: boolean, isListed: boolean}} Placement Listed means outside the fold. */

/** The number of findings that start expanded, and the number listed before the rest is folded. */
const [EXPANDED_MAX, LISTED_MAX] = [2, 5];
/** Unless a recording is shown, a finding is folded this long after it has ended. */
const RECENT_US = 300e6;
const TEXT_CHARS_MAX = 1000;
/** The view that shows the evidence for the causes with these prefixes, if not the events. */
const EVIDENCE_VIEWS = {
  clients: [
    "apply-backlog",
    "expensive-client",
    "failing-client",
    "stalled-watcher",
    "slow-requests",
  ],
  leases: ["lease-pileup"],
  space: ["quota-exceeded"],
  metrics: [
    "disk-",
    "slow-disk",
    "cpu-",
    "slow-link",
    "lossy-link",
    "replication-lag",
    "process-paused",
  ],
};

/** The findings whose evidence is in one of these views can name clients and keys. */
const NAMING_VIEWS = ["clients", "leases", "space"];

/** @param {string} cause */
function evidenceViewOf(cause) {
  for (const [view, prefixes] of Object.entries(EVIDENCE_VIEWS)) {
    if (prefixes.some((prefix) => cause.startsWith(prefix))) return view;
  }
  return "events";
}

/**
 * Returns when a finding applied, such as "since 14:05" or "14:05 to 14:07".
 * @param {Finding} finding
 * @param {number} clock
 */
function describePeriod({ from, to, since, ongoing }, clock) {
  const times = [from, to].flatMap((at) => (at ? [dayTime(at, clock)] : []));
  if (!ongoing) return [...new Set(times)].join(" to ");
  return `since ${since ? dayTime(since, clock) : times[0]}`;
}

/**
 * Each part that changes by itself is a text node of its own, so that a selection in another stays.
 * @param {Finding} finding
 * @param {string} state
 */
function factsOf(finding, state) {
  const { cause, count } = finding;
  const samples = count > 0 && `${formatCount(count)}\u00a0sample${count === 1 ? "" : "s"}`;
  const later = finding.textAt && `described as of ${dayTime(finding.textAt, timeline.clock)}`;
  const facts = [sanitize(cause), describePeriod(finding, timeline.clock), samples, later];
  return [state, ...facts.map((fact) => fact && ` · ${fact}`)];
}

/** @param {{finding: Finding, isOpen: boolean, choose: (isOpen: boolean) => void}} props */
function Card({ finding, isOpen, choose }) {
  const { cause, severity, ongoing, members } = finding;
  const state = ongoing ? severity : "ended";
  const text = (/** @type {string} */ value) => sanitize(value, TEXT_CHARS_MAX);
  const view = timeline.live ? evidenceViewOf(cause) : "events";
  const link = h("a", { href: page.href({ view }) }, `Show ${view}`);
  const toggle = (/** @type {Event} */ click) => {
    click.preventDefault();
    choose(!isOpen);
  };
  const title = h("b", {}, !ongoing && "Ended: ", text(finding.explanation));
  return h(
    "details",
    {
      class: `finding is-${state}`,
      open: isOpen,
      "data-cause": cause,
      "data-members": sanitize(members.join(" ")),
    },
    h(
      "summary",
      { onClick: toggle },
      h("span", {}, title, h("small", {}, factsOf(finding, state))),
      icon("down"),
    ),
    h(
      "dl",
      { onPointerDown: () => choose(true) },
      h("dt", {}, "Impact"),
      h("dd", {}, text(finding.consequence) || null),
      h("dt", {}, "Next step"),
      h("dd", {}, withCode(text(finding.advice))),
      h("dt", {}, "Evidence"),
      h("dd", { class: "sample" }, text(finding.sample), " ", link),
    ),
  );
}

/**
 * Orders the findings, with those that have ended last, and gives each its default placement.
 * @param {Finding[]} findings Worst first.
 * @param {boolean} isRecording
 */
function arrange(findings, isRecording) {
  const at = shownAt() || timeline.clock;
  const ageOf = (/** @type {Finding} */ { ongoing, to }) => {
    if (ongoing) return -1;
    return isRecording ? 0 : at - (to ?? 0);
  };
  const [keys, advised] = [new Set(), new Set()];
  let listed = 0;
  return findings
    .toSorted((a, b) => ageOf(a) - ageOf(b))
    .map((finding) => {
      const { cause, subject, members, from, severity, ongoing, advice } = finding;
      let key = JSON.stringify([cause, subject || members, from]);
      while (keys.has(key)) key += "+";
      keys.add(key);
      const isListed = severity !== "info" && listed < LISTED_MAX && ageOf(finding) < RECENT_US;
      // Advice that is already shown for another member is not repeated.
      const isOpen = isListed && ongoing && advised.size < EXPANDED_MAX && !advised.has(advice);
      if (isListed) listed += 1;
      if (isListed) advised.add(advice);
      return { key, finding, isListed, isOpen };
    });
}

/**
 * `problem` says why the names of clients and keys are missing, if they are.
 * @param {{findings: Finding[], problem: string, isRecording: boolean}} props
 */
export function Findings({ findings, problem, isRecording }) {
  // A finding that the user has touched stays as it is, and an open one also stays where it is.
  const [choices, setChoices] = useState(/** @type {Record<string, Placement>} */ ({}));
  if (findings.length === 0) return null;
  /** @type {import("../../core/html.js").Children[][]} */
  const [listed = [], folded = []] = [];
  for (const { key, finding, ...usual } of arrange(findings, isRecording)) {
    const { isOpen } = choices[key] ?? usual;
    const { isListed } = choices[key]?.isOpen ? choices[key] : usual;
    const choose = (/** @type {boolean} */ opens) =>
      setChoices({ ...choices, [key]: { isOpen: opens, isListed } });
    (isListed ? listed : folded).push(h(Card, { key, finding, isOpen, choose }));
  }
  const kind = listed.length > 0 ? "more" : "earlier or informational";
  const label = `${folded.length} ${kind} finding${folded.length === 1 ? "" : "s"}`;
  const lacksNames =
    problem !== "" && findings.some(({ cause }) => NAMING_VIEWS.includes(evidenceViewOf(cause)));
  return h(
    "vizor-findings",
    { class: "wrap", role: "region", "aria-label": "findings" },
    listed.length > 0 && h("h2", { class: "part" }, "Findings"),
    lacksNames && h("p", { class: "view-note" }, sanitize(problem, TEXT_CHARS_MAX)),
    h("div", {}, listed),
    folded.length > 0 &&
      h("details", { class: "more-findings" }, h("summary", {}, label), h("div", {}, folded)),
  );
}
