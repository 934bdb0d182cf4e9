// The page of the Raft lessons (lessons.html).
//
// A Session (session.js) holds a script and the student's position in it. For each change, an
// engine (engine.js) replays the script on real replicas (viz/raft/lessons/replay.hpp), and the
// views draw the rounds of its last step (rounds.js). No Raft is computed here. Each change renders
// the whole page at once.

import { Dialogs } from "../core/dialogs.js";
import { h, render } from "../core/html.js";
import { page } from "../core/page.js";
import { sanitize } from "../core/sanitize.js";
import { initTheme } from "../core/theme.js";
import { SPEEDS } from "./controls.js";
import { lessonList, workButton } from "./course.js";
import { Diagram } from "./diagram.js";
import { invariantsButton } from "./invariants.js";
import { writeAddress } from "./link.js";
import { Logs } from "./logs.js";
import { Narration } from "./narration.js";
import { Progress } from "./progress.js";
import { Rounds } from "./rounds.js";
import { titleOf } from "./script.js";
import { Session } from "./session.js";
import { Sharing } from "./sharing.js";
import { Stage } from "./stage.js";

/**
 * Draws the page, and goes to the position in its address.
 * @param {import("./engine.js").Engine} engine
 * @param {boolean} hasCluster True if the page belongs to a vizor that shows a cluster.
 */
export function startLessons(engine, hasCluster) {
  initTheme();
  const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
  const rounds = new Rounds(draw, () => !reducedMotion.matches);
  const progress = new Progress(() => localStorage);
  if (SPEEDS.has(progress.speed)) rounds.speed = progress.speed;
  const session = new Session(engine, rounds, progress, draw);

  function draw() {
    render([drawHeader(session, hasCluster), drawMain(session), h(Dialogs, {})], document.body);
    if (!session.lesson) return;
    document.title = `${sanitize(titleOf(session.lesson), 80)} · graftd lessons`;
    // Browsers limit how often the address may change.
    if (!session.isPlaying && !session.isBusy) updateAddress(writeAddress(session.localPosition));
  }

  page.changed = draw;
  addEventListener("hashchange", () => void session.load(location.hash));
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
  addEventListener("storage", draw); // Another tab may have solved an exercise.
  guardDoubleClicks();
  document.body.replaceChildren();
  draw();
  void session.load(location.hash);
}

/** Ignores the rest of a double click if its first click has put another button in its place. */
function guardDoubleClicks() {
  let first = "";
  const guard = (/** @type {MouseEvent} */ event) => {
    const button = event.target instanceof Element ? event.target.closest("button") : null;
    const label = button?.textContent ?? "";
    if (event.detail <= 1) first = label;
    else if (button && label !== first) event.stopPropagation();
  };
  addEventListener("click", guard, { capture: true });
}

/**
 * @param {Session} session
 * @param {boolean} hasCluster
 */
function drawHeader(session, hasCluster) {
  return h(
    "header",
    { class: "top" },
    h("div", { class: "brand" }, h("b", {}, "graftd"), " ", h("span", {}, "lessons")),
    h("div", { class: "course" }, lessonList(session), workButton(session)),
    h(
      "nav",
      { class: "tools", "aria-label": "page" },
      session.replay && invariantsButton(session),
      h(Sharing, { session }),
      hasCluster && h("a", { id: "cluster", href: "./" }, "Back to the cluster"),
    ),
  );
}

/** @param {Session} session */
function drawMain(session) {
  const { replay, moment, isAtEnd } = session.rounds;
  const stage = replay &&
    moment && [
      h(Stage, { session, replay, moment }),
      h(
        "section",
        { class: "stage-logs", "aria-label": "logs and messages" },
        h(Logs, { replay, moment }),
        h(Diagram, { replay, moment, isAtEnd }),
      ),
    ];
  const views = h("div", { class: "views" }, h(Narration, { session }), stage);
  return h("main", { id: "main", class: "expert" }, views);
}

/**
 * If a move has left the student's commands, the browser's Back button restores them.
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
