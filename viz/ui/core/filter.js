// Parses and evaluates the filter language of the events table. Examples of terms:
//
//   node:n2,n3  type:vote,role  mod:raft  msg:AppendEntries  key:k1  term>=3  idx:15  lvl>=warn
//   T3  word  "two words"  hb  late  gap  notable
//
// An event must match all terms, and any one value of each term. A leading minus negates a term.
// Filters read only the journal's columns, never the complete events.

import {
  FAULT, FOLD, GAP, INFERRED, LATE, LEVELS, NOTABLE, REPEATED, ROUTINE,
} from "./schema.js";
import { CHUNK_ROWS, SEPARATOR } from "./journal.js";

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

/** @typedef {import("./journal.js").Journal} Journal */
/** @typedef {{field: string, op: string, values: string[], negate: boolean}} Term */
/** @typedef {(n: number) => boolean} Predicate */
/** @typedef {{terms: Term[], error: string}} Parsed */

const NAME_FIELDS = ["node", "type", "mod", "msg"];
const NUMBER_FIELDS = ["term", "idx", "n"];
const ORDERED_FIELDS = [...NUMBER_FIELDS, "lvl"];
const FIELDS = [...NAME_FIELDS, ...ORDERED_FIELDS, "key"];
/**
 * The journal column of each field. The ordinal `n` needs no column.
 * @type {Record<string, "node"|"type"|"module"|"message"|"term"|"index"|"level">}
 */
const COLUMNS = { node: "node", type: "type", mod: "module", msg: "message", term: "term",
  idx: "index", lvl: "level" };
/** @type {Record<string, number>} */
const FLAGS = { hb: ROUTINE | REPEATED, late: LATE, gap: GAP,
  inferred: INFERRED, notable: NOTABLE, fault: FAULT };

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
    const words = token.replaceAll('"', "").replace(/[A-Z]/g, (letter) => letter.toLowerCase());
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
 * Returns a predicate on ordinals. Folds always match. Text searches run last, as they cost most.
 * @param {Parsed} parsed
 * @param {Journal} journal
 * @returns {Predicate}
 */
export function compileFilter(parsed, journal) {
  const cost = (/** @type {Term} */ term) => Number(["text", "key"].includes(term.field));
  const sorted = [...parsed.terms].sort((a, b) => cost(a) - cost(b));
  const tests = sorted.map((term) => ({ test: compileTerm(term, journal), negate: term.negate }));
  return (n) => {
    if (journal.flags(n) & FOLD) return true;
    return tests.every(({ test, negate }) => test(n) !== negate);
  };
}

/**
 * @param {Term} term
 * @param {Journal} journal
 * @returns {Predicate}
 */
function compileTerm(term, journal) {
  if (term.field === "flag") {
    const flag = FLAGS[term.values[0] ?? ""] ?? 0;
    return (n) => (journal.flags(n) & flag) !== 0;
  }
  if (ORDERED_FIELDS.includes(term.field)) return compileNumber(term, journal);
  if (term.field === "key") return contains(journal, SEPARATOR + term.values[0] + SEPARATOR, false);
  if (term.field === "text") return contains(journal, term.values[0] ?? "", true);
  return compileNames(term, journal);
}

/**
 * @param {string} op
 * @param {number} left
 * @param {number} right
 */
function compare(op, left, right) {
  switch (op) {
    case ">=": return left >= right;
    case "<=": return left <= right;
    case ">": return left > right;
    case "<": return left < right;
    default: return left === right;
  }
}

/**
 * Returns a function that reads a field of an event as a number. Names and levels yield their IDs.
 * @param {string} field
 * @param {Journal} journal
 * @returns {(n: number) => number}
 */
function columnReader(field, journal) {
  const column = COLUMNS[field];
  if (!column) return (n) => n;
  return (n) => journal.chunkOf(n)?.[column][n % CHUNK_ROWS] ?? 0;
}

/**
 * @param {Term} term
 * @param {Journal} journal
 * @returns {Predicate}
 */
function compileNumber(term, journal) {
  const level = term.field === "lvl";
  const values = term.values.map((value) => (level ? LEVELS.indexOf(value) : Number(value)));
  const read = columnReader(term.field, journal);
  return (n) => values.some((value) => compare(term.op, read(n), value));
}

/**
 * Compiles a term that matches names. The result for each name is cached by its ID.
 * @param {Term} term
 * @param {Journal} journal
 * @returns {Predicate}
 */
function compileNames(term, journal) {
  const names = { node: journal.nodes, type: journal.types, mod: journal.modules,
    msg: journal.messages }[term.field] ?? journal.types;
  const dotted = term.field === "type";
  /** @type {(boolean|undefined)[]} */
  const cache = [];
  const matches = (/** @type {number} */ number) =>
    term.values.some((value) => nameMatches(names.at(number), value, dotted));
  const read = columnReader(term.field, journal);
  return (n) => {
    const number = read(n);
    return (cache[number] ??= matches(number));
  };
}

/**
 * @param {string} name
 * @param {string} pattern A name, or a prefix followed by "*".
 * @param {boolean} dotted Whether "msg" also matches "msg.*".
 */
function nameMatches(name, pattern, dotted) {
  if (pattern.endsWith("*")) return name.startsWith(pattern.slice(0, -1));
  return name === pattern || (dotted && name.startsWith(`${pattern}.`));
}

/**
 * Returns a predicate that searches the UTF-8 text of a row. `ignoreCase` affects only ASCII.
 * @param {Journal} journal
 * @param {string} words
 * @param {boolean} ignoreCase
 * @returns {Predicate}
 */
function contains(journal, words, ignoreCase) {
  const needle = new TextEncoder().encode(words);
  const mark = SEPARATOR.charCodeAt(0);
  return (n) => {
    const bytes = journal.chunkOf(n)?.textBytes(n % CHUNK_ROWS);
    if (!bytes) return false;
    // A free-text search covers only the description, which ends at the first separator.
    const end = ignoreCase ? bytes.indexOf(mark) : bytes.length;
    for (let at = 0; at + needle.length <= end; at += 1) {
      if (matchesAt(bytes, at, needle, ignoreCase)) return true;
    }
    return false;
  };
}

/**
 * @param {Uint8Array} bytes
 * @param {number} at
 * @param {Uint8Array} needle
 * @param {boolean} ignoreCase
 */
function matchesAt(bytes, at, needle, ignoreCase) {
  for (let i = 0; i < needle.length; i += 1) {
    let byte = bytes[at + i] ?? 0;
    if (ignoreCase && byte >= 65 && byte <= 90) byte += 32;
    if (byte !== needle[i]) return false;
  }
  return true;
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
