// The headline with the cluster's health. Health shows the injected faults below it, and the
// overview shows the latest incident beside it. vizor writes all sentences.

import { el, icon, setAttribute, setIcon } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { clockTime } from "../core/time.js";
import { FaultChips } from "./fault_chips.js";
import { plainText, renderHeadline, renderReason } from "./rich_text.js";

/** The title of an incident covers its first moments, but not a later step such as a restart. */
const ENDING_AFTER_US = 2_000_000;
const FAULTS_SHOWN = 12;
const LONG_HEADLINE_CHARS = 64;
/** @type {Record<string, string>} */
const LEVEL_ICONS = { ok: "check", warn: "warn", bad: "cross" };

/** @typedef {import("../core/timeline.js").Summary} Summary */

/**
 * Returns the name of the leader with the highest term, or "" if there is no leader.
 * @param {Summary} moment
 */
function leaderOf({ members, states }) {
  const terms = states.map(({ role, term = 0 }) => (role === "leader" ? term : -1));
  const top = Math.max(...terms);
  return top < 0 ? "" : members[terms.indexOf(top)] ?? "";
}

export class HealthView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.icon = icon("clock");
    this.head = el("h1", { id: "headline" });
    this.facts = el("p", { class: "facts" });
    this.faults = new FaultChips("health-faults", FAULTS_SHOWN);
    this.incident = el("div", { id: "latest-incident", tabindex: 0 });
    this.incidentKey = "";
  }

  connectedCallback() {
    this.replaceChildren(el("div", { id: "health", tabindex: 0 }, this.head, this.facts,
      this.faults.element), this.incident);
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
    setAttribute(this.head, "class",
      texts.map(plainText).join(" ").length > LONG_HEADLINE_CHARS ? "long" : null);
    const level = summary?.level ?? "";
    setIcon(this.icon, LEVEL_ICONS[level] ?? "clock");
    setAttribute(this.icon, "class", `icon sign level-${LEVEL_ICONS[level] ? level : "wait"}`);
    this.head.replaceChildren(level ? this.icon : "", ...renderHeadline(texts));
    this.facts.replaceChildren(...renderReason(summary?.facts, summary?.likely));
  }

  /** @param {import("../core/timeline.js").Timeline} timeline */
  drawIncident({ latestIncident: incident, summary }) {
    const { id = "", from = 0, to, title, explanation, impact, steps = [] } = incident ?? {};
    const ending = to ? steps.findLast(({ at }) => at - from > ENDING_AFTER_US)?.text : [];
    const details = [explanation, impact, ending].map(plainText)
      .filter((sentence) => !plainText(summary?.facts).includes(sentence)).join(" ");
    const key = JSON.stringify([id, to, title, details]);
    if (key === this.incidentKey) return;
    this.incidentKey = key;
    if (!incident) return this.incident.replaceChildren();
    const link = el("a", { class: "w", title: "show the steps" }, plainText(title));
    link.href = `#${new URLSearchParams({ story: id })}`;
    const time = `${to === null ? "Since" : "Earlier, at"} ${clockTime(from / 1000)}`;
    this.incident.replaceChildren(el("time", {}, time), " ", link, " ", details);
  }
}
