// The Events view: a table of events with one search box, and the selected event beside it.

import { h, panelHead, useLayoutEffect } from "../../core/html.js";
import { page } from "../../core/page.js";
import { sanitize } from "../../core/sanitize.js";
import { isConnected, shownAt, store } from "../../core/shell.js";
import { clockTime, formatCount } from "../../core/time.js";
import { Inspector } from "./inspector.js";
import { Table } from "./table.js";
import { table } from "./table_state.js";
import { Toolbar } from "./toolbar.js";

const SYNTAX = `x=2  x=2*  x=|a write, one whose value starts with 2, or any write of x
word  "two words"|in the description or a field, ignoring case
key:k1  client:alice  lease:2b7c|by exact key, by client, or by the ID of a lease
14:56  14:56:25.7|by time of day, including heartbeats
T3  term>=3  idx:15  n<1000|by term, log index or event number
node:NAME,NAME|events from these nodes
type:vote,role|by type; msg means msg.send, msg.recv, …
mod:raft  msg:AppendEntries|by module or message kind; Append* matches a prefix
lvl>=warn|trace, debug, info, warn, error
hb  late  gap|heartbeats and stats; late or lost events
-word  -type:msg|a minus excludes matches
Enter  Shift+Enter|select the previous or the next match`;

/** Says how many events match, and how many have been searched. */
function searchSummary() {
  const { matches, gaps } = table.rows;
  const total = Math.max(store.journal.end - store.serverFirst, 0);
  const searched = gaps.reduce((rest, { from, to }) => rest - (to - from), total);
  const part = gaps.length > 0 ? `${formatCount(Math.max(searched, 0))} of` : "all";
  return `${formatCount(matches)} found in ${part} ${formatCount(total)} events`;
}

function listSummary() {
  const { journal, history } = store;
  const { list, filter } = table.rows;
  const parts = [`${formatCount(list.length)} of ${formatCount(journal.rows.length)}`];
  if (!filter.showsRoutine && journal.routine > 0) {
    parts.push(`${formatCount(journal.routine)} heartbeats hidden`);
  }
  const earlier = `${formatCount(history.earliest - store.serverFirst)} earlier`;
  if (history.loading) parts.push("loading earlier …");
  else if (history.hasEarlier) parts.push(earlier);
  return parts.join(" · ");
}

/** Says that the table does not follow new events, and what has become of the cluster. */
function pauseText() {
  if (!store.isPast || !isConnected()) return null;
  const [then, now] = [shownAt(), Infinity].map((at) => store.timeline.momentAt(at));
  const since = `frozen at ${clockTime(shownAt() / 1000)}`;
  const verdict = store.state?.verdict.text;
  return then === now || !verdict ? since : `${since}; now: ${sanitize(verdict, 300)}`;
}

export function Events() {
  useLayoutEffect(() => () => table.close(), []);
  table.update();
  const summary = table.rows.isSearch ? searchSummary() : listSummary();
  const head = panelHead(
    "Events",
    h("span", { class: "muted", id: "events-summary" }, summary),
    h("span", { class: "pause-note", id: "pause-note" }, pauseText()),
  );
  return [
    h("div", { class: "table" }, h(Toolbar, {}), h("vizor-events", {}, head, h(Table, {}))),
    page.event && h(Inspector, {}),
  ];
}

/** @type {Record<string, () => unknown>} */
export const keyActions = {
  previous: () => table.move(-1),
  next: () => table.move(1),
  ArrowUp: () => table.move(-1),
  ArrowDown: () => table.move(1),
  PageUp: () => table.move(-table.viewport.pageRows),
  PageDown: () => table.move(table.viewport.pageRows),
  Home() {
    const isFirst = table.rows.list[0]?.n === table.selected;
    if (isFirst && !table.rows.isSearch) void store.history.loadEarlier();
    table.move(-Infinity);
  },
  End: () => table.move(Infinity),
  Enter() {
    const open = page.field("open") ? "" : "1";
    if (page.event) table.select(table.rows.countBelow(table.selected), { open, replace: true });
  },
  escape() {
    if (!table.openRow || document.activeElement instanceof HTMLInputElement) return false;
    return page.go({ fields: { open: "" } }, { replace: true });
  },
  filter: () => /** @type {HTMLInputElement|null} */ (document.querySelector("#filter"))?.select(),
};

export function help() {
  const lines = SYNTAX.split("\n").map((line) => {
    const [syntax, text] = line.split("|");
    return [h("dt", {}, h("code", {}, syntax)), h("dd", {}, text)];
  });
  return [h("h2", { class: "part" }, "Search"), h("dl", {}, lines)];
}
