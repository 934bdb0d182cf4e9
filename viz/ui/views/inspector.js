// Shows an event in full: in a panel beside the other views, or expanded inside the events table.

import { effectsOf, idOf } from "../core/causes.js";
import { bdi, el, icon, setText } from "../core/dom.js";
import { sizeOf } from "../core/paint.js";
import { formatJson, sanitize, sanitizeBlock } from "../core/sanitize.js";
import { keysOf, paperSection } from "../core/schema.js";
import { timeOfDay } from "../core/time.js";

const CHAIN_SHOWN = 12;
const KEYS_SHOWN = 8;
const FIELDS_MAX = 6000;
const JSON_MAX = 20_000;
const LINE_PX = 17;
const FRAME_PX = 40;
const LINES_MAX = 16;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").ClusterEvent} ClusterEvent */

/** Shows the selected event with its causes, effects and fields. */
export class InspectorView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.headline = el("b");
    this.meta = el("p", { class: "muted small-text" });
    this.causes = el("ol", { class: "chain" });
    this.effects = el("ul", { class: "chain" });
    this.keys = el("p");
    this.code = el("pre", { tabindex: 0, "aria-label": "event fields" });
    this.body = el(
      "div",
      {},
      el("p", {}, this.headline),
      this.meta,
      this.keys,
      el("h3", {}, "Causes"),
      this.causes,
      el("h3", {}, "Effects"),
      this.effects,
      el("h3", {}, "All fields"),
      this.code,
    );
    this.hint = el(
      "p",
      { class: "muted" },
      "Showing the latest event. ",
      "Select an event, arrow or cell to pause there.",
    );
  }

  connectedCallback() {
    this.append(el("h2", {}, "Event at the cursor"), this.hint, this.body);
  }

  /** @param {Store} store */
  draw(store) {
    if (sizeOf(this).width === 0) return;
    const hasSelection = store.selected >= 0;
    this.hint.hidden = hasSelection;
    const n = hasSelection ? store.selected : -1;
    this.body.hidden = !hasSelection;
    const event = store.journal.event(n);
    const chainLength = hasSelection ? store.chain.length : 0;
    const key = `${n} ${event ? 1 : 0} ${store.journal.first} ${chainLength}`;
    if (!hasSelection || key === this.key) return;
    this.key = key;
    const row = store.journal.row(n);
    setText(this.headline, sanitize(row?.text ?? "", 300));
    setText(
      this.meta,
      [
        event ? sanitize(idOf(event), 60) : "",
        timeOfDay(row?.time ?? NaN),
        sanitize(row?.type ?? "", 30),
        sanitize(row?.location ?? "", 40),
        paperSection(row?.type ?? ""),
      ]
        .filter(Boolean)
        .join(" · "),
    );
    this.keys.replaceChildren(...(event ? keyButtons(event) : []));
    const chain = store.chain.slice(1);
    this.causes.replaceChildren(
      ...this.#items(
        store,
        chain.slice(0, CHAIN_SHOWN),
        event?.cause && chain.length === 0
          ? "its cause is not loaded"
          : "no earlier event: a timer, a client or startup",
      ),
    );
    const effects = effectsOf(store.journal, n);
    this.effects.replaceChildren(...this.#items(store, effects.slice(0, CHAIN_SHOWN), "none"));
    setText(this.code, sanitizeBlock(formatJson(event?.d ?? {}), FIELDS_MAX));
  }

  /**
   * @param {Store} store
   * @param {number[]} list
   * @param {string} emptyText
   */
  #items(store, list, emptyText) {
    if (list.length === 0) return [el("li", { class: "muted" }, emptyText)];
    return list.map((n) => {
      const row = store.journal.row(n);
      return el(
        "li",
        { class: `f-${row?.kind.family ?? "node"}` },
        el(
          "button",
          { class: "plain", "data-n": n },
          icon(row?.kind.icon ?? "dot"),
          bdi(row?.text ?? "", 120),
        ),
      );
    });
  }
}

/**
 * Returns a button for each key that the event mentions. A click opens it in the keys view.
 * @param {ClusterEvent} event
 */
function keyButtons(event) {
  return [...new Set(keysOf(event))].slice(0, KEYS_SHOWN).map((key) => {
    const button = el("button", { class: "small" }, bdi(key, 40));
    // The attribute holds the exact key, not the sanitized one, because it is used for the lookup.
    button.dataset["key"] = key;
    return button;
  });
}

/** The expanded row of the events table, which shows the event as JSON. */
export class EventDetails {
  /** @param {() => void} onCopy */
  constructor(onCopy) {
    this.title = el("b");
    this.code = el("pre", { tabindex: 0, "aria-label": "the event as JSON" });
    const copy = el("button", {}, "Copy JSON");
    copy.addEventListener("click", onCopy);
    this.element = el(
      "div",
      { class: "open", role: "row", hidden: true },
      el(
        "div",
        { role: "gridcell" },
        el("div", { class: "open-head" }, this.title, copy),
        this.code,
      ),
    );
    this.n = -1;
    this.height = 0;
  }

  hide() {
    this.element.hidden = true;
    this.n = -1;
    this.height = 0;
  }

  /** @param {ClusterEvent} event */
  show(event) {
    if (this.n === event.n) return;
    this.n = event.n;
    const text = sanitizeBlock(formatJson(event), JSON_MAX);
    setText(this.title, sanitize(`event ${event.n} · ${event.type} · ${idOf(event)}`, 80));
    setText(this.code, text);
    const lines = Math.min(text.split("\n").length, LINES_MAX);
    this.height = lines * LINE_PX + FRAME_PX;
    this.element.style.height = `${this.height}px`;
    this.element.hidden = false;
    this.code.scrollTop = 0;
  }

  /** @param {number} y */
  moveTo(y) {
    this.element.style.transform = `translateY(${y}px)`;
  }
}
