// The controls that move through a lesson: the command box, the slider, the buttons and the keys.

import { openDialog } from "../core/dialogs.js";
import { h, useRef } from "../core/html.js";
import { classes, useDocumentEvent } from "../views/stage/parts.js";

/** @typedef {import("./session.js").Session} Session */

export const SPEEDS = new Map([
  [0, "By hand"],
  [0.5, "½× speed"],
  [1, "1× speed"],
  [2, "2× speed"],
  [4, "4× speed"],
]);

/** The select box that has the focus because of a click. @type {EventTarget|null} */
let clicked = null;

/**
 * Returns a select box. After a choice with the mouse, it gives up the focus, so that the arrow
 * keys move in the lesson.
 * @param {{id?: string, "aria-label": string}} props
 * @param {import("../core/html.js").Children} options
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
    options,
  );
}

/**
 * @param {number} value
 * @param {string} label
 */
export function option(value, label) {
  return h("option", { value: String(value) }, label);
}

/** @param {{session: Session, outline: import("./types.js").Replay}} props */
export function Controls({ session, outline }) {
  const { step, rounds } = session;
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
    // A slip must not reveal a solution.
    disabled: Boolean(outline.exercise) && step === 1,
    onChange: ({ currentTarget }) => void session.goTo(Number(currentTarget.value)),
  });
  const speeds = [...SPEEDS].map(([value, label]) => option(value, label));
  const speed = selectBox({ "aria-label": "speed" }, speeds, rounds.speed, (value) => {
    rounds.speed = value;
    session.progress.speed = value;
    if (value === 0) rounds.goTo(rounds.round);
  });
  const position = `Step ${step} of ${outline.steps.length}`;
  return h(
    "div",
    { class: "controls" },
    h(CommandBox, { session, outline }),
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

/** @param {import("./types.js").Replay} outline */
function showHelp({ help }) {
  const rows = help.map(({ usage, text }) => [h("dt", {}, usage), h("dd", {}, text)]);
  openDialog("Commands", () => h("dl", { tabIndex: 0 }, rows));
}

/** @param {{session: Session, outline: import("./types.js").Replay}} props */
function CommandBox({ session, outline }) {
  const ref = useRef(/** @type {HTMLInputElement|null} */ (null));
  /** The command that is being replayed. It stays in the box, in case it fails. */
  const running = useRef("");
  async function run() {
    const input = ref.current;
    const command = input?.value.trim();
    if (!input || !command || command === running.current) return;
    if (/^(help\b|\?$)/i.test(command)) {
      input.value = "";
      return showHelp(outline);
    }
    running.current = command;
    await session.run(command);
    running.current = "";
    if (session.error === "" && input.value.trim() === command) input.value = "";
  }
  const onKeyDown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter") return;
    event.preventDefault(); // The key would press the first button of the help.
    void run();
  };
  const options = outline.commands.map((value) => h("option", { value }));
  return h(
    "div",
    { class: "command" },
    h("input", {
      ref,
      "aria-label": "command",
      placeholder: "Type a command, or help",
      list: "commands",
      spellcheck: false,
      autocapitalize: "off",
      onKeyDown,
    }),
    h("datalist", { id: "commands" }, options),
    h("button", { onClick: run }, "Run"),
  );
}

/** @param {Session} session */
function moveButtons(session) {
  const { outline, step, rounds } = session;
  const move = nextMove(session);
  const primary = !session.isExperiment && (!outline?.exercise || step > 1);
  const back = { title: "Left Arrow or Page Up", disabled: !canGoBack(session) };
  const play = { title: "let time pass, and let messages arrive by themselves" };
  const next = { id: "next", title: "Right Arrow or Page Down", class: classes({ primary }) };
  const isMoving = session.isPlaying || rounds.isRunning;
  return [
    h("button", { ...back, onClick: () => goBack(session) }, "Back"),
    h("button", { ...play, onClick: () => togglePlay(session) }, isMoving ? "Pause" : "Play"),
    h("button", { ...next, disabled: !move.run, onClick: move.run }, move.label),
  ];
}

/**
 * A field keeps the arrows that it needs, and so does anything that can scroll.
 * @param {Session} session
 * @param {KeyboardEvent} event
 */
function actionOf(session, { key, target, altKey, ctrlKey, metaKey, shiftKey }) {
  const { rounds } = session;
  const isIn = (/** @type {string} */ selector) =>
    target instanceof Element && target.closest(selector) !== null;
  if (altKey || ctrlKey || metaKey || shiftKey || isIn("dialog")) return null;
  if (key.startsWith("Arrow") && isIn("input")) return null;
  if (key === "ArrowRight" || key === "PageDown") return () => goForward(session);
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
function goForward(session) {
  const { rounds } = session;
  if (rounds.isRunning) rounds.goTo(rounds.last);
  else nextMove(session).run?.();
}

/** @param {Session} session */
function togglePlay(session) {
  if (session.isPlaying || session.rounds.isRunning) return session.pause();
  return session.rounds.isAtEnd ? session.play() : session.rounds.resume();
}

/**
 * Returns what the button on the right does. A click may come just after the rounds have ended by
 * themselves, so the button has the same label before and after that, and never leaves an
 * experiment.
 * @param {Session} session
 * @returns {{label: string, run?: () => void}} `run` is absent if the button is disabled.
 */
function nextMove(session) {
  const { outline, step, rounds, isExperiment, followingLesson } = session;
  const skip = () => rounds.goTo(rounds.last);
  if (!rounds.isRunning && rounds.round < rounds.last) {
    return { label: "Next round", run: () => rounds.next() };
  }
  if (isExperiment) return { label: "Skip", run: rounds.isRunning ? skip : undefined };
  // The next step of an exercise is its solution, which has a button of its own.
  const isLast = step >= (outline?.steps.length ?? 0) || (outline?.exercise && step === 1);
  if (!isLast) {
    return { label: "Next", run: rounds.isRunning ? skip : () => session.playStep(step + 1) };
  }
  if (!followingLesson) return { label: "Next", run: rounds.isRunning ? skip : undefined };
  const leave = () => session.open(followingLesson);
  return { label: "Next lesson", run: rounds.isRunning ? undefined : leave };
}
