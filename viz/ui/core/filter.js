// The language of the search box in Events. Examples of terms:
//
//   x=2  word  "two words"  key:k1  lease:14b385134f0d01  client:alice  T3  14:56:25.7
//   node:node2,node3  type:vote  mod:raft  msg:AppendEntries  term>=3  idx:15  lvl>=warn  hb  late
//
// An event must match all terms, and any one value of each term. A leading minus negates a term.
//
// Only this module decides whether an event matches. vizor knows nothing of the language: it looks
// for *needles*, which are texts that occur in the JSON of every matching event (search.js).

import { FAULT, GAP, indexOf, keysOf, LATE, LEVELS, NOTABLE, REPEATED, ROUTINE } from "./schema.js";
import { timeOfDay } from "./time.js";

const TEXT_MAX = 500;
const NEEDLE_MAX = 200;
/** Events hold only the start of a long value, so a search compares no more than this of it. */
const VALUE_MAX = 100;

/** @typedef {import("./journal.js").Row} Row */
/** @typedef {(row: Row) => boolean} Predicate */
/** @typedef {{field: string, op: string, values: string[], negate: boolean}} Term */
/**
 * @typedef {object} Field
 * @property {(value: string, op: string) => Predicate} test
 * @property {(value: string, op: string) => string[]} needles A match contains one of them. An
 *   empty text stands for any event.
 */

// ---- needles ----

/** The characters whose form in vizor's JSON is uncertain, because it ignores only ASCII case. */
const UNCERTAIN = /[\p{Cc}\p{Cs} ]|(?![a-zA-Z])\p{Cased}/u;

/**
 * Returns the text as it appears in vizor's ASCII-only JSON, with a line break for each uncertain
 * character. A space is uncertain too, because a phrase can span several fields.
 * @param {string} text
 */
function inJson(text) {
  const escape = (/** @type {string} */ char) =>
    `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text
    .split(UNCERTAIN)
    .map((part) => JSON.stringify(part).slice(1, -1))
    .map((part) => part.replace(/[^ -~]/g, escape))
    .join("\n");
}

/**
 * Returns a list of needles for each term that has any. A match contains one needle of each list.
 * @param {Term[]} terms
 */
export function needlesOf(terms) {
  const longestLine = (/** @type {string} */ text) =>
    text.split("\n").reduce((a, b) => (b.length > a.length ? b : a));
  return terms
    .filter(({ negate }) => !negate)
    .map(({ field, op, values }) => values.flatMap((value) => fieldOf(field).needles(value, op)))
    .map((needles) => needles.map((needle) => longestLine(needle).slice(0, NEEDLE_MAX)))
    .filter((needles) => !needles.includes(""));
}

// ---- fields ----

/** @type {Record<string, (a: number, b: number) => boolean>} */
const COMPARISONS = {
  ":": (a, b) => a === b,
  ">=": (a, b) => a >= b,
  "<=": (a, b) => a <= b,
  ">": (a, b) => a > b,
  "<": (a, b) => a < b,
};

/** @type {Record<string, number>} */
const FLAGS = { hb: ROUTINE | REPEATED, late: LATE, gap: GAP, notable: NOTABLE, fault: FAULT };

/**
 * Returns a field whose value is a name, or a prefix followed by "*".
 * @param {string} property Its name in the JSON.
 * @param {(row: Row) => unknown[]} read Returns the names that an event has.
 * @returns {Field}
 */
function nameField(property, read) {
  return {
    test: (value) => (row) =>
      read(row).some((name = "") =>
        value.endsWith("*") ? String(name).startsWith(value.slice(0, -1)) : name === value,
      ),
    needles: (value) => [`"${property}":"${inJson(value.replace(/\*$/, ""))}`],
  };
}

/**
 * @param {(row: Row) => number} read
 * @param {(value: number) => string[]} needles For events that have exactly this value.
 * @returns {Field}
 */
function numberField(read, needles) {
  return {
    test: (value, op) => (row) => COMPARISONS[op]?.(read(row), Number(value)) ?? false,
    needles: (value, op) => (op === ":" && Number(value) > 0 ? needles(Number(value)) : [""]),
  };
}

/**
 * Returns true if `matches` accepts any value within `data`, or a write as the Overview spells it.
 * @param {any} data
 * @param {(value: unknown) => boolean} matches
 * @returns {boolean}
 */
function hasValue(data, matches) {
  if (typeof data !== "object" || data === null) return matches(data);
  if (typeof data.key === "string") {
    if (typeof data.val === "string" && matches(`${data.key}=${data.val}`)) return true;
    const isDeleted = data.deleted === true || data.op === "del";
    if (isDeleted && matches(`del ${data.key}`)) return true;
  }
  return Object.values(data).some((value) => hasValue(value, matches));
}

/**
 * Returns a predicate that looks for a regular expression in the description and the fields.
 * @param {string} source
 * @returns {Predicate}
 */
function containing(source) {
  const pattern = new RegExp(source, "i");
  const matches = (/** @type {unknown} */ value) =>
    typeof value === "string" && pattern.test(value);
  return (row) => pattern.test(row.text) || hasValue(row.event.d, matches);
}

/** @param {string} text */
function escapeRegExp(text) {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

/**
 * Splits a write into its text and whether more may follow, as after "x=", "x=2*" and "x=lon…".
 * @param {string} value
 */
function parseWrite(value) {
  const text = value.replace(/[*…]$/, "").slice(0, value.indexOf("=") + 1 + VALUE_MAX);
  return { text, isPrefix: text !== value || text.endsWith("=") };
}

/** The fields that a user can name. @type {Record<string, Field>} */
const NAMED = {
  key: {
    test: (value) => (row) => keysOf(row.event).includes(value),
    needles: (value) => [`"key":"${inJson(value)}"`],
  },
  lease: {
    test: (value) => {
      const id = parseInt(value, 16);
      return (row) => hasValue(row.event.d, (found) => found === id);
    },
    // Only the leading digits, because a number has lost the others if a client chose a large ID.
    needles: (value) => [String(BigInt(`0x${value}`)).slice(0, 12)],
  },
  client: {
    test: (value) => (row) => String(row.event.d?.["client"] ?? "").includes(value),
    needles: (value) => [inJson(value)],
  },
  node: nameField("node", (row) => [row.node]),
  type: nameField("type", (row) => [row.type, row.type.split(".")[0]]),
  mod: nameField("mod", (row) => [row.event.mod]),
  msg: nameField("kind", (row) => [row.event.d?.["kind"]]),
  term: numberField(
    (row) => row.term,
    (term) => [`"term":${term},`],
  ),
  idx: numberField(
    (row) => indexOf(row.event),
    (index) => [`":${index},`, `":${index}}`],
  ),
  n: numberField(
    (row) => row.n,
    () => [""],
  ),
  lvl: {
    test: (value, op) => (row) => levelsOf(value, op).includes(row.level),
    // An event without a valid level counts as info or trace.
    needles: (value, op) =>
      levelsOf(value, op).map((level) => (/info|trace/.test(level) ? "" : `"lvl":"${level}"`)),
  },
};

/** The fields that follow from the form of a term. @type {Record<string, Field>} */
const IMPLIED = {
  flag: {
    test: (value) => (row) => (row.flags & (FLAGS[value] ?? 0)) !== 0,
    needles: (value) => [{ late: '"late":true', gap: '"trace.gap"' }[value] ?? ""],
  },
  time: { test: (value) => (row) => timeOfDay(row.time).startsWith(value), needles: () => [""] },
  text: {
    test: (value) => containing(escapeRegExp(value)),
    needles: (value) => [inJson(value).replaceAll("=", "\n")],
  },
  // The term may be only a part of the write, if the key or the value contains spaces.
  write: {
    test: (value) => {
      const { text, isPrefix } = parseWrite(value);
      return containing(`(^|\\s)${escapeRegExp(text)}${isPrefix ? "" : "($|\\s)"}`);
    },
    needles: (value) => {
      const json = inJson(parseWrite(value).text);
      const cuts = [...json.matchAll(/=/g)].map(({ index }) => index);
      return [json, ...cuts.map((at) => `${json.slice(0, at)}","val":"${json.slice(at + 1)}`)];
    },
  },
};

/** A word of 16 hexadecimal digits is a lease, or a text such as a log hash. */
IMPLIED["id"] = {
  test: (value, op) => anyOf(["lease", "text"].map((name) => fieldOf(name).test(value, op))),
  needles: (value, op) => ["lease", "text"].flatMap((name) => fieldOf(name).needles(value, op)),
};

/** @param {string} name */
function fieldOf(name) {
  return /** @type {Field} */ (NAMED[name] ?? IMPLIED[name]);
}

/**
 * @param {string} value
 * @param {string} op
 */
function levelsOf(value, op) {
  return LEVELS.filter((_, rank) => COMPARISONS[op]?.(rank, LEVELS.indexOf(value)));
}

/**
 * @param {Predicate[]} tests
 * @returns {Predicate}
 */
function anyOf(tests) {
  return (row) => tests.some((test) => test(row));
}

// ---- parsing ----

const FIELD = new RegExp(`(${Object.keys(NAMED).join("|")})(>=|<=|[:<>])`, "i").source;
const QUOTED = '"[^"]*(?:"|$)';
const NAMED_TERM = new RegExp(`^${FIELD}((?:${QUOTED}|[^"=])*)$`, "i");
/** A field with its values, or a phrase in quotes. Before "=", either is the key of a write. */
const WHOLE = String.raw`(?:${FIELD}(?:${QUOTED}|[^\s"=])*|${QUOTED})(?!\S|\s+=)`;
const TOKEN = new RegExp(String.raw`-?(?:${WHOLE}|[^\s=]+\s+=\s*\S*|\S+)`, "gi");
/** A time of day or its start, or a time as the table shows it for a clock without a date. */
const TIME = /^(\d?\d:\d\d(:(\d(\d(\.\d{0,4})?)?)?)?|\d+\.\d{4})$/;

/**
 * @param {string} token Without its minus.
 * @returns {Omit<Term, "negate">}
 */
function parseTerm(token) {
  const [, name, op = ":", rest = ""] = NAMED_TERM.exec(token) ?? [];
  if (name) {
    const field = name.toLowerCase();
    const parts = field === "key" ? [rest] : (rest.match(/(?:"[^"]*"?|[^,"])+/g) ?? [""]);
    return { field, op, values: parts.map((part) => part.replaceAll('"', "")) };
  }
  const term = (/** @type {string} */ field, value = token) => ({ field, op, values: [value] });
  if (Object.hasOwn(FLAGS, token)) return term("flag");
  if (/^T\d+$/.test(token)) return term("term", token.slice(1));
  if (TIME.test(token)) return term("time", token.replace(/^\d:/, "0$&"));
  if (/^[\da-f]{16}$/i.test(token)) return term("id");
  const text = token.replace(/^"([^"]*)"?$/, "$1");
  const write = text.replace(/^([^=]*?)\s+=\s*/, "$1=");
  return write.indexOf("=") > 0 ? term("write", write) : term("text", text);
}

/**
 * @param {Term} term
 * @returns {string} An error message, or "" if the term is valid.
 */
function validateTerm({ field, op, values }) {
  if (!Object.hasOwn(NAMED, field)) return "";
  const all = (/** @type {RegExp} */ pattern) => values.every((value) => pattern.test(value));
  const isNumber = ["term", "idx", "n"].includes(field);
  if (values.includes("")) return `“${field}” needs a value.`;
  if (op !== ":" && !isNumber && field !== "lvl") return `“${field}” supports only “:”.`;
  if (op !== ":" && values.length > 1) return `“${field}${op}” takes one value.`;
  if (isNumber && !all(/^\d+$/)) return `“${field}” needs a number, as in ${field}>=3.`;
  if (field === "lease" && !all(/^[\da-f]{1,16}$/i)) return "“lease” needs a hexadecimal ID.";
  if (field === "lvl" && !values.every((value) => LEVELS.includes(value))) {
    return `“lvl” must be one of ${LEVELS.join(", ")}.`;
  }
  return "";
}

/** @typedef {ReturnType<typeof parseFilter>} Filter */

/**
 * Parses a search. If it is invalid, the result has an error message and no terms.
 * @param {string} text
 * @param {boolean} [wantsRoutine] Whether heartbeats and repeated events match too. They also do if
 *   the text asks for them, or for a time or an event number, unless it has the term "-hb".
 */
export function parseFilter(text, wantsRoutine = false) {
  const all = (text.slice(0, TEXT_MAX).match(TOKEN) ?? []).map((token) => {
    const negate = token.length > 1 && token.startsWith("-");
    return { ...parseTerm(negate ? token.slice(1) : token), negate };
  });
  const error = all.map(validateTerm).find(Boolean) ?? "";
  const isHb = (/** @type {Term} */ { field, values }) => field === "flag" && values[0] === "hb";
  const terms = error ? [] : all.filter((term) => !(isHb(term) && term.negate));
  const isExact = (/** @type {Term} */ term) =>
    !term.negate && (isHb(term) || term.field === "time" || term.field + term.op === "n:");
  const showsRoutine =
    (wantsRoutine || terms.some(isExact)) && !all.some((term) => isHb(term) && term.negate);
  const tests = terms.map(({ field, op, values, negate }) => {
    const test = anyOf(values.map((value) => fieldOf(field).test(value, op)));
    return (/** @type {Row} */ row) => test(row) !== negate;
  });
  const hidden = showsRoutine ? 0 : ROUTINE | REPEATED;
  /** @type {Predicate} */
  const matches = (row) => tests.every((test) => test(row));
  /** @type {Predicate} */
  const shows = (row) => (row.flags & hidden) === 0 && matches(row);
  return { terms, error, showsRoutine, matches, shows };
}

/**
 * Returns advice for a search that has found nothing, if it seems to name an unknown field.
 * @param {Filter} filter
 */
export function adviceFor({ terms }) {
  const texts = terms.filter(({ field }) => field === "text").flatMap(({ values }) => values);
  const name = texts.map((text) => /^([a-z]+)[:<>]/i.exec(text)?.[1]).find(Boolean);
  return name ? `“${name}” is not a field: use ${Object.keys(NAMED).join(", ")}.` : "";
}
