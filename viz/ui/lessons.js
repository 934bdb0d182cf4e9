// The entry point of the Raft lessons, which have a page of their own (lessons.html).
//
// A Session (lessons/session.js) holds a script and the student's position in it. For each change,
// vizor replays the script on real replicas (viz/raft/lessons/replay.hpp), and the views draw the
// rounds of its last step (lessons/rounds.js). No Raft is computed here. The rules at the top of
// app.js apply.

import { byId, el, setText } from "./core/dom.js";
import { resizeHook } from "./core/paint.js";
import { sanitize } from "./core/sanitize.js";
import { initTheme } from "./core/theme.js";
import { releaseFocusAfterClick } from "./lessons/controls.js";
import { Diagram } from "./lessons/diagram.js";
import { Invariants } from "./lessons/invariants.js";
import { Logs } from "./lessons/logs.js";
import { Narration } from "./lessons/narration.js";
import { Rounds } from "./lessons/rounds.js";
import { Session, titleOf } from "./lessons/session.js";
import { Stage } from "./lessons/stage.js";
import { copyText } from "./views/copy.js";

initTheme();
const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
const rounds = new Rounds(draw, () => !reducedMotion.matches);
const session = new Session(rounds, draw);
const narration = new Narration(session);
const stage = new Stage(session, draw);
const logs = new Logs(rounds, draw);
const diagram = new Diagram(rounds, draw);
const invariants = new Invariants(byId("invariants"));
const course = /** @type {HTMLSelectElement} */ (byId("course"));
const fileInput = /** @type {HTMLInputElement} */ (byId("file"));
byId("main").append(el("div", { class: "views" }, narration.element, stage.element,
  el("section", { class: "stage-logs", "aria-label": "logs and messages" },
    logs.element, diagram.element)));
byId("cluster").hidden = !location.pathname.endsWith(".html");

function draw() {
  const { lesson, replay } = session;
  drawCourse();
  narration.draw();
  stage.draw();
  logs.draw();
  diagram.draw();
  invariants.draw(replay);
  if (!lesson) return;
  document.title = `${sanitize(titleOf(lesson), 80)} · graftd lessons`;
  // Browsers limit how often the address may change.
  if (!session.isPlaying && !session.isBusy) updateAddress();
}

/** If a move has discarded the student's commands, the browser's Back button restores them. */
function updateAddress() {
  const fragment = session.fragment(false);
  if (fragment === location.hash) return;
  const countCommands = (/** @type {string} */ hash) =>
    new URLSearchParams(hash.slice(1)).getAll("do").length;
  const hasDiscarded = countCommands(fragment) === 0 && countCommands(location.hash) > 1;
  history[hasDiscarded ? "pushState" : "replaceState"](null, "", fragment);
}

function drawCourse() {
  const { lessons, lesson } = session;
  const shown = lesson && !lessons.includes(lesson) ? [...lessons, lesson] : lessons;
  while (course.length > shown.length) course.remove(shown.length);
  shown.forEach((each, i) => {
    const option = course.options[i] ?? course.appendChild(el("option"));
    setText(option, `${i + 1}. ${sanitize(titleOf(each), 60)}`);
  });
  course.selectedIndex = lesson ? shown.indexOf(lesson) : -1;
}

function save() {
  const url = URL.createObjectURL(new Blob([session.script()], { type: "text/plain" }));
  const name = `${session.lesson?.id || "experiment"}.scenario`;
  Object.assign(el("a"), { href: url, download: name }).click();
  URL.revokeObjectURL(url);
}

releaseFocusAfterClick(course);
course.addEventListener("change", () => {
  const lesson = session.lessons[course.selectedIndex];
  if (lesson) void session.open(lesson);
});
byId("link").addEventListener("click", () =>
  void copyText(new URL(session.fragment(true), location.href).href, byId("link")));
byId("save").addEventListener("click", save);
byId("open").addEventListener("click", () => fileInput.click());
fileInput.addEventListener("change", async () => {
  const text = await fileInput.files?.[0]?.text();
  fileInput.value = "";
  if (text !== undefined) await session.open({ id: "", text });
});
addEventListener("hashchange", () => void session.load(location.hash));
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
resizeHook.notify = draw;
void session.load(location.hash);
