// The events table, with one column per node or as a flat list. The table is virtualized: a fixed
// pool of row elements is refilled with the visible events.

import { el, setAttribute, setText } from "../core/dom.js";
import { hidesRoutine } from "../core/filter.js";
import { nodeNames } from "../core/roles.js";
import { sizeOf } from "../core/paint.js";
import { formatJson, sanitize } from "../core/sanitize.js";
import { VirtualScroll } from "../core/table.js";
import { clamp, clockTime, formatCount } from "../core/time.js";
import { EventDetails } from "./inspector.js";
import { copyText } from "./copy.js";
import { RowView } from "./row.js";
import { NODES_SHOWN } from "./cluster.js";

/** The row height. In a narrow window rows are taller, with the description on a second line. */
const ROW_PX = 22;
const TALL_PX = 40;
const TALL_BELOW_PX = 640;
/** The width of the time and term columns. */
const SIDE_PX = 160;
/**
 * The width reserved for the last node's descriptions. Others overflow into the columns to their
 * right.
 */
const LAST_PX = 443;
/** If the node columns would be narrower than this, the table becomes a flat list. */
const COLUMN_MIN_PX = 60;
const COLUMN_MAX_PX = 240;
/** The number of earlier events per request. Parsing them blocks the main thread for about 5 ms. */
const EARLIER_ROWS = 1000;
/** The maximum number of events to load automatically in order to fill the viewport. */
const FILL_MAX = 20_000;
/** Scrolling within this distance of the top loads earlier events. */
const EARLIER_PX = 400;

/** @typedef {import("../core/store.js").Store} Store */

export class EventsView extends HTMLElement {
  constructor() {
    super();
    this.viewport = new VirtualScroll();
    /** @type {RowView[]} */
    this.pool = [];
    this.details = new EventDetails(() => this.copySelected(null));
    this.head = el("div", { class: "row head", role: "row" });
    this.lanes = el("div", { class: "lanes", "aria-hidden": "true" });
    this.emptyMessage = el(
      "p",
      { class: "nothing muted", hidden: true },
      "No events match this filter. Press / to change it.",
    );
    this.spacer = el("div", { class: "spacer" });
    this.layer = el(
      "div",
      { class: "layer", role: "presentation" },
      this.lanes,
      this.emptyMessage,
      this.details.element,
    );
    this.scroller = el(
      "div",
      { class: "scroller", role: "rowgroup", tabindex: 0 },
      this.layer,
      this.spacer,
    );
    this.grid = el(
      "div",
      { class: "grid", id: "events-grid", role: "grid", tabindex: 0, "aria-label": "events" },
      this.head,
      this.scroller,
    );
    this.summary = el("span", { class: "muted", id: "events-summary" });
    this.pauseNote = el("span", { class: "pause-note", id: "pause-note" });
    this.headKey = "";
    /** The store's generation at the last draw, or -1 if the table has moved since then. */
    this.generation = 0;
    this.anchor = { n: -1, offset: 0 };
    /** Set by start(), which must be called first. */
    this.store = /** @type {Store} */ ({});
    /** @type {string[]} */
    this.columns = [];
    this.flat = false;
    /** The width of a node's column in pixels; 0 in the flat list. */
    this.columnPx = 0;
    this.resized = true;
    /** @type {() => void} */
    this.onSelected = () => {};
  }

  /** @param {Store} store */
  start(store) {
    this.store = store;
    const head = el(
      "div",
      { class: "panel-head" },
      el("h2", {}, "Events"),
      this.summary,
      this.pauseNote,
    );
    this.append(head, this.grid);
    this.scroller.addEventListener("scroll", () => this.#onScroll());
    this.scroller.addEventListener(
      "wheel",
      (wheel) => {
        if (wheel.deltaY < 0 && this.viewport.yMax > 0) store.pause(Date.now());
      },
      { passive: true },
    );
    this.layer.addEventListener("click", (click) => this.#onClick(click));
    new ResizeObserver(() => {
      this.resized = true;
      store.changed();
    }).observe(this.scroller);
  }

  #onScroll() {
    const { store } = this;
    const top = this.scroller.scrollTop;
    if (Math.abs(top - this.viewport.lastTop) < 1) return;
    if (this.scroller.clientHeight !== this.viewport.heightPx) {
      // A resize caused this event, not the user: the browser adjusted the scroll position.
      this.resized = true;
      return store.changed();
    }
    if (this.generation !== store.generation) {
      // The rows or the viewport have moved since the last draw, so the scroll position is
      // outdated. The draw replaces it.
      this.viewport.lastTop = top;
      return this.draw(store);
    }
    this.viewport.scrolledTo(top);
    if (this.viewport.y < this.viewport.yMax - this.viewport.rowPx / 2) store.pause(Date.now());
    this.#saveAnchor();
    store.focus = this.anchor.n;
    // Only this view has changed, and scroll events fire once per frame before the paint.
    this.draw(store);
  }

  /** @param {MouseEvent} click */
  #onClick(click) {
    const row = click.target instanceof Element ? click.target.closest(".row[data-n]") : null;
    if (!(row instanceof HTMLElement)) return;
    const n = Number(row.dataset["n"]);
    this.toggle(n);
    this.grid.focus({ preventScroll: true });
  }

  // ---- selection ----

  /**
   * Selects event `n` and expands or collapses its details. If the row is a fold, loads its events.
   * @param {number} n
   */
  toggle(n) {
    if (this.store.journal.folds.has(n)) void this.store.history.unfold(n);
    else {
      this.store.select(n, !(this.store.selected === n && this.store.open), Date.now());
      this.#measure(this.store);
      this.viewport.reveal(this.store.rows.countBelow(n));
      this.#holdPosition();
      this.onSelected();
    }
  }

  /**
   * Scrolls event `n` into view, after another view has moved the cursor.
   * @param {number} n
   */
  show(n) {
    if (this.viewport.heightPx === 0) return;
    this.#measure(this.store);
    const row = this.store.rows.countBelow(n);
    const y = this.viewport.yOf(row) - this.viewport.y;
    if (y < 0 || y > this.viewport.heightPx - this.viewport.rowPx) {
      // Round to whole pixels, because text at fractional offsets is blurred.
      this.viewport.moveTo(Math.round(this.viewport.yOf(row) - this.viewport.heightPx * 0.4));
    }
    this.viewport.reveal(row);
    // Playback moves the cursor in every frame, so holding the position would block scrolling.
    if (this.store.playing) this.#saveAnchor();
    else this.#holdPosition();
  }

  /** The distance in pixels from the top of the viewport to the event at the cursor. */
  get offset() {
    return this.viewport.yOf(this.store.rows.countBelow(this.store.cursor)) - this.viewport.y;
  }

  set offset(px) {
    this.#measure(this.store);
    this.viewport.moveTo(this.viewport.y + this.offset - px);
    this.#holdPosition();
    this.store.changed();
  }

  openSelected() {
    if (this.store.selected >= 0) this.toggle(this.store.selected);
  }

  /**
   * Moves the selection by `by` rows. Without a selection, starts from the bottom of the viewport.
   * @param {number} by
   */
  move(by) {
    const store = this.store;
    if (store.shownRows === 0) return;
    const last = store.shownRows - 1;
    const from =
      store.selected >= 0
        ? store.rows.countBelow(store.selected)
        : Math.min(
            this.viewport.firstRow + Math.floor(this.viewport.heightPx / this.viewport.rowPx),
            last + 1,
          );
    this.#selectRow(clamp(from + by, 0, last));
  }

  /** Returns the number of rows that PageUp and PageDown move by. */
  page() {
    return Math.max(Math.floor(this.viewport.heightPx / this.viewport.rowPx) - 1, 1);
  }

  /** Selects the first row. If it is already selected, also loads earlier events. */
  first() {
    const store = this.store;
    const atTop = store.selected >= 0 && store.rows.countBelow(store.selected) === 0;
    if (atTop && store.history.hasEarlier) void store.history.loadEarlier();
    this.#selectRow(0);
  }

  last() {
    this.#selectRow(this.store.shownRows - 1);
  }

  /** @param {number} row */
  #selectRow(row) {
    const store = this.store;
    const n = store.rows.at(row);
    if (n < 0) return;
    store.select(n, store.open && !store.journal.folds.has(n), Date.now());
    this.#measure(store);
    this.viewport.reveal(row);
    this.#holdPosition();
    this.onSelected();
  }

  /** @param {HTMLElement|null} button */
  copySelected(button) {
    const event = this.store.journal.event(this.store.selected);
    if (event) void copyText(formatJson(event), button);
  }

  // ---- drawing ----

  /** @param {Store} store */
  draw(store) {
    this.#drawHead(store);
    if (this.resized) this.#resize();
    this.#measure(store);
    this.#restoreAnchor(store);
    if (store.paused) this.viewport.moveTo(this.viewport.y);
    else this.viewport.moveTo(this.viewport.yMax);
    this.#drawRows(store);
    this.#drawSummary(store);
    this.#moveScroller();
    const nearTop = store.paused && this.viewport.y < EARLIER_PX && this.viewport.yMax > EARLIER_PX;
    // In an idle cluster, the filter may hide all loaded events because they are heartbeats.
    const empty =
      this.viewport.yMax === 0 && store.journal.count < FILL_MAX && this.viewport.heightPx > 0;
    if ((nearTop || empty) && store.history.mayLoadEarlier(Date.now())) {
      void store.history.loadEarlier(EARLIER_ROWS);
    }
  }

  #resize() {
    this.resized = false;
    this.viewport.heightPx = this.scroller.clientHeight;
    // The negative margin lets the layer cover the viewport without adding to the scroll height.
    this.layer.style.height = `${this.viewport.heightPx}px`;
    this.layer.style.marginBottom = `-${this.viewport.heightPx}px`;
    const needed = Math.ceil(this.viewport.heightPx / this.viewport.rowPx) + 2;
    while (this.pool.length < needed) {
      const row = new RowView(this.pool.length);
      this.pool.push(row);
      this.layer.append(row.element);
    }
  }

  /** @param {Store} store */
  #drawHead(store) {
    const names = [...new Set([...nodeNames(store.shownState), ...store.journal.nodes])];
    this.columns = names.filter((name) => name !== "").slice(0, NODES_SHOWN);
    const available = sizeOf(this.scroller).width - SIDE_PX - LAST_PX;
    const width = Math.min(Math.floor(available / Math.max(this.columns.length, 1)), COLUMN_MAX_PX);
    this.flat = store.mode === "flat" || width < COLUMN_MIN_PX;
    const tall = innerWidth < TALL_BELOW_PX;
    const key = JSON.stringify([this.flat, width, tall, this.columns]);
    if (key === this.headKey) return;
    this.headKey = key;
    this.viewport.rowPx = tall ? TALL_PX : ROW_PX;
    this.grid.classList.toggle("tall", tall);
    this.resized = true;
    const cell = (/** @type {string} */ text) => el("span", { role: "columnheader" }, text);
    const titles = this.flat ? ["node", "what happened"] : this.columns;
    this.head.replaceChildren(
      cell("time"),
      cell("term"),
      ...titles.map((title) => cell(sanitize(title, 24))),
    );
    this.lanes.replaceChildren(...(this.flat ? [] : this.columns.map(() => el("span"))));
    this.grid.classList.toggle("flat", this.flat);
    this.columnPx = this.flat ? 0 : width;
    this.grid.style.setProperty("--column", `${this.columnPx}px`);
    this.generation = -1;
  }

  /**
   * Updates the viewport's row count and the position and height of the expanded details.
   * @param {Store} store
   */
  #measure(store) {
    this.viewport.rows = store.shownRows;
    const event = store.journal.event(store.selected);
    const row = store.rows.countBelow(store.selected);
    if (store.open && event && store.rows.at(row) === store.selected) {
      this.details.show(event);
      this.viewport.openRow = row;
      this.viewport.openHeight = clamp(
        this.viewport.heightPx - this.viewport.rowPx,
        0,
        this.details.height,
      );
      this.details.element.style.maxHeight = `${this.viewport.openHeight}px`;
    } else {
      this.details.hide();
      this.viewport.openRow = -1;
      this.viewport.openHeight = 0;
    }
  }

  /**
   * Records the event at the top, so that it stays in place when rows above it are added or
   * removed.
   */
  #saveAnchor() {
    const row = this.viewport.firstRow;
    this.anchor = {
      n: this.store.rows.at(row),
      offset: this.viewport.y - this.viewport.yOf(row),
    };
  }

  /**
   * Keeps the position that a command has chosen until it is drawn. The browser delivers a scroll
   * event with the next frame, so the event of an earlier scroll can arrive after the command.
   */
  #holdPosition() {
    this.#saveAnchor();
    this.generation = -1;
  }

  /** @param {Store} store */
  #restoreAnchor(store) {
    if (this.generation !== store.generation && store.paused && this.anchor.n >= 0) {
      this.viewport.moveTo(
        this.viewport.yOf(store.rows.countBelow(this.anchor.n)) + this.anchor.offset,
      );
    }
    this.generation = store.generation;
    if (!store.paused) this.anchor.n = -1;
  }

  #moveScroller() {
    const height = `${this.viewport.total}px`;
    if (this.spacer.style.height !== height) this.spacer.style.height = height;
    const top = Math.round(this.viewport.y);
    if (Math.abs(top - this.viewport.lastTop) < 1) return;
    this.scroller.scrollTop = top;
    this.viewport.lastTop = this.scroller.scrollTop;
  }

  /** @param {Store} store */
  #drawRows(store) {
    const first = this.viewport.firstRow;
    const chain = new Set(store.chain);
    const hides = hidesRoutine(store.filterText);
    const others = nodeNames(store.shownState).length - 1;
    let active = "";
    let bottom = 0;
    this.pool.forEach((view, i) => {
      const row = first + i;
      const n = row < this.viewport.rows ? store.rows.at(row) : -1;
      const shown = n >= 0 ? store.journal.row(n) : null;
      if (!shown) return view.hide();
      const fold = store.journal.folds.get(n);
      view.others = others;
      view.fill(shown, fold, hides ? store.journal.repeated.get(n) : undefined);
      const indent = Math.max(this.columns.indexOf(shown.node), 0) * this.columnPx;
      const y = this.viewport.yOf(row) - this.viewport.y;
      view.position(y - bottom, n === store.selected, indent, chain.has(n));
      bottom = y + this.viewport.rowPx;
      if (n === store.selected) active = view.element.id;
    });
    if (this.viewport.openRow >= 0) {
      this.details.moveTo(
        this.viewport.yOf(this.viewport.openRow) + this.viewport.rowPx - this.viewport.y,
      );
    }
    setAttribute(this.grid, "aria-activedescendant", active || null);
    setAttribute(this.grid, "aria-rowcount", this.viewport.rows);
  }

  /** @param {Store} store */
  #drawSummary(store) {
    const { journal } = store;
    const parts = [
      `${formatCount(store.shownRows)} of ${formatCount(journal.count + journal.folds.size)}`,
    ];
    if (hidesRoutine(store.filterText) && journal.routine > 0) {
      parts.push(`${formatCount(journal.routine)} heartbeats hidden`);
    }
    if (store.history.loading) parts.push("loading earlier …");
    else if (store.history.hasEarlier) {
      parts.push(`${formatCount(store.history.earliest - store.serverFirst)} earlier`);
    }
    setText(this.summary, parts.join(" · "));
    setText(this.pauseNote, pauseText(store));
    this.emptyMessage.hidden = store.shownRows > 0 || journal.count === 0;
  }
}

/** @param {Store} store */
function pauseText(store) {
  const { paused, state } = store;
  if (!paused) return "";
  const since = `frozen at ${clockTime(paused.at)}`;
  if (!state || state.verdict.text === paused.state?.verdict.text) return since;
  return `${since}; now: ${sanitize(state.verdict.text, 300)}`;
}
