// One row of the table: made once, filled again and again while the table scrolls.

import { el, icon, setAttribute, setIcon, setText } from "../core/dom.js";
import { FOLD, GAP, INFERRED, LATE, ROUTINE, summaryOf } from "../core/schema.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount, timeOfDay } from "../core/time.js";

/** @typedef {import("../core/journal.js").Row} Row */
/** @typedef {import("../core/repeats.js").RepeatGroup} RepeatGroup */
/** @typedef {import("../core/types.js").ClusterEvent} ClusterEvent */

export class RowView {
  /** @param {number} number in the pool */
  constructor(number) {
    this.signature = "";
    /** How many nodes there are besides one. */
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
    this.details = part("details");
    this.location = part("place");
    this.body = cell("what",
      this.icon, this.label, this.flag, this.text, this.details, this.location);
    this.element = el("div", { class: "row", role: "row", id: `row-${number}`, hidden: true },
      this.time, this.term, this.node, this.body);
  }

  hide() {
    this.signature = "";
    this.element.hidden = true;
  }

  /**
   * @param {Row} row
   * @param {ClusterEvent|undefined} event whole, if it is at hand
   * @param {import("../core/types.js").Fold|undefined} fold
   * @param {RepeatGroup|undefined} repeated it stands for others of its kind, too
   * @param {number} maxChars so many letters of the sentence have room, and nothing else is shown;
   *   NaN: all is shown, and the browser cuts it off
   */
  fill(row, event, fold, repeated, maxChars) {
    const signature = [row.n, !event, fold?.to, row.flags, maxChars, repeated?.count,
      this.others].join(" ");
    if (signature === this.signature) return;
    this.signature = signature;
    this.element.hidden = false;
    setText(this.time, timeOfDay(row.time));
    // Long names differ at their ends.
    setText(this.node, sanitize(row.node.slice(maxChars ? -8 : -24)));
    setText(this.term, row.term > 0 ? `T${row.term}` : "");
    setAttribute(this.term, "class", `term t${termColor(row.term)}`);
    setAttribute(this.body, "class", `what f-${row.kind.family}`);
    this.#fillBody(row, event, fold, repeated, maxChars);
    setAttribute(this.element, "class", classOf(row));
    setAttribute(this.element, "data-n", row.n);
  }

  /**
   * @param {Row} row
   * @param {ClusterEvent|undefined} event
   * @param {import("../core/types.js").Fold|undefined} fold
   * @param {RepeatGroup|undefined} repeated
   * @param {number} maxChars
   */
  #fillBody(row, event, fold, repeated, maxChars) {
    setIcon(this.icon, row.kind.icon);
    const flag = flagOf(row);
    setText(this.flag, flag);
    // Column or place tell the node.
    const description = (row.text.startsWith(row.node) &&
      row.text.slice(row.node.length).split(/^:? /)[1]) || row.text;
    const text = fold ? foldText(fold)
      : repeated ? repeated.describe(description, this.others) : description;
    // A flag's letters are smaller, but it has edges.
    setText(this.text, sanitize(text, maxChars - flag.length * 1.4));
    if (maxChars) return;
    setText(this.label, sanitize(row.kind.label, 12));
    setText(this.details, event ? sanitize(summaryOf(event.d), 200) : "");
    setText(this.location, sanitize(row.location, 40));
  }

  /**
   * @param {number} gap between it and the row above, px
   * @param {boolean} selected
   * @param {number} indent where the node's column begins, px
   * @param {boolean} inChain whether it is among the causes of the event at the cursor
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

/** @param {Row} row */
function flagOf(row) {
  if (row.flags & LATE) return "late";
  return row.flags & INFERRED ? "inferred" : "";
}

/** @param {import("../core/types.js").Fold} fold */
function foldText(fold) {
  const counts = Object.entries(fold.counts)
    .sort((a, b) => b[1] - a[1]).slice(0, 5)
    .map(([type, count]) => `${sanitize(type, 30)} ${formatCount(count)}`);
  const detail = counts.length > 0 ? ` (${counts.join(", ")})` : "";
  return `${formatCount(fold.to - fold.from)} events collapsed${detail}. Press Enter to load.`;
}
