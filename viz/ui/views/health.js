// The headline with the cluster's health. Health shows the injected faults below it, and the
// overview shows the latest steps of an incident there. vizor writes all sentences.

import { el, icon, setAttribute, setIcon } from "../core/dom.js";
import { summaryOf } from "../core/headline.js";
import { sanitize } from "../core/sanitize.js";
import { isHalted } from "../core/roles.js";
import { FaultChips } from "./fault_chips.js";
import { plainText, renderHeadline, renderText } from "./rich_text.js";

const STEPS_SHOWN = 2;
/** The steps that the headline or the ring already shows. */
const OBVIOUS_STEPS = ["stop", "cut", "slow", "ask"];
const FAULTS_SHOWN = 12;
const LONG_HEADLINE_CHARS = 64;
/** @type {Record<string, string>} */
const LEVEL_ICONS = { ok: "check", warn: "warn", bad: "cross" };

/** @typedef {import("../core/headline.js").Summary} Summary */
/** @typedef {import("../core/timeline.js").Incident} Incident */

/**
 * Returns the name of the leader with the highest term, or "" if there is no leader.
 * @param {Summary} moment
 */
function leaderOf({ members, states }) {
  const terms = states.map((each) =>
    each.role === "leader" && !isHalted(each) ? (each.term ?? 0) : -1,
  );
  const top = Math.max(...terms);
  return top < 0 ? "" : (members[terms.indexOf(top)] ?? "");
}

export class HealthView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.icon = icon("clock");
    this.head = el("h1", { id: "headline" });
    this.facts = el("p", { class: "facts" });
    this.faults = new FaultChips("health-faults", FAULTS_SHOWN);
    this.incident = el("p", { id: "latest-incident" });
    this.incidentKey = "";
  }

  connectedCallback() {
    this.replaceChildren(
      el("div", { id: "health" }, this.head, this.facts, this.faults.element),
      this.incident,
    );
  }

  /**
   * @param {Summary|null} summary
   * @param {string} placeholder The headline to show if `summary` is null.
   */
  draw(summary, placeholder) {
    const key = JSON.stringify([summary, placeholder]);
    if (key === this.key) return;
    this.key = key;
    const leader = summary ? leaderOf(summary) : "";
    const texts = summary?.title ?? [[placeholder]];
    setAttribute(this.head, "data-leader", leader ? sanitize(leader) : null);
    setAttribute(
      this.head,
      "class",
      texts.map(plainText).join(" ").length > LONG_HEADLINE_CHARS ? "long" : null,
    );
    const level = summary?.level ?? "";
    setIcon(this.icon, LEVEL_ICONS[level] ?? "clock");
    setAttribute(this.icon, "class", `icon sign level-${LEVEL_ICONS[level] ? level : "wait"}`);
    this.head.replaceChildren(level ? this.icon : "", ...renderHeadline(texts));
    this.facts.replaceChildren(...renderText(summary?.facts));
  }

  /** @param {import("../core/timeline.js").Timeline} timeline */
  drawIncident(timeline) {
    const at = summaryOf(timeline)?.at || Infinity;
    const current = timeline.incidentAt(at);
    const earlier = timeline.incidentBefore(at);
    const incident = [current, earlier].find((each) => each && !isFormation(each));
    let text = plainText(summaryOf(timeline)?.facts);
    if (incident) {
      text = incident === current ? latestSteps(incident, at) : plainText(incident.title);
    }
    const key = JSON.stringify([incident?.id, incident === current, text]);
    if (key === this.incidentKey) return;
    this.incidentKey = key;
    if (!incident) return this.incident.replaceChildren(text);
    const link = el("a", { class: "w", title: "show all steps" }, text);
    link.href = `#${new URLSearchParams({ story: incident.id })}`;
    this.incident.replaceChildren(incident === current ? "" : "Earlier: ", link);
  }
}

/** @param {Incident} incident */
function isFormation({ kind }) {
  return kind === "cluster-bootstrapped" || kind === "first-election";
}

/**
 * Returns what has happened last in an incident, or else its cause.
 * @param {Incident} incident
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
