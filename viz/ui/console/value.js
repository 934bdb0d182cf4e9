// Shows a value, or how it differs from the previous one, as vizor has decoded it.

import { bdi, h, muted, useMemo, useState } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { formatSize } from "../core/time.js";
import { CopyButton, saveFile } from "../views/copy.js";
import { describe } from "./api.js";
import { keyText, plainText, toArray, toHex } from "./bytes.js";
import { markChanges } from "./diff.js";
import { actions, button, loaded } from "./parts.js";
import { useRead } from "./reads.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("../core/html.js").Children} Children */
/** @typedef {Awaited<ReturnType<typeof describe>> & {before: Bytes|undefined}} Description */

/** A browser takes seconds to lay out megabytes, so the rest appears only on request. */
const CHARS_AT_FIRST = 300_000;
const DIFF_LINES_AT_FIRST = 5000;
/** A diff shows this much of the unchanged text on each side of a change within a line. */
const CONTEXT_CHARS = 80;

/** @param {string} text */
const visible = (text) => text.replace(/[^\t\n]+/g, (part) => sanitize(part, Infinity));

/** @param {Bytes} value */
const hasWindowsLineEnds = (value) => value.includes("\r\n") && !/(?<!\r)\n/.test(value);

/** @param {import("./diff.js").Piece} piece */
function drawPiece({ text, isChanged }) {
  if (isChanged) return text && h("mark", {}, visible(text));
  if (text.length < 3 * CONTEXT_CHARS) return visible(text);
  const [start, end] = [text.slice(0, CONTEXT_CHARS), text.slice(-CONTEXT_CHARS)];
  return [visible(start), muted(" … "), visible(end)];
}

/**
 * Returns the lines of a value or a diff, and whether some are left out.
 * @param {Description} description
 * @param {Bytes} value
 * @param {boolean} showsAll
 */
function drawLines({ lines: all, before, is_truncated: isTruncated }, value, showsAll) {
  const hidesEnds = plainText(value) !== null && [value, before ?? value].every(hasWindowsLineEnds);
  const lines = hidesEnds ? all.map((line) => line.replace(/\r$/, "")) : all;
  if (before === undefined) {
    const text = showsAll && isTruncated ? (plainText(value) ?? toHex(value)) : lines.join("\n");
    const shown = showsAll ? text : text.slice(0, CHARS_AT_FIRST);
    const isCut = !showsAll && (isTruncated || shown.length < text.length);
    return { content: h("div", {}, visible(shown)), isCut };
  }
  const shown = showsAll ? lines : lines.slice(0, DIFF_LINES_AT_FIRST);
  const content = markChanges(shown).map((pieces, i) => {
    const sign = shown[i]?.[0] ?? " ";
    const isWhole = pieces.length === 1 && sign !== " ";
    const text = isWhole ? visible(pieces[0]?.text ?? "") : pieces.map(drawPiece);
    return h("div", { class: { "+": "added", "-": "removed" }[sign] }, sign, text);
  });
  return { content, isCut: shown.length < lines.length };
}

/** @param {{name: Bytes, value: Bytes, description: Description, toggle: Children}} props */
function Contents({ name, value, description, toggle }) {
  const [showsAll, setShowsAll] = useState(false);
  const { content, isCut } = useMemo(
    () => drawLines(description, value, showsAll),
    [description, showsAll],
  );
  const text = useMemo(() => plainText(value), []);
  const label = text === null ? "Copy as hexadecimal" : "Copy";
  const file = sanitize(keyText(name.slice(name.lastIndexOf("/") + 1)), 100) || "value";
  const { lines, before } = description;
  const sameness =
    before === value
      ? "The value is the same."
      : "The values differ only in bytes that are not shown.";
  return [
    lines.length > 0 ? h("pre", { tabIndex: 0 }, content) : muted(sameness),
    actions(
      isCut && [muted("This is only the beginning."), button("Show all", () => setShowsAll(true))],
      toggle,
      h(CopyButton, { label, text: () => text ?? toHex(value) }),
      button("Download", () => saveFile(file, "application/octet-stream", toArray(value))),
    ),
  ];
}

/**
 * Shows `value`, or how it differs from `before`. A Secret enters the page only after a click.
 * Another value needs another key.
 * @param {{name: Bytes, value: Bytes, before?: Bytes|undefined}} props
 */
export function Value({ name, value, before: previous }) {
  const [isRevealed, setRevealed] = useState(false);
  const [isWhole, setWhole] = useState(false);
  const before = isWhole ? undefined : previous;
  const decode = async () => ({ ...(await describe(name, value, before)), before });
  const toggle =
    previous !== undefined &&
    button(isWhole ? "Show the change" : "Show the whole value", () => setWhole(!isWhole));
  const contents = loaded(useRead(decode, [before], { isFixed: true }), (description) => {
    const isDiff = description.before !== undefined;
    const ends = description.title === "Text" && hasWindowsLineEnds(value);
    const facts = muted(` · ${formatSize(value.length)}`, ends && " · Windows line ends");
    const title = !isDiff && h("p", {}, h("b", {}, bdi(description.title)), facts);
    if (description.is_secret && !isRevealed) {
      return [title, button("Show this Secret", () => setRevealed(true))];
    }
    if (value === "" && !isDiff) return [title, toggle];
    return [title, h(Contents, { name, value, description, toggle })];
  });
  return h("div", { class: "value" }, contents);
}
