// Parses and evaluates the filter language of the events table. Examples of terms:
//
//   node:n2,n3  type:vote,role  mod:raft  msg:AppendEntries  key:k1  term>=3  idx:15  lvl>=warn
//   T3  word  "two words"  hb  late  gap  notable
//
// An event must match all terms, and any one value of each term. A leading minus negates a term.

import {
  FAULT,
  FOLD,
  GAP,
  indexOf,
  keysOf,
  LATE,
  LEVELS,
  NOTABLE,
  REPEATED,
  ROUTINE,
} from "./schema.js";

/** Hides routine and repeated events. */
export const DEFAULT_FILTER = "-hb";

/**
 * Returns true if the filter `text` excludes routine events.
 * @param {string} text
 */
export function hidesRoutine(text) {
  return text.split(/\s+/).includes("-hb");
}

const TEXT_MAX = 500;

/** @typedef {import("./journal.js").Row} Row */
/** @typedef {{field: string, op: string, values: string[], negate: boolean}} Term */
/** @typedef {(row: Row) => boolean} Predicate */
/** @typedef {{terms: Term[], error: string}} Parsed */

const NAME_FIELDS = ["node", "type", "mod", "msg"];
const NUMBER_FIELDS = ["term", "idx", "n"];
const ORDERED_FIELDS = [...NUMBER_FIELDS, "lvl"];
const FIELDS = [...NAME_FIELDS, ...ORDERED_FIELDS, "key"];
/** @type {Record<string, number>} */
const FLAGS = { hb: ROUTINE | REPEATED, late: LATE, gap: GAP, notable: NOTABLE, fault: FAULT };

const TOKEN = /-?(?:[a-z]+(?:>=|<=|[:=<>])(?:"[^"]*"?|[^\s"])*|"[^"]*"?|\S+)/gi;
const FIELD = /^([a-z]+)(>=|<=|[:=<>])(.*)$/is;

/**
 * Parses a filter. If it is invalid, the result has an error message and no terms.
 * @param {string} text
 * @returns {Parsed}
 */
export function parseFilter(text) {
  /** @type {Term[]} */
  const terms = [];
  for (const token of text.slice(0, TEXT_MAX).match(TOKEN) ?? []) {
    const negate = token.length > 1 && token.startsWith("-");
    const term = parseTerm(negate ? token.slice(1) : token, negate);
    if (typeof term === "string") return { terms: [], error: term };
    terms.push(term);
  }
  return { terms, error: "" };
}

/**
 * @param {string} token
 * @param {boolean} negate
 * @returns {Term|string} The term, or an error message.
 */
function parseTerm(token, negate) {
  if (Object.hasOwn(FLAGS, token)) return { field: "flag", op: ":", values: [token], negate };
  // The table displays Raft term 3 as "T3".
  if (/^T\d+$/.test(token)) return { field: "term", op: ":", values: [token.slice(1)], negate };
  const match = token.startsWith('"') ? null : FIELD.exec(token);
  if (!match) {
    const words = token.replaceAll('"', "").toLowerCase();
    return { field: "text", op: ":", values: [words], negate };
  }
  const [, name = "", op = ":", rest = ""] = match;
  const field = name.toLowerCase();
  if (!FIELDS.includes(field)) {
    return `“${name}” is not a field: use ${FIELDS.join(", ")}, or put the words in quotes.`;
  }
  const values = field === "key" ? [rest.replaceAll('"', "")] : splitValues(rest);
  const term = { field, op: op === "=" ? ":" : op, values, negate };
  return validateTerm(term) || term;
}

/**
 * Splits the text at commas outside quotes, and removes the quotes.
 * @param {string} text
 */
function splitValues(text) {
  const parts = text.match(/(?:"[^"]*"?|[^,"])+/g) ?? [""];
  return parts.map((part) => part.replaceAll('"', ""));
}

/**
 * @param {Term} term
 * @returns {string} An error message, or "" if the term is valid.
 */
function validateTerm(term) {
  if (term.values.some((value) => value === "")) return `“${term.field}” needs a value.`;
  const ordered = ORDERED_FIELDS.includes(term.field);
  if (!ordered && term.op !== ":") return `“${term.field}” supports only “:”.`;
  if (ordered && term.op !== ":" && term.values.length > 1) {
    return `“${term.field}${term.op}” takes one value.`;
  }
  if (NUMBER_FIELDS.includes(term.field) && !term.values.every((value) => /^\d+$/.test(value))) {
    return `“${term.field}” needs a number, as in ${term.field}>=3.`;
  }
  if (term.field === "lvl" && !term.values.every((value) => LEVELS.includes(value))) {
    return `“lvl” must be one of ${LEVELS.join(", ")}.`;
  }
  return "";
}

/**
 * Returns a predicate on rows. Folds always match.
 * @param {Parsed} parsed
 * @returns {Predicate}
 */
export function compileFilter({ terms }) {
  return (row) =>
    row.flags === FOLD ||
    terms.every((term) => term.values.some((value) => matches(row, term, value)) !== term.negate);
}

/**
 * @param {Row} row
 * @param {Term} term
 * @param {string} value One of the term's values.
 */
function matches(row, { field, op }, value) {
  const { event } = row;
  switch (field) {
    case "flag":
      return (row.flags & (FLAGS[value] ?? 0)) !== 0;
    case "node":
      return nameMatches(row.node, value);
    case "type":
      return nameMatches(row.type, value) || row.type.startsWith(`${value}.`);
    case "mod":
      return nameMatches(String(event.mod ?? ""), value);
    case "msg":
      return nameMatches(String(event.d?.["kind"] ?? ""), value);
    case "term":
      return compare(op, row.term, Number(value));
    case "idx":
      return compare(op, indexOf(event), Number(value));
    case "n":
      return compare(op, row.n, Number(value));
    case "lvl":
      return compare(op, LEVELS.indexOf(row.level), LEVELS.indexOf(value));
    case "key":
      return keysOf(event).includes(value);
    default:
      return row.text.toLowerCase().includes(value);
  }
}

/**
 * @param {string} op
 * @param {number} left
 * @param {number} right
 */
function compare(op, left, right) {
  switch (op) {
    case ">=":
      return left >= right;
    case "<=":
      return left <= right;
    case ">":
      return left > right;
    case "<":
      return left < right;
    default:
      return left === right;
  }
}

/**
 * @param {string} name
 * @param {string} pattern A name, or a prefix followed by "*".
 */
function nameMatches(name, pattern) {
  return pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}

/**
 * Removes `word` from the filter `text` if it is present, and appends it otherwise.
 * @param {string} text
 * @param {string} word
 */
export function toggleWord(text, word) {
  const words = text.split(/\s+/).filter(Boolean);
  const without = words.filter((part) => part !== word);
  return (without.length < words.length ? without : [...words, word]).join(" ");
}
