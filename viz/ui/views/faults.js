// Lists the active faults and the history of faults, node starts and node stops. With -allow-chaos,
// this view also contains the fault injection controls (chaos.js).

import { bdi, el, icon, muted, panelHead, scrollBox, setText } from "../core/dom.js";
import { sizeOf } from "../core/paint.js";
import { FAULT } from "../core/schema.js";
import { formatCount, timeOfDay } from "../core/time.js";
import { copyText } from "./copy.js";

const EVENTS_SHOWN = 100;

/** @typedef {import("../core/store.js").Store} Store */

export class FaultsView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.summary = muted();
    this.activeList = el("ul", { class: "faults" });
    this.historyList = el("ul", { class: "faults" });
    this.hint = el("p", { class: "note" });
  }

  connectedCallback() {
    const line = `graftd chaos isolate -on node:HOST:PORT -for 10s -vizor ${location.origin}`;
    const copy = el("button", { class: "small" }, "Copy");
    copy.addEventListener("click", () => void copyText(line, copy));
    this.hint.append("To partition a node for ten seconds (it must run with GRAFTD_CHAOS=true): ",
      el("code", {}, line), " ", copy);
    const chaos = document.createElement("vizor-chaos");
    chaos.hidden = true;
    this.append(panelHead("Faults", this.summary), chaos,
      scrollBox("faults-box", "faults, starts and stops", el("div", {}, this.activeList, this.hint,
        el("h3", {}, "Faults, starts and stops"), this.historyList)));
  }

  /** @param {Store} store */
  draw(store) {
    if (sizeOf(this).width === 0) return;
    this.hint.hidden = store.commands;
    const faults = store.shownState?.faults ?? [];
    const { journal } = store;
    const last = journal.nearest(store.cursorEnd, -1, FAULT);
    const key = JSON.stringify([faults, journal.first, last]);
    if (key === this.key) return;
    this.key = key;
    setText(this.summary, faults.length === 0 ? "none active"
      : `${formatCount(faults.length)} active`);
    this.activeList.replaceChildren(...faults.map(({ kind, nodes = [], text }) =>
      el("li", { class: "note-warn" }, icon("bolt"), bdi(text || `${kind} on ${nodes}`, 200))));
    const items = [];
    for (let n = store.cursorEnd; items.length < EVENTS_SHOWN;) {
      n = journal.nearest(n, -1, FAULT);
      const row = journal.row(n);
      if (!row) break;
      items.push(el("li", { class: `f-${row.kind.family}` }, el("time", {}, timeOfDay(row.time)),
        el("button", { class: "plain", "data-n": n }, icon(row.kind.icon),
          bdi(row.text.startsWith(row.node) ? row.text : `${row.node} ${row.text}`, 200))));
    }
    this.historyList.replaceChildren(...(items.length > 0 ? items
      : [el("li", { class: "muted" }, "none in the loaded events")]));
  }
}
