// The table of views, and which of them the page shows.

import * as storeConsole from "../../console/console.js";
import { summaryOf } from "../../core/headline.js";
import { page } from "../../core/page.js";
import { isConnected, store, timeline } from "../../core/shell.js";
import * as checks from "../checks/checks.js";
import * as events from "../events/events.js";
import * as health from "../health/health.js";
import * as metrics from "../metrics/metrics.js";
import * as overview from "../overview/overview.js";

/** @typedef {import("../../core/html.js").Children} Children */
/**
 * @typedef {object} View
 * @property {string} name
 * @property {() => Children} Component
 * @property {{keyActions: Record<string, () => unknown>, help: () => Children}} module
 * @property {"panels"|"document"|"console"} kind Panels fit the window, and show events. The other
 *   kinds scroll. The console has only the present.
 */

/** @type {View} */
const HEALTH = { name: "health", Component: health.Health, module: health, kind: "document" };
/** @type {View[]} */
const TABLE = [
  HEALTH,
  { name: "overview", Component: overview.Overview, module: overview, kind: "panels" },
  { name: "events", Component: events.Events, module: events, kind: "panels" },
  { name: "checks", Component: checks.Checks, module: checks, kind: "panels" },
  { name: "metrics", Component: metrics.Metrics, module: metrics, kind: "panels" },
  ...["keys", "clients", "space", "leases"].map((name) => ({
    name,
    Component: storeConsole.Console,
    module: storeConsole,
    kind: /** @type {const} */ ("console"),
  })),
];

export const ARCHIVE_VIEWS = ["keys", "space"];

/** Returns true if vizor shows an archive instead of a cluster. */
export function showsArchive() {
  return timeline.vizor.hasArchive && timeline.source === "";
}

/** Returns true if vizor has received log lines, but knows no member of a cluster. */
export function hasOnlyLogLines() {
  if (!timeline.received || timeline.source !== "") return false;
  if (timeline.members.length > 0 || store.replay.live.nodes.size > 0) return false;
  const { journal } = store;
  return journal.find(journal.end, -1, (row) => row.type === "log") >= 0;
}

/** Returns true if vizor has answered, and knows neither a cluster nor log lines. */
export function isEmpty() {
  return timeline.received && isConnected() && !summaryOf(timeline, 0) && !hasOnlyLogLines();
}

/** Returns the view that the URL names. Health stands in for panels that would be empty. */
export function shownView() {
  const view = TABLE.find(({ name }) => name === page.view) ?? HEALTH;
  return view.kind === "panels" && store.journal.end === 0 && isEmpty() ? HEALTH : view;
}
