// The elements that the console's views share.

import { bdi, h, muted } from "../core/html.js";
import { page } from "../core/page.js";
import { sanitize, sanitizeBlock } from "../core/sanitize.js";
import { isConnected } from "../core/shell.js";
import { dayTime } from "../core/time.js";
import { ApiError } from "./api.js";
import { decodeBytes, encodeBytes, keyText } from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("../core/html.js").Children} Children */

const NAME_CHARS_MAX = 200;
const BREADCRUMBS_MAX = 32;
/** Browsers limit the length of a URL, so a link holds only this much of a key. */
const LINK_BYTES_MAX = 16_000;
/** Members cut a segment of a key's path at this length. */
export const SEGMENT_BYTES_MAX = 256;
/** The heading for each error code. @type {Record<string, string>} */
const ERROR_TITLES = {
  no_store: "There is no store to read",
  unauthenticated: "Sign in to the cluster, or open the link that vizor printed at startup",
  compacted: "The history no longer reaches that far back",
  link_required: "Open the link that vizor printed at startup",
  forbidden: "You do not have the permission for this",
  certificate_required:
    "The cluster requires a client certificate. Open the link that vizor printed at startup",
};

/** The target of the latest click on a link that holds only the start of it. */
let longTarget = "";

/** @param {...Children} content What stands in place of data. */
export const note = (...content) => h("p", { class: "muted none" }, ...content);

/** @param {...Children} content */
export const actions = (...content) => h("div", { class: "actions" }, ...content);

/** @param {string} name */
export const tag = (name) => h("span", { class: `tag ${name}` }, name);

/**
 * @param {Children} text
 * @param {() => void} onClick
 */
export const button = (text, onClick) => h("button", { type: "button", onClick }, text);

/**
 * Returns the key or the prefix in the URL, if it has one.
 * @param {"key"|"prefix"} kind
 */
export function bytesField(kind) {
  const start = page.encodedField("prefix");
  if (start && page.field("long") === kind && longTarget.startsWith(decodeBytes(start))) {
    return longTarget;
  }
  const text = page.encodedField(kind);
  return text && decodeBytes(text);
}

/**
 * Returns the move to a key or a prefix. If that is too long for a URL, the move leads to its start
 * as a prefix, which lists the key, and only this tab opens the whole.
 * @param {"key"|"prefix"} kind
 * @param {Bytes} target
 */
export function moveTo(kind, target, view = "keys") {
  const isLong = target.length > LINK_BYTES_MAX;
  const encodedFields = { key: "", prefix: "" };
  encodedFields[isLong ? "prefix" : kind] = encodeBytes(target.slice(0, LINK_BYTES_MAX));
  const top = view === "space" && target === "" ? "1" : "";
  return { view, encodedFields, fields: { long: isLong ? kind : "", top } };
}

/**
 * Returns a link to a key or a prefix. A line may break after each slash.
 * @param {"key"|"prefix"} kind
 * @param {Bytes} target
 * @param {Bytes} [shown]
 */
export function keyLink(kind, target, shown = target, view = "keys", isCurrent = false) {
  const text = keyText(shown.slice(0, 5 * NAME_CHARS_MAX)).replace(/^\s+$/, '"$&"') || "all keys";
  const parts = sanitize(text, NAME_CHARS_MAX).split(/(?<=\/)/);
  const href = page.href(moveTo(kind, target, view));
  const onClick = () => {
    if (target.length > LINK_BYTES_MAX) longTarget = target;
    page.changed();
  };
  const name = h("bdi", {}, ...parts.flatMap((part) => [part, h("wbr", {})]));
  return h("a", { class: "name", href, onClick, "aria-current": isCurrent || undefined }, name);
}

/**
 * Returns the heading of a key or prefix, in which each parent is a link.
 * @param {Bytes} path
 * @param {string} view
 */
export function breadcrumbs(path, view) {
  const parents = (path.match(/[^][^/]*\/?/g) ?? []).slice(0, -1).slice(0, BREADCRUMBS_MAX);
  return h(
    "h2",
    { class: "path" },
    path === "" ? "All keys" : keyLink("prefix", "", "All keys", view),
    parents.map((part, i) => keyLink("prefix", parents.slice(0, i + 1).join(""), part, view)),
    bdi(keyText(path.slice(parents.join("").length)), 2000),
  );
}

/**
 * Returns true if `segment`, a part of the usage of `parent`, is a prefix and not one key.
 * @param {Bytes} segment
 * @param {Bytes} parent
 */
export function isFolder(segment, parent) {
  const length = segment.length - parent.length;
  return (length > 1 && segment.endsWith("/")) || length === SEGMENT_BYTES_MAX;
}

/**
 * @param {string} title
 * @param {Children} remark
 * @param {...Children} content
 */
export function section(title, remark, ...content) {
  return h("section", {}, h("h2", { class: "part" }, title, h("span", {}, remark)), ...content);
}

/**
 * Returns a horizontal bar of colored parts. The text beside it must give the same figures.
 * @param {[className: string, size: number][]} parts
 * @param {number} full The size that fills the bar.
 */
export function meter(parts, full) {
  const bars = parts.map(([name, size]) =>
    h("i", { class: name, style: { width: `${(100 * size) / (full || 1)}%` } }),
  );
  return h("span", { class: "meter", "aria-hidden": true }, bars);
}

/** @param {[className: string, text: Children][]} entries */
export function legend(entries) {
  const items = entries.map(([name, text]) => h("span", {}, h("i", { class: name }), text));
  return h("p", { class: "swatches" }, items);
}

/** @param {string|undefined} time In RFC 3339. */
export function timeCell(time) {
  if (!time) return muted("earlier");
  return h("time", { title: time }, dayTime(Date.parse(time) * 1000, Date.now() * 1000));
}

/** @param {{time?: string, not_before?: string}} change */
export function changeTime({ time, not_before: earliest }) {
  return earliest ? h("span", {}, timeCell(earliest), " to ", timeCell(time)) : timeCell(time);
}

/** @param {{user?: string, address?: string, user_agent?: string, lease_expired?: boolean}} who */
export function authorCell({ user, address, user_agent: agent, lease_expired: expired }) {
  if (address === undefined) return muted(expired ? "lease expired" : "–");
  const name = user && [h("b", {}, bdi(user)), " at "];
  return h("span", {}, name, bdi(address), agent && h("small", {}, bdi(agent)));
}

/**
 * Returns a paragraph that the viewer must not overlook.
 * @param {"warn"|"bad"} level
 * @param {...Children} content
 */
export const callout = (level, ...content) =>
  h("p", { class: `callout level-${level}` }, ...content);

/** @param {unknown} error */
export function failure(error) {
  const title = error instanceof ApiError && ERROR_TITLES[error.code];
  const message = error instanceof Error ? error.message : String(error);
  return h(
    "div",
    { class: "failure", role: "alert" },
    title && h("b", {}, `${title}.`),
    h("p", {}, h("bdi", {}, sanitizeBlock(message, 1000))),
  );
}

/**
 * Draws the data of useRead(), below the failure of its latest attempt.
 * @template T
 * @param {import("./reads.js").Read<T>} read
 * @param {(data: T) => Children} draw
 * @returns {Children}
 */
export function loaded({ data, error }, draw) {
  if (data !== undefined) return [Boolean(error) && failure(error), draw(data)];
  return error ? failure(error) : note(isConnected() ? "Loading …" : "Waiting for vizor …");
}
