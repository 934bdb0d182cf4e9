// The store console: the views Keys, Clients, Space and Leases.
//
// The console does not use events. Its views read the cluster's HTTP API with the viewer's own
// credentials (api.js, reads.js), so the members decide what a viewer may see and change.
// With an archive, vizor answers the same requests at one moment (archive.js).

import { bdi, h, muted, useMemo } from "../core/html.js";
import { page } from "../core/page.js";
import { isConnected, mayWrite, timeline } from "../core/shell.js";
import { startupToken } from "../core/startup_token.js";
import { clockTime } from "../core/time.js";
import { ApiError, session } from "./api.js";
import { Archive, chooseMoment } from "./archive.js";
import { Clients } from "./clients.js";
import { Keys } from "./keys.js";
import { Leases } from "./leases.js";
import { button, bytesField, failure } from "./parts.js";
import { refresh, refreshes, shownReads } from "./reads.js";
import { signIn, signOut } from "./sign_in.js";
import { Space } from "./space.js";

/** @type {Record<string, [title: string, component: () => import("../core/html.js").Children]>} */
const VIEWS = {
  keys: ["Keys", Keys],
  clients: ["Clients", Clients],
  space: ["Space", Space],
  leases: ["Leases and locks", Leases],
};
const READ_ONLY = { class: "tag", title: "Start vizor with -allow-writes to make changes here." };

/**
 * Draws the current view. The stream of events does not concern it, so most frames skip it.
 * Other credentials start it afresh, because they may not see what it shows.
 */
function View() {
  const [, component = Keys] = VIEWS[page.view] ?? [];
  const key = `${session.token} ${startupToken()}`;
  const place = [page.hash, page.field("long") && (bytesField("key") ?? bytesField("prefix"))];
  const inputs = [...place, key, refreshes, session.moment, isConnected(), mayWrite()];
  return useMemo(() => h(component, { key }), inputs);
}

function identity() {
  const { allowsWrites, isDemo } = timeline.vizor;
  const lent = startupToken() && !isDemo && "vizor’s credentials";
  const name = session.token ? bdi(session.user) : lent;
  return [
    muted(name, isConnected() && !allowsWrites && h("span", READ_ONLY, "read-only")),
    session.token ? button("Sign out", signOut) : isConnected() && button("Sign in", signIn),
  ];
}

export function Console() {
  const hasStore = timeline.source === "";
  const { hasArchive } = timeline.vizor;
  const reads = [...shownReads];
  const readAt = reads.length > 0 && clockTime(Math.min(...reads.map(({ at = 0 }) => at)));
  let warning = "";
  if (readAt && !isConnected())
    warning = `vizor is not connected. This data is old, from ${readAt}.`;
  else if (reads.some(({ isStale }) => isStale)) {
    warning = "No quorum confirmed this data, so it may be stale.";
  }
  const tools = hasStore && [
    !hasArchive && identity(),
    isConnected() && button("Refresh", hasArchive ? () => chooseMoment() : refresh),
  ];
  const title = h("h1", {}, VIEWS[page.view]?.[0]);
  const age = readAt && !hasArchive && muted(`as of ${readAt}`);
  const view = hasArchive ? h(Archive, { drawView: () => h(View, {}) }) : h(View, {});
  return h(
    "div",
    { id: "console", class: "console wrap" },
    h("div", { class: "console-head" }, title, age, h("span", { class: "actions" }, tools)),
    h("p", { class: "level-warn", role: "status" }, warning),
    hasStore ? view : failure(new ApiError("no_store", "A file has events, but no keys.")),
  );
}

/** @type {Record<string, () => void>} */
export const keyActions = {};

export function help() {
  return null;
}
