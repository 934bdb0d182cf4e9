// Where the views stand around the moment: what a link carries besides it, so that whoever opens it
// sees the same.

import { idOf } from "../core/causes.js";
import { isAdvanced } from "../core/view_registry.js";
import { writeHash } from "../core/url.js";

/** The address follows when nothing more was chosen for this long. */
const URL_DEBOUNCE_MS = 200;

/**
 * @param {import("../core/store.js").Store} store
 * @param {import("./events.js").EventsView} events
 * @param {import("./spacetime.js").SpaceTimeView} spacetime
 * @param {import("./logs.js").LogGridView} grid
 * @param {import("./keyvalues.js").KeyValueView} keyvalues
 */
export function createUrlSync(store, events, spacetime, grid, keyvalues) {
  let timer = 0;
  const cancelUrlUpdate = () => clearTimeout(timer);
  /** @param {boolean} includeCursor with the moment, also while the page follows */
  const buildHash = (includeCursor) => {
    const n = includeCursor ? store.cursor : store.selected;
    const event = n >= 0 ? store.payloads.peek(n) : undefined;
    const at = event ? idOf(event) : "";
    const viewState = [store.open, store.onlyCauses, events.offset, ...spacetime.viewState,
      grid.pinnedFirst];
    return writeHash({ filter: store.filterText, mode: store.mode, view: store.view, at, ordinal: n,
      viewState: viewState.map(Number), key: keyvalues.selectedKey });
  };
  return {
    buildHash,
    /** The address stays as it is. */
    cancelUrlUpdate,

    /** Not at once: an address takes the browser milliseconds, and it takes only so many. */
    scheduleUrlUpdate() {
      cancelUrlUpdate();
      timer = setTimeout(() => {
        const hash = buildHash(false);
        if (hash !== location.hash && isAdvanced(location.hash)) {
          history.replaceState(null, "", hash);
        }
      }, URL_DEBOUNCE_MS);
    },

    /**
     * The moment is chosen: the views go where they stood.
     * @param {number[]} look as a link has it
     */
    restore([open, causes, offset = 0, span, start, steps, first]) {
      if (store.selected < 0 || !span) return;
      store.open = Boolean(open);
      store.onlyCauses = Boolean(causes);
      spacetime.viewState = [span, start, steps];
      spacetime.cursor = store.cursor;
      grid.pinnedFirst = first || null;
      events.offset = offset;
    },
  };
}
