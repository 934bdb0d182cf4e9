// The toolbar of the events table: the search box, the switches and the state of the stream.

import { h } from "../../core/html.js";
import { page } from "../../core/page.js";
import { nodeNames } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { store } from "../../core/shell.js";
import { formatCount } from "../../core/time.js";
import { table } from "./table_state.js";

const PHASES = {
  connecting: "Connecting…",
  lost: "Disconnected",
  refused: "Stopped",
  file: "File",
};

/** @param {Record<string, string>} fields */
function setFields(fields) {
  table.wantsMatch = false;
  page.go({ fields: { ...fields, top: "" } }, { replace: true });
}

/** Shows or hides heartbeats. The term "-hb" in the search hides them too. */
function toggleHeartbeats() {
  table.update();
  const { showsRoutine } = table.rows.filter;
  const f = page.field("f").replace(/(?<!\S)-hb(\s+|$)/g, "");
  setFields({ f, hb: showsRoutine ? "" : "1" });
  table.update();
  if (showsRoutine && table.rows.filter.showsRoutine) setFields({ f: `-hb ${f}` });
}

/** Enter selects the previous match, starting with the newest, and Shift+Enter the next one. */
function onKeyDown(/** @type {KeyboardEvent} */ { key, shiftKey, isComposing }) {
  if (key !== "Enter" || isComposing) return;
  table.update();
  const { rows, selected } = table;
  if (rows.list[rows.countBelow(selected)]?.n === selected) table.move(shiftKey ? 1 : -1);
  else table.wantsMatch = true;
  page.changed();
}

function searchBox() {
  const [node] = [...nodeNames(store.latest), ...store.journal.nodes].filter(Boolean);
  const example = node && /^[\w.-]{1,24}$/.test(node) ? `node:${node}` : "lvl>=warn";
  const input = h("input", {
    id: "filter",
    type: "text",
    value: page.field("f"),
    placeholder: `Search all events, such as x=2 or ${example}`,
    spellcheck: false,
    autocomplete: "off",
    autocapitalize: "off",
    "aria-label": "search all events",
    "aria-describedby": "filter-error",
    "aria-keyshortcuts": "/",
    "aria-invalid": table.error ? true : undefined,
    onInput: ({ currentTarget }) => setFields({ f: currentTarget.value }),
    onKeyDown,
  });
  const props = {
    id: "filter-error",
    class: "error",
    "aria-live": /** @type {const} */ ("polite"),
  };
  return h("div", { class: "filter-box" }, input, h("span", props, table.error || null));
}

function streamChips() {
  const { name } = store.phase;
  const rate = formatCount(store.rate.perSecond(Date.now()));
  const state =
    name === "live" ? `${store.isPast ? "Frozen" : "Live"} · ${rate} events/s` : PHASES[name];
  const lag = name === "live" && store.lag >= 0 ? `${formatCount(store.lag)} ms` : "–";
  return [
    h("span", { class: "chip", id: "connection", "data-phase": name }, state),
    h("span", { class: "chip", id: "lag" }, `delay ${lag}`),
  ];
}

/** Lists the problems of vizor's input, such as malformed events. */
function counters() {
  const counts = Object.entries({
    ...store.state?.counters,
    "unreadable messages": store.unreadable,
  })
    .filter(([name, count]) => name !== "events" && name !== "late" && count)
    .map(([name, count]) => `${sanitize(name, 40)} ${formatCount(count)}`);
  const text = counts.length > 0 ? `received: ${counts.join(" · ")}` : null;
  return h("p", { class: "note note-warn", id: "counters" }, text);
}

export function Toolbar() {
  const isFlat = page.field("layout") === "flat";
  const setLayout = (/** @type {string} */ layout) => () =>
    page.go({ fields: { layout } }, { replace: true });
  const heartbeats = {
    id: "heartbeats",
    title: "heartbeats, replies, periodic stats, probes and repeated events",
    "aria-pressed": table.rows.filter.showsRoutine,
    onClick: toggleHeartbeats,
  };
  const toolbar = h(
    "div",
    { class: "toolbar" },
    searchBox(),
    h("button", heartbeats, "Heartbeats"),
    h(
      "div",
      { class: "switch", role: "group", "aria-label": "table layout" },
      h("button", { id: "by-node", "aria-pressed": !isFlat, onClick: setLayout("") }, "By node"),
      h("button", { id: "flat", "aria-pressed": isFlat, onClick: setLayout("flat") }, "Flat"),
    ),
    streamChips(),
  );
  return [toolbar, counters()];
}
