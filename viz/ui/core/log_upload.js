// Files that people drop or choose. vizor reads them, whatever program wrote them, and answers with
// their story and their events. Without a vizor the page still opens events as graftd writes them.

import { sanitize } from "./sanitize.js";

const HEAD_BYTES = 4096;
const FILES_MAX = 64;

/** @typedef {import("./timeline.js").Timeline} Timeline */
/**
 * @typedef {object} OpenedLogs
 * @property {string} name what it is called in the top line
 * @property {string} text events, one a line
 * @property {Partial<Timeline>|null} timeline null: nobody could tell it
 * @property {number} lines
 * @property {boolean} inferred read out of text for people
 * @property {string[]} summary what vizor says of the files: what it read, and what it could not
 * @property {import("./types.js").Check[]} checks
 */

/**
 * Whether it is a line as graftd's nodes write them.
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
  // A longer line than what was looked at is cut: it has its kind at the beginning.
  return isEvent(line) || (line.length >= HEAD_BYTES - 4 && /^\{"v":\d+,"run":/.test(line));
}

/**
 * @param {File[]} files
 * @returns {Promise<OpenedLogs>} rejects with a sentence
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
