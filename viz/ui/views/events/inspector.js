// Shows the selected event in full: in a panel beside the table, and expanded inside the table.

import { effectsOf, idOf } from "../../core/causes.js";
import { bdi, h, icon } from "../../core/html.js";
import { page } from "../../core/page.js";
import { formatJson, sanitize, sanitizeBlock } from "../../core/sanitize.js";
import { keysOf, paperSection } from "../../core/schema.js";
import { store } from "../../core/shell.js";
import { timeOfDay } from "../../core/time.js";
import { CopyButton } from "../copy.js";

const CHAIN_SHOWN = 12;
const KEYS_SHOWN = 8;
const FIELDS_MAX = 6000;
const JSON_MAX = 20_000;
const LINE_PX = 17;
const FRAME_PX = 40;
const LINES_MAX = 16;

/**
 * @param {number[]} ordinals
 * @param {string} emptyText
 */
function items(ordinals, emptyText) {
  const rows = ordinals.slice(0, CHAIN_SHOWN).flatMap((n) => store.journal.row(n) ?? []);
  if (rows.length === 0) return h("li", { class: "muted" }, emptyText);
  return rows.map(({ n, kind, text }) => {
    const props = { class: "plain", "data-n": n, onClick: () => store.select(n) };
    const button = h("button", props, icon(kind.icon), bdi(text, 120));
    return h("li", { key: n, class: `f-${kind.family}` }, button);
  });
}

/** @param {import("../../core/journal.js").Row} row */
function describe({ n, event, text, time, type, location }) {
  const meta = [
    sanitize(idOf(event), 60),
    timeOfDay(time),
    sanitize(type, 30),
    sanitize(location, 40),
    paperSection(type),
  ];
  const keys = [...new Set(keysOf(event))].slice(0, KEYS_SHOWN).map((key) => {
    const onClick = () => page.go({ view: "keys", fields: { key } });
    return h("button", { key, class: "small", "data-key": key, onClick }, bdi(key, 40));
  });
  const noCause = event.cause
    ? "its cause is not loaded"
    : "no earlier event: a timer, a client or startup";
  const fields = sanitizeBlock(formatJson(event.d ?? {}), FIELDS_MAX);
  return h(
    "div",
    { key: n },
    h("p", {}, h("b", {}, sanitize(text, 300))),
    h("p", { class: "muted small-text" }, meta.filter(Boolean).join(" · ")),
    h("p", {}, keys),
    h("h3", {}, "Causes"),
    h("ol", { class: "chain" }, items(store.chain.slice(1), noCause)),
    h("h3", {}, "Effects"),
    h("ul", { class: "chain" }, items(effectsOf(store.journal, n), "none")),
    h("h3", {}, "All fields"),
    h("pre", { tabIndex: 0, "aria-label": "event fields" }, fields),
  );
}

/** Shows the selected event with its causes, effects and fields. */
export function Inspector() {
  const row = store.journal.row(store.selected);
  return h("vizor-inspector", {}, h("h2", {}, "Event at the cursor"), row && describe(row));
}

/**
 * Returns the cell of an expanded row, which shows the event as JSON, and its height in pixels.
 * @param {import("../../core/types.js").ClusterEvent} event
 */
export function detailsOf(event) {
  const json = formatJson(event);
  const text = sanitizeBlock(json, JSON_MAX);
  const title = h("b", {}, sanitize(`event ${event.n} · ${event.type} · ${idOf(event)}`, 80));
  const cell = h(
    "div",
    { role: "gridcell" },
    h("div", { class: "open-head" }, title, h(CopyButton, { text: json, label: "Copy JSON" })),
    h("pre", { tabIndex: 0, "aria-label": "the event as JSON" }, text),
  );
  return { cell, height: Math.min(text.split("\n").length, LINES_MAX) * LINE_PX + FRAME_PX };
}
