// The middle of the lessons: the ring, and below it what has happened or the card of the chosen
// server or message.

import { el, setText } from "../core/dom.js";
import { Cards } from "./cards.js";
import { Report } from "./report.js";
import { Ring } from "./ring.js";

/** @typedef {{kind: "server"|"message", name: string}} Choice */

export class Stage {
  /**
   * @param {import("./session.js").Session} session
   * @param {() => void} onChange
   */
  constructor(session, onChange) {
    this.session = session;
    this.onChange = onChange;
    /** The choice, and the state in which it was made. @type {Choice & {in: unknown}|null} */
    this.chosen = null;
    /** True if the choice has interrupted Play, which continues after the card's command. */
    this.resumesPlay = false;
    this.ring = new Ring((choice) => void this.#choose(choice));
    this.cards = new Cards(
      (command) => void this.#run(command),
      () => this.#close(),
    );
    this.report = new Report(session);
    this.count = el("span");
    this.deliverAll = el("button", {}, "Deliver all");
    this.clock = el("span", { id: "clock", class: "tail muted" });
    this.element = el(
      "section",
      { class: "stage-nodes", "aria-label": "servers" },
      el("div", { class: "panel-head" }, this.count, this.deliverAll, this.clock),
      this.ring.element,
      el("div", { class: "dock" }, this.report.element, this.cards.element),
    );
    this.deliverAll.addEventListener("click", () => void session.run("deliver *>*"));
    document.addEventListener("keydown", ({ key }) => key === "Escape" && this.#close());
  }

  /** @param {Choice} choice */
  async #choose(choice) {
    const { rounds } = this.session;
    if (!this.chosen) this.resumesPlay = this.session.isPlaying;
    if (this.session.isPlaying) await this.session.pause();
    // A student who has just acted wants to act again, but one who watches wants to look closer.
    const isActing =
      rounds.isRunning && this.session.commands.length > 0 && choice.kind === "server";
    if (!rounds.isAtEnd) rounds.goTo(isActing ? rounds.last : (rounds.moment?.round ?? 0));
    if (this.chosen?.kind === choice.kind && this.chosen.name === choice.name) return this.#close();
    this.chosen = { ...choice, in: rounds.moment?.state };
    this.onChange();
    this.cards.focus();
  }

  #close() {
    if (this.chosen) this.ring.focus(this.chosen);
    this.chosen = null;
    this.onChange();
  }

  /** @param {string} command */
  async #run(command) {
    this.#close();
    await this.session.run(command);
    if (this.resumesPlay && this.session.error === "") await this.session.play();
  }

  draw() {
    const { replay, rounds, isPlaying, missing } = this.session;
    const { moment } = rounds;
    this.element.classList.toggle("empty", !moment);
    if (this.chosen?.in !== moment?.state) this.chosen = null;
    if (!replay || !moment) return;
    const { state } = moment;
    const { length } = state.messages;
    setText(this.count, `${length || "No"} message${length === 1 ? "" : "s"} in flight`);
    // A student who clicks quickly need not wait for the last round's messages.
    this.deliverAll.disabled = replay.messages.length === 0 || rounds.round < rounds.last;
    setText(this.clock, `${Math.floor(state.time_us / 1000).toLocaleString("en")} ms`);
    this.element.classList.toggle("playing", isPlaying);
    this.ring.draw(moment, {
      chosen: this.chosen,
      latencyUs: replay.latency_us,
      due: rounds.isAtEnd ? (missing ?? []) : [],
      emerges: !isPlaying,
    });
    this.cards.draw(state, this.chosen, rounds.isAtEnd);
    this.report.element.hidden = this.chosen !== null;
    this.report.draw();
  }
}
