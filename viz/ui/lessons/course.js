// The list of lessons, and the dialog with the student's solutions and experiments.

import { closeDialog, openDialog } from "../core/dialogs.js";
import { h, muted } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { countOf } from "../core/time.js";
import { option, selectBox } from "./controls.js";
import { chapterOf, titleOf } from "./script.js";

/** @typedef {import("./session.js").Session} Session */
/** @typedef {import("./link.js").Position} Position */

const KEPT = "This browser keeps your solutions, and your latest experiments and attempts.";
const NOT_KEPT =
  "This browser does not let the page store your work, so it lasts only until you close or " +
  "reload the page. Use Save or Copy link to keep it.";

/**
 * Returns the lessons that the engine has, and after them the one from a link or a file.
 * @param {Session} session
 */
function shownLessons({ lessons, lesson }) {
  return lesson && !lessons.includes(lesson) ? [...lessons, lesson] : lessons;
}

/** @param {Session} session */
export function lessonList(session) {
  const { lessons, lesson } = session;
  const shown = shownLessons(session);
  const chapters = Map.groupBy(shown, (each) =>
    session.isInCourse(each) ? chapterOf(each) : "Not from the course",
  );
  const describe = (/** @type {import("./session.js").Lesson} */ each) => {
    const i = shown.indexOf(each);
    const tick = session.solutionOf(each) ? " ✓" : "";
    return option(i, `${i + 1}. ${sanitize(titleOf(each), 60)}${tick}`);
  };
  return selectBox(
    { id: "course", "aria-label": "lesson" },
    [...chapters].map(([label, members]) => h("optgroup", { label }, members.map(describe))),
    lesson ? shown.indexOf(lesson) : -1,
    (position) => lessons[position] && void session.open(lessons[position]),
  );
}

/** @param {Session} session */
export function workButton(session) {
  const onClick = () => {
    void session.pause();
    openDialog("My work", () => drawWork(session));
  };
  return h("button", { id: "work", onClick }, "My work");
}

/** @param {Session} session */
function drawWork(session) {
  const { experiments, isDurable } = session.progress;
  const solutions = shownLessons(session).flatMap((each) => session.solutionOf(each) ?? []);
  const list = (/** @type {string} */ title, /** @type {Position[]} */ positions) => {
    const items = positions.map((position) => drawPosition(session, position));
    return [h("h3", {}, title), items.length > 0 ? h("ul", {}, items) : muted("None yet.")];
  };
  return [
    h("p", { class: isDurable ? "" : "level-warn" }, isDurable ? KEPT : NOT_KEPT),
    h("div", { class: "work" }, list("Solutions", solutions), list("Experiments", experiments)),
  ];
}

/**
 * @param {Session} session
 * @param {Position} position
 */
function drawPosition(session, position) {
  const { step, commands } = position;
  const lesson = session.lessonAt(position);
  if (!lesson) return null;
  const onClick = () => {
    closeDialog();
    void session.restore(position);
  };
  const title = sanitize(titleOf(lesson), 60) + (step > 1 ? `, step ${step}` : "");
  const last = sanitize(commands.at(-1), 40);
  const actions = `${countOf(commands.length, "action")}, up to “${last}”`;
  return h("li", {}, h("button", { onClick }, h("b", {}, title), " ", muted(actions)));
}
