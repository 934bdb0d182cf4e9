// What the events table shows, and where it is scrolled to. At the present, the table follows the
// newest event. In the past, it holds one event, the *anchor*, in place while rows come and go.
//
// The fields of the URL are `f` (the search), `hb` (heartbeats are shown), `layout`, `open` (the
// selected event is expanded) and `top` (the cursor, the anchor and its offset).

import { idOf } from "../../core/causes.js";
import { parseFilter } from "../../core/filter.js";
import { page } from "../../core/page.js";
import { isConnected, player, store } from "../../core/shell.js";
import { Rows, VirtualScroll } from "../../core/table.js";
import { clamp } from "../../core/time.js";

/** The number of earlier events per request. Parsing them blocks the main thread for about 5 ms. */
const EARLIER_EVENTS = 1000;
/** The maximum number of events to load automatically in order to fill the viewport. */
const FILL_MAX = 20_000;
/** Missing events are fetched when they are this close to the viewport. */
const NEAR_PX = 400;
const REPLACE = { replace: true };

/** Identifies what the user has asked the table to show. */
function request() {
  return [page.event?.id ?? page.at, page.field("f"), page.field("hb")].join();
}

class TableState {
  viewport = new VirtualScroll();
  rows = new Rows(parseFilter(""));
  /** Why the search is invalid, or "". The table then keeps the rows of the last valid one. */
  error = "";
  /** True while a pointer is pressed. The rows then stay under it, so that the click arrives. */
  isPressed = false;
  /** True if the newest match is to be selected as soon as there is one. */
  wantsMatch = false;
  /** What `rows` was made from. */
  #source = { text: "", hb: "", journal: {}, generation: -1 };
  /** An ordinal, and the distance from its row to the top of the viewport. */
  #anchor = { n: 0, offset: 0 };
  /** The request() that the anchor answers. */
  #answered = "";
  /** True from a command until its position is drawn. */
  #isMoved = false;

  /** Frees the rows, when the user leaves the view. */
  close() {
    this.rows = new Rows(parseFilter(""));
    this.#source.journal = {};
    this.#answered = "";
    this.isPressed = false;
  }

  /** The ordinal of the selected event, which the journal may still be loading, or -1. */
  get selected() {
    return store.selected >= 0 ? store.selected : (page.event?.n ?? -1);
  }

  /** The row whose details are expanded, or null. */
  get openRow() {
    const row = this.rows.list[this.rows.countBelow(this.selected)];
    return page.field("open") && row?.n === this.selected && "event" in row ? row : null;
  }

  /** Brings the rows up to date with the search and the journal. */
  update() {
    const { journal, generation } = store;
    const [text, hb, old] = [page.field("f"), page.field("hb"), this.#source];
    // A search keeps the matches that the journal has dropped, unless there are too many.
    const isStale = generation !== old.generation && (!this.rows.isSearch || this.rows.isFull);
    if (journal !== old.journal || isStale) this.rows = new Rows(this.rows.filter);
    if (journal !== old.journal || text !== old.text || hb !== old.hb) {
      const filter = parseFilter(text, hb !== "");
      this.error = filter.error;
      if (filter.error === "") this.rows = new Rows(filter);
    }
    this.#source = { text, hb, journal, generation };
    this.rows.update(journal, { from: store.serverFirst, to: store.history.earliest });
    this.rows.pin(journal.row(store.selected));
    this.viewport.rows = this.rows.list.length;
  }

  // ---- the position ----

  /** Sets the viewport's position. The viewport must know its sizes. */
  place() {
    const { viewport, rows } = this;
    if (viewport.heightPx === 0) return;
    if (this.#answered !== request() && store.status === "ready") {
      this.#answered = request();
      if (store.isPast) this.#showMoment();
    }
    if (store.isPast || this.isPressed) {
      viewport.moveTo(viewport.yOf(rows.countBelow(this.#anchor.n)) + this.#anchor.offset);
    } else {
      viewport.moveTo(viewport.yMax);
      this.#saveAnchor();
    }
    this.#isMoved = false;
  }

  /** Anchors the table where the URL says, or else so that the row of the moment is visible. */
  #showMoment() {
    const { viewport, rows } = this;
    const [cursor, n = NaN, offset = NaN] = page.field("top").split("_").map(Number);
    if (cursor === store.cursor && Number.isFinite(n + offset)) {
      this.#anchor = { n, offset };
      return;
    }
    viewport.moveTo(viewport.yOf(rows.countBelow(this.#anchor.n)) + this.#anchor.offset);
    const row = Math.max(rows.countBelow(store.cursorEnd) - 1, 0);
    const y = viewport.yOf(row) - viewport.y;
    const isVisible = y > -viewport.rowPx && y < viewport.heightPx;
    if (!isVisible) viewport.moveTo(Math.round(viewport.yOf(row) - viewport.heightPx * 0.4));
    viewport.reveal(row);
    this.#saveAnchor(row);
  }

  /** @param {number} row The row from which to look for an event, because a gap does not stay. */
  #saveAnchor(row = this.viewport.firstRow) {
    const { viewport, rows } = this;
    while (row + 1 < rows.list.length && !("event" in (rows.list[row] ?? {}))) row += 1;
    this.#anchor = { n: rows.list[row]?.n ?? 0, offset: viewport.y - viewport.yOf(row) };
  }

  /**
   * Follows the user's scrolling. The browser reports it with the next frame, so it can arrive
   * after a later command, which takes precedence.
   * @param {number} top
   */
  scrolledTo(top) {
    const { viewport } = this;
    if (this.#isMoved || (this.#answered !== request() && store.status === "ready")) return;
    viewport.moveTo(top);
    this.#saveAnchor();
    if (viewport.y < viewport.yMax - viewport.rowPx / 2) this.freeze();
    store.focus = this.#anchor.n;
  }

  /** Stops following the newest event, and leaves the rows where they are. */
  freeze() {
    if (store.isPast) return;
    store.freeze();
    this.#answered = request();
  }

  // ---- the selection ----

  /**
   * Makes the event in a row the page's moment. If the row is a gap, loads some of it.
   * @param {number} index
   * @param {{open?: string, replace?: boolean, isFromBelow?: boolean}} options
   */
  select(index, { open = page.field("open"), replace = false, isFromBelow = false }) {
    const row = this.rows.list[index];
    if (!row) return;
    if ("event" in row) {
      const event = { id: idOf(row.event), n: row.n };
      page.go({ at: row.time, event, fields: { open, top: "" } }, { replace });
      this.#answered = "";
    } else if (!this.rows.isSearch) {
      void (isFromBelow ? store.history.loadAround(row.to - 1) : store.history.unfold(row.from));
    }
    this.viewport.reveal(index);
    this.#saveAnchor(index);
    this.#isMoved = true;
    page.changed();
  }

  /**
   * Moves the selection by a number of rows. If no row is selected, starts from the moment, or
   * from the bottom of the viewport if the user has scrolled up.
   * @param {number} by
   */
  move(by) {
    this.update();
    const { rows, viewport, selected } = this;
    let from = rows.countBelow(selected >= 0 ? selected : store.cursorEnd);
    const bottom = viewport.firstRow + viewport.pageRows + 1;
    if (selected < 0 && store.isFrozen && this.#answered === request()) {
      from = Math.min(from, bottom);
    }
    const skipped = by > 0 && rows.list[from]?.n !== selected ? 1 : 0;
    const index = clamp(from + by - skipped, 0, rows.list.length - 1);
    this.select(index, { replace: store.isPast, isFromBelow: by < 0 });
  }

  // ---- after drawing ----

  /** Records the position in the URL, and fetches the events that are missing near it. */
  settle() {
    const { n, offset } = this.#anchor;
    if (!store.isPast) page.go({ fields: { top: "", open: "" } }, REPLACE);
    else if (this.#answered === request() && !player.isPlaying && store.status === "ready") {
      page.go({ fields: { top: [store.cursor, n, Math.round(offset)].join("_") } }, REPLACE);
    }
    const { rows } = this;
    if (this.wantsMatch && (rows.matches > 0 || rows.gaps.length === 0)) {
      this.wantsMatch = false;
      const newest = rows.list.findLastIndex((row) => "event" in row);
      this.select(newest, {});
    }
    if (this.viewport.heightPx === 0 || !isConnected()) return;
    if (rows.isSearch) void this.#searchNearbyGap();
    else this.#loadEarlier();
  }

  async #searchNearbyGap() {
    const { viewport, rows } = this;
    const gap = rows.gaps.findLast(({ from }) => {
      const y = viewport.yOf(rows.countBelow(from)) - viewport.y;
      return y > -NEAR_PX && y < viewport.heightPx + NEAR_PX;
    });
    if (!gap) return;
    const isAhead = store.isPast && store.status === "ready" && gap.from >= store.cursorEnd;
    if (await rows.search(gap, isAhead && gap.from > this.#anchor.n ? 1 : -1)) page.changed(true);
  }

  #loadEarlier() {
    const { y, yMax } = this.viewport;
    const isNearTop = store.isPast && y < NEAR_PX && yMax > NEAR_PX;
    // In an idle cluster, all loaded events may be hidden heartbeats.
    const isShort = yMax <= (store.isPast ? NEAR_PX : 0) && store.journal.count < FILL_MAX;
    if ((isNearTop || isShort) && store.history.mayLoadEarlier(Date.now())) {
      void store.history.loadEarlier(EARLIER_EVENTS);
    }
  }
}

export const table = new TableState();
