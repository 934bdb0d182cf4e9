// The export dialog, which downloads the newest events as NDJSON or HTML.

import { byId, createDialog, el, muted, toggleDialog } from "../core/dom.js";
import { toLines, toStandaloneHtml } from "../core/files.js";
import { FETCH_MAX, fetchEvents, fetchOk } from "../core/source.js";
import { timeline } from "../core/shell.js";
import { formatCount } from "../core/time.js";

const EVENTS_MAX = 100_000;

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {import("../core/types.js").ClusterEvent} ClusterEvent */

export class ExportView extends HTMLElement {
  constructor() {
    super();
    this.note = el("p", { class: "muted", "aria-live": "polite" });
    /** @type {Store|null} */
    this.store = null;
    this.link = "";
    const choice = (
      /** @type {string} */ name,
      /** @type {string} */ text,
      /** @type {() => Promise<void>} */ action,
    ) => {
      const button = el("button", {}, name);
      button.addEventListener("click", () => void this.#run(action));
      return el("p", { class: "choice" }, button, muted(text));
    };
    this.dialog = createDialog(
      "Export",
      choice("NDJSON", "one event per line, for graftd vizor replay", async () =>
        save("graftd.ndjson", "application/x-ndjson", toLines(await this.#fetchEvents())),
      ),
      choice("HTML", "the events, the incidents and the web UI in one file", async () =>
        save("graftd.html", "text/html", await this.#buildHtml()),
      ),
      this.note,
    );
  }

  connectedCallback() {
    this.append(this.dialog);
  }

  /**
   * @param {Store} store
   * @param {string} link The URL fragment that an HTML export opens with.
   */
  toggle(store, link) {
    this.store = store;
    this.link = link;
    this.note.replaceChildren(`An export has the newest ${formatCount(EVENTS_MAX)} events.`);
    toggleDialog(this.dialog);
  }

  /** @param {() => Promise<void>} action */
  async #run(action) {
    try {
      await action();
    } catch (error) {
      this.note.replaceChildren(/** @type {Error} */ (error).message);
    }
  }

  /** Returns the newest EVENTS_MAX events, whether or not they are loaded. */
  async #fetchEvents() {
    const { store } = this;
    if (!store) return [];
    const first = Math.max(store.serverFirst, store.journal.end - EVENTS_MAX);
    /** @type {ClusterEvent[]} */
    const all = [];
    for (let from = first; from < store.journal.end; from += FETCH_MAX) {
      all.push(...(await fetchEvents(from, Math.min(FETCH_MAX, store.journal.end - from))));
    }
    this.note.replaceChildren(`${formatCount(all.length)} events were exported.`);
    return all;
  }

  async #buildHtml() {
    const read = async (/** @type {string} */ path) => (await fetchOk(path)).text();
    if (byId("record")) throw new Error("this is already an export; copy the file instead");
    const [script, style] = await Promise.all([read("app.js"), read("style.css")]);
    if (/^import /m.test(script)) {
      throw new Error("HTML export needs the bundled web UI; start vizor without -assets");
    }
    const events = await this.#fetchEvents();
    // An export has only the incidents whose events it contains, and the ongoing ones.
    const from = events[0]?.n === 0 ? 0 : (events[0]?.at ?? Infinity);
    const incidents = timeline.incidents.filter((each) => each.from >= from || !each.to);
    const omitted = timeline.incidents.length - incidents.length;
    if (omitted > 0) this.note.append(` Older incidents that are left out: ${omitted}.`);
    const { members, now, findings, leaders, healthy_periods, moments } = timeline;
    return toStandaloneHtml(
      await read("index.html"),
      style,
      script,
      events,
      this.link,
      this.store?.state,
      { members, now, findings, leaders, incidents, healthy_periods, moments },
    );
  }
}

/**
 * Makes the browser download `text` as a file.
 * @param {string} name
 * @param {string} type
 * @param {string} text
 */
function save(name, type, text) {
  const url = URL.createObjectURL(new Blob([text], { type }));
  const link = el("a", { hidden: true });
  link.href = url;
  link.download = name;
  document.body.append(link);
  link.click();
  link.remove();
  setTimeout(() => URL.revokeObjectURL(url), 10_000);
}
