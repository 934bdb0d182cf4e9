// The state of the event stream, the invariant violations, and the results of the safety checks.

import { bdi, byId, el, icon, muted, panelHead, setAttribute, setText } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount } from "../core/time.js";
import { copyText } from "./copy.js";

const VIOLATIONS_SHOWN = 5;
const CHECKS_MAX = 64;
const EVIDENCE_MAX = 8;
/** @type {Record<string, string>} */
const CHECK_ICONS = { holds: "check", violated: "cross", "not checked": "minus" };

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").Check} Check */
/** @typedef {import("../core/types.js").ClusterState} ClusterState */

/**
 * Draws the connection, vizor's input problems and the violations.
 * @param {Store} store
 * @param {number} now ms
 */
export function drawStreamStatus(store, now) {
  const live = store.phase.name === "live";
  const rate = formatCount(store.rate.perSecond(now));
  const labels = {
    connecting: "Connecting…",
    lost: "Disconnected",
    refused: "Stopped",
    live: "",
    file: "File",
  };
  const paused = store.paused ? "Frozen" : "Live";
  setText(byId("connection"), live ? `${paused} · ${rate} events/s` : labels[store.phase.name]);
  setAttribute(
    byId("connection"),
    "data-phase",
    store.paused && live ? "paused" : store.phase.name,
  );
  setText(byId("lag"), live && store.lag >= 0 ? `delay ${formatCount(store.lag)} ms` : "delay –");
  const counts = { ...store.state?.counters, "unreadable messages": store.unreadable };
  const counters = Object.entries(counts)
    .filter(([name, count]) => name !== "events" && name !== "late" && count)
    .map(([name, count]) => `${sanitize(name, 40)} ${formatCount(count)}`)
    .join(" · ");
  setText(byId("counters"), counters === "" ? "" : `received: ${counters}`);
  drawViolations(store.state);
}

/**
 * Marks the tab of the checks if an invariant is violated, or if none is and some hold.
 * @param {Check[]} checks
 */
export function drawChecksMark(checks) {
  const statuses = checks.map(checkStatus);
  const status = ["violated", "holds"].find((each) => statuses.includes(each)) ?? "";
  const mark = byId("checks-mark");
  if (mark.className === status) return;
  mark.className = status;
  mark.replaceChildren(
    ...(status === ""
      ? []
      : [
          icon(CHECK_ICONS[status] ?? ""),
          el("span", { class: "unseen" }, status === "holds" ? ": none violated" : ": violated"),
        ]),
  );
}

let violationsKey = "";

/** @param {ClusterState|null} state */
function drawViolations(state) {
  const violations = state?.violations ?? [];
  const key = JSON.stringify(violations);
  if (key === violationsKey) return;
  violationsKey = key;
  const list = byId("violations");
  const lines = violations
    .slice(0, VIOLATIONS_SHOWN)
    .map((violation) =>
      el(
        "li",
        {},
        icon("cross"),
        el("b", {}, "invariant violated: ", bdi(violation.rule, 80)),
        " ",
        bdi(violation.text, 400),
      ),
    );
  const more = violations.length - lines.length;
  if (more > 0) lines.push(el("li", {}, `and ${formatCount(more)} more`));
  list.replaceChildren(...lines);
  list.hidden = violations.length === 0;
}

// ---- checks ----

/** Lists the Raft invariants that vizor checks, each with its status, count and evidence. */
export class ChecksView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.summary = muted();
    this.list = el("ul", { class: "checks" });
    this.copy = el("button", { class: "small" }, "Copy report");
    this.report = "";
  }

  connectedCallback() {
    this.copy.addEventListener("click", () => void copyText(this.report, this.copy));
    const tail = el("span", { class: "tail" }, this.copy);
    this.append(panelHead("Safety checks", this.summary, tail), this.list);
  }

  /** @param {Store} store */
  draw(store) {
    const checks = (store.state?.checks ?? []).slice(0, CHECKS_MAX);
    const key = JSON.stringify(checks);
    if (key === this.key) return;
    this.key = key;
    this.report = reportOf(checks, store);
    setText(this.summary, checks.length === 0 ? "" : summaryOfChecks(checks));
    setAttribute(this, "class", checks.length === 0 ? "without" : null);
    this.list.replaceChildren(
      ...(checks.length === 0
        ? [el("li", { class: "muted" }, "No events to check Raft’s invariants against.")]
        : checks.map(drawCheck)),
    );
  }
}

/** @param {Check} check */
function drawCheck(check) {
  const status = checkStatus(check);
  const evidence = (check.evidence ?? []).slice(0, EVIDENCE_MAX);
  const unchecked = status === "not checked";
  const times = check.count === 1 ? "once" : `${formatCount(check.count)} times`;
  return el(
    "li",
    { class: `check is-${status.replace(" ", "-")}` },
    icon(CHECK_ICONS[status] ?? "question"),
    el(
      "div",
      {},
      el("b", {}, bdi(check.title || check.name, 80)),
      " ",
      el("span", { class: status === "holds" ? "unseen" : "word-mark" }, status),
      el("span", { class: "more muted" }, ` ${status}`, !unchecked && ` · checked ${times}`),
      check.missing ? el("p", { class: "missing" }, "Reason: ", bdi(check.missing, 300)) : null,
      evidence.length === 0
        ? null
        : el(
            "p",
            { class: "witnesses" },
            "Evidence: ",
            ...evidence.map((id) =>
              el("button", { class: "small", "data-id": String(id) }, bdi(id, 60)),
            ),
          ),
    ),
    el("span", { class: "count muted" }, formatCount(check.count)),
  );
}

/**
 * Returns the checks as plain text for the clipboard.
 * @param {Check[]} checks
 * @param {Store} store
 */
function reportOf(checks, store) {
  const lines = checks.map((check) =>
    [
      `${checkStatus(check)}: ${check.title || check.name}`,
      `checked ${check.count} times`,
      check.missing ? `reason: ${check.missing}` : "",
      check.evidence?.length ? `evidence: ${check.evidence.join(", ")}` : "",
    ]
      .filter(Boolean)
      .join("; "),
  );
  return [
    `graftd vizor, recording ${store.run}`,
    store.state?.verdict.text ?? "",
    ...lines,
    location.href,
  ].join("\n");
}

/** @param {Check[]} checks */
function summaryOfChecks(checks) {
  const count = { holds: 0, violated: 0, unknown: 0, "not checked": 0 };
  for (const check of checks) count[/** @type {"holds"} */ (checkStatus(check))] += 1;
  return [
    [count.violated, "violated"],
    [count.holds, "hold"],
    [count.unknown, "unknown"],
    [count["not checked"], "not checked"],
  ]
    .filter(([number]) => number)
    .map((part) => part.join(" "))
    .join(" · ");
}

/**
 * Returns "holds", "violated", "not checked", or "unknown" for any other verdict.
 * @param {Check} check
 */
function checkStatus({ verdict }) {
  return Object.hasOwn(CHECK_ICONS, verdict) ? verdict : "unknown";
}
