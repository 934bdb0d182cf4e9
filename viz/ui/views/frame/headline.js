// The headline with the cluster's health at the page's moment. Health shows the injected faults
// below it, and the Overview the latest steps of an incident. vizor writes the sentences.

import { summaryOf } from "../../core/headline.js";
import { h, icon, useEffect, useRef, useState } from "../../core/html.js";
import { page } from "../../core/page.js";
import { sanitize } from "../../core/sanitize.js";
import { isLost, shownAt, store, timeline } from "../../core/shell.js";
import { clockTime } from "../../core/time.js";
import { FaultChips } from "../fault_chips.js";
import { plainText, renderHeadline, renderText, withCode } from "../rich_text.js";
import { hasOnlyLogLines, isEmpty } from "./views.js";

const STEPS_SHOWN = 2;
/** The steps that the headline or the ring already shows. */
const OBVIOUS_STEPS = ["stop", "cut", "slow", "ask"];
const FORMATION = ["cluster-bootstrapped", "first-election"];
const FAULTS_SHOWN = 12;
const LONG_HEADLINE_CHARS = 64;
const ANNOUNCE_EVERY_MS = 1000;
/** @type {Record<string, string>} */
const LEVEL_ICONS = { ok: "check", warn: "warn", bad: "cross" };

/** @typedef {import("../../core/headline.js").Summary} Summary */

/**
 * Returns a headline that is not a verdict on the cluster.
 * @param {string} title
 * @param {string[]} facts
 * @returns {Summary}
 */
function remark(title, ...facts) {
  return { level: "", title: [[title]], facts, leader: "" };
}

/** @param {Summary} summary */
export function titleText({ title }) {
  return title.map(plainText).join(" ");
}

/** Returns true if the page's time has not come. The clock of an event's node can be ahead. */
export function isAfterLastEvent() {
  return page.at > store.endAt && store.selected < 0;
}

/** Returns the title of the browser's tab. */
export function tabTitle() {
  const summary = shownSummary();
  return `${summary.level && `${titleText(summary)} · `}graftd vizor`;
}

/** Returns what the headline says. */
export function shownSummary() {
  const summary = summaryOf(timeline, store.isPast ? shownAt() : 0);
  if (timeline.phase.name === "refused") return remark("Incompatible vizor version");
  if (store.isPast && shownAt() === 0) return remark("Looking for the linked event …");
  if (summary && isAfterLastEvent()) return remark("The linked time is after the last event.");
  if (summary && isLost() && !store.isPast) {
    return remark(
      timeline.vizor.isDemo ? "The demo has ended, or is unreachable." : "vizor is unreachable.",
      `The last known state, at ${clockTime(shownAt() / 1000)}, was: ${titleText(summary)}`,
    );
  }
  if (hasOnlyLogLines()) {
    const facts = "The Events view lists them. Health and incidents require graftd nodes.";
    return remark("vizor has received only log lines.", facts);
  }
  if (summary) return summary;
  if (timeline.source !== "") return remark("For this file’s incidents, run graftd vizor replay");
  if (!isEmpty()) return remark("Waiting for vizor");
  if (timeline.vizor.isAttached) {
    return remark("The state of the cluster is unknown.", "No member has reported yet.");
  }
  return remark(
    "Nothing has happened here yet.",
    "vizor shows what happens in a Raft cluster: which node is leader, since when, and why. ",
    "Two ways to start:",
  );
}

/**
 * Returns what has happened last in an incident, or else its cause.
 * @param {import("../../core/timeline.js").Incident} incident
 * @param {number} at µs
 */
function latestSteps({ steps, explanation, title }, at) {
  const latest = steps
    .filter((step) => step.at <= at && !OBVIOUS_STEPS.includes(step.icon))
    .slice(-STEPS_SHOWN)
    .map((step) => plainText(step.text))
    .join(" ");
  return latest || plainText(explanation) || plainText(title);
}

/** @param {Summary} summary */
function latestIncident({ level, facts }) {
  const at = shownAt() || Infinity;
  const current = timeline.incidentAt(at);
  // An incident that began during a long one is newer than the steps of the long one.
  const [incident] = [current, timeline.incidentBefore(at)]
    .filter((each) => each !== undefined)
    .filter(({ kind = "" }) => !FORMATION.includes(kind))
    .sort((a, b) => b.from - a.from);
  if (!incident || level === "") return plainText(facts);
  const href = page.href({ view: "health", fields: { incident: incident.id } });
  const text = incident === current ? latestSteps(incident, at) : plainText(incident.title);
  const link = h("a", { class: "w", title: "show all steps", href }, text);
  return [incident === current ? "" : "Earlier: ", link];
}

function shownFaults() {
  if (shownAt() > 0) return timeline.momentAt(shownAt())?.faults;
  return store.latest?.faults;
}

/** @param {{summary: Summary, view: string}} props */
export function Headline({ summary, view }) {
  const { level, title, facts, leader } = summary;
  const sign = LEVEL_ICONS[level];
  const props = {
    id: "headline",
    class: titleText(summary).length > LONG_HEADLINE_CHARS ? "long" : undefined,
    "data-leader": sanitize(leader) || undefined,
  };
  return h(
    "vizor-now",
    { class: "now wrap" },
    h(
      "div",
      { id: "health" },
      h("h1", props, sign && icon(sign, `sign level-${level}`), renderHeadline(title)),
      view === "health" && [
        h(
          "p",
          { class: "facts" },
          renderText(facts).map((part) => (typeof part === "string" ? withCode(part) : part)),
        ),
        h(FaultChips, { id: "health-faults", faults: shownFaults(), max: FAULTS_SHOWN }),
      ],
    ),
    view === "overview" && h("p", { id: "latest-incident" }, latestIncident(summary)),
  );
}

/**
 * Announces a changed text to screen readers, at most once per ANNOUNCE_EVERY_MS.
 * @param {{text: string}} props
 */
export function Announcer({ text }) {
  const [announced, announce] = useState("");
  const dueAt = useRef(0);
  useEffect(() => {
    const timer = setTimeout(
      () => {
        dueAt.current = Date.now() + ANNOUNCE_EVERY_MS;
        announce(text);
      },
      Math.max(dueAt.current - Date.now(), 0),
    );
    return () => clearTimeout(timer);
  }, [text]);
  return h("p", { id: "announcer", class: "unseen", role: "status" }, announced);
}
