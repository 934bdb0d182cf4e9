// Turns the texts of a script into elements.

import { el, icon } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";

const TEXT_MAX = 4000;

/**
 * Returns the text with the parts between two asterisks in bold, and those in backticks as code.
 * @param {string} text
 */
export function markUp(text) {
  return sanitize(text, TEXT_MAX)
    .split(/(\*\*.+?\*\*|`.+?`)/)
    .map((part, i) => {
      if (i % 2 === 0) return part;
      return part.startsWith("`")
        ? el("code", {}, part.slice(1, -1))
        : el("b", {}, part.slice(2, -2));
    });
}

/**
 * @param {string} text Its paragraphs are separated by empty lines.
 * @param {string|null} [className]
 */
export function paragraphs(text, className = null) {
  return text
    .split("\n\n")
    .filter((each) => each !== "")
    .map((each) => el("p", { class: className }, ...markUp(each)));
}

/**
 * @param {boolean} isRight
 * @param {string} text
 */
export function verdict(isRight, text) {
  return el(
    "p",
    { class: `guess level-${isRight ? "ok" : "warn"}` },
    icon(isRight ? "check" : "cross"),
    text,
  );
}
