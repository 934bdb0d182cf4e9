// Renders the timeline's Text values as DOM nodes. Parts that have evidence become links to the
// corresponding event in the advanced views.

import { el } from "../core/dom.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";

const PART_MAX = 300;

/** @typedef {import("../core/timeline.js").Text} Text */
/** @typedef {import("../core/timeline.js").Part} Part */

/**
 * Sanitizes the text and puts a non-breaking space between each number and its unit.
 * @param {string} text
 */
function cleanText(text) {
  return sanitize(text, PART_MAX).replace(
    /(\d) (ms|s|seconds|minutes|hours|days|[kMG]B)\b/g,
    "$1\u00a0$2",
  );
}

/**
 * Returns the URL fragment that opens an advanced view, optionally at the event `id`.
 * @param {string} view
 * @param {string} [id]
 */
export function viewLink(view, id = "") {
  const fields = new URLSearchParams(id === "" ? { view } : { at: id, view });
  return `#${fields.toString().replaceAll("%2F", "/")}`;
}

/** @param {Part} part */
function renderPart(part) {
  if (typeof part === "string") return cleanText(part);
  const { t, term = 0, ids: [id] = [], strong } = part;
  const className = term > 0 ? `in-term t${termColor(term)}` : "w";
  if (id === undefined) {
    if (term > 0) return el("span", { class: className }, cleanText(t));
    return strong ? el("b", {}, cleanText(t)) : cleanText(t);
  }
  const title = term > 0 ? "Each election starts a new term." : null;
  const link = el("a", { class: className, title }, cleanText(t));
  link.href = viewLink("events", id);
  return strong ? el("b", {}, link) : link;
}

/**
 * Returns the nodes for a text, with links to its evidence.
 * @param {Text} [text]
 */
export function renderText(text = []) {
  return text.map(renderPart);
}

/**
 * Returns the text as a sanitized string without markup.
 * @param {Text} [text]
 */
export function plainText(text = []) {
  return text.map((part) => cleanText(typeof part === "string" ? part : part.t)).join("");
}

/**
 * Returns one span per sentence, so that lines preferably break between sentences.
 * @param {Text[]} texts
 */
export function renderHeadline(texts) {
  return texts
    .flatMap((text) => plainText(text).split(/(?<=[^.]\.) (?=\S)/))
    .flatMap((sentence) => [el("span", { class: "say" }, sentence), " "]);
}
