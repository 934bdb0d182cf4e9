// The logs of a lesson's servers, with what the leader knows about each of them.

import { h, muted, panelHead, useRef } from "../core/html.js";
import { FONT, stageZoom, useSize } from "../core/paint.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { clamp } from "../core/time.js";
import { legendItem, LogTable } from "../views/stage/log_table.js";
import { classes, pagerButton } from "../views/stage/parts.js";
import { useStateOf } from "./state.js";

const NAME_PX = 48;
/** The width that a cell needs for its term, and beside its label. */
const CELL_PX = { term: 26, margin: 8 };
const LABEL_MAX = 14;
const COLUMNS_MIN = 4;

/** @typedef {import("./types.js").Server} Server */
/** @typedef {import("./types.js").Damage} Damage */
/** @typedef {(entry: import("./types.js").Entry|null) => string} Labeler null is in a snapshot. */
/** @typedef {{name: string, labelOf: Labeler, termPx: number}} CellStyle */

/** @type {Labeler} */
const fullLabel = (entry) => sanitize(entry ? (entry.change ?? entry.content) : "snap", LABEL_MAX);

/** The term is beside the label. @type {CellStyle} */
const WIDE = { name: "wide", labelOf: fullLabel, termPx: 23 };
/** The term is above the label. @type {CellStyle} */
const STACKED = { name: "stacked", labelOf: fullLabel, termPx: 0 };
/** Only a change of membership has a label. @type {CellStyle} */
const NARROW = {
  name: "narrow",
  labelOf: (entry) => sanitize(entry?.change, LABEL_MAX),
  termPx: 0,
};

/** @param {import("./stage.js").Shown} props */
export function Logs({ replay, moment }) {
  const { servers, damage } = moment.state;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  const room = useSize(ref).width / stageZoom() - NAME_PX;
  /** How many indexes the student has paged back from the end. */
  const paged = useStateOf(replay, 0);
  // The columns also fit the end of the step, so that they do not move in each round.
  const { style, first, offset, widths } = layOut(
    [...servers, ...replay.servers],
    room,
    paged.value,
  );
  const [leader] = servers.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
  const rows = servers.map((server) => {
    const { name, role, is_removed: isRemoved } = server;
    const { match = 0, next = 0 } = leader?.progress?.[name] ?? {};
    const cells = widths.map((_, column) => {
      const index = first + column;
      const cell = markLoss(describeCell(server, index, style.labelOf), name, index, damage);
      return {
        ...cell,
        marks: classes({ match: index === match, next: index === next }, cell.marks),
      };
    });
    const marks = { leads: role === "leader", halted: role === "down", "is-removed": isRemoved };
    return { name, marks: classes(marks), cells };
  });
  const legend = [legendItem("solid", "known to be committed"), legendItem("dashed", "not yet")];
  const pager = h(
    "span",
    { class: "tail", hidden: first === 1 && offset === 0 },
    pagerButton("‹", "earlier indexes", first > 1, () => paged.set(offset + COLUMNS_MIN)),
    pagerButton("›", "later indexes", offset > 0, () => paged.set(offset - COLUMNS_MIN)),
  );
  return h(
    "div",
    { ref, class: "logs" },
    panelHead("Logs", h("span", { class: "key" }, legend), pager),
    h(LogTable, { rows, first, widths, cellStyle: style.name }),
    damage?.entries.length ? describeLoss(damage) : null,
    h(
      "p",
      { class: classes({ empty: !leader }, "key progress") },
      muted(`${leader?.name}:`),
      legendItem("match", "confirmed (matchIndex)"),
      legendItem("next", "to send (nextIndex)"),
    ),
  );
}

/** @param {Damage} damage */
function describeLoss({ servers, entries }) {
  const names = entries.map(
    ({ index, content }) => `${sanitize(content, LABEL_MAX)} at index ${index}`,
  );
  const text = `${servers.join()} was elected without the committed ${names.join(" and ")}.`;
  return h("p", { id: "loss", class: "level-bad" }, sanitize(text, 120));
}

/**
 * Marks the copies of a lost entry, and its place in the log of the leader that lacks it.
 * @param {import("../views/stage/log_table.js").Cell} cell
 * @param {string} name
 * @param {number} index
 * @param {Damage|undefined} damage
 */
function markLoss(cell, name, index, damage) {
  const lost = damage?.entries.find((entry) => entry.index === index);
  if (!lost) return cell;
  const isCopy = cell.term === lost.term;
  const marks = { "lost-entry": isCopy, "lacks-entry": !isCopy && damage?.servers.includes(name) };
  return { ...cell, marks: classes(marks, cell.marks) };
}

/**
 * Returns the style of the cells, the first index, the possible offset, and the CSS widths.
 * @param {Server[]} servers
 * @param {number} room
 * @param {number} wantedOffset
 */
function layOut(servers, room, wantedOffset) {
  // The column after the last entry has the mark of nextIndex.
  const end = Math.max(
    ...servers.map(({ base, entries }) => base + entries.length + 1),
    COLUMNS_MIN,
  );
  const style =
    [WIDE, STACKED].find((each) => fitColumns(servers, end, room, each).length === end) ?? NARROW;
  const atStart = fitColumns(servers, Math.min(end, Math.floor(room / CELL_PX.term)), room, style);
  const offset = clamp(wantedOffset, 0, end - Math.max(atStart.length, 1));
  const pixels = fitColumns(servers, end - offset, room, style);
  const spare = (room - pixels.reduce((a, b) => a + b, 0)) / pixels.length;
  const widths = pixels.map((width) => `${(100 * (width + spare)) / (room + NAME_PX)}%`);
  return { style, first: end - offset - widths.length + 1, offset, widths };
}

const ruler = document.createElement("canvas").getContext("2d");

/**
 * Returns the width of a cell's label at zoom 1.
 * @param {string} label
 */
function widthOf(label) {
  if (!ruler) return 0;
  if (ruler.font !== FONT) ruler.font = FONT;
  return ruler.measureText(label).width;
}

/**
 * Returns the widths of as many columns up to the index `last` as fit into `room`.
 * @param {Server[]} servers
 * @param {number} last
 * @param {number} room
 * @param {CellStyle} style
 */
function fitColumns(servers, last, room, { labelOf, termPx }) {
  const widths = [];
  let left = room;
  for (let index = last; index >= 1; index -= 1) {
    const labels = servers.map((server) => describeCell(server, index, labelOf).content ?? "");
    const labelPx = Math.max(...labels.map(widthOf));
    const width = Math.max(labelPx > 0 ? termPx + labelPx + CELL_PX.margin : 0, CELL_PX.term);
    left -= width;
    if (left < 0) break;
    widths.unshift(width);
  }
  return widths;
}

/**
 * @param {Server} server
 * @param {number} index
 * @param {Labeler} labelOf
 * @returns {import("../views/stage/log_table.js").Cell}
 */
function describeCell({ base, entries, commit = 0 }, index, labelOf) {
  if (index <= base) {
    const title = `entry ${index} was replaced by a snapshot`;
    return { marks: "compacted", content: labelOf(null), title };
  }
  const entry = entries[index - base - 1];
  if (!entry) return {};
  const state = index <= commit ? "committed" : "appended";
  return {
    marks: `t${termColor(entry.term)} ${state}`,
    term: entry.term,
    content: labelOf(entry),
    title: `entry ${index} of term ${entry.term}: ${sanitize(entry.details, 120)}`,
  };
}
