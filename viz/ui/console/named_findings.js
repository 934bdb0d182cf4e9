// The explanations of findings with the names of clients and keys, which only administrators see.
//
// vizor's findings are the same for all viewers, so they lack these names. This module asks the
// members with the viewer's credentials. The answers stay out of the Timeline, which is exported.

import { page } from "../core/page.js";
import { isConnected } from "../core/shell.js";
import { startupToken } from "../core/startup_token.js";
import { call, session } from "./api.js";

/** @typedef {import("../core/timeline.js").Finding} Finding */

const POLL_MS = 2000;

/** @param {Finding} finding */
function keyOf({ cause, subject, members, from }) {
  return JSON.stringify([cause, subject || members, from]);
}

/**
 * The members may differ, because the viewer's credentials need not reach all of them.
 * @param {Finding} a
 * @param {Finding} b
 */
function isSameProblem(a, b) {
  if (a.cause !== b.cause || a.subject !== b.subject) return false;
  return a.members.length === 0 || a.members.some((id) => b.members.includes(id));
}

/** What the members have returned for one set of credentials. */
class Answers {
  /** @param {string} credentials */
  constructor(credentials) {
    this.credentials = credentials;
    this.pollAt = 0;
    /** Why the latest request failed, as a sentence, or "". */
    this.problem = "";
    /** @type {Map<string, Finding|undefined>} */
    this.named = new Map();
  }

  /** @param {Finding[]} findings */
  async poll(findings) {
    this.pollAt = Infinity;
    try {
      /** @type {Finding[]} */
      const current = (await call("GET", "/vizor/findings")).findings;
      // A finding that ends keeps its names, which the members no longer report.
      this.named = new Map(
        findings.map((finding) => {
          const match = finding.ongoing && current.find((other) => isSameProblem(finding, other));
          return [keyOf(finding), match || this.named.get(keyOf(finding))];
        }),
      );
      this.problem = "";
    } catch (error) {
      const { message, isDenial } = /** @type {import("./api.js").ApiError} */ (error);
      this.problem = `The names of clients and keys cannot be read: ${message}.`;
      if (isDenial) return;
    } finally {
      page.changed(true);
    }
    this.pollAt = Date.now() + POLL_MS;
  }
}

let answers = new Answers("");

/**
 * Returns the findings with the names that the viewer may see, and why those could not be read.
 * Call it for every frame.
 * @param {{findings: Finding[], live: boolean}} timeline
 */
export function namedFindings({ findings, live }) {
  const credentials = session.token || startupToken();
  if (credentials !== answers.credentials) answers = new Answers(credentials);
  if (credentials === "" || !live) return { findings, problem: "" };
  if (isConnected() && Date.now() >= answers.pollAt && findings.some(({ ongoing }) => ongoing)) {
    void answers.poll(findings);
  }
  const named = findings.map((finding) => {
    const { explanation, consequence } = answers.named.get(keyOf(finding)) ?? finding;
    return { ...finding, explanation, consequence };
  });
  return { findings: named, problem: answers.problem };
}
