// The box of an exercise: its goal, its hint, and the reasons for "It cannot".

import { h, useRef } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { markUp, paragraphs, verdict } from "./prose.js";
import { useStateOf } from "./state.js";

/** @typedef {import("./types.js").Exercise} Exercise */

/** @param {{session: import("./session.js").Session, exercise: Exercise}} props */
export function ExerciseBox({ session, exercise }) {
  const { outline, replay, rounds, step } = session;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  /** What is unfolded: "reasons", "hint" or "". */
  const part = useStateOf(exercise, "");
  const isMet = rounds.moment?.state.is_goal_met ?? false;
  const unfolded = step === 1 && !isMet ? part.value : "";
  const toggle = (/** @type {string} */ name, /** @type {string} */ label) => {
    const onClick = () => part.set(unfolded === name ? "" : name);
    return !isMet && h("button", { "aria-expanded": unfolded === name, onClick }, label);
  };
  const offer = (/** @type {import("./types.js").Answer} */ { text }) => {
    const onClick = () => {
      ref.current?.querySelector("button")?.focus();
      part.set("");
      void session.run(`Cannot: ${text}`);
    };
    return h("button", { onClick }, markUp(text));
  };
  const solution = session.isSolved ? "Explanation" : "Solution";
  const buttons = [
    toggle("reasons", "It cannot"),
    exercise.hint !== "" && toggle("hint", "Hint"),
    outline?.steps.length !== 1 && h("button", { onClick: () => session.playStep(2) }, solution),
  ];
  return h(
    "div",
    { ref, class: "predict goal", role: "group", "aria-label": "exercise" },
    h("h2", {}, step > 1 ? "A solution" : "Can this happen?"),
    h(
      "div",
      { class: "status", "aria-live": "polite" },
      exercise.goal.map((text) => h("p", {}, h("b", {}, `${sanitize(text, 200)}.`))),
      unfolded === "" && describeResult(isMet, replay?.exercise?.chosen_reason),
    ),
    step === 1 && h("div", { class: "buttons" }, buttons),
    h(
      "div",
      { class: "details" },
      unfolded === "hint" && paragraphs(exercise.hint),
      unfolded === "reasons" && [h("p", {}, "Why not?"), exercise.reasons.map(offer)],
    ),
  );
}

/**
 * @param {boolean} isMet
 * @param {import("./types.js").Answer|undefined} reason
 */
function describeResult(isMet, reason) {
  if (isMet) return verdict(true, "It has happened.");
  if (!reason) return null;
  const text = reason.is_right ? "That is right." : "Either it can, or the reason is another.";
  return [
    h("p", { class: "aside" }, "Your answer: it cannot. ", markUp(reason.text)),
    verdict(reason.is_right, text),
  ];
}
