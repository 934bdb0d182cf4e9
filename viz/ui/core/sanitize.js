// Makes untrusted text, such as keys, values, node IDs and log lines, safe to display. Characters
// that could hide or reorder text are shown as code points, and long text is truncated.

// Control and format characters (including bidirectional overrides), unpaired surrogates, line
// separators, default-ignorable code points, and two narrow spaces.
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{DI}\u202f\u205f]/gu;
// Emoji, and the words of scripts that join their letters, need some of these characters.
const JOINING = /[\p{sc=Arab}\p{sc=Deva}\p{sc=Beng}\p{sc=Knda}\p{sc=Mlym}\p{sc=Sinh}\p{sc=Telu}]/u;
const NEEDED_OR_INVISIBLE = new RegExp(
  `(\\p{RGI_Emoji}|(?<=${JOINING.source})[\u200c\u200d](?=${JOINING.source}))|${INVISIBLE.source}`,
  "gv",
);
// A long run of combining marks would paint over the adjacent rows.
const STACKED_MARKS = /(\p{M}{3})\p{M}+/gu;

const TEXT_MAX = 400;

/**
 * @param {string} character
 * @param {string|undefined} needed
 */
function escapeCharacter(character, needed) {
  if (needed) return needed;
  const code = character.codePointAt(0) ?? 0;
  return `⟨${code.toString(16).padStart(4, "0")}⟩`;
}

/**
 * Returns `value` as one line with invisible characters escaped. Input beyond `max` characters is
 * replaced by an ellipsis.
 * @param {unknown} value
 * @param {number} [max]
 */
export function sanitize(value, max = TEXT_MAX) {
  let text = typeof value === "string" ? value : String(value ?? "");
  const truncated = text.length > max;
  if (truncated) text = text.slice(0, max).replace(/[\ud800-\udbff]$/, "");
  if (text.search(INVISIBLE) >= 0) text = text.replace(NEEDED_OR_INVISIBLE, escapeCharacter);
  return text.replace(STACKED_MARKS, "$1⟨…⟩") + (truncated ? "…" : "");
}

/**
 * Like sanitize(), but preserves line breaks. Intended for the output of formatJson().
 * @param {string} text
 * @param {number} max
 */
export function sanitizeBlock(text, max) {
  const lines = text.slice(0, max).split("\n");
  const shown = lines.map((line) => sanitize(line, max)).join("\n");
  return text.length > max ? `${shown}\n… truncated after ${max} characters` : shown;
}

/**
 * Pretty-prints JSON, keeping short nested objects and arrays on one line.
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
  const parts = Object.entries(value).map(
    ([key, item]) => `${inner}${list ? "" : `${JSON.stringify(key)}: `}${formatJson(item, inner)}`,
  );
  const [open, close] = list ? "[]" : "{}";
  return parts.length === 0 ? flat : `${open}\n${parts.join(",\n")}\n${indent}${close}`;
}
