// Renders the timeline's Text values as elements. Parts that have evidence become links to the
// corresponding event in the Events view.

import { h } from "../core/html.js";
import { page } from "../core/page.js";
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

/** @param {string} text vizor puts commands between backticks. */
export function withCode(text) {
  return text.split("`").map((part, i) => (i % 2 === 1 ? h("code", {}, part) : part || null));
}

/** @param {Part} part */
function renderPart(part) {
  if (typeof part === "string") return cleanText(part);
  const { t, term = 0, ids: [id] = [], strong } = part;
  const className = term > 0 ? `in-term t${termColor(term)}` : "w";
  if (id === undefined) {
    if (term > 0) return h("span", { class: className }, cleanText(t));
    return strong ? h("b", {}, cleanText(t)) : cleanText(t);
  }
  const title = term > 0 ? "Each election starts a new term." : undefined;
  const href = page.href({ view: "events", event: { id, n: -1 } });
  const link = h("a", { class: className, title, href }, cleanText(t));
  return strong ? h("b", {}, link) : link;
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
    .flatMap((sentence) => [h("span", { class: "say" }, sentence), " "]);
}
