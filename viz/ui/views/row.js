// A row of the events table. Rows are pooled and refilled as the table scrolls.

import { el, icon, setAttribute, setIcon, setText } from "../core/dom.js";
import { FOLD, GAP, LATE, ROUTINE } from "../core/schema.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount, timeOfDay } from "../core/time.js";

/** @typedef {import("../core/journal.js").Row} Row */
/** @typedef {import("../core/repeats.js").RepeatGroup} RepeatGroup */

export class RowView {
  /** @param {number} number The row's index in the pool. */
  constructor(number) {
    this.signature = "";
    /** The number of nodes in the cluster minus one. */
    this.others = 0;
    const part = (/** @type {string} */ name) => el("bdi", { class: name });
    const cell = (/** @type {string} */ name, /** @type {Element[]} */ ...parts) =>
      el("bdi", { class: name, role: "gridcell" }, ...parts);
    this.time = cell("time");
    this.node = cell("node");
    this.term = cell("term");
    this.icon = icon("dot");
    this.label = part("word");
    this.flag = part("flag");
    this.text = part("text");
    this.body = cell("what", this.icon, this.label, this.flag, this.text);
    this.element = el(
      "div",
      { class: "row", role: "row", id: `row-${number}`, hidden: true },
      this.time,
      this.term,
      this.node,
      this.body,
    );
  }

  hide() {
    this.signature = "";
    this.element.hidden = true;
  }

  /**
   * @param {Row} row
   * @param {import("../core/types.js").Fold|undefined} fold
   * @param {RepeatGroup|undefined} repeated The group that this row represents, if any.
   */
  fill(row, fold, repeated) {
    const signature = [row.n, fold?.to, row.flags, repeated?.count, this.others].join(" ");
    if (signature === this.signature) return;
    this.signature = signature;
    this.element.hidden = false;
    setText(this.time, timeOfDay(row.time));
    // Keep the end of a long name, which is where names usually differ.
    setText(this.node, sanitize(row.node.slice(-24)));
    setText(this.term, row.term > 0 ? `T${row.term}` : "");
    setAttribute(this.term, "class", `term t${termColor(row.term)}`);
    setAttribute(this.body, "class", `what f-${row.kind.family}`);
    this.#fillBody(row, fold, repeated);
    setAttribute(this.element, "class", classOf(row));
    setAttribute(this.element, "data-n", row.n);
  }

  /**
   * @param {Row} row
   * @param {import("../core/types.js").Fold|undefined} fold
   * @param {RepeatGroup|undefined} repeated
   */
  #fillBody(row, fold, repeated) {
    setIcon(this.icon, row.kind.icon);
    const flag = row.flags & LATE ? "late" : "";
    setText(this.flag, flag);
    // Remove the node's name from the start of the text, because the row already shows it.
    const description =
      (row.text.startsWith(row.node) && row.text.slice(row.node.length).split(/^:? /)[1]) ||
      row.text;
    let text = description;
    if (fold) text = foldText(fold);
    else if (repeated) text = repeated.describe(description, this.others);
    setText(this.text, sanitize(text));
    setText(this.label, sanitize(row.kind.label, 12));
  }

  /**
   * @param {number} gap The distance from the row above, in pixels.
   * @param {boolean} selected
   * @param {number} indent The offset of the node's column, in pixels.
   * @param {boolean} inChain True if the event is in the causal chain of the selected event.
   */
  position(gap, selected, indent, inChain) {
    setAttribute(this.element, "data-caused", (inChain && !selected) || null);
    this.element.style.marginTop = `${gap}px`;
    setAttribute(this.element, "aria-selected", selected);
    this.body.style.marginLeft = `${indent}px`;
  }
}

/** @param {Row} row */
function classOf({ level, flags }) {
  const gapClass = flags & (GAP | FOLD) ? " torn" : "";
  return `row l-${level}${flags & ROUTINE ? " routine" : ""}${gapClass}`;
}

/** @param {import("../core/types.js").Fold} fold */
function foldText(fold) {
  const counts = Object.entries(fold.counts)
    .sort((a, b) => b[1] - a[1])
    .slice(0, 5)
    .map(([type, count]) => `${sanitize(type, 30)} ${formatCount(count)}`);
  const detail = counts.length > 0 ? ` (${counts.join(", ")})` : "";
  return `${formatCount(fold.to - fold.from)} events collapsed${detail}. Press Enter to load.`;
}
