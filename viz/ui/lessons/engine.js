// What the lessons' page needs of its engine. There are two, which run the same C++: vizor's child
// process (../lessons.js), and WebAssembly in the course's file (file/main.js).

/**
 * Both functions throw an error for the user if they fail.
 * @typedef {object} Engine
 * @property {() => Promise<{course: {id: string, text: string}[], file: string|null}>} loadCourse
 *   Returns the course, and the script of `graftd vizor lessons FILE` or null.
 * @property {(script: string) => Promise<import("./types.js").Replay>} runScript
 *   Replays a script. The caller runs one at a time.
 */

/** The error of a script. */
export class ScriptError extends Error {
  /**
   * @param {string} message
   * @param {number} line Counts from 1; 0 if no line is at fault.
   */
  constructor(message, line) {
    super(message);
    this.line = line;
  }
}
