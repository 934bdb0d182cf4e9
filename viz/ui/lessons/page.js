// The page of the Raft lessons (lessons.html).
//
// A Session (session.js) holds a script and the student's position in it. For each change, an
// engine (engine.js) replays the script on real replicas (viz/raft/lessons/replay.hpp), and the
// views draw the rounds of its last step (rounds.js). No Raft is computed here. The rules at the
// top of app.js apply.

import { byId, el, setText } from "../core/dom.js";
import { resizeHook } from "../core/paint.js";
import { sanitize } from "../core/sanitize.js";
import { initTheme } from "../core/theme.js";
import { releaseFocusAfterClick } from "./controls.js";
import { Diagram } from "./diagram.js";
import { Invariants } from "./invariants.js";
import { Logs } from "./logs.js";
import { Narration } from "./narration.js";
import { Rounds } from "./rounds.js";
import { Session, titleOf } from "./session.js";
import { initSharing } from "./sharing.js";
import { Stage } from "./stage.js";

/**
 * Builds the page, and goes to the position in its address.
 * @param {import("./engine.js").Engine} engine
 */
export function startLessons(engine) {
  initTheme();
  const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
  const rounds = new Rounds(draw, () => !reducedMotion.matches);
  const session = new Session(engine, rounds, draw);
  const narration = new Narration(session);
  const stage = new Stage(session, draw);
  const logs = new Logs(rounds, draw);
  const diagram = new Diagram(rounds, draw);
  const invariants = new Invariants(byId("invariants"));
  const course = /** @type {HTMLSelectElement} */ (byId("course"));
  byId("main").replaceChildren(
    el(
      "div",
      { class: "views" },
      narration.element,
      stage.element,
      el(
        "section",
        { class: "stage-logs", "aria-label": "logs and messages" },
        logs.element,
        diagram.element,
      ),
    ),
  );

  function draw() {
    const { lesson, replay } = session;
    drawCourse(course, session);
    narration.draw();
    stage.draw();
    logs.draw();
    diagram.draw();
    invariants.draw(replay);
    if (!lesson) return;
    document.title = `${sanitize(titleOf(lesson), 80)} · graftd lessons`;
    // Browsers limit how often the address may change.
    if (!session.isPlaying && !session.isBusy) updateAddress(session.fragment(false));
  }

  initSharing(session);
  releaseFocusAfterClick(course);
  course.addEventListener("change", () => {
    const lesson = session.lessons[course.selectedIndex];
    if (lesson) void session.open(lesson);
  });
  addEventListener("hashchange", () => void session.load(location.hash));
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
  resizeHook.notify = draw;
  void session.load(location.hash);
}

/**
 * If a move has discarded the student's commands, the browser's Back button restores them.
 * @param {string} fragment
 */
function updateAddress(fragment) {
  if (fragment === location.hash) return;
  const countCommands = (/** @type {string} */ hash) =>
    new URLSearchParams(hash.slice(1)).getAll("do").length;
  const hasDiscarded = countCommands(fragment) === 0 && countCommands(location.hash) > 1;
  try {
    history[hasDiscarded ? "pushState" : "replaceState"](null, "", fragment);
  } catch {
    // A frame may have no address of its own, and an address has a size limit. Links still work.
  }
}

/**
 * @param {HTMLSelectElement} course
 * @param {Session} session
 */
function drawCourse(course, { lessons, lesson }) {
  const shown = lesson && !lessons.includes(lesson) ? [...lessons, lesson] : lessons;
  while (course.length > shown.length) course.remove(shown.length);
  shown.forEach((each, i) => {
    const option = course.options[i] ?? course.appendChild(el("option"));
    setText(option, `${i + 1}. ${sanitize(titleOf(each), 60)}`);
  });
  course.selectedIndex = lesson ? shown.indexOf(lesson) : -1;
}
