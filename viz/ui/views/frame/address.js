// Makes the page follow the browser's address, and completes addresses that leave something open.

import { closeDialog, isDialogOpen } from "../../core/dialogs.js";
import { translateLink } from "../../core/old_links.js";
import { page } from "../../core/page.js";
import { store, timeline } from "../../core/shell.js";
import { adoptStartupToken } from "../../core/startup_token.js";
import { ARCHIVE_VIEWS, hasOnlyLogLines, showsArchive } from "./views.js";

/** What an address without a fragment shows, unless vizor turns out to have a better view. */
const HOME = "#view=health";
const REPLACE = { replace: true };
const DIALOG_POLL_MS = 200;

/** @param {string} initial The fragment to open if the address has none. */
export function followAddress(initial) {
  const follow = () => {
    adoptStartupToken();
    closeDialog();
    page.open(translateLink(location.hash || initial || HOME));
  };
  // Browsers send this event for links within the page too.
  addEventListener("popstate", follow);
  // A link or a reload must not leave an entry that is a moment behind.
  addEventListener("click", () => page.flush(), { capture: true });
  addEventListener("beforeunload", () => page.flush());
  follow();
}

/** Fills in what the address could not say before vizor had answered. */
export function completeAddress() {
  if (showsArchive() && !ARCHIVE_VIEWS.includes(page.view)) page.go({ view: "keys" }, REPLACE);
  if (location.hash === "" && page.hash === HOME) {
    if (timeline.vizor.isDemo) page.go({ view: "overview" }, REPLACE);
    else if (hasOnlyLogLines()) page.go({ view: "events" }, REPLACE);
    page.flush();
  }
  const incident = timeline.incidents.find(({ id }) => id === page.field("incident"));
  if (incident && page.field("row") !== "") {
    const at = incident.steps[Number(page.field("row"))]?.at ?? 0;
    page.go({ at, fields: { row: "" } }, REPLACE);
  }
  if (page.at === 0 && store.selected >= 0) store.select(store.selected, REPLACE);
}

/** Loads the page again, at the present of the same view, once no dialog holds any input. */
export function startAfresh() {
  if (isDialogOpen()) {
    setTimeout(startAfresh, DIALOG_POLL_MS);
    return;
  }
  page.open(page.href({ at: 0, fields: { incident: "" } }));
  history.replaceState(null, "", page.hash);
  location.reload();
}
