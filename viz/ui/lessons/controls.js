// The controls that move through a lesson: the command box, the slider, the buttons and the keys.

import { h, useRef } from "../core/html.js";
import { classes, useDocumentEvent } from "../views/stage/parts.js";

/** @typedef {import("./session.js").Session} Session */

/** @type {[number, string][]} */
const SPEEDS = [
  [0, "By hand"],
  [0.5, "½× speed"],
  [1, "1× speed"],
  [2, "2× speed"],
  [4, "4× speed"],
];

/** The select box that has the focus because of a click. @type {EventTarget|null} */
let clicked = null;

/**
 * Returns a select box. After a choice with the mouse, it gives up the focus, so that the arrow
 * keys move in the lesson.
 * @param {{id?: string, "aria-label": string}} props
 * @param {[number, string][]} options
 * @param {number} chosen
 * @param {(value: number) => void} onChoose
 */
export function selectBox(props, options, chosen, onChoose) {
  const onChange = (/** @type {Event} */ event) => {
    const select = /** @type {HTMLSelectElement} */ (event.currentTarget);
    onChoose(Number(select.value));
    if (clicked === select) select.blur();
  };
  const onPointerDown = (/** @type {Event} */ event) => (clicked = event.currentTarget);
  return h(
    "select",
    { ...props, value: String(chosen), onChange, onPointerDown, onBlur: () => (clicked = null) },
    options.map(([value, label]) => h("option", { value: String(value) }, label)),
  );
}

/** @param {{session: Session, outline: import("./types.js").Replay}} props */
export function Controls({ session, outline }) {
  const { step, lesson, rounds } = session;
  useDocumentEvent("keydown", (event) => {
    const action = actionOf(session, event);
    if (!action) return;
    event.preventDefault();
    action();
  });
  const slider = h("input", {
    type: "range",
    "aria-label": "step",
    min: 1,
    max: outline.steps.length,
    value: step,
    // A slip must not reveal a solution. The later steps of a saved file are a student's answer.
    disabled: Boolean(outline.exercise) && step === 1 && lesson?.id !== "",
    onChange: ({ currentTarget }) => void session.goTo(Number(currentTarget.value)),
  });
  const speed = selectBox({ "aria-label": "speed" }, SPEEDS, rounds.speed, (value) => {
    rounds.speed = value;
    if (value === 0) rounds.goTo(rounds.round);
  });
  const position = `Step ${step} of ${outline.steps.length}`;
  return h(
    "div",
    { class: "controls" },
    h(CommandBox, { session, usages: outline.commands }),
    h(
      "div",
      { class: "position" },
      h("span", { id: "position", class: "muted" }, position),
      slider,
      speed,
    ),
    h("div", { class: "moves" }, moveButtons(session)),
  );
}

/** @param {{session: Session, usages: string[]}} props */
function CommandBox({ session, usages }) {
  const ref = useRef(/** @type {HTMLInputElement|null} */ (null));
  async function run() {
    const input = ref.current;
    if (!input?.value.trim()) return;
    await session.run(input.value.trim());
    if (session.error === "") input.value = "";
  }
  const options = usages.map((value) => h("option", { value }));
  return h(
    "div",
    { class: "command" },
    h("input", {
      ref,
      "aria-label": "command",
      placeholder: "Type a command",
      list: "commands",
      spellcheck: false,
      autocapitalize: "off",
      onKeyDown: ({ key }) => key === "Enter" && void run(),
    }),
    h("datalist", { id: "commands" }, options),
    h("button", { onClick: run }, "Run"),
  );
}

/** @param {Session} session */
function moveButtons(session) {
  const { outline, step, rounds } = session;
  const move = nextMove(session);
  const primary = outline?.exercise ? step > 1 || session.isSolved : !session.isExperiment;
  const back = { title: "Left Arrow or Page Up", disabled: !canGoBack(session) };
  const play = { title: "let time pass, and let messages arrive by themselves" };
  const next = { id: "next", title: "Right Arrow or Page Down", class: classes({ primary }) };
  const isMoving = session.isPlaying || rounds.isRunning;
  return [
    h("button", { ...back, onClick: () => goBack(session) }, "Back"),
    h("button", { ...play, onClick: () => togglePlay(session) }, isMoving ? "Pause" : "Play"),
    h("button", { ...next, disabled: !move, onClick: move?.run }, move?.label ?? "Next"),
  ];
}

/**
 * A field keeps the arrows that it needs, and so does anything that can scroll.
 * @param {Session} session
 * @param {KeyboardEvent} event
 */
function actionOf(session, { key, target, altKey, ctrlKey, metaKey, shiftKey }) {
  const { isExperiment, rounds } = session;
  const isIn = (/** @type {string} */ selector) =>
    target instanceof Element && target.closest(selector) !== null;
  if (altKey || ctrlKey || metaKey || shiftKey || isIn("dialog")) return null;
  if (key.startsWith("Arrow") && isIn("input")) return null;
  if (key === "ArrowRight" || key === "PageDown") {
    // One key too many must not discard a student's work or a lecturer's demonstration.
    return () => (isExperiment && rounds.round === rounds.last ? null : nextMove(session)?.run());
  }
  const pauses = key === "." ? !isIn("input") : key === " " && !isIn("input, select, button, a");
  if (pauses) return () => togglePlay(session);
  if (key === "ArrowLeft" || key === "PageUp") return () => canGoBack(session) && goBack(session);
  const scrolls = [document.scrollingElement, document.activeElement].some(
    (box) => box && box.scrollHeight > box.clientHeight + 4,
  );
  if (scrolls || isIn("select")) return null;
  if (key === "ArrowDown") return () => rounds.next();
  return key === "ArrowUp" ? () => rounds.goTo(rounds.round - 1) : null;
}

/** @param {Session} session */
function canGoBack({ step, commands }) {
  return step > 1 || commands.length > 0;
}

/** @param {Session} session */
function goBack(session) {
  const { rounds } = session;
  if (rounds.isRunning || rounds.isAtEnd || rounds.round <= 1) void session.back();
  else rounds.goTo(rounds.round - 1);
}

/** @param {Session} session */
function togglePlay(session) {
  if (session.isPlaying || session.rounds.isRunning) return session.pause();
  return session.rounds.isAtEnd ? session.play() : session.rounds.resume();
}

/**
 * Returns what the button on the right does, or null if there is nowhere to go.
 * @param {Session} session
 */
function nextMove(session) {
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
