// Reads a lesson's title and chapter, and recognizes a saved attempt. Uses no DOM.

/** @typedef {import("./types.js").Replay} Replay */

/** @param {{text: string}} lesson */
export function titleOf({ text }) {
  return /^\s*Title:(.*)$/m.exec(text)?.[1]?.trim() || "Untitled";
}

/**
 * Returns "" if the lesson names no chapter.
 * @param {{text: string}} lesson
 */
export function chapterOf({ text }) {
  return /^\s*Chapter:(.*)$/m.exec(text)?.[1]?.trim() ?? "";
}

/**
 * Returns true if a script ends with a student's actions. Save writes each action as a step of one
 * line without narration, whereas an author explains a step. In an exercise, all steps after the
 * setup must be such actions, because any others are its author's solution.
 * @param {{text: string}} lesson
 * @param {Replay} outline
 */
export function endsWithActions({ text }, { steps, exercise }) {
  const lines = text.split("\n");
  const areActions = steps.slice(1).map((step, i) => {
    const own = lines.slice(steps[i]?.last_line, step.last_line);
    // An answer with "Cannot:" is no command, so it shares the step of the action after it.
    const commands = own.filter((line) => !/^\s*(Cannot:|$)/.test(line));
    return step.text === "" && commands.length <= 1;
  });
  return areActions.at(-1) === true && (!exercise || areActions.every(Boolean));
}
