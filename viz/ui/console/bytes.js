// Keys and values are arbitrary bytes. The console keeps them as strings with one character per
// byte, which can be compared, sliced and used in a Map, and converts them only for display.

/** @typedef {string} Bytes */

/** What may be one character in UTF-8, or else one byte. */
const CHARACTER = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g;

/**
 * @param {string} text
 * @returns {Bytes} The text in UTF-8.
 */
export function fromText(text) {
  if (!/[^\0-\x7f]/.test(text)) return text;
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
}

/**
 * @param {Bytes} bytes
 * @returns {string|null} Null unless the bytes are UTF-8.
 */
export function toText(bytes) {
  if (!/[^\0-\x7f]/.test(bytes)) return bytes;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(toArray(bytes));
  } catch {
    return null;
  }
}

/**
 * Returns the text of a value, or null if it is not UTF-8 or has unusual control characters.
 * @param {Bytes} bytes
 */
export const plainText = (bytes) => (/[^\t\n\r -\xff]/.test(bytes) ? null : toText(bytes));

/** @param {Bytes} bytes */
export const toArray = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));

/** @param {Bytes} byte */
export const hexOf = (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0");

/** @param {Bytes} bytes */
export const toHex = (bytes) => bytes.replace(/[^]/g, (byte) => `${hexOf(byte)} `);

/** @param {string} text */
export function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (/[^0-9a-f]/i.test(digits) || digits.length % 2 !== 0) {
    throw new Error("The value must consist of pairs of hexadecimal digits.");
  }
  return digits.replace(/../g, (hex) => String.fromCharCode(parseInt(hex, 16)));
}

/**
 * Returns a key as text. If it is not all UTF-8, the other and unprintable bytes appear as \xNN.
 * @param {Bytes} bytes
 */
export function keyText(bytes) {
  const escape = (/** @type {Bytes} */ part) => part.replace(/[^ -~]/g, (c) => `\\x${hexOf(c)}`);
  return toText(bytes) ?? bytes.replace(CHARACTER, (c) => (c[1] && toText(c)) || escape(c));
}

/**
 * Gives the lines of `edited` the line ends that they had in `original`, which a text area turns
 * into "\n". A new or changed line ends like the first line of `original`.
 * @param {string} edited
 * @param {string} original
 */
export function restoreLineEnds(edited, original) {
  const lines = [...original.matchAll(/([^\r\n]*)(?:(\r?\n)|$)/g)];
  const sameLines = Map.groupBy(lines.toReversed(), (line) => line[1]);
  return edited.replace(/([^\n]*)(\n|$)/g, (_, text, end) =>
    end ? text + (sameLines.get(text)?.pop()?.[2] ?? lines[0]?.[2] ?? end) : text,
  );
}

/**
 * Percent-encodes `bytes` for a URL, except for slashes.
 * @param {Bytes} bytes
 */
export function encodeBytes(bytes) {
  return bytes.replace(/[^\w./-]/g, (byte) => `%${hexOf(byte)}`);
}

/**
 * Reverses encodeBytes(). Characters that are not percent-encoded count as UTF-8.
 * @param {string} text
 */
export function decodeBytes(text) {
  return fromText(text).replace(/%([0-9a-f]{2})/gi, (_, hex) => fromHex(hex));
}

/** @param {string} lease A decimal ID, which is returned as etcdctl shows it. */
export const leaseText = (lease) => BigInt(lease).toString(16).padStart(16, "0");
