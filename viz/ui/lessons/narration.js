// The column beside the stage: the lesson's text, its question or goal, and the controls.

import { h, useLayoutEffect, useRef } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { countOf } from "../core/time.js";
import { classes } from "../views/stage/parts.js";
import { Controls } from "./controls.js";
import { ExerciseBox } from "./exercise.js";
import { markUp, paragraphs, verdict } from "./prose.js";
import { titleOf } from "./script.js";

/** @typedef {import("./session.js").Session} Session */
/** @typedef {import("./types.js").Step} Step */

const FOREIGN = "Not from the course: a link or a file has brought its own script.";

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
  useLayoutEffect(() => {
    if (error !== "") document.getElementById("error")?.scrollIntoView({ block: "nearest" });
  }, [error]);
  const offer = missing && h("p", { class: "aside" }, "Or click the messages to deliver them.");
  const body = [
    !open && present && describeGuess(present.answers[session.guess]),
    paragraphs(told?.text ?? ""),
    open && drawQuestion(open, session.guess, null),
    asked && drawQuestion(asked, -1, (guess) => session.playStep(step + 1, guess), offer),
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
    h("p", { id: "own", class: "muted" }, outline && drawOwnWork(session)),
    h("p", { id: "error", class: "error", role: "alert" }, sanitize(error, 600)),
    outline && h(Controls, { session, outline }),
  );
}

/**
 * Returns the student's commands with the way back to the lesson, or else the way back to them.
 * @param {Session} session
 */
function drawOwnWork(session) {
  const { lesson, outline, step, commands, isExperiment, missing } = session;
  const noun = outline?.exercise ? "attempt" : "experiment";
  if (isExperiment) {
    const onClick = () => session.goTo(step);
    const label = outline?.exercise && step === 1 ? "Start over" : "Rejoin";
    return [
      h("span", {}, `Your ${noun} has ${countOf(commands.length, "action")}.`),
      h("button", { key: "leave", class: "leave", onClick }, label),
    ];
  }
  if (commands.length > 0) return `You are taking the next step by hand: ${missing?.length} to go.`;
  const solution = lesson && session.solutionOf(lesson);
  const kept = solution ?? session.latestExperiment;
  if (!kept || kept.step !== step) return null;
  const onClick = () => session.restore(kept);
  return h("button", { key: "restore", onClick }, `Restore your ${solution ? "solution" : noun}`);
}

/** @param {import("./types.js").Answer|undefined} guess */
function describeGuess(guess) {
  const text = guess?.is_right ? "Your prediction was right." : "It turned out otherwise.";
  return guess && verdict(guess.is_right, text);
}

/**
 * @param {Step} step
 * @param {number} guess The position of the chosen answer, or -1.
 * @param {((guess: number) => void)|null} onAnswer Null if the question is closed.
 * @param {import("../core/html.js").Children} [note]
 */
function drawQuestion(step, guess, onAnswer, note) {
  const answers = step.answers.map(({ text }, i) => {
    const onClick = () => {
      document.getElementById("next")?.focus({ preventScroll: true });
      onAnswer?.(i);
    };
    const marks = classes({ chosen: guess === i });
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
