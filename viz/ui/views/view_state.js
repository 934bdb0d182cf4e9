// Saves the state of the advanced views in the URL and restores it, so that a shared link shows the
// same event, filter, zoom and scroll position.

import { idOf } from "../core/causes.js";
import { isAdvanced } from "../core/view_registry.js";
import { writeHash } from "../core/url.js";

/** The URL is updated once the state has not changed for this long. */
const URL_DEBOUNCE_MS = 200;

/**
 * @param {import("../core/store.js").Store} store
 * @param {import("./events.js").EventsView} events
 * @param {import("./spacetime.js").SpaceTimeView} spacetime
 * @param {import("./logs.js").LogGridView} grid
 */
export function createUrlSync(store, events, spacetime, grid) {
  let timer = 0;
  const cancelUrlUpdate = () => clearTimeout(timer);
  /**
   * Returns the URL fragment for the current state.
   * @param {boolean} includeCursor Whether to link to the event at the cursor even if none is
   *   selected.
   */
  const buildHash = (includeCursor) => {
    const n = includeCursor ? store.cursor : store.selected;
    const event = store.journal.event(n);
    const at = event ? idOf(event) : "";
    const viewState = [store.open, events.offset, ...spacetime.viewState, grid.pinnedFirst];
    return writeHash({
      filter: store.filterText,
      mode: store.mode,
      view: store.view,
      at,
      ordinal: n,
      viewState: viewState.map(Number),
    });
  };
  return {
    buildHash,
    /** Cancels a pending update of the URL. */
    cancelUrlUpdate,

    /**
     * Updates the URL after a delay, because history updates are slow and browsers rate-limit them.
     */
    scheduleUrlUpdate() {
      cancelUrlUpdate();
      const shown = location.hash;
      timer = setTimeout(() => {
        if (location.hash !== shown) return; // A navigation has not been handled yet.
        const hash = buildHash(false);
        if (hash !== location.hash && isAdvanced(location.hash)) {
          history.replaceState(null, "", hash);
        }
      }, URL_DEBOUNCE_MS);
    },

    /**
     * Restores the zoom and scroll positions. Call it after the linked event has been selected.
     * @param {number[]} viewState The numbers that buildHash() saved.
     */
    restore([open, offset = 0, span, start, byTime, first]) {
      if (store.selected < 0 || !span) return;
      store.open = Boolean(open);
      spacetime.viewState = [span, start, byTime];
      spacetime.cursor = store.cursor;
      grid.pinnedFirst = first || null;
      events.offset = offset;
    },
  };
}
