// Turns values into readable lines, and compares two of them. Nothing here touches the DOM.

import { hexOf, toText } from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{number: number, value: Bytes|bigint}} Field A field of a protobuf message. */

const KUBERNETES_MAGIC = "k8s\0";
const HEX_BYTES_MAX = 32 << 10;
const DEPTH_MAX = 12;
const DIFF_CELLS_MAX = 2e6;
const DIFF_CONTEXT = 2;
/** The fields of Kubernetes' ObjectMeta, by number. @type {Record<number, string>} */
const METADATA_NAMES = { 1: "name", 2: "generateName", 3: "namespace", 5: "uid", 7: "generation",
  8: "creationTimestamp", 9: "deletionTimestamp", 11: "labels", 12: "annotations",
  13: "ownerReferences", 14: "finalizers", 17: "managedFields" };

/**
 * Returns the value as text, or null if it is not UTF-8 or has unusual control characters.
 * @param {Bytes} value
 */
export function plainText(value) {
  return /[\0-\x08\x0b\x0c\x0e-\x1f]/.test(value) ? null : toText(value);
}

/**
 * Returns the fields of a protobuf message, or null if `bytes` is not one.
 * @param {Bytes} bytes
 */
function parseProtobuf(bytes) {
  /** @type {Field[]} */
  const fields = [];
  let at = 0;
  const varint = () => {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = bytes.charCodeAt(at++) || 0;
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) break;
    }
    return value;
  };
  while (at < bytes.length) {
    const tag = Number(varint());
    const [number, type] = [Math.floor(tag / 8), tag % 8];
    if (number === 0 || ![0, 1, 2, 5].includes(type)) return null;
    const size = type === 2 ? Number(varint()) : type === 1 ? 8 : 4;
    fields.push({ number, value: type === 0 ? varint() : bytes.slice(at, at += size) });
  }
  return at === bytes.length ? fields : null;
}

/**
 * Returns the bytes at a path of field numbers, or an empty string.
 * @param {Bytes} message
 * @param {...number} path
 */
function fieldAt(message, ...path) {
  return path.reduce((bytes, number) => {
    const value = parseProtobuf(bytes)?.find((field) => field.number === number)?.value;
    return typeof value === "string" ? value : "";
  }, message);
}

/**
 * Lists the fields that are not empty. Without the schema, most have only a number.
 * @param {Field[]} fields
 * @param {Record<number, string>} names
 * @param {string} indent
 * @returns {string[]}
 */
function protobufLines(fields, names, indent) {
  return fields.filter(({ value }) => value).flatMap(({ number, value }) => {
    const label = `${indent}${names[number] ?? number}:`;
    if (typeof value === "bigint") return [`${label} ${value}`];
    // A message usually begins with a line feed, which is the tag of a string in field 1.
    const text = plainText(value);
    const nested = (text === null || value.startsWith("\n")) && indent.length < 2 * DEPTH_MAX &&
      parseProtobuf(value);
    // Two strings are usually an entry of a map.
    const [name, entry] = nested && nested.length === 2 && label !== "metadata:"
      ? [1, 2].map((at) => plainText(fieldAt(value, at))) : [];
    if (name && entry && !entry.includes("\n")) return [`${label} ${name} = ${entry}`];
    if (nested) {
      const inner = names[number] === "metadata" ? METADATA_NAMES : {};
      return [label, ...protobufLines(nested, inner, `${indent}  `)];
    }
    const lines = text?.split("\n") ?? hexLines(value);
    return lines.length === 1 ? [`${label} ${lines[0]}`]
      : [label, ...lines.map((line) => `${indent}  ${line}`)];
  });
}

/** @param {Bytes} value */
function hexLines(value) {
  const lines = (value.slice(0, HEX_BYTES_MAX).match(/[^]{1,16}/g) ?? []).map((row) =>
    `${[...row].map(hexOf).join(" ").padEnd(49)}${row.replace(/[^ -~]/g, ".")}`);
  const rest = value.length - HEX_BYTES_MAX;
  return rest > 0 ? [...lines, `… ${rest} more bytes`] : lines;
}

/**
 * Indents valid JSON. It works on the text, because parsing would round large numbers.
 * @param {string} json
 */
function indentJson(json) {
  let depth = 0;
  const newline = (step = 0) => `\n${"  ".repeat(Math.min(depth += step, 2 * DEPTH_MAX))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|\s+|[{}[\],:]/g, (token) => {
    if (token === "{" || token === "[") return token + newline(1);
    if (token === "}" || token === "]") return newline(-1) + token;
    return token === "," ? `,${newline()}` : token === ":" ? ": " : token.trim();
  });
}

/** @param {string|null} text */
function parseJsonObject(text) {
  try {
    return text && /^\s*[{[]/.test(text) ? JSON.parse(text) : null;
  } catch {
    return null;
  }
}

/**
 * Returns what a value is, such as "JSON" or "Pod default/web (v1)", and its lines. A Kubernetes
 * Secret is recognized by its kind, or by its key if it is encrypted or malformed.
 * @param {Bytes} key
 * @param {Bytes} value
 * @returns {{title: string, lines: string[], isSecret: boolean}}
 */
export function describeValue(key, value) {
  const described = (/** @type {string} */ title, /** @type {string[]} */ lines) =>
    ({ title, lines, isSecret: title.startsWith("Secret ") || key.includes("/secrets/") });
  const nameObject = (/** @type {unknown[]} */ ...[kind, namespace, name, version]) =>
    `${kind} ${namespace ? `${namespace}/` : ""}${name} (${version})`;
  const envelope = value.startsWith(KUBERNETES_MAGIC) ? value.slice(KUBERNETES_MAGIC.length) : "";
  const fields = fieldAt(envelope, 1, 2) && parseProtobuf(fieldAt(envelope, 2));
  if (fields) {
    return described(nameObject(...[[1, 2], [2, 1, 3], [2, 1, 1], [1, 1]].map((path) =>
      toText(fieldAt(envelope, ...path)))), protobufLines(fields, { 1: "metadata" }, ""));
  }
  if (value.startsWith("k8s:enc:")) return described("Encrypted by Kubernetes", hexLines(value));
  const text = plainText(value);
  const json = parseJsonObject(text);
  if (text === null) return described("Binary", hexLines(value));
  if (json === null) return described(text === "" ? "Empty" : "Text", text.split("\n"));
  const parts = [json.kind, json.metadata?.namespace ?? "", json.metadata?.name, json.apiVersion];
  return described(parts.every((part) => typeof part === "string") ? nameObject(...parts) : "JSON",
    indentJson(text).split("\n"));
}

/**
 * Returns the lines that differ, with some context. Each begins with "+", "-" or a space. The
 * changes are minimal (a longest common subsequence) unless the changed part is very long.
 * @param {string[]} before
 * @param {string[]} after
 */
export function diffLines(before, after) {
  let [head, tail] = [0, 0];
  const shorter = Math.min(before.length, after.length);
  while (head < shorter && before[head] === after[head]) head += 1;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  const [a, b] = [before.slice(head, before.length - tail), after.slice(head, after.length - tail)];
  const width = b.length + 1;
  const common = new Uint16Array(a.length * width <= DIFF_CELLS_MAX ? (a.length + 1) * width : 0);
  const length = (/** @type {number} */ i, /** @type {number} */ j) => common[i * width + j] ?? 0;
  for (let i = common.length > 0 ? a.length - 1 : -1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      common[i * width + j] = a[i] === b[j] ? length(i + 1, j + 1) + 1
        : Math.max(length(i + 1, j), length(i, j + 1));
    }
  }
  const lines = before.slice(0, head).map((line) => ` ${line}`);
  for (let [i, j] = [0, 0]; i < a.length || j < b.length;) {
    if (a[i] === b[j]) lines.push(` ${a[i]}`), i += 1, j += 1;
    else if (j === b.length || (i < a.length && length(i + 1, j) >= length(i, j + 1))) {
      lines.push(`-${a[i++]}`);
    } else lines.push(`+${b[j++]}`);
  }
  const all = lines.concat(before.slice(before.length - tail).map((line) => ` ${line}`));
  const isNear = all.map((_, at) => all.slice(Math.max(at - DIFF_CONTEXT, 0), at + DIFF_CONTEXT + 1)
    .some((line) => !line.startsWith(" ")));
  return all.flatMap((line, at) => (isNear[at] ? [line] : isNear[at - 1] ? [" …"] : []));
}
