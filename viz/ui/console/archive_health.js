// Whether the archive is current and restorable, as `graftd archive status` reports it.

import { bdi, el } from "../core/dom.js";
import { localizeTimes } from "../core/time.js";
import { ApiError, call } from "./api.js";
import { callout } from "./parts.js";

/**
 * @typedef {{problems: string[], warnings: string[], is_stale: boolean, is_restorable: boolean}}
 *   Report
 */
/** @typedef {{level: "ok"|"wait"|"warn"|"bad", name: string}} Verdict For the status bar. */

const POLL_MS = 15_000;
/** @type {Verdict} */
const UNKNOWN = { level: "wait", name: "an archive" };

/**
 * @param {Report} report
 * @returns {Verdict}
 */
function verdictOf(report) {
  if (!report.is_restorable) return { level: "bad", name: "a broken archive" };
  if (report.is_stale) return { level: "bad", name: "a stale archive" };
  if (report.problems.length > 0) return { level: "bad", name: "a failing archive" };
  if (report.warnings.length > 0) return { level: "warn", name: "an archive with warnings" };
  return { level: "ok", name: "an archive" };
}

const ARCHIVE_ERRORS = ["not_in_archive", "archive_unreadable"];

/** @returns {Promise<Report|null>} Null if vizor does not respond, or refuses this viewer. */
function readReport() {
  return call("GET", "/vizor/archive/health").catch((error) => {
    if (!(error instanceof ApiError) || !ARCHIVE_ERRORS.includes(error.code)) return null;
    return { problems: [error.message], warnings: [], is_stale: false, is_restorable: false };
  });
}

/** @param {Report} report */
function reportLines({ problems, warnings, is_restorable: isRestorable }) {
  const line = (/** @type {string} */ clause) => bdi(`${localizeTimes(clause)}.`, 1000);
  return [
    ...(isRestorable ? [] : [callout("bad", el("b", {}, "The latest moment cannot be restored."))]),
    ...problems.map((clause) => callout("bad", "Problem: ", line(clause))),
    ...warnings.map((clause) => callout("warn", "Warning: ", line(clause))),
  ];
}

class ArchiveHealth {
  element = el("div", { class: "archive-health", role: "status" });
  verdict = UNKNOWN;
  /** When the next check is due. */
  checkAt = 0;
  #isChecking = false;

  /** Asks vizor. Returns true if the verdict has changed. */
  async check() {
    this.checkAt = Date.now() + POLL_MS;
    if (this.#isChecking) {
      this.verdict = UNKNOWN; // The archive's disk may hang.
      return false;
    }
    this.#isChecking = true;
    const report = await readReport();
    this.#isChecking = false;
    const previous = this.verdict;
    this.verdict = report ? verdictOf(report) : UNKNOWN;
    this.element.replaceChildren(...(report ? reportLines(report) : []));
    return this.verdict.name !== previous.name;
  }
}

export const archiveHealth = new ArchiveHealth();
