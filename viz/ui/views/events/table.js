// The events table, with one column per node or as a flat list. Only the visible rows have
// elements. They lie in a layer that sticks to the viewport, while a spacer makes it scroll.

import { adviceFor } from "../../core/filter.js";
import { h, useLayoutEffect, useMemo, useRef } from "../../core/html.js";
import { page } from "../../core/page.js";
import { useSize } from "../../core/paint.js";
import { nodeNames } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { store } from "../../core/shell.js";
import { detailsOf } from "./inspector.js";
import { eventRow, gapRow } from "./row.js";
import { table } from "./table_state.js";

/** The row height. In a narrow window rows are taller, with the description on a second line. */
const ROW_PX = 22;
const TALL_PX = 40;
const TALL_BELOW_PX = 640;
/** The width of the time and term columns. */
const SIDE_PX = 160;
/** The width for the last node's descriptions. Others overflow into the columns to their right. */
const LAST_PX = 443;
/** If the node columns would be narrower than this, the table becomes a flat list. */
const COLUMN_MIN_PX = 60;
const COLUMN_MAX_PX = 240;
const COLUMNS_MAX = 16;

/**
 * Returns the nodes that have a column, and its width. The flat list has none.
 * @param {string[]} members
 * @param {number} width
 */
function columnsOf(members, width) {
  const names = [...new Set([...members, ...store.journal.nodes])].filter((name) => name !== "");
  const count = Math.min(names.length, COLUMNS_MAX);
  const px = Math.min(Math.floor((width - SIDE_PX - LAST_PX) / Math.max(count, 1)), COLUMN_MAX_PX);
  const isFlat = page.field("layout") === "flat" || px < COLUMN_MIN_PX;
  return { isFlat, px: isFlat ? 0 : px, names: isFlat ? [] : names.slice(0, count) };
}

/**
 * @param {ReturnType<typeof columnsOf>} columns
 * @param {number} others The number of nodes in the cluster minus one.
 */
function visibleRows(columns, others) {
  const { viewport, rows, selected } = table;
  const first = viewport.firstRow;
  const atMoment = store.isPast && store.status === "ready" ? rows.countBelow(store.cursorEnd) : 0;
  const { chain } = store;
  let bottom = viewport.y;
  return rows.list.slice(first, first + viewport.pageRows + 4).map((row, i) => {
    const index = first + i;
    const open = row.n === selected && page.field("open") ? "" : "1";
    const props = {
      key: row.n,
      id: `row-${row.n}`,
      role: "row",
      "data-n": row.n,
      "data-caused": (row.n !== selected && chain.includes(row.n)) || undefined,
      "data-moment": (index === atMoment - 1 && row.n !== selected) || undefined,
      "aria-selected": row.n === selected,
      style: { marginTop: `${viewport.yOf(index) - bottom}px` },
      onClick: () => table.select(table.rows.countBelow(row.n), { open }),
    };
    bottom = viewport.yOf(index) + viewport.rowPx;
    if (!("event" in row)) return gapRow(row, props);
    return eventRow(row, props, Math.max(columns.names.indexOf(row.node), 0) * columns.px, others);
  });
}

function emptyMessage() {
  const { filter, list } = table.rows;
  if (list.length > 0 || store.journal.count === 0) return null;
  const hidden = filter.showsRoutine ? "" : "Heartbeats are hidden.";
  const text = `No events match this search. ${sanitize(adviceFor(filter)) || hidden}`;
  return h("p", { class: "nothing muted" }, text);
}

/**
 * Keeps the scroll bar and the table's position in step. Returns the handler of scroll events.
 * @param {{current: HTMLElement|null}} ref
 */
function useScrolling(ref) {
  const { viewport } = table;
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    if (ref.current && Math.abs(viewport.y - lastTop.current) >= 1) {
      ref.current.scrollTop = viewport.y;
      lastTop.current = ref.current.scrollTop;
    }
    table.settle();
  });
  // Freeze before the wheel moves the table, because a new event could move it back first. Preact's
  // listeners are not passive, and would make scrolling wait for the main thread.
  useLayoutEffect(() => {
    const onWheel = (/** @type {WheelEvent} */ { deltaY }) => {
      if (deltaY < 0 && viewport.yMax > 0) table.freeze();
    };
    ref.current?.addEventListener("wheel", onWheel, { passive: true });
  }, []);
  return () => {
    const { scrollTop = 0, clientHeight } = ref.current ?? {};
    if (Math.abs(scrollTop - lastTop.current) < 1) return;
    lastTop.current = scrollTop;
    // After a resize, the browser has scrolled and not the user.
    if (clientHeight === viewport.heightPx) table.scrolledTo(scrollTop);
    page.changed();
  };
}

// The click follows the release within the same task, and so before the next frame.
const release = () => (table.isPressed = false);
const PRESS_HANDLERS = {
  onPointerDown: (/** @type {PointerEvent} */ { button }) => (table.isPressed = button === 0),
  onPointerUp: release,
  onPointerCancel: release,
  onPointerLeave: release,
};

export function Table() {
  const { viewport, rows, openRow } = table;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  const { width, height } = useSize(ref);
  const onScroll = useScrolling(ref);
  const details = useMemo(() => openRow && detailsOf(openRow.event), [openRow?.event]);
  const isTall = innerWidth < TALL_BELOW_PX;
  viewport.heightPx = height;
  viewport.rowPx = isTall ? TALL_PX : ROW_PX;
  viewport.openRow = openRow ? rows.countBelow(openRow.n) : -1;
  viewport.openHeight = Math.min(details?.height ?? 0, Math.max(height - viewport.rowPx, 0));
  table.place();

  const members = nodeNames(store.shownState);
  const columns = columnsOf(members, width);
  const titles = ["time", "term", ...(columns.isFlat ? ["node", "what happened"] : columns.names)];
  const shown = visibleRows(columns, members.length - 1);
  const openStyle = {
    height: `${viewport.openHeight}px`,
    transform: `translateY(${viewport.yOf(viewport.openRow) + viewport.rowPx - viewport.y}px)`,
  };
  // The negative margin lets the layer cover the viewport without adding to the scroll height.
  const style = { height: `${height}px`, marginBottom: `${-height}px` };
  const lanes = columns.names.map(() => h("span", {}));
  const layer = h(
    "div",
    { class: "layer", role: "presentation", style, ...PRESS_HANDLERS },
    h("div", { class: "lanes", "aria-hidden": true }, lanes),
    emptyMessage(),
    details &&
      h(
        "div",
        { key: `open ${openRow?.n}`, class: "open", role: "row", style: openStyle },
        details.cell,
      ),
    shown,
  );
  const grid = {
    id: "events-grid",
    class: `grid${columns.isFlat ? " flat" : ""}${isTall ? " tall" : ""}`,
    role: /** @type {const} */ ("grid"),
    tabIndex: 0,
    style: { "--column": `${columns.px}px` },
    "aria-label": "events",
    "aria-rowcount": viewport.rows,
    "aria-activedescendant": shown.some(({ key }) => key === table.selected)
      ? `row-${table.selected}`
      : undefined,
  };
  const heads = titles.map((title) => h("span", { role: "columnheader" }, sanitize(title, 24)));
  return h(
    "div",
    grid,
    h("div", { class: "row head", role: "row" }, heads),
    h(
      "div",
      { ref, class: "scroller", role: "rowgroup", tabIndex: 0, onScroll },
      layer,
      h("div", { class: "spacer", style: { height: `${viewport.total}px` } }),
    ),
  );
}
