// The box of an exercise: its goal, its hint, and the reasons for "It cannot".

import { delegateClick, el, setText } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { markUp, paragraphs, verdict } from "./prose.js";

/** @typedef {import("./types.js").Exercise} Exercise */

export class ExerciseBox {
  /** @param {import("./session.js").Session} session */
  constructor(session) {
    this.session = session;
    this.key = "";
    /** The exercise for which the buttons were made. @type {Exercise|undefined} */
    this.exercise = undefined;
    /** What is unfolded: "reasons", "hint" or "". */
    this.unfolded = "";
    this.title = el("h2");
    this.status = el("div", { class: "status", "aria-live": "polite" });
    this.toggles = [
      el("button", { "data-unfold": "reasons" }, "It cannot"),
      el("button", { "data-unfold": "hint" }, "Hint"),
    ];
    this.solution = el("button", {}, "Solution");
    this.buttons = el("div", { class: "buttons" }, ...this.toggles, this.solution);
    this.details = el("div", { class: "details" });
    this.element = el(
      "div",
      { class: "predict goal", role: "group", "aria-label": "exercise" },
      this.title,
      this.status,
      this.buttons,
      this.details,
    );
    this.solution.addEventListener("click", () => void session.playStep(2));
    delegateClick(this.buttons, "data-unfold", (part) => {
      this.unfolded = this.unfolded === part ? "" : part;
      this.draw();
    });
    delegateClick(this.details, "data-reason", (position) => {
      this.unfolded = "";
      this.toggles[0]?.focus();
      void session.run(`Cannot: ${this.exercise?.reasons[Number(position)]?.text}`);
    });
  }

  draw() {
    const { outline, replay, rounds, step } = this.session;
    const exercise = outline?.exercise;
    if (exercise !== this.exercise) this.unfolded = "";
    this.exercise = exercise;
    this.element.hidden = !exercise;
    if (!exercise) return;
    const isMet = rounds.moment?.state.is_goal_met ?? false;
    const reason = replay?.exercise?.chosen_reason;
    const unfolded = step === 1 && !isMet ? this.unfolded : "";
    const key = JSON.stringify([exercise, step, isMet, reason, unfolded, this.session.isSolved]);
    if (key === this.key) return;
    this.key = key;
    this.status.replaceChildren(
      ...exercise.goal.map((text) => el("p", {}, el("b", {}, `${sanitize(text, 200)}.`))),
      ...(unfolded === "" ? describeResult(isMet, reason) : []),
    );
    setText(this.title, step > 1 ? "A solution" : "Can this happen?");
    setText(this.solution, this.session.isSolved ? "Explanation" : "Solution");
    this.buttons.hidden = step > 1;
    this.solution.hidden = outline.steps.length === 1;
    for (const toggle of this.toggles) {
      const part = toggle.dataset["unfold"];
      toggle.ariaExpanded = String(part === unfolded);
      toggle.hidden = isMet || (part === "hint" && exercise.hint === "");
    }
    this.details.replaceChildren(
      ...(unfolded === "hint" ? paragraphs(exercise.hint) : []),
      ...(unfolded === "reasons" ? offerReasons(exercise) : []),
    );
  }
}

/**
 * @param {boolean} isMet
 * @param {import("./types.js").Answer|undefined} reason
 */
function describeResult(isMet, reason) {
  if (isMet) return [verdict(true, "It has happened.")];
  if (!reason) return [];
  return [
    el("p", { class: "aside" }, "Your answer: it cannot. ", ...markUp(reason.text)),
    verdict(
      reason.is_right,
      reason.is_right ? "That is right." : "Either it can, or the reason is another.",
    ),
  ];
}

/** @param {Exercise} exercise */
function offerReasons({ reasons }) {
  return [
    el("p", {}, "Why not?"),
    ...reasons.map(({ text }, i) => el("button", { "data-reason": i }, ...markUp(text))),
  ];
}
