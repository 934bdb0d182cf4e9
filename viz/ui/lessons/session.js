// A student's position: a lesson, a step of it, and the student's own commands after that step.
// Together they are a script, which is replayed after each change. Each position is handed to
// Progress, so that no change loses the student's work. Uses no DOM.

import { missingDeliveries } from "./by_hand.js";
import { ScriptError } from "./engine.js";
import { LinkError, readLink, withoutPunctuation } from "./link.js";
import { endsWithActions } from "./script.js";

/** The ID of the file that `graftd vizor lessons FILE` has opened. */
const FILE_ID = "file";
/** The output that tests expect of a step. It would swallow the lines that a lecturer adds. */
const EXPECTED_OUTPUT = /\r?\n---(\r?\n.*\S.*)+/g;
const FRAME_MS = 100;
/** The simulated time of one frame of Play at speed 1, with and without messages in flight. */
const FRAME_SIMULATED_MS = { busy: 5, idle: 25 };

/** @typedef {import("./types.js").Replay} Replay */
/** @typedef {{id: string, text: string}} Lesson The ID is empty if the engine lacks it. */

/** @typedef {import("./link.js").Position} Position */

/**
 * Replays a script. Throws an error for the user, which quotes the line that is at fault.
 * @param {import("./engine.js").Engine} engine
 * @param {string} script
 * @param {boolean} isFile True if the user can look up the script's lines by their numbers.
 */
async function replayScript(engine, script, isFile) {
  try {
    return await engine.runScript(script);
  } catch (error) {
    if (!(error instanceof ScriptError)) throw error;
    const line = script.split("\n")[error.line - 1]?.trim();
    const place = isFile ? `Line ${error.line}, ` : "";
    throw line ? new Error(`${place}“${line.slice(0, 80)}”: ${error.message}`) : error;
  }
}

/**
 * Returns a command of a link. The period of a reason may have been taken for that of a mail.
 * @param {string} command
 * @param {Replay} outline
 */
function completeReason(command, { exercise }) {
  const answers = exercise?.reasons.map(({ text }) => `Cannot: ${text}`) ?? [];
  if (answers.includes(command)) return command;
  return answers.find((answer) => withoutPunctuation(answer) === command) ?? command;
}

/** @param {number} ms */
function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export class Session {
  /** The lessons that the engine has. @type {Lesson[]} */
  lessons = [];
  /** @type {Lesson|null} */
  lesson = null;
  /** The replay of the whole lesson, for its narration. @type {Replay|null} */
  outline = null;
  /** The number of the lesson's steps that have run. */
  step = 0;
  /** @type {string[]} */
  commands = [];
  /** The student's answer to the question of the present step, or -1. */
  guess = -1;
  /** True if the lesson is a saved experiment or attempt. */
  isSaved = false;
  /**
   * What the student had done in the exercise before turning to its author's solution.
   * @type {{position: Position, isSolved: boolean}|null}
   */
  #attempt = null;
  /** Why the latest change has failed, or "". */
  error = "";
  /** Identifies the Play that is running, or is null. @type {object|null} */
  #play = null;
  /** True while a change waits for its replay. */
  isBusy = false;
  #queue = Promise.resolve();

  /**
   * @param {import("./engine.js").Engine} engine
   * @param {import("./rounds.js").Rounds} rounds It shows each replay.
   * @param {import("./progress.js").Progress} progress
   * @param {() => void} onChange
   */
  constructor(engine, rounds, progress, onChange) {
    this.progress = progress;
    this.engine = engine;
    this.rounds = rounds;
    this.onChange = onChange;
  }

  /** The replay up to the present position. */
  get replay() {
    return this.rounds.replay;
  }

  get isPlaying() {
    return this.#play !== null;
  }

  /**
   * The messages that remain of the next step if the student can take it by hand, or else null. The
   * next step of an exercise is its solution.
   */
  get missing() {
    const { outline, replay, step } = this;
    if (!outline || !replay || outline.exercise) return null;
    return missingDeliveries(outline.steps[step], replay.steps.slice(step));
  }

  /** True if the student has left the lesson's script. */
  get isExperiment() {
    return this.commands.length > 0 && this.missing === null;
  }

  /** True if the student has reached an exercise's goal, or has said why that is impossible. */
  get isSolved() {
    return Boolean(this.replay?.is_goal_met || this.replay?.exercise?.chosen_reason?.is_right);
  }

  get followingLesson() {
    return this.lessons.find((_, i) => this.lessons[i - 1] === this.lesson);
  }

  /** True if the steps of an exercise's own solution are shown. */
  get showsExplanation() {
    return Boolean(this.outline?.exercise) && this.step > 1 && !this.isSaved;
  }

  /**
   * The present position, in a form that works in every copy of the course.
   * @returns {Position}
   */
  get position() {
    const { lesson, step, commands } = this;
    return { ...this.#nameOf(lesson ?? { id: "", text: "" }), step, commands };
  }

  /** The present position, which names the lecturer's file instead of containing it. */
  get localPosition() {
    const { lesson, position } = this;
    return lesson?.id === FILE_ID ? { ...position, id: FILE_ID, script: null } : position;
  }

  /** The student's own work on the exercise while its explanation is shown, or else null. */
  get ownAnswer() {
    if (!this.lesson || !this.showsExplanation) return null;
    if (this.#attempt?.isSolved) return this.#attempt.position;
    const attempt = this.#attempt?.position ?? this.#experiments.find(({ step }) => step === 1);
    return this.solutionOf(this.lesson) ?? attempt ?? null;
  }

  /** The student's latest experiment in this lesson, if there is one. */
  get latestExperiment() {
    return this.#experiments[0];
  }

  get #experiments() {
    const { id, script } = this.position;
    return this.progress.experiments.filter((each) => each.id === id && each.script === script);
  }

  /** @param {Lesson} lesson */
  isInCourse({ id }) {
    return id !== "" && id !== FILE_ID;
  }

  /** @param {Lesson} lesson */
  solutionOf(lesson) {
    return this.progress.solutionOf(this.#nameOf(lesson));
  }

  /**
   * Returns the lesson of a position, or undefined if the course lacks it.
   * @param {Position} position
   * @returns {Lesson|undefined}
   */
  lessonAt({ id, script }) {
    if (script === null) return this.lessons.find((each) => id === "" || each.id === id);
    const file = this.lessons.find((each) => each.id === FILE_ID && each.text === script);
    return file ?? { id: "", text: script };
  }

  /** Returns the script that leads to a position, by default the present one. */
  script(step = this.step, commands = this.commands) {
    const lines = (this.lesson?.text ?? "")
      .split("\n")
      .slice(0, this.outline?.steps[step - 1]?.last_line);
    const text = lines.join("\n").trimEnd().replace(EXPECTED_OUTPUT, "");
    return `${[text, ...commands].join("\n\n")}\n`;
  }

  /** Returns the script that leads to the student's work or, if there is none, the whole lesson. */
  savedScript() {
    const { step, commands } = this.ownAnswer ?? this;
    // A comment would become narration, which marks a step as an author's.
    const actions = commands.filter((command) => !command.startsWith("#"));
    return this.script(actions.length > 0 ? step : Infinity, actions);
  }

  /**
   * Loads the lessons, and goes to the position in a URL fragment. If that is empty, it opens the
   * lecturer's file, or the place where the student has left the course, or the first lesson.
   * @param {string} fragment
   */
  load(fragment) {
    return this.#change(async () => {
      const { course, file } = await this.engine.loadCourse();
      this.lessons = file === null ? course : [{ id: FILE_ID, text: file }, ...course];
      try {
        if (fragment !== "") return await this.#restore(readLink(fragment));
      } catch (error) {
        // The previous position must not be mistaken for that of a link which has not opened.
        if (error instanceof LinkError) this.#close(null);
        throw error;
      }
      const place = file === null ? this.progress.place : null;
      const openFirst = async () => this.lessons[0] && this.#open(this.lessons[0], null, []);
      await (place ? this.#restore(place).catch(openFirst) : openFirst());
    });
  }

  /** @param {Position} position */
  restore(position) {
    return this.#change(() => this.#restore(position));
  }

  /**
   * Opens a lesson at its first step, or a saved experiment at its last one.
   * @param {Lesson} lesson
   */
  open(lesson) {
    return this.#change(() => this.#open(lesson, null, []));
  }

  /**
   * Goes to a step of the lesson, and leaves the student's commands.
   * @param {number} step
   */
  goTo(step) {
    return this.#change(() => this.#moveTo(step, []));
  }

  /**
   * Like goTo(), but plays the rounds of the step.
   * @param {number} step
   * @param {number} [guess] The student's answer to the step's question.
   */
  playStep(step, guess = -1) {
    return this.#change(async () => {
      await this.#moveTo(step, [], "play");
      this.guess = guess;
    });
  }

  /** Undoes the student's last command or, if there is none, a step of the lesson. */
  back() {
    return this.#change(() => {
      const { step, commands } = this;
      if (commands.length > 0) return this.#moveTo(step, commands.slice(0, -1));
      return this.#moveTo(step - 1, step === 2 ? (this.#attempt?.position.commands ?? []) : []);
    });
  }

  /** @param {string} command */
  run(command) {
    const { step } = this;
    return this.#change(async () => {
      if (this.step !== step) return; // An earlier command has completed the step by hand.
      await this.#act([...this.commands, command], "play");
      await this.#continueAfterDeliveries();
    });
  }

  /** Lengthens one `play` command frame by frame, until pause() or another change. */
  async play() {
    const play = {};
    this.#play = play;
    let playedMs = 0;
    while (this.#play === play) {
      const frame = sleep(FRAME_MS);
      await this.#enqueue(() => {
        const before = playedMs === 0 ? this.commands : this.commands.slice(0, -1);
        const frameMs = FRAME_SIMULATED_MS[this.replay?.messages.length ? "busy" : "idle"];
        playedMs += frameMs * (this.rounds.speed || 1);
        return this.#act([...before, `play ${Math.ceil(playedMs)}`], "show");
      });
      await frame;
    }
  }

  /** Stops Play, and the rounds. */
  pause() {
    return this.#change(async () => this.rounds.goTo(this.rounds.round));
  }

  /** @param {() => Promise<void>} action */
  #change(action) {
    const endsPlay = this.isPlaying;
    this.#play = null;
    return this.#enqueue(() => {
      if (endsPlay) this.#remember();
      return action();
    });
  }

  /**
   * Runs `action` after the earlier ones, so that each begins at the position that they left.
   * @param {() => Promise<void>} action
   */
  #enqueue(action) {
    this.#queue = this.#queue.catch(reportError).then(async () => {
      this.isBusy = true;
      try {
        await action();
        this.error = "";
      } catch (error) {
        this.error = /** @type {Error} */ (error).message;
        this.#play = null;
      }
      this.isBusy = false;
      // Each frame of Play replaces the last command, so it would count as another experiment.
      if (!this.isPlaying) this.#remember();
      this.onChange();
    });
    return this.#queue;
  }

  #remember() {
    if (!this.outline) return;
    this.progress.keepPlace(this.position);
    if (this.isExperiment) this.progress.keepExperiment(this.position);
  }

  /** @param {Lesson} lesson */
  #nameOf(lesson) {
    return this.isInCourse(lesson)
      ? { id: lesson.id, script: null }
      : { id: "", script: lesson.text };
  }

  /**
   * Moves to the result of the student's own action. Only that can solve an exercise, so opening
   * another student's link leaves one's own solution alone.
   * @param {string[]} commands
   * @param {"show"|"play"} method
   */
  async #act(commands, method) {
    const wasSolved = this.isSolved;
    await this.#moveTo(this.step, commands, method);
    if (this.step === 1 && this.isSolved && !wasSolved) this.progress.keepSolution(this.position);
  }

  /** @param {Position} position */
  async #restore(position) {
    const lesson = this.lessonAt(position);
    if (!lesson)
      throw new LinkError(`There is no lesson “${position.id}”. Choose one from the list.`);
    await this.#open(lesson, position.step, position.commands);
  }

  /**
   * Shows no cluster.
   * @param {Lesson|null} lesson
   */
  #close(lesson) {
    Object.assign(this, { lesson, outline: null, step: 0, commands: [] });
    this.rounds.show(null);
  }

  /**
   * @param {Lesson} lesson
   * @param {number|null} wanted Null for the step at which the lesson begins.
   * @param {string[]} linked The student's commands.
   */
  async #open(lesson, wanted, linked) {
    const outline = await replayScript(this.engine, lesson.text, true).catch((error) => {
      this.#close(lesson);
      Object.assign(this, { step: wanted ?? 1, commands: linked }); // A reload can try again.
      throw error;
    });
    const isSaved = !this.isInCourse(lesson) && endsWithActions(lesson, outline);
    Object.assign(this, { lesson, outline, isSaved, step: 0, commands: [] });
    this.#attempt = null;
    const step = wanted ?? (isSaved ? outline.steps.length : 1);
    const commands = linked.map((command) => completeReason(command, outline));
    await this.#moveTo(step, commands).catch(async (error) => {
      await this.#moveTo(step, []); // If a command fails, the lesson's step remains.
      throw error;
    });
    await this.#continueAfterDeliveries();
  }

  /** If the student has taken the next step by hand, goes to the end of that step. */
  async #continueAfterDeliveries() {
    if (this.missing?.length !== 0) return;
    if (!this.rounds.isAtEnd) await sleep(this.rounds.moment?.flightMs ?? 0);
    await this.#moveTo(this.step + 1, []);
  }

  /**
   * @param {number} wanted A step, which may be out of range.
   * @param {string[]} commands
   * @param {"show"|"play"} [method] The method of Rounds that gets the replay.
   */
  async #moveTo(wanted, commands, method = "show") {
    const step = Math.min(Math.max(wanted, 1), this.outline?.steps.length ?? 0);
    const replay = await replayScript(this.engine, this.script(step, commands), false);
    if (this.outline?.exercise && this.step === 1 && step > 1) {
      const { position, isSolved } = this;
      this.#attempt = position.commands.length > 0 ? { position, isSolved } : null;
    }
    if (step !== this.step) this.guess = -1;
    Object.assign(this, { step, commands });
    this.rounds[method](replay);
  }
}
