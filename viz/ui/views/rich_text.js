// The story's texts as elements. What a part of a sentence leads to is its proof: an event, in the
// expert's views.

import { el } from "../core/dom.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";

const PART_MAX = 300;

/** @typedef {import("../core/timeline.js").Text} Text */
/** @typedef {import("../core/timeline.js").Part} Part */

/**
 * A number stays with its unit.
 * @param {string} text
 */
function cleanText(text) {
  return sanitize(text, PART_MAX)
    .replace(/(\d) (ms|s|seconds|minutes|hours|days|[kMG]B)\b/g, "$1\u00a0$2");
}

/**
 * The address of an expert's view, at an event.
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
 * A text whose parts lead to their proof.
 * @param {Text} [text]
 */
export function renderText(text = []) {
  return text.map(renderPart);
}

/**
 * Why something was so. What is only likely has a mark that says it, and not the word as well.
 * @param {Text} [text]
 * @param {boolean} [likely]
 */
export function renderReason(text = [], likely = false) {
  const [first, ...rest] = text;
  if (!likely) return renderText(text);
  return [el("span", { class: "guess" }, "likely"),
    ...renderText(typeof first === "string" ? [first.replace(/^Likely /, ""), ...rest] : text)];
}

/**
 * The words alone.
 * @param {Text} [text]
 */
export function plainText(text = []) {
  return text.map((part) => cleanText(typeof part === "string" ? part : part.t)).join("");
}

/**
 * Sentences that each stay on one line while it fits.
 * @param {Text[]} texts
 */
export function renderHeadline(texts) {
  return texts.flatMap((text) => plainText(text).split(/(?<=[^.]\.) (?=\S)/))
    .flatMap((sentence) => [el("span", { class: "say" }, sentence), " "]);
}
