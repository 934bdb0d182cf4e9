// Shows vizor's comparison of this recording with another one.

import { bdi, el, muted, panelHead, scrollBox, setText } from "../core/dom.js";
import { fetchJson } from "../core/payloads.js";
import { sizeOf } from "../core/paint.js";

/** @typedef {{what: string, one: string, other: string, id: string, same: boolean}} Row */

export class CompareView extends HTMLElement {
  constructor() {
    super();
    this.requested = false;
    this.summary = muted();
    this.table = el("table", { class: "values" });
  }

  connectedCallback() {
    this.append(panelHead("Compare", this.summary),
      scrollBox("values-box", "comparison", this.table));
  }

  draw() {
    if (this.requested || sizeOf(this).width === 0) return;
    this.requested = true;
    fetchJson("compare").then((result) => this.#show(result),
      ({ message }) => setText(this.summary, message));
  }

  /** @param {{names: string[], rows: Row[]}} result */
  #show({ names, rows }) {
    setText(this.summary, names.join(" · "));
    this.table.replaceChildren(...rows.map(({ what, one, other, id, same }) =>
      el("tr", { class: same ? null : "behind" }, el("th", { scope: "row" }, bdi(what)),
        el("td", {}, id ? el("button", { class: "small", "data-id": id }, bdi(one)) : bdi(one)),
        el("td", {}, bdi(other)))));
  }
}
