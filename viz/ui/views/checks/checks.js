// The Checks view, and the marks of a violated invariant that the frame shows. vizor checks all
// events as they arrive, so a result is never about one moment.

import { bdi, h, icon, muted, panelHead } from "../../core/html.js";
import { page } from "../../core/page.js";
import { shownAt, store } from "../../core/shell.js";
import { formatCount } from "../../core/time.js";
import { CopyButton } from "../copy.js";

const VIOLATIONS_SHOWN = 5;
const CHECKS_MAX = 64;
const EVIDENCE_MAX = 8;
/** The icon of each status. */
const ICONS = { violated: "cross", holds: "check", unknown: "question", "not checked": "minus" };
const WHOLE_LOG = "These results cover all recorded events, including any after the shown moment.";

/** @typedef {import("../../core/types.js").Check} Check */
/** @typedef {keyof typeof ICONS} Status */

/** @param {Check} check */
function statusOf({ verdict }) {
  return /** @type {Status} */ (Object.hasOwn(ICONS, verdict) ? verdict : "unknown");
}

/**
 * Returns the number of checks with each status.
 * @param {Check[]} checks
 */
export function countChecks(checks) {
  const counts = { violated: 0, holds: 0, unknown: 0, "not checked": 0 };
  for (const check of checks) counts[statusOf(check)] += 1;
  return counts;
}

/** @param {Check} check */
function checkRow(check) {
  const { name, title, count, missing, evidence = [] } = check;
  const status = statusOf(check);
  const times = count === 1 ? "once" : `${formatCount(count)} times`;
  const links = evidence
    .slice(0, EVIDENCE_MAX)
    .map((id) =>
      h("a", { href: page.href({ view: "events", event: { id, n: -1 } }) }, bdi(id, 60)),
    );
  return h(
    "li",
    { key: name, class: `check is-${status.replace(" ", "-")}` },
    icon(ICONS[status]),
    h(
      "div",
      {},
      h("b", {}, bdi(title || name, 80)),
      muted(` ${status}`, status !== "not checked" && ` · checked ${times}`),
      missing && h("p", { class: "missing" }, "Reason: ", bdi(missing, 300)),
      links.length > 0 && h("p", { class: "witnesses" }, "Evidence: ", links),
    ),
  );
}

/**
 * Returns the checks as plain text for the clipboard.
 * @param {Check[]} checks
 */
function reportOf(checks) {
  const lines = checks.map((check) =>
    [
      `${statusOf(check)}: ${check.title || check.name}`,
      `checked ${check.count} times`,
      check.missing && `reason: ${check.missing}`,
      check.evidence?.length && `evidence: ${check.evidence.join(", ")}`,
    ]
      .filter(Boolean)
      .join("; "),
  );
  const link = new URL(page.hash, document.URL).href;
  const verdict = store.state?.verdict.text ?? "";
  return [`graftd vizor, recording ${store.run}`, verdict, ...lines, link].join("\n");
}

export function Checks() {
  const checks = (store.state?.checks ?? []).slice(0, CHECKS_MAX);
  const summary = Object.entries(countChecks(checks))
    .filter(([, count]) => count > 0)
    .map(([status, count]) => `${count} ${status === "holds" ? "hold" : status}`);
  const copy = h(CopyButton, { text: () => reportOf(checks), label: "Copy report" });
  const none = h(
    "li",
    { class: "muted" },
    "vizor has checked no events against Raft’s invariants.",
  );
  return h(
    "vizor-checks",
    {},
    panelHead("Safety checks", muted(summary.join(" · ")), h("span", { class: "tail" }, copy)),
    shownAt() > 0 && checks.length > 0 && h("p", { class: "view-note" }, WHOLE_LOG),
    h("ul", { class: "checks" }, checks.length > 0 ? checks.map(checkRow) : none),
  );
}

/** Lists the violated invariants. A violation is too serious to hide while the past is shown. */
export function Violations() {
  const violations = store.state?.violations ?? [];
  if (violations.length === 0) return null;
  const lines = violations.slice(0, VIOLATIONS_SHOWN).map(({ rule, text, n = 0 }) => {
    const isLater = store.isPast && n >= store.cursorEnd;
    const title = h("b", {}, "invariant violated: ", bdi(rule, 80));
    return h("li", {}, icon("cross"), title, " ", bdi(text, 400), isLater && " (found later)");
  });
  const more = violations.length - lines.length;
  return h(
    "ul",
    { id: "violations", "aria-label": "invariant violations" },
    lines,
    more > 0 && h("li", {}, `and ${formatCount(more)} more`),
  );
}

/** Marks the tab of the checks if an invariant is violated, or if none is and some hold. */
export function ChecksMark() {
  const { violated, holds } = countChecks(store.state?.checks ?? []);
  if (violated + holds === 0) return null;
  const status = violated > 0 ? "violated" : "holds";
  const label = h("span", { class: "unseen" }, violated > 0 ? ": violated" : ": none violated");
  return h("span", { id: "checks-mark", class: status }, icon(ICONS[status]), label);
}

export const keyActions = {};

export function help() {
  return null;
}
