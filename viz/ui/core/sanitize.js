// Keys, values, node ids and log text come from strangers. What they may not do is act, hide or
// reorder: characters without a shape of their own are spelled out, and long text is cut.

// Controls, what reorders, unpaired surrogates, separators of lines, and all that a font draws
// nothing for: zero-width characters, variation selectors, fillers, tags; and two odd spaces.
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{DI}\u202f\u205f]/gu;
// Stacks of combining marks paint over the rows above and below.
const STACKED_MARKS = /(\p{M}{3})\p{M}+/gu;

const TEXT_MAX = 400;

/** @param {string} character */
function escapeCharacter(character) {
  const code = character.codePointAt(0) ?? 0;
  return `⟨${code.toString(16).padStart(4, "0")}⟩`;
}

/**
 * Text as it may be shown: one line, every character visible, at most `max` characters.
 * @param {unknown} value
 * @param {number} [max]
 */
export function sanitize(value, max = TEXT_MAX) {
  let text = typeof value === "string" ? value : String(value ?? "");
  const truncated = text.length > max;
  if (truncated) text = text.slice(0, max);
  return text.replace(INVISIBLE, escapeCharacter).replace(STACKED_MARKS, "$1⟨…⟩") +
    (truncated ? "…" : "");
}

/**
 * Like visible, but keeps line breaks and indentation: for JSON that the page itself laid out.
 * @param {string} text
 * @param {number} max
 */
export function sanitizeBlock(text, max) {
  const lines = text.slice(0, max).split("\n");
  const shown = lines.map((line) => sanitize(line, max)).join("\n");
  return text.length > max ? `${shown}\n… truncated after ${max} characters` : shown;
}

/**
 * JSON with short objects and lists kept on one line.
 * @param {unknown} value
 * @param {string} [indent]
 * @returns {string}
 */
export function formatJson(value, indent = "") {
  const flat = JSON.stringify(value) ?? "null";
  if (typeof value !== "object" || value === null) return flat;
  if (indent !== "" && flat.length + indent.length <= 88) return flat;
  const inner = `${indent}  `;
  const list = Array.isArray(value);
  const parts = Object.entries(value).map(([key, item]) =>
    `${inner}${list ? "" : `${JSON.stringify(key)}: `}${formatJson(item, inner)}`);
  const [open, close] = list ? "[]" : "{}";
  return parts.length === 0 ? flat : `${open}\n${parts.join(",\n")}\n${indent}${close}`;
}
