// The box of an exercise: its goal, its hint, and the reasons for "It cannot".

import { h, useRef } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { markUp, paragraphs, verdict } from "./prose.js";
import { useStateOf } from "./state.js";

/** @typedef {import("./types.js").Exercise} Exercise */
/** @typedef {import("./session.js").Session} Session */

/** @param {{session: Session, exercise: Exercise}} props */
export function ExerciseBox({ session, exercise }) {
  const { outline, rounds, step, isSolved, followingLesson } = session;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  /** What is unfolded: "reasons", "hint" or "". */
  const part = useStateOf(exercise, "");
  const isMet = rounds.moment?.state.is_goal_met ?? false;
  const unfolded = step === 1 && !isMet ? part.value : "";
  const toggle = (/** @type {string} */ name, /** @type {string} */ label) => {
    const onClick = () => part.set(unfolded === name ? "" : name);
    return h("button", { "aria-expanded": unfolded === name, onClick }, label);
  };
  const offer = (/** @type {import("./types.js").Answer} */ { text }) => {
    const onClick = () => {
      ref.current?.focus({ preventScroll: true });
      part.set("");
      void session.run(`Cannot: ${text}`);
    };
    return h("button", { onClick }, markUp(text));
  };
  const isOpen = !isMet && !(isSolved && rounds.isAtEnd);
  const buttons = [
    isOpen && toggle("reasons", "It cannot"),
    isOpen && exercise.hint !== "" && toggle("hint", "Hint"),
    outline?.steps.length !== 1 &&
      h("button", { onClick: () => session.playStep(2) }, nameLaterSteps(session)),
    !isOpen &&
      followingLesson &&
      h("button", { onClick: () => session.open(followingLesson) }, "Next lesson"),
  ];
  return h(
    "div",
    { ref, tabIndex: -1, class: "predict goal", role: "group", "aria-label": "exercise" },
    h("h2", {}, headingOf(session)),
    h(
      "div",
      { class: "status", "aria-live": "polite" },
      exercise.goal.map((text) => h("p", {}, h("b", {}, `${sanitize(text, 200)}.`))),
      unfolded === "" && describeResult(session, isMet),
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

/** @param {Session} session */
function headingOf({ isSaved, showsExplanation }) {
  if (isSaved) return "A saved attempt at this goal";
  return showsExplanation ? "The author’s answer to this goal" : "Can this happen?";
}

/** @param {Session} session */
function nameLaterSteps({ isSaved, isSolved }) {
  if (isSaved) return "Show the attempt";
  return isSolved ? "Explanation" : "Solution";
}

/**
 * @param {Session} session
 * @param {boolean} isMet True if the goal is reached in the shown round.
 */
function describeResult({ outline, replay, commands, isSaved, showsExplanation }, isMet) {
  if (isMet)
    return verdict(true, isSaved ? "It has happened: the goal is reached." : "It has happened.");
  const reason = replay?.exercise?.chosen_reason;
  const hasMovedOn = commands.length > 0 && !commands.at(-1)?.startsWith("Cannot:");
  if (!reason || (hasMovedOn && !reason.is_right)) {
    const isSolvedLater = outline?.is_goal_met || outline?.exercise?.chosen_reason?.is_right;
    if (isSaved && !isSolvedLater) return verdict(false, "The goal is not reached.");
    const isTrying = isSaved || (commands.length > 0 && !showsExplanation);
    return isTrying && h("p", { class: "aside" }, "The goal is not reached yet.");
  }
  if (isSaved && !reason.is_right) {
    const answer = h("p", { class: "aside" }, "A wrong answer: it cannot. ", markUp(reason.text));
    return [answer, verdict(false, "The goal is not reached.")];
  }
  const text = reason.is_right ? "That is right." : "Either it can, or the reason is another.";
  return [
    h("p", { class: "aside" }, "Your answer: it cannot. ", markUp(reason.text)),
    verdict(reason.is_right, text),
  ];
}
