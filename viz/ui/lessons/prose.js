// Turns the texts of a script into elements.

import { h, icon } from "../core/html.js";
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
        ? h("code", {}, part.slice(1, -1))
        : h("b", {}, part.slice(2, -2));
    });
}

/**
 * @param {string} text Its paragraphs are separated by empty lines.
 * @param {string} [className]
 */
export function paragraphs(text, className) {
  return text
    .split("\n\n")
    .filter((each) => each !== "")
    .map((each) => h("p", { class: className }, markUp(each)));
}

/**
 * @param {boolean} isRight
 * @param {string} text
 */
export function verdict(isRight, text) {
  return h(
    "p",
    { class: `guess level-${isRight ? "ok" : "warn"}` },
    icon(isRight ? "check" : "cross"),
    text,
  );
}
