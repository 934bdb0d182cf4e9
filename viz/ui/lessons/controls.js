// The controls that move through a lesson: the command box, the slider, the buttons and the keys.

import { el, setAttribute, setText } from "../core/dom.js";

/** @type {[number, string][]} */
const SPEEDS = [
  [0, "By hand"],
  [0.5, "½× speed"],
  [1, "1× speed"],
  [2, "2× speed"],
  [4, "4× speed"],
];

/**
 * After a choice with the mouse, passes the focus on, so that the arrow keys move in the lesson.
 * @param {HTMLElement} select
 */
export function releaseFocusAfterClick(select) {
  let isClicked = false;
  select.addEventListener("pointerdown", () => {
    isClicked = true;
  });
  select.addEventListener("blur", () => {
    isClicked = false;
  });
  select.addEventListener("change", () => isClicked && select.blur());
}

export class Controls {
  /** @param {import("./session.js").Session} session */
  constructor(session) {
    this.session = session;
    /** The lesson whose commands the box suggests. @type {import("./types.js").Replay|null} */
    this.outline = null;
    this.input = el("input", {
      "aria-label": "command",
      placeholder: "Type a command",
      list: "commands",
    });
    Object.assign(this.input, { spellcheck: false, autocapitalize: "off" });
    this.usages = el("datalist", { id: "commands" });
    this.run = el("button", {}, "Run");
    this.position = el("span", { id: "position", class: "muted" });
    this.slider = el("input", { type: "range", "aria-label": "step" });
    this.speed = el(
      "select",
      { "aria-label": "speed" },
      ...SPEEDS.map(([value, label]) => el("option", { value }, label)),
    );
    this.speed.value = String(session.rounds.speed);
    this.back = el("button", { title: "Left Arrow or Page Up" }, "Back");
    this.play = el("button", { title: "let time pass, and let messages arrive by themselves" });
    this.next = el("button", { id: "next", title: "Right Arrow or Page Down" });
    this.element = el(
      "div",
      { class: "controls" },
      el("div", { class: "command" }, this.input, this.usages, this.run),
      el("div", { class: "position" }, this.position, this.slider, this.speed),
      el("div", { class: "moves" }, this.back, this.play, this.next),
    );
    this.#listen();
  }

  #listen() {
    const { session } = this;
    this.run.addEventListener("click", () => void this.#runCommand());
    this.input.addEventListener("keydown", ({ key }) => key === "Enter" && void this.#runCommand());
    this.slider.addEventListener("change", () => void session.goTo(Number(this.slider.value)));
    this.speed.addEventListener("change", () => {
      session.rounds.speed = Number(this.speed.value);
      if (session.rounds.speed === 0) session.rounds.goTo(session.rounds.round);
    });
    releaseFocusAfterClick(this.speed);
    this.back.addEventListener("click", () => this.#goBack());
    this.play.addEventListener("click", () => void this.#togglePlay());
    this.next.addEventListener("click", () => void this.#nextMove()?.run());
    document.addEventListener("keydown", (event) => {
      const action = this.#actionOf(event);
      if (!action) return;
      event.preventDefault();
      action();
    });
  }

  /**
   * A field keeps the arrows that it needs, and so does anything that can scroll.
   * @param {KeyboardEvent} event
   */
  #actionOf({ key, target, altKey, ctrlKey, metaKey, shiftKey }) {
    const isIn = (/** @type {string} */ selector) =>
      target instanceof Element && target.closest(selector) !== null;
    if (altKey || ctrlKey || metaKey || shiftKey || isIn("dialog")) return null;
    if (key.startsWith("Arrow") && isIn("input")) return null;
    if (key === "ArrowRight" || key === "PageDown") {
      // One key too many must not discard a student's work or a lecturer's demonstration.
      const { isExperiment, rounds } = this.session;
      return () => (isExperiment && rounds.round === rounds.last ? null : this.next.click());
    }
    const pauses = key === "." ? !isIn("input") : key === " " && !isIn("input, select, button, a");
    if (pauses) return () => this.play.click();
    if (key === "ArrowLeft" || key === "PageUp") return () => this.back.click();
    const scrolls = [document.scrollingElement, document.activeElement].some(
      (box) => box && box.scrollHeight > box.clientHeight + 4,
    );
    if (scrolls || isIn("select")) return null;
    const { rounds } = this.session;
    if (key === "ArrowDown") return () => rounds.next();
    return key === "ArrowUp" ? () => rounds.goTo(rounds.round - 1) : null;
  }

  async #runCommand() {
    const command = this.input.value.trim();
    if (command === "") return;
    await this.session.run(command);
    if (this.session.error === "") this.input.value = "";
  }

  #goBack() {
    const { rounds } = this.session;
    if (rounds.isRunning || rounds.isAtEnd || rounds.round <= 1) void this.session.back();
    else rounds.goTo(rounds.round - 1);
  }

  #togglePlay() {
    const { session } = this;
    if (session.isPlaying || session.rounds.isRunning) return session.pause();
    return session.rounds.isAtEnd ? session.play() : session.rounds.resume();
  }

  /** Returns what the button on the right does, or null if there is nowhere to go. */
  #nextMove() {
    const { session } = this;
    const { lessons, lesson, outline, step, commands, rounds } = session;
    if (rounds.isRunning) return { label: "Skip", run: () => rounds.goTo(rounds.last) };
    if (rounds.round < rounds.last) return { label: "Next round", run: () => rounds.next() };
    const following = lessons.find((_, i) => lessons[i - 1] === lesson);
    const leave = following ? { label: "Next lesson", run: () => session.open(following) } : null;
    // The next step of an exercise is its solution, which has a button of its own.
    if (outline?.exercise && step === 1) {
      return commands.length === 0 || session.isSolved ? leave : null;
    }
    if (session.isExperiment) return { label: "Rejoin", run: () => session.goTo(step) };
    const isLast = step >= (outline?.steps.length ?? 0);
    return isLast ? leave : { label: "Next", run: () => session.playStep(step + 1) };
  }

  draw() {
    const { outline, step, commands, isPlaying, isExperiment, rounds } = this.session;
    this.element.hidden = !outline;
    this.back.disabled = !outline || (step <= 1 && commands.length === 0);
    const move = this.#nextMove();
    setText(this.next, move?.label ?? "Next");
    this.next.disabled = !move;
    if (!outline) return;
    setText(this.position, `Step ${step} of ${outline.steps.length}`);
    Object.assign(this.slider, { min: 1, max: outline.steps.length, value: step });
    // A slip must not reveal a solution. The later steps of a saved file are a student's answer.
    const isOwn = this.session.lesson?.id === "";
    this.slider.disabled = Boolean(outline.exercise) && step === 1 && !isOwn;
    setText(this.play, isPlaying || rounds.isRunning ? "Pause" : "Play");
    const isOnTrack = outline.exercise ? step > 1 || this.session.isSolved : !isExperiment;
    setAttribute(this.next, "class", isOnTrack ? "primary" : null);
    if (outline === this.outline) return;
    this.outline = outline;
    this.usages.replaceChildren(...outline.commands.map((value) => el("option", { value })));
  }
}
