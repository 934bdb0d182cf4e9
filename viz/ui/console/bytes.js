// Keys and values are arbitrary bytes. The console keeps them as strings with one character per
// byte, which can be compared, sliced and used in a Map, and converts them only for display.

/** @typedef {string} Bytes */

const ESCAPE = /\\x([0-9a-f]{2})/g;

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
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(
      Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)),
    );
  } catch {
    return null;
  }
}

/** @param {Bytes} byte */
export function hexOf(byte) {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

/**
 * Returns a key as text. If it is not UTF-8, unprintable bytes appear as \xNN.
 * @param {Bytes} bytes
 */
export function keyText(bytes) {
  return toText(bytes) ?? bytes.replace(/[^ -~]/g, (byte) => `\\x${hexOf(byte)}`);
}

/**
 * Returns the key that a user has typed, in which \xNN stands for a byte.
 * @param {string} text
 */
export function parseKey(text) {
  return fromText(text).replace(ESCAPE, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
}

/**
 * Percent-encodes `bytes` for a URL, except for slashes.
 * @param {Bytes} bytes
 */
export function encodeBytes(bytes) {
  return bytes.replace(/[^\w./-]/g, (byte) => `%${hexOf(byte)}`);
}

/**
 * Returns the bytes of the field `name` in a URL fragment, or undefined if it is absent.
 * @param {string} hash
 * @param {string} name
 */
export function fragmentField(hash, name) {
  const field = hash.split("&").find((part) => part.startsWith(`${name}=`));
  return (
    field &&
    fromText(field.slice(name.length + 1)).replace(/%([0-9a-f]{2})/gi, (_, hex) =>
      String.fromCharCode(parseInt(hex, 16)),
    )
  );
}

/** @param {string} lease A decimal ID, which is returned as etcdctl shows it. */
export const leaseText = (lease) => BigInt(lease).toString(16).padStart(16, "0");
