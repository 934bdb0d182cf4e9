// The column beside the stage: the lesson's text and question, and the buttons that move in it.

import { delegateClick, el, icon, setAttribute, setText } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { titleOf } from "./session.js";

const TEXT_MAX = 4000;
const COMMANDS_SHOWN = 6;

/** @typedef {import("./session.js").Session} Session */
/** @typedef {import("./types.js").Step} Step */

/**
 * Returns the text with the parts between two asterisks in bold, and those in backticks as code.
 * @param {string} text
 */
function markUp(text) {
  return sanitize(text, TEXT_MAX).split(/(\*\*.+?\*\*|`.+?`)/).map((part, i) => {
    if (i % 2 === 0) return part;
    return part.startsWith("`") ? el("code", {}, part.slice(1, -1))
      : el("b", {}, part.slice(2, -2));
  });
}

export class Narration {
  /** @param {Session} session */
  constructor(session) {
    this.session = session;
    this.key = "";
    /** The student's latest answer. @type {{step: Step, answer: number}|null} */
    this.guess = null;
    this.source = el("p", { class: "muted" });
    this.title = el("h1");
    this.body = el("div", { class: "prose", "aria-live": "polite" });
    this.error = el("p", { id: "error", class: "error", role: "alert" });
    this.input = el("input",
      { "aria-label": "command", placeholder: "Type a command", list: "commands" });
    Object.assign(this.input, { required: true, spellcheck: false, autocapitalize: "off" });
    this.usages = el("datalist", { id: "commands" });
    this.position = el("span", { id: "position", class: "muted" });
    this.slider = el("input", { type: "range", "aria-label": "step" });
    this.back = el("button", {}, "Back");
    this.play = el("button", { title: "let time pass, and let messages arrive by themselves" });
    this.next = el("button", { id: "next" });
    const form = el("form", {}, this.input, this.usages, el("button", {}, "Run"));
    this.controls = el("div", { class: "controls" }, form,
      el("div", { class: "position" }, this.position, this.slider),
      el("div", { class: "moves" }, this.back, this.play, this.next));
    this.element = el("section", { class: "narration", "aria-label": "lesson" },
      el("div", { class: "lesson-text", tabindex: 0 }, this.source, this.title, this.body),
      this.error, this.controls);
    this.#listen(form);
  }

  /** @param {HTMLFormElement} form */
  #listen(form) {
    const { session } = this;
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      await session.run(this.input.value.trim());
      if (session.error === "") this.input.value = "";
    });
    this.slider.addEventListener("change", () => void session.goTo(Number(this.slider.value)));
    this.back.addEventListener("click", () => void session.back());
    this.play.addEventListener("click", () =>
      void (session.isPlaying ? session.pause() : session.play()));
    this.next.addEventListener("click", () => void this.#nextMove()?.run());
    delegateClick(this.body, "data-answer", (answer) => {
      const step = session.outline?.steps[session.step];
      if (step) this.guess = { step, answer: Number(answer) };
      this.next.focus();
      void session.goTo(session.step + 1);
    });
  }

  /** Returns what the button on the right does, or null if there is nowhere to go. */
  #nextMove() {
    const { session } = this;
    const { lessons, lesson, outline, step, commands } = session;
    if (commands.length > 0) return { label: "Rejoin", run: () => session.goTo(step) };
    const isLast = step >= (outline?.steps.length ?? 0);
    if (!isLast) return { label: "Next", run: () => session.goTo(step + 1) };
    const following = lessons.find((_, i) => lessons[i - 1] === lesson);
    return following ? { label: "Next lesson", run: () => session.open(following) } : null;
  }

  draw() {
    const { lesson, outline, step, commands, error, isPlaying } = this.session;
    setText(this.source, sanitize(outline?.source, 200));
    setText(this.title, lesson ? sanitize(titleOf(lesson), 200) : "Raft lessons");
    setText(this.error, sanitize(error, 600));
    this.controls.hidden = !outline;
    this.#drawBody();
    if (!outline) return;
    const own = commands.length > 0 ? `, and ${commands.length} of yours` : "";
    setText(this.position, `Step ${step} of ${outline.steps.length}${own}`);
    Object.assign(this.slider, { min: 1, max: outline.steps.length, value: step });
    this.back.disabled = step <= 1 && commands.length === 0;
    setText(this.play, isPlaying ? "Pause" : "Play");
    const move = this.#nextMove();
    setText(this.next, move?.label ?? "Next");
    this.next.disabled = !move;
    setAttribute(this.next, "class", commands.length > 0 ? null : "primary");
    if (this.usages.childElementCount > 0) return;
    this.usages.append(...outline.commands.map((value) => el("option", { value })));
  }

  #drawBody() {
    const { outline, step, commands } = this.session;
    const [present, following] = [outline?.steps[step - 1], outline?.steps[step]];
    const key = JSON.stringify([present, following, commands]);
    if (key === this.key) return;
    this.key = key;
    if (commands.length > 0) return this.body.replaceChildren(...describeCommands(commands));
    const paragraphs = (present?.text ?? "").split("\n\n").filter((text) => text !== "");
    this.body.replaceChildren(...this.#describeGuess(present),
      ...paragraphs.map((text) => el("p", {}, ...markUp(text))),
      ...(following?.question ? [makeQuestion(following)] : []),
      ...(present?.note ? [el("p", { class: "aside" }, ...markUp(present.note))] : []));
    this.body.parentElement?.scrollTo(0, 0);
  }

  /** @param {Step|undefined} step */
  #describeGuess(step) {
    const { guess } = this;
    this.guess = null;
    if (!step || guess?.step !== step) return [];
    const isRight = step.answers[guess.answer]?.is_right;
    return [el("p", { class: `guess level-${isRight ? "ok" : "warn"}` },
      icon(isRight ? "check" : "cross"),
      isRight ? "Your prediction was right." : "It turned out otherwise.")];
  }
}

/** @param {Step} step */
function makeQuestion({ question, answers }) {
  return el("div", { class: "predict", role: "group", "aria-label": "predict" },
    el("h2", {}, "Predict"), el("p", {}, ...markUp(question)),
    el("div", { class: "buttons" }, ...answers.map(({ text }, i) =>
      el("button", { "data-answer": i }, sanitize(text, 200)))));
}

/** @param {string[]} commands */
function describeCommands(commands) {
  const list = el("ol", { id: "own" }, ...commands.slice(-COMMANDS_SHOWN)
    .map((command) => el("li", {}, el("code", {}, sanitize(command, 80)))));
  list.start = Math.max(commands.length - COMMANDS_SHOWN, 0) + 1;
  return [el("p", {}, "This is your own experiment now. Click a message or a server to continue."),
    el("p", {}, el("b", {}, "Back"), " undoes your last command, and ", el("b", {}, "Rejoin"),
      " undoes all of them."), list];
}
