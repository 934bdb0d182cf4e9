// Writes a position as the fragment of a link, and reads it back. Uses no DOM.
//
//   form 1 (0.3.0, or written by hand)   #lesson=ID&step=2&do=COMMAND&do=COMMAND
//   form 2                               #v=2&lesson=ID&step=2&do=COMMAND&sum=CHECKSUM
//
// Either may have script=TEXT instead of lesson=ID. The first field of form 2 announces a checksum,
// so a link that is cut is recognized, and any text after the checksum is no part of the link.

const FORM = "2";
const DAMAGED =
  "This link is damaged or incomplete. Paste all of it into Open, or ask for a new one.";
const TOO_NEW = "This link is from a later release. Open it in a newer copy of the course.";
const SEVERAL = "This text has several links. Paste only one of them.";
const NO_END = "It is unclear where this link ends. Paste only the link, on one line.";

/** A link of form 2 or later, up to its checksum if it has one. */
const CHECKED_LINK = /#v=(?:[^#]*?sum=[0-9a-f]{8}|[^#]*)/g;
/** The lines of a script that are not commands. */
const PROSE = /^\s*(#\s|Note:|Hint:|Source:).*/gm;
/** The end of a sentence, which a mail may have added to a link of form 1. */
const PUNCTUATION = /[.,;:!?]+$/;

/** Tells the user why a link does not open. */
export class LinkError extends Error {}

/**
 * @typedef {object} Position
 * @property {string} id The ID of a lesson, or "" for the first lesson or for a script.
 * @property {string|null} script The text of a lesson that is not in the course.
 * @property {number} step
 * @property {string[]} commands The student's own, which follow that step.
 */

/**
 * Returns the 32-bit FNV-1a hash of a text in hexadecimal. The browser's own hashes are unavailable
 * on a site without TLS.
 * @param {string} text
 */
export function checksumOf(text) {
  const hash = new TextEncoder()
    .encode(text)
    .reduce((sum, byte) => Math.imul(sum ^ byte, 0x01000193), 0x811c9dc5);
  return (hash >>> 0).toString(16).padStart(8, "0");
}

/** @param {Position} position */
function fieldsOf({ id, script, step, commands }) {
  const fields = new URLSearchParams(script === null ? { lesson: id } : { script });
  if (step > 1) fields.set("step", String(step));
  for (const command of commands) fields.append("do", command);
  return fields;
}

/**
 * Returns a fragment of form 2.
 * @param {Position} position
 */
export function writeLink(position) {
  const fields = `v=${FORM}&${fieldsOf(position)}`;
  // Chat programs take asterisks for markup.
  return `#${fields.replaceAll("*", "%2A")}&sum=${checksumOf(fields)}`;
}

/**
 * Returns the fragment for the address bar. If it only names a step, a lecturer can edit it.
 * @param {Position} position
 */
export function writeAddress(position) {
  const isPlain = position.script === null && position.commands.length === 0;
  return isPlain ? `#${fieldsOf(position)}` : writeLink(position);
}

/**
 * Returns the position in a fragment. Throws LinkError if the fragment is damaged.
 * @param {string} fragment
 * @returns {Position}
 */
export function readLink(fragment) {
  // A course site may have escaped the link twice.
  const text = fragment.replaceAll("&amp;", "&");
  const fields = /^#v\b|&sum=/.test(text) ? readCheckedFields(text) : readPlainFields(text);
  if (!["lesson", "script", "step"].some((name) => fields.has(name))) throw new LinkError(DAMAGED);
  return {
    id: fields.get("lesson") ?? "",
    script: fields.get("script"),
    step: Math.floor(Number(fields.get("step"))) || 1,
    commands: fields.getAll("do"),
  };
}

/** @param {string} fragment */
function readCheckedFields(fragment) {
  if (Number(/^#v=(\d+)&/.exec(fragment)?.[1]) > Number(FORM)) throw new LinkError(TOO_NEW);
  const [, text, sum] = /^#(.*?)&sum=([0-9a-f]{8})/.exec(fragment) ?? [];
  // The fields are encoded again, because a mail program may have encoded other characters.
  const fields = new URLSearchParams(text);
  if (checksumOf(String(fields)) !== sum) throw new LinkError(DAMAGED);
  return fields;
}

/** @param {string} fragment */
function readPlainFields(fragment) {
  // Final punctuation belongs to a value, or to a key that the link has written.
  const isWritten = fragment.includes(`+${fragment.split("+").at(-1)}%3D`);
  const isWhole = isWritten || /&do=put\+[^&]*$/.test(fragment);
  return new URLSearchParams((isWhole ? fragment : withoutPunctuation(fragment)).slice(1));
}

/** @param {string} text */
export function withoutPunctuation(text) {
  return text.replace(PUNCTUATION, "");
}

/**
 * Returns the fragment of the link in a text such as a mail, or null if there is none. Throws
 * LinkError if the link is damaged. The link may be from any copy of the course.
 * @param {string} text
 */
export function findLink(text) {
  // The narration and the values of a script may look like a link.
  const isScript = /^\s*(quiet )?(cluster|members) /m.test(text);
  if (isScript && !/#(v=\d+&|lesson=|script=)/.test(text.replace(PROSE, ""))) return null;
  // A reply quotes each line with ">".
  const lines = text.split("\n").map((line) => line.replace(/^[>\s]+/, "").trimEnd());
  const joined = lines.join("").replace(/\s/g, "");
  const checked = joined.match(CHECKED_LINK) ?? [];
  const links = new Set([...checked, ...findPlainLinks(lines.join("\n"))]);
  if (links.size > 1) throw new LinkError(SEVERAL);
  const [link = null] = links;
  if (link !== null) readLink(link);
  else if (/&(do|sum)=/.test(joined)) throw new LinkError(DAMAGED);
  return link;
}

/**
 * Nothing marks the end of a link of form 1, so each following line is either the rest of a wrapped
 * link or the beginning of other text.
 * @param {string} text
 */
function findPlainLinks(text) {
  const wrapped = /#(?:lesson|script)=[^\s>")\]]*(?:\n[^\s>")\]#]+)*/g;
  return (text.match(wrapped) ?? []).map((match) => {
    const [first = "", ...rest] = match.split("\n");
    let link = first;
    for (const word of rest) {
      if (!/[+=&%]/.test(word) && !/([+=&]|%\w?)$/.test(link)) {
        if (/^(\p{Lu}\p{Ll}|--|[^\w.-])/u.test(word)) break;
        // Any other command is refused if it has a wrong ending, but a key may have any ending.
        if (/&do=(put|get|local_get|delete)\+[^&]*$/.test(link)) throw new LinkError(NO_END);
      }
      link += word;
    }
    return link;
  });
}
