// The elements that the console's views share.

import { bdi, el, muted, scrollBox } from "../core/dom.js";
import { sanitize, sanitizeBlock } from "../core/sanitize.js";
import { dayTime, formatSize } from "../core/time.js";
import { ApiError, describe } from "./api.js";
import { encodeBytes, fragmentField, keyText } from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("../core/dom.js").Child} Child */

const NAME_CHARS_MAX = 200;
const LINE_CHARS_MAX = 4000;
/** The heading for each error code. @type {Record<string, string>} */
const ERROR_TITLES = {
  no_store: "There is no store to read",
  unauthenticated: "Sign in to the cluster, or open the link that vizor printed at startup",
  compacted: "The history no longer reaches that far back",
  link_required: "Open the link that vizor printed at startup",
  forbidden: "You do not have the permission for this",
  certificate_required:
    "The cluster requires a client certificate. " + "Open the link that vizor printed at startup",
};

/** Actions of the whole console, which console.js provides. */
export const shell = { refresh() {}, signIn() {} };

/**
 * @param {Child} text
 * @param {() => void} action
 * @param {string} [className]
 */
export function button(text, action, className) {
  const element = el("button", { type: "button", class: className }, text);
  element.addEventListener("click", action);
  return element;
}

/** Returns the archive's moment in the URL: a revision, a time in UTC, or "" for the latest. */
export function chosenMoment() {
  return fragmentField(location.hash, "moment") ?? "";
}

/**
 * Returns the URL fragment `hash` with its moment replaced.
 * @param {string} hash
 */
export function withMoment(hash, moment = chosenMoment()) {
  return hash.replace(/&moment=[^&]*/g, "") + (moment && `&moment=${encodeBytes(moment)}`);
}

/**
 * Returns a link to a key or a prefix. A line may break after each slash.
 * @param {"key"|"prefix"} kind
 * @param {Bytes} target
 * @param {Bytes} [shown]
 * @param {string} [view]
 */
export function keyLink(kind, target, shown = target, view = "keys") {
  const text = keyText(shown).replace(/^\s+$/, (blank) => `"${blank}"`) || "all keys";
  const parts = sanitize(text, NAME_CHARS_MAX).split(/(?<=\/)/);
  const link = el("a", { class: "name" }, el("bdi", {}, ...parts.flatMap((p) => [p, el("wbr")])));
  link.href = withMoment(`#view=${view}&${kind}=${encodeBytes(target)}`);
  return link;
}

/**
 * Returns the heading of a key or prefix, in which each parent is a link.
 * @param {Bytes} path
 * @param {string} view
 */
export function breadcrumbs(path, view) {
  const parts = path.match(/[^][^/]*\/?/g) ?? [];
  return el(
    "h2",
    { class: "path" },
    parts.length === 0 ? "All keys" : keyLink("prefix", "", "All keys", view),
    ...parts.map((part, i) =>
      i === parts.length - 1
        ? bdi(keyText(part))
        : keyLink("prefix", parts.slice(0, i + 1).join(""), part, view),
    ),
  );
}

/**
 * Returns true if `segment`, a part of the usage of `parent`, is a prefix and not one key.
 * @param {Bytes} segment
 * @param {Bytes} parent
 */
export function isFolder(segment, parent) {
  const length = segment.length - parent.length;
  return (length > 1 && segment.endsWith("/")) || length === 256; // Members cut long segments.
}

/**
 * Returns a table, whose rows become cards on a phone.
 * @param {string[]} titles A title that begins with "#" marks a column of numbers.
 * @param {Child[][]} rows
 * @param {string} empty The text instead of a table without rows.
 */
export function table(titles, rows, empty) {
  if (rows.length === 0) return el("p", { class: "muted none" }, empty);
  const columns = titles.map((title) => ({
    "data-title": title.replace("#", ""),
    class: title.startsWith("#") && "number",
  }));
  return el(
    "table",
    {},
    el(
      "thead",
      {},
      el(
        "tr",
        {},
        ...columns.map((column) =>
          el("th", { scope: "col", class: column.class }, column["data-title"]),
        ),
      ),
    ),
    el(
      "tbody",
      {},
      ...rows.map((cells) => el("tr", {}, ...cells.map((cell, i) => el("td", columns[i], cell)))),
    ),
  );
}

/**
 * @param {string} title
 * @param {Child} note
 * @param {...Child} content
 */
export function section(title, note, ...content) {
  return el("section", {}, el("h2", { class: "part" }, title, el("span", {}, note)), ...content);
}

/**
 * Returns a horizontal bar of colored parts. The text beside it must give the same figures.
 * @param {[className: string, size: number][]} parts
 * @param {number} full The size that fills the bar.
 */
export function meter(parts, full) {
  return el(
    "span",
    { class: "meter", "aria-hidden": "true" },
    ...parts.map(([name, size]) => {
      const part = el("i", { class: name });
      part.style.width = `${(100 * size) / (full || 1)}%`;
      return part;
    }),
  );
}

/** @param {[className: string, text: Child][]} entries */
export function legend(entries) {
  return el(
    "p",
    { class: "swatches" },
    ...entries.map(([name, text]) => el("span", {}, el("i", { class: name }), text)),
  );
}

/** @param {string|undefined} time In RFC 3339. */
export function timeCell(time) {
  return time
    ? el("time", { title: time }, dayTime(Date.parse(time) * 1000, Date.now() * 1000))
    : muted("earlier");
}

/** @param {{time?: string, not_before?: string}} change */
export function changeTime({ time, not_before: earliest }) {
  return earliest ? el("span", {}, timeCell(earliest), " to ", timeCell(time)) : timeCell(time);
}

/** @param {{user?: string, address?: string, user_agent?: string, lease_expired?: boolean}} who */
export function authorCell({ user, address, user_agent: agent, lease_expired: expired }) {
  if (address === undefined) return muted(expired ? "lease expired" : "–");
  return el(
    "span",
    {},
    user && el("b", {}, bdi(user)),
    user && " at ",
    bdi(address),
    agent && el("small", {}, bdi(agent)),
  );
}

/**
 * @param {{lines: string[], omitted_lines: number}} description
 * @param {boolean} isDiff
 */
function lineBox({ lines, omitted_lines: omitted }, isDiff) {
  const shown = lines.map((line) =>
    el(
      "div",
      { class: isDiff && { "+": "added", "-": "removed" }[line.charAt(0)] },
      line
        .split("\t")
        .map((part) => sanitize(part, LINE_CHARS_MAX))
        .join("\t") || " ",
    ),
  );
  return el("pre", { tabindex: 0 }, ...shown, omitted > 0 && muted(`… ${omitted} more lines`));
}

/**
 * Shows a value, or how it differs from `before`. A Secret enters the page only after a click.
 * @param {Bytes} key
 * @param {Bytes} value
 * @param {Bytes} [before]
 */
export function valueBox(key, value, before) {
  const box = el("div", { class: "value" });
  const isDiff = before !== undefined;
  void fill(box, async () => {
    const shown = await describe(key, value, before);
    const content = () => {
      if (shown.lines.length > 0) return lineBox(shown, isDiff);
      return el(
        "p",
        { class: "muted" },
        before === value
          ? "The value is the same."
          : "The values differ only in bytes that are not shown.",
      );
    };
    const reveal = button("Show this Secret", () => reveal.replaceWith(content()));
    const title =
      !isDiff &&
      el("p", {}, el("b", {}, bdi(shown.title)), muted(` · ${formatSize(value.length)}`));
    if (shown.is_secret) return [title, reveal];
    if (value === "" && !isDiff) return [title];
    return [title, content()];
  });
  return box;
}

/** @param {Child} content A long list inside a dialog. */
export function scrollList(content) {
  return scrollBox("scroll-list", "changes", content);
}

/**
 * Returns a paragraph that the viewer must not overlook.
 * @param {"warn"|"bad"} level
 * @param {...Child} content
 */
export function callout(level, ...content) {
  return el("p", { class: `callout level-${level}` }, ...content);
}

/** @param {unknown} error */
export function failure(error) {
  const code = error instanceof ApiError ? error.code : "";
  const message = error instanceof Error ? error.message : String(error);
  return el(
    "div",
    { class: "failure", role: "alert" },
    code in ERROR_TITLES && el("b", {}, `${ERROR_TITLES[code]}.`),
    el("p", {}, el("bdi", {}, sanitizeBlock(message, 1000))),
    (code === "unauthenticated" || code === "forbidden") && button("Sign in", shell.signIn),
  );
}

/** The latest call of fill() for each container. @type {WeakMap<Element, unknown>} */
const latest = new WeakMap();

/**
 * Replaces the children of `container` with the result of `build` or with its failure, unless a
 * later call has overtaken this one. The old children stay until then.
 * @param {HTMLElement} container
 * @param {() => Promise<Child[]>} build
 * @returns {Promise<unknown>} The error, if `build` has failed.
 */
export async function fill(container, build) {
  latest.set(container, build);
  if (!container.firstChild) container.append(el("p", { class: "muted none" }, "Loading …"));
  let error;
  const children = await build().catch((thrown) => {
    error = thrown;
    return [failure(thrown)];
  });
  if (latest.get(container) === build) {
    container.replaceChildren(...el("div", {}, ...children).childNodes);
  }
  return error;
}
