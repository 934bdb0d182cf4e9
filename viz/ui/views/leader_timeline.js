// A horizontal bar that shows which node was the leader over time. A click selects that time.

import { el, setAttribute, setText } from "../core/dom.js";
import { summaryOf } from "../core/headline.js";
import { termColor } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { dayTime } from "../core/time.js";

/** Only the newest periods are shown, because more would be too narrow to see. */
const PERIODS_MAX = 200;
const STEPS = 500;

/** @typedef {import("../core/timeline.js").Timeline} Timeline */
/** @typedef {import("../core/timeline.js").LeaderPeriod} LeaderPeriod */

export class LeaderTimelineView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.bar = el("div", { class: "bar", role: "img" });
    this.at = el("i", { class: "at" });
    this.since = el("span");
    this.until = el("span");
    this.from = 0;
    this.to = 0;
    /** @type {(at: number) => void} */
    this.onSelect = () => {};
  }

  connectedCallback() {
    this.append(this.bar, el("div", { class: "axis" }, this.since, this.until));
    this.bar.addEventListener("click", ({ clientX }) => {
      const { left, width } = this.bar.getBoundingClientRect();
      this.onSelect(this.from + ((clientX - left) / width) * (this.to - this.from));
    });
    new ResizeObserver(() => this.#hideClippedNames()).observe(this.bar);
  }

  /** @param {Timeline} timeline */
  draw(timeline) {
    const { leaders: periods, clock, live } = timeline;
    const summary = summaryOf(timeline);
    const shown = periods.slice(-PERIODS_MAX);
    const begin = shown[0]?.from ?? 0;
    // Round the live end up, so that the bar is not rebuilt for changes too small to see.
    const step = Math.max((clock - begin) / STEPS, 1e6);
    const end = live ? Math.ceil(clock / step) * step : (shown.at(-1)?.to ?? 0);
    this.hidden = shown.length === 0;
    const key = JSON.stringify([shown, end, live]);
    if (key !== this.key) {
      this.key = key;
      this.#fill(shown, end, live);
    }
    const past = summary !== null && summary.at > 0;
    this.at.hidden = !past;
    if (past) this.at.style.setProperty("left", this.#percentAt(summary.at));
  }

  /**
   * Returns the position of a time on the bar as a CSS percentage.
   * @param {number} at µs
   */
  #percentAt(at) {
    const fraction = (at - this.from) / Math.max(this.to - this.from, 1);
    return `${Math.min(Math.max(fraction, 0), 1) * 100}%`;
  }

  /**
   * @param {LeaderPeriod[]} periods
   * @param {number} end µs
   * @param {boolean} live
   */
  #fill(periods, end, live) {
    Object.assign(this, { from: periods[0]?.from ?? 0, to: end });
    const parts = periods.map(({ from, leader, term = 0 }, i) => {
      const part = el(
        "span",
        {
          class: leader === null ? "none" : `t${termColor(term)}`,
          title: leader === null ? "no leader" : `${sanitize(leader)}, term ${term}`,
        },
        leader && el("b", {}, sanitize(leader, 40)),
      );
      // Extend each period to the start of the next; any gap between them is too narrow to see.
      const [left, right] = [from, periods[i + 1]?.from ?? end].map((time) =>
        this.#percentAt(time),
      );
      part.style.setProperty("left", left ?? "");
      part.style.setProperty("right", `calc(100% - ${right})`);
      return part;
    });
    setAttribute(
      this.bar,
      "aria-label",
      periods
        .map(({ leader, term }) =>
          leader === null ? "no leader" : `${sanitize(leader)}, term ${term}`,
        )
        .join("; then "),
    );
    this.bar.replaceChildren(...parts, this.at);
    setText(this.since, `Leaders since ${dayTime(this.from, live ? end : Date.now() * 1000)}`);
    setText(this.until, live ? "now" : dayTime(end, this.from));
    this.#hideClippedNames();
  }

  /** Hides the names that do not fit in their periods. */
  #hideClippedNames() {
    const names = [...this.bar.querySelectorAll("b")];
    const fits = names.map(
      ({ offsetWidth, parentElement }) => offsetWidth + 14 <= (parentElement?.offsetWidth ?? 0),
    );
    names.forEach((name, i) => name.classList.toggle("hides", !fits[i]));
  }
}
