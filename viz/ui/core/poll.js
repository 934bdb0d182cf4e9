// Polls one of vizor's endpoints for as long as a view draws its data.

import { bdi, h } from "./html.js";
import { keepInExport } from "./kept.js";
import { page } from "./page.js";
import { isConnected, store, timeline } from "./shell.js";
import { fetchOk } from "./source.js";

const TIMEOUT_MS = 10_000;

/** @template T */
export class Poll {
  /** The latest data of the current event log, or null. @type {T|null} */
  value = null;
  /** Why the latest request failed, or "". `value` is then out of date. */
  error = "";
  #run = "";
  #isDue = true;
  /** @type {T|null} */
  #exported = null;

  /**
   * @param {number} pauseMs The time from a response to the next request.
   * @param {(known: T|null) => string} pathOf Returns the path, relative to api/.
   * @param {(response: any, known: T|null) => T} [merge] Returns the new value.
   */
  constructor(pauseMs, pathOf, merge = (response) => response) {
    this.pauseMs = pauseMs;
    this.pathOf = pathOf;
    this.merge = merge;
  }

  /**
   * Makes the data part of an export, whichever view the export starts in. Returns this poll.
   * @param {string} name
   */
  exportAs(name) {
    const fetchValue = () => (timeline.file ? null : this.#refresh().catch(() => null));
    this.#exported = keepInExport(name, fetchValue) ?? null;
    return this;
  }

  /** Returns the data or null, and sends a request if one is due. Call it in every render. */
  read() {
    if (timeline.source !== "") return timeline.file ? null : this.#exported;
    this.#forgetOtherLog();
    if (this.#isDue && isConnected() && !document.hidden) void this.#repeat();
    return this.value;
  }

  /** Sends a request now, and returns the new value. Throws if the request fails. */
  async #refresh() {
    this.#forgetOtherLog();
    const [run, known] = [this.#run, this.value];
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetchOk(`api/${this.pathOf(known)}`, { cache: "no-store", signal });
    const value = this.merge(await response.json(), known);
    if (run === store.run) Object.assign(this, { value, error: "" });
    return value;
  }

  #forgetOtherLog() {
    if (this.#run === store.run) return;
    this.#run = store.run;
    Object.assign(this, { value: null, error: "" });
  }

  async #repeat() {
    this.#isDue = false;
    await this.#refresh().catch((error) => {
      const isSilent = error instanceof TypeError || error.name === "TimeoutError";
      this.error = isSilent ? "vizor did not respond" : error.message;
    });
    page.changed(true);
    setTimeout(() => {
      this.#isDue = true;
      page.changed(true);
    }, this.pauseMs);
  }
}

/**
 * Returns a note if the latest request failed. The banner already reports a lost connection.
 * @param {string} subject What the poll reads, such as "metrics".
 * @param {{error: string}} poll
 */
export function pollFailure(subject, { error }) {
  if (error === "" || !isConnected()) return null;
  const props = { class: "view-note level-warn", role: "status" };
  return h("p", props, `The ${subject} cannot be read: `, bdi(error, 300), ". Retrying.");
}
