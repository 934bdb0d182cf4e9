// The column beside the stage: the lesson's text, its question or goal, and the controls.

import { h, useLayoutEffect, useRef } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { countOf } from "../core/time.js";
import { classes } from "../views/stage/parts.js";
import { Controls } from "./controls.js";
import { ExerciseBox } from "./exercise.js";
import { markUp, paragraphs, verdict } from "./prose.js";
import { titleOf } from "./session.js";

/** @typedef {import("./session.js").Session} Session */
/** @typedef {import("./types.js").Step} Step */

const FOREIGN = "Not from the course: a link or a file has brought its own script.";

/** The student's answer to each question. @type {WeakMap<Step, number>} */
const guesses = new WeakMap();

/** @param {{session: Session}} props */
export function Narration({ session }) {
  const { lesson, outline, error, step, commands, rounds, isExperiment, missing } = session;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  const [previous, present, following] = [-2, -1, 0].map((i) => outline?.steps[step + i]);
  const isPlayed = rounds.hasEnded || commands.length > 0;
  // The explanation would give away how the rounds end.
  const open = present?.question && !isPlayed ? present : null;
  const told = open ? previous : present;
  const asked = following?.question && isPlayed && !isExperiment ? following : null;
  useLayoutEffect(() => {
    if (open || commands.length > 0) return;
    // In a narrow window, the whole page scrolls.
    ref.current?.scrollTo(0, 0);
    scrollTo(0, 0);
  }, [present, isPlayed, isExperiment]);
  const offer = missing && h("p", { class: "aside" }, "Or click the messages to deliver them.");
  const body = [
    !open && present && describeGuess(present),
    paragraphs(told?.text ?? ""),
    open && drawQuestion(open, null),
    asked && drawQuestion(asked, () => session.playStep(step + 1), offer),
  ];
  const exercise = outline?.exercise;
  const text = h(
    "div",
    { ref, class: "lesson-text", tabIndex: 0 },
    // The label is first, because a script can make the rest of any length.
    lesson?.id === "" && h("p", { id: "origin", class: "level-warn" }, FOREIGN),
    h("p", { class: "muted" }, sanitize(outline?.source, 200)),
    h("h1", {}, lesson ? sanitize(titleOf(lesson), 200) : "Raft lessons"),
    h("div", { class: "prose", "aria-live": "polite" }, body),
    h("div", { class: "prose" }, exercise && h(ExerciseBox, { session, exercise })),
    h("div", { class: "prose notes" }, paragraphs(told?.note ?? "", "aside")),
  );
  return h(
    "section",
    { class: "narration", "aria-label": "lesson" },
    text,
    h("p", { id: "own", class: "muted" }, describeOwnCommands(session)),
    h("p", { id: "error", class: "error", role: "alert" }, sanitize(error, 600)),
    outline && h(Controls, { session, outline }),
  );
}

/** @param {Session} session */
function describeOwnCommands({ outline, commands, isExperiment, missing }) {
  if (commands.length === 0) return "";
  if (!isExperiment) return `You are taking the next step by hand: ${missing?.length} to go.`;
  const count = countOf(commands.length, "action");
  return `Your ${outline?.exercise ? "attempt" : "experiment"} has ${count}. Back undoes one.`;
}

/** @param {Step} step */
function describeGuess(step) {
  const guess = step.answers[guesses.get(step) ?? -1];
  const text = guess?.is_right ? "Your prediction was right." : "It turned out otherwise.";
  return guess && verdict(guess.is_right, text);
}

/**
 * @param {Step} step
 * @param {(() => void)|null} onAnswer Null if the question is closed.
 * @param {import("../core/html.js").Children} [note]
 */
function drawQuestion(step, onAnswer, note) {
  const answers = step.answers.map(({ text }, i) => {
    const onClick = () => {
      guesses.set(step, i);
      document.getElementById("next")?.focus({ preventScroll: true });
      onAnswer?.();
    };
    const marks = classes({ chosen: !onAnswer && guesses.get(step) === i });
    return h("button", { class: marks, disabled: !onAnswer, onClick }, sanitize(text, 200));
  });
  return h(
    "div",
    { class: "predict", role: "group", "aria-label": "predict" },
    h("h2", {}, "Predict"),
    h("p", {}, markUp(step.question)),
    h("div", { class: "buttons" }, answers),
    note,
  );
}
