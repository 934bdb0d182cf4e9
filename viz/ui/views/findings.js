// The findings of the home view: the problems of members, worst first. vizor writes their text.

import { namedFindings } from "../console/named_findings.js";
import { el, icon, setAttribute, setText } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { dayTime, formatCount } from "../core/time.js";

/** @typedef {import("../core/timeline.js").Finding} Finding */

/** The number of findings that start expanded, and the number listed before the rest is folded. */
const [EXPANDED_MAX, LISTED_MAX] = [2, 5];
/** In a live cluster, a finding is folded this long after it has ended. */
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
 * Returns when a finding has ended. An ongoing or recorded finding counts as the newest.
 * @param {Finding} finding
 * @param {boolean} isLive
 */
function endOf({ ongoing, to }, isLive) {
  if (ongoing || !isLive) return Number.MAX_SAFE_INTEGER;
  return to ?? 0;
}

/**
 * Replaces the children of `parent` only if they differ, which preserves focus and selection.
 * @param {Element} parent
 * @param {Element[]} children
 */
function setChildren(parent, children) {
  const same =
    parent.childElementCount === children.length &&
    children.every((child, i) => parent.children[i] === child);
  if (!same) parent.replaceChildren(...children);
}

/** One finding. It is updated in place, because its metrics change every second. */
class FindingCard {
  constructor() {
    this.explanation = el("b");
    this.facts = el("small");
    this.consequence = el("dd");
    this.advice = el("dd");
    this.adviceText = "";
    this.sample = el("span");
    this.link = el("a");
    this.expanded = false;
    this.element = el(
      "details",
      {},
      el("summary", {}, el("span", {}, this.explanation, this.facts), icon("down")),
      el(
        "dl",
        {},
        el("dt", {}, "Impact"),
        this.consequence,
        el("dt", {}, "Next step"),
        this.advice,
        el("dt", {}, "Evidence"),
        el("dd", { class: "sample" }, this.sample, " ", this.link),
      ),
    );
  }

  /**
   * @param {Finding} finding
   * @param {import("../core/timeline.js").Timeline} timeline
   * @param {boolean} mayExpand
   */
  draw(finding, { live, clock }, mayExpand) {
    const { cause, severity, ongoing, count, sample, advice } = finding;
    const state = live && !ongoing ? "ended" : severity;
    setAttribute(this.element, "class", `finding is-${state}`);
    setAttribute(this.element, "data-cause", cause);
    setAttribute(this.element, "data-members", sanitize(finding.members.join(" ")));
    // The user's choice lasts until the default changes.
    const expanded = mayExpand && state !== "ended" && state !== "info";
    if (expanded !== this.expanded) {
      this.expanded = expanded;
      this.element.open = expanded;
    }
    setText(
      this.explanation,
      (state === "ended" ? "Ended: " : "") + sanitize(finding.explanation, TEXT_CHARS_MAX),
    );
    setText(
      this.facts,
      [
        state,
        cause,
        describePeriod(finding, clock),
        `${formatCount(count)}\u00a0sample${count === 1 ? "" : "s"}`,
      ]
        .filter(Boolean)
        .join(" · "),
    );
    setText(this.consequence, sanitize(finding.consequence, TEXT_CHARS_MAX));
    setText(this.sample, sanitize(sample, TEXT_CHARS_MAX));
    const view = live ? evidenceViewOf(cause) : "events";
    this.link.href = `#view=${view}`;
    setText(this.link, `Show ${view}`);
    if (advice === this.adviceText) return;
    this.adviceText = advice;
    this.advice.replaceChildren(
      ...sanitize(advice, TEXT_CHARS_MAX)
        .split("`")
        .map((part, i) => (i % 2 === 1 ? el("code", {}, part) : part)),
    );
  }
}

export class FindingsView extends HTMLElement {
  constructor() {
    super();
    /** @type {Map<string, FindingCard>} */
    this.cards = new Map();
    this.heading = el("h2", { class: "part" }, "Findings");
    this.listed = el("div");
    this.folded = el("div");
    this.foldLabel = el("summary");
    this.fold = el("details", { class: "more-findings" }, this.foldLabel, this.folded);
  }

  connectedCallback() {
    this.replaceChildren(this.heading, this.listed, this.fold);
  }

  /** @param {import("../core/timeline.js").Timeline} timeline */
  draw(timeline) {
    const { live, clock } = timeline;
    const findings = namedFindings(timeline);
    const previous = this.cards;
    this.cards = new Map();
    /** @type {[Element[], Element[]]} */
    const [listed, folded] = [[], []];
    const advised = new Set();
    // In a live cluster, findings that have ended are listed newest first.
    for (const finding of [...findings].sort((a, b) => endOf(b, live) - endOf(a, live))) {
      let key = JSON.stringify([finding.cause, finding.members, finding.from]);
      while (this.cards.has(key)) key += "+";
      const card = previous.get(key) ?? new FindingCard();
      this.cards.set(key, card);
      const isListed =
        finding.severity !== "info" &&
        listed.length < LISTED_MAX &&
        clock - endOf(finding, live) < RECENT_US;
      // Advice that is already shown for another member is not repeated.
      card.draw(
        finding,
        timeline,
        isListed && advised.size < EXPANDED_MAX && !advised.has(finding.advice),
      );
      if (isListed) advised.add(finding.advice);
      const list = isListed ? listed : folded;
      list.push(card.element);
    }
    setChildren(this.listed, listed);
    setChildren(this.folded, folded);
    let kind = "informational";
    if (listed.length > 0) kind = "more";
    else if (live) kind = "earlier or informational";
    setText(this.foldLabel, `${folded.length} ${kind} finding${folded.length === 1 ? "" : "s"}`);
    this.hidden = findings.length === 0;
    this.heading.hidden = listed.length === 0;
    this.fold.hidden = folded.length === 0;
  }
}
