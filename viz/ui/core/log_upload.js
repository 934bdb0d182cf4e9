// Opens log files that the user drops or selects. vizor parses them and returns their timeline and
// events. A single file of graftd events can also be opened when vizor is unavailable.

import { sanitize } from "./sanitize.js";

const HEAD_BYTES = 4096;
const FILES_MAX = 64;

/** @typedef {import("./timeline.js").Timeline} Timeline */
/**
 * @typedef {object} OpenedLogs
 * @property {string} name The name for the status bar.
 * @property {string} text The events as NDJSON.
 * @property {Partial<Timeline>|null} timeline Null if vizor could not analyze the file.
 * @property {number} lines
 * @property {boolean} inferred True if the events were parsed from plain-text logs.
 * @property {string[]} summary vizor's report on what it could and could not parse.
 * @property {import("./types.js").Check[]} checks
 */

/**
 * Returns true if the line is an event in graftd's JSON format.
 * @param {string} line
 */
function isEvent(line) {
  try {
    const { type, node } = JSON.parse(line);
    return typeof type === "string" && typeof node === "string";
  } catch {
    return false;
  }
}

/** @param {File} file */
async function containsEvents(file) {
  const [line = ""] = (await file.slice(0, HEAD_BYTES).text()).trimStart().split("\n");
  // A line longer than HEAD_BYTES is truncated and does not parse, so check its prefix instead.
  return isEvent(line) || (line.length >= HEAD_BYTES - 4 && /^\{"v":\d+,"run":/.test(line));
}

/**
 * @param {File[]} files
 * @returns {Promise<OpenedLogs>} Rejects with a message for the user.
 */
export async function openLogs(files) {
  if (files.length > FILES_MAX) throw new Error(`too many files (${files.length}): ` +
    `open at most ${FILES_MAX} at a time`);
  const [first] = files;
  const eventFile = files.length === 1 && first && await containsEvents(first) ? first : null;
  try {
    const result = await analyzeOnServer(files);
    return eventFile
      ? { ...result, text: await eventFile.text(), name: eventFile.name, inferred: false }
      : result;
  } catch (error) {
    if (!eventFile) throw error;
    const text = await eventFile.text();
    return { name: eventFile.name, text, timeline: null, lines: 0, inferred: false, summary: [],
      checks: [] };
  }
}

/**
 * Uploads the files. The response is one line of JSON with the analysis, followed by the events.
 * @param {File[]} files
 * @returns {Promise<OpenedLogs>}
 */
async function analyzeOnServer(files) {
  const form = new FormData();
  for (const file of files) form.append("file", file, file.name);
  const response = await fetch("api/explain", { method: "POST", body: form }).catch(() => {
    throw new Error("cannot analyze these logs: vizor is not responding");
  });
  const text = await response.text();
  const newline = text.indexOf("\n");
  const result = tryParseJson(newline < 0 ? text : text.slice(0, newline));
  if (!response.ok || !result?.story) {
    throw new Error(result?.error?.message ??
      `vizor returned HTTP ${response.status} for these files`);
  }
  const { source, story: timeline, lines = 0, left_out: omitted = 0, summary = "",
    checks = [] } = result;
  const warnings = omitted > 0 ? [`The views are incomplete: ${omitted} events are omitted.`] : [];
  return { name: sanitize(source || files.map((file) => file.name).join(", "), 80), timeline, lines,
    text: newline < 0 ? "" : text.slice(newline + 1), inferred: true, checks,
    summary: String(summary).split("\n").filter(Boolean).concat(warnings) };
}

/** @param {string} text */
function tryParseJson(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
