// A student's position: a lesson, a step of it, and the student's own commands after that step.
// Together they are a script, which is replayed after each change. Uses no DOM.

import { missingDeliveries } from "./by_hand.js";
import { ScriptError } from "./engine.js";

/** The ID of the file that `graftd vizor lessons FILE` has opened. */
const FILE_ID = "file";
/** The output that tests expect of a step. It would swallow the lines that a lecturer adds. */
const EXPECTED_OUTPUT = /\r?\n---(\r?\n.*\S.*)+/g;
const FRAME_MS = 100;
/** The simulated time of one frame of Play at speed 1, with and without messages in flight. */
const FRAME_SIMULATED_MS = { busy: 5, idle: 25 };

/** @typedef {import("./types.js").Replay} Replay */
/** @typedef {{id: string, text: string}} Lesson The ID is empty if the engine lacks it. */

/** @param {Lesson} lesson */
export function titleOf({ text }) {
  return /^\s*Title:(.*)$/m.exec(text)?.[1]?.trim() || "Untitled";
}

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
   * @param {() => void} onChange
   */
  constructor(engine, rounds, onChange) {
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

  /** Returns the script that leads to a position, by default the present one. */
  script(step = this.step, commands = this.commands) {
    const lines = (this.lesson?.text ?? "")
      .split("\n")
      .slice(0, this.outline?.steps[step - 1]?.last_line ?? 0);
    const text = lines.join("\n").trimEnd().replace(EXPECTED_OUTPUT, "");
    return `${[text, ...commands].join("\n\n")}\n`;
  }

  /**
   * Returns the URL fragment that load() restores the position from.
   * @param {boolean} isPortable True if it must also work without the lecturer's file.
   */
  fragment(isPortable) {
    const { id = "", text = "" } = this.lesson ?? {};
    const hasText = id === "" || (isPortable && id === FILE_ID);
    const fields = new URLSearchParams(hasText ? { script: text } : { lesson: id });
    if (this.step > 1) fields.set("step", String(this.step));
    for (const command of this.commands) fields.append("do", command);
    // Chat programs take a final asterisk for markup.
    return `#${fields}`.replaceAll("*", "%2A");
  }

  /**
   * Loads the lessons, and goes to the position in a URL fragment or else to the first lesson.
   * @param {string} fragment
   */
  load(fragment) {
    return this.#change(async () => {
      const { course, file } = await this.engine.loadCourse();
      this.lessons = file === null ? course : [{ id: FILE_ID, text: file }, ...course];
      // A course site may have escaped the link twice.
      const fields = new URLSearchParams(fragment.slice(1).replaceAll("&amp;", "&"));
      const [id, text] = [fields.get("lesson"), fields.get("script")];
      const lesson =
        text === null
          ? this.lessons.find((each) => id === null || each.id === id)
          : { id: "", text };
      if (!lesson) throw new Error(`There is no lesson “${id}”. Choose one from the list.`);
      await this.#open(lesson, Math.floor(Number(fields.get("step"))) || 1, fields.getAll("do"));
    });
  }

  /** @param {Lesson} lesson */
  open(lesson) {
    return this.#change(() => this.#open(lesson, 1, []));
  }

  /**
   * Goes to a step of the lesson, and forgets the student's commands.
   * @param {number} step
   */
  goTo(step) {
    return this.#change(() => this.#moveTo(step, []));
  }

  /**
   * Like goTo(), but plays the rounds of the step.
   * @param {number} step
   */
  playStep(step) {
    return this.#change(() => this.#moveTo(step, [], "play"));
  }

  /** Undoes the student's last command or, if there is none, a step of the lesson. */
  back() {
    return this.#change(() =>
      this.commands.length > 0
        ? this.#moveTo(this.step, this.commands.slice(0, -1))
        : this.#moveTo(this.step - 1, []),
    );
  }

  /** @param {string} command */
  run(command) {
    const { step } = this;
    return this.#change(async () => {
      if (this.step !== step) return; // An earlier command has completed the step by hand.
      await this.#moveTo(this.step, [...this.commands, command], "play");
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
        return this.#moveTo(this.step, [...before, `play ${Math.ceil(playedMs)}`]);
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
    this.#play = null;
    return this.#enqueue(action);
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
      this.onChange();
    });
    return this.#queue;
  }

  /**
   * @param {Lesson} lesson
   * @param {number} step
   * @param {string[]} commands
   */
  async #open(lesson, step, commands) {
    try {
      const outline = await replayScript(this.engine, lesson.text, true);
      Object.assign(this, { lesson, outline });
    } catch (error) {
      Object.assign(this, { lesson, outline: null, step, commands });
      this.rounds.show(null);
      throw error;
    }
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
    Object.assign(this, { step, commands });
    this.rounds[method](replay);
  }
}
