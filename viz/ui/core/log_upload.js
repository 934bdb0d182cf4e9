// Files that people drop or choose. vizor reads them, whatever program wrote them, and answers with
// their story and their events. Without a vizor the page still opens events as graftd writes them.

import { visible } from "./sanitize.js";

const HEAD_BYTES = 4096;
const FILES_MAX = 64;

/** @typedef {import("./timeline.js").Story} Story */
/**
 * @typedef {object} Opened
 * @property {string} name what it is called in the top line
 * @property {string} text events, one a line
 * @property {Partial<Story>|null} story null: nobody could tell it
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
async function holdsEvents(file) {
  const [line = ""] = (await file.slice(0, HEAD_BYTES).text()).trimStart().split("\n");
  // A longer line than what was looked at is cut: it has its kind at the beginning.
  return isEvent(line) || (line.length >= HEAD_BYTES - 4 && /^\{"v":\d+,"run":/.test(line));
}

/**
 * @param {File[]} files
 * @returns {Promise<Opened>} rejects with a sentence
 */
export async function openLogs(files) {
  if (files.length > FILES_MAX) throw new Error(`too many files (${files.length}): ` +
    `open at most ${FILES_MAX} at a time`);
  const [first] = files;
  const own = files.length === 1 && first && await holdsEvents(first) ? first : null;
  try {
    const told = await explained(files);
    return own ? { ...told, text: await own.text(), name: own.name, inferred: false } : told;
  } catch (error) {
    if (!own) throw error;
    const text = await own.text();
    return { name: own.name, text, story: null, lines: 0, inferred: false, summary: [],
      checks: [] };
  }
}

/**
 * @param {File[]} files
 * @returns {Promise<Opened>}
 */
async function explained(files) {
  const form = new FormData();
  for (const file of files) form.append("file", file, file.name);
  const answer = await fetch("api/explain", { method: "POST", body: form }).catch(() => {
    throw new Error("cannot analyze these logs: vizor is not responding");
  });
  const text = await answer.text();
  const cut = text.indexOf("\n");
  const told = parsed(cut < 0 ? text : text.slice(0, cut));
  if (!answer.ok || !told?.story) {
    throw new Error(told?.error?.message ?? `vizor returned HTTP ${answer.status} for these files`);
  }
  const { source, story, lines = 0, left_out: left = 0, summary = "", checks = [] } = told;
  const more = left > 0 ? [`The views are incomplete: ${left} events are omitted.`] : [];
  return { name: visible(source || files.map((file) => file.name).join(", "), 80), story, lines,
    text: cut < 0 ? "" : text.slice(cut + 1), inferred: true, checks,
    summary: String(summary).split("\n").filter(Boolean).concat(more) };
}

/** @param {string} text */
function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
