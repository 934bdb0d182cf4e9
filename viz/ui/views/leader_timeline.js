// Who led, over the whole record: the story's time line.

import { el, setAttribute, setText } from "../core/dom.js";
import { termColour } from "../core/roles.js";
import { visible } from "../core/sanitize.js";
import { dayTime } from "../core/time.js";

/** The newest of them; narrower ones could not be seen. */
const REIGNS_MAX = 200;
const STEPS = 500;

/** @typedef {import("../core/timeline.js").Story} Story */
/** @typedef {import("../core/timeline.js").Reign} Reign */

export class ReignView extends HTMLElement {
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
    this.onChoose = () => {};
  }

  connectedCallback() {
    this.append(this.bar, el("div", { class: "axis" }, this.since, this.until));
    this.bar.addEventListener("click", ({ clientX }) => {
      const { left, width } = this.bar.getBoundingClientRect();
      this.onChoose(this.from + ((clientX - left) / width) * (this.to - this.from));
    });
    new ResizeObserver(() => this.#fit()).observe(this.bar);
  }

  /** @param {Story} story */
  draw({ leaders: reign, clock, moment, live }) {
    const shown = reign.slice(-REIGNS_MAX);
    const begin = shown[0]?.from ?? 0;
    // It goes on by itself, but is not drawn anew for less than a line's width.
    const step = Math.max((clock - begin) / STEPS, 1e6);
    const end = live ? Math.ceil(clock / step) * step : shown.at(-1)?.to ?? 0;
    this.hidden = shown.length === 0;
    const key = JSON.stringify([shown, end, live]);
    if (key !== this.key) {
      this.key = key;
      this.#fill(shown, end, live);
    }
    const past = moment !== null && moment.at > 0;
    this.at.hidden = !past;
    if (past) this.at.style.setProperty("left", this.#place(moment.at));
  }

  /** @param {number} at µs */
  #place(at) {
    const share = (at - this.from) / Math.max(this.to - this.from, 1);
    return `${Math.min(Math.max(share, 0), 1) * 100}%`;
  }

  /**
   * @param {Reign[]} reign
   * @param {number} end µs
   * @param {boolean} live
   */
  #fill(reign, end, live) {
    Object.assign(this, { from: reign[0]?.from ?? 0, to: end });
    const parts = reign.map(({ from, leader, term = 0 }, at) => {
      const part = el("span", { class: leader === null ? "none" : `t${termColour(term)}`,
        title: leader === null ? "no leader" : `${visible(leader)}, term ${term}` },
      leader && el("b", {}, visible(leader, 40)));
      // To where the next begins: what lies between is thinner than a line.
      const [left, right] = [from, reign[at + 1]?.from ?? end].map((one) => this.#place(one));
      part.style.setProperty("left", left ?? "");
      part.style.setProperty("right", `calc(100% - ${right})`);
      return part;
    });
    setAttribute(this.bar, "aria-label", reign.map(({ leader, term }) =>
      (leader === null ? "no leader" : `${visible(leader)}, term ${term}`)).join("; then "));
    this.bar.replaceChildren(...parts, this.at);
    setText(this.since, `Leaders since ${dayTime(this.from, live ? end : Date.now() * 1000)}`);
    setText(this.until, live ? "now" : dayTime(end, this.from));
    this.#fit();
  }

  /** A name that has no room is left out, not cut. */
  #fit() {
    const names = [...this.bar.querySelectorAll("b")];
    const fits = names.map(({ offsetWidth, parentElement }) =>
      offsetWidth + 14 <= (parentElement?.offsetWidth ?? 0));
    names.forEach((name, at) => name.classList.toggle("hides", !fits[at]));
  }
}
