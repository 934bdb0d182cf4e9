// Whether the archive is current and restorable, as `graftd archive status` reports it.

import { bdi, h } from "../core/html.js";
import { page } from "../core/page.js";
import { localizeTimes } from "../core/time.js";
import { ApiError, call } from "./api.js";
import { callout } from "./parts.js";

/**
 * @typedef {{problems: string[], warnings: string[], is_stale: boolean, is_restorable: boolean}}
 *   Report
 */
/** @typedef {{level: "ok"|"wait"|"warn"|"bad", name: string}} Verdict For the status bar. */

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

class ArchiveHealth {
  verdict = UNKNOWN;
  /** @type {Report|null} */
  report = null;
  #isChecking = false;

  /** Asks vizor. The verdict is unknown while an earlier check hangs on the archive's disk. */
  async check() {
    this.report = this.#isChecking ? null : await this.#read();
    this.verdict = this.report ? verdictOf(this.report) : UNKNOWN;
    page.changed();
  }

  #read() {
    this.#isChecking = true;
    return readReport().finally(() => (this.#isChecking = false));
  }
}

export const archiveHealth = new ArchiveHealth();

export function healthReport() {
  const { problems = [], warnings = [], is_restorable: isRestorable } = archiveHealth.report ?? {};
  const line = (/** @type {string} */ clause) => bdi(`${localizeTimes(clause)}.`, 1000);
  return h(
    "div",
    { class: "archive-health", role: "status" },
    isRestorable === false && callout("bad", h("b", {}, "The latest moment cannot be restored.")),
    problems.map((clause) => callout("bad", "Problem: ", line(clause))),
    warnings.map((clause) => callout("warn", "Warning: ", line(clause))),
  );
}
