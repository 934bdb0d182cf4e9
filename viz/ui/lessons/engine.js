// Runs scripts for the lessons: vizor replays each in a child process. No other module knows that.

/** The error of a script. */
export class ScriptError extends Error {
  /**
   * @param {string} message
   * @param {number} line Counts from 1; 0 if no line is at fault.
   */
  constructor(message, line) {
    super(message);
    this.line = line;
  }
}

/**
 * @param {string} url
 * @param {RequestInit} [options]
 */
async function request(url, options) {
  const response = await fetch(url, options).catch(() => null);
  if (!response) throw new Error("vizor did not respond. Check that it is still running.");
  const body = await response.json().catch(() => ({}));
  if (response.ok) return body;
  const message = body.message ?? body.error?.message ?? `vizor responded with ${response.status}`;
  throw new ScriptError(message, body.line ?? 0);
}

/**
 * Returns the course, and the script of `graftd vizor lessons FILE` or null.
 * @returns {Promise<{course: {id: string, text: string}[], file: string|null}>}
 */
export function loadCourse() {
  return request("api/lessons");
}

/**
 * Replays a script. Throws an error for the user if that fails.
 * @param {string} script
 * @returns {Promise<import("./types.js").Replay>}
 */
export function runScript(script) {
  return request("api/lessons/replay", { method: "POST", body: script });
}
