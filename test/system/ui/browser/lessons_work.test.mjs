// Tests that the lessons keep a student's work, hand it in faithfully, and show it in small windows.
// Like lessons.test.mjs, it also runs in the course's file.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { writeLink } from "../../../../viz/ui/lessons/link.js";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { waitForText } from "./helpers.mjs";
import {
  button,
  change,
  copyLink,
  courseOf,
  goTo,
  move,
  open,
  paste,
  save,
  startLessons,
  type,
} from "./lessons.mjs";
import { SKIP_IF_NOT_BUILT as skip } from "./vizor.mjs";

const SOLUTION = ["cut S1", "timeout S2", "stabilize"];
const EXERCISE =
  "# Can it?\nGoal: A is down\nWrong: No.\ncluster A B\n\n# **It can.**\ncrash A\n\n# The end.\n";

async function openAt(t, fragment, options) {
  return open(t, (await startLessons(t)).url + fragment, options);
}

async function solve(page) {
  for (const command of SOLUTION) await type(page, command);
}

// Runs in the browser. Returns true if the last match of a selector is in view and uncovered.
function isInView(selector) {
  const element = [...document.querySelectorAll(selector)].at(-1);
  const { left, top, bottom, width } = element.getBoundingClientRect();
  return [top + 2, bottom - 2].every((y) =>
    element.contains(document.elementFromPoint(left + width / 2, y)),
  );
}

test("a new tab has the place, the speed, the tick and the solution", { skip }, async (t) => {
  const { url } = await startLessons(t);
  const first = await open(t, `${url}#lesson=two-leaders`);
  await solve(first);
  await first.getByLabel("speed").selectOption("2× speed");
  await goTo(first, "figure-7", 2);

  const page = await open(t, url);
  assert.match(page.url(), /#lesson=figure-7&step=2$/);
  assert.equal(await page.getByLabel("speed").inputValue(), "2");
  const ticked = page.locator('optgroup[label="Exercises"] option', { hasText: "✓" });
  assert.match(await ticked.textContent(), /Two leaders ✓$/);
  // Another student's solution does not replace one's own.
  await paste(page, "#lesson=two-leaders&do=cut+S1&do=timeout+S3&do=stabilize");
  await waitForText(page, ".goal", /It has happened/);
  await move(page, "Start over");
  await copyLink(page);
  await waitForText(page, "#notice", /first press “Restore your solution”/);
  await move(page, "Restore your solution");
  assert.match(page.url(), /timeout\+S2/);
});

test("a stored place that does not open gives way to the first lesson", { skip }, async (t) => {
  const { url } = await startLessons(t);
  const page = await open(t, `${url}#lesson=election`);
  const gone = writeLink({ id: "gone", script: null, step: 1, commands: [] });
  await page.evaluate((link) => {
    localStorage.setItem("graftd-lessons/1/place", link);
    localStorage.setItem("graftd-lessons/1/speed", "-7");
  }, gone);
  const next = await open(t, url);
  assert.match(next.url(), /#lesson=purpose$/);
  assert.equal(await next.getByLabel("speed").inputValue(), "1");
});

test("a failed attempt is handed in after a reload, without its comments", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=two-leaders");
  for (const command of ["timeout S2", "# my idea", "timeout S1"]) await type(page, command);
  await move(page, "Solution");
  await page.reload();
  await waitForText(page, ".goal", /author’s answer/);
  assert.match(await readFile(await save(page), "utf8"), /timeout S2\n\ntimeout S1\n$/);
  await waitForText(page, "#notice", /your own answer/);
});

test("the explanation hands in the student's own solution", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=two-leaders");
  await solve(page);
  const link = await copyLink(page);
  await move(page, "Explanation");
  assert.equal(await copyLink(page), link);
  await page.reload();
  await waitForText(page, ".goal", /author’s answer/);
  assert.equal(await copyLink(page), link);
  assert.ok((await readFile(await save(page), "utf8")).endsWith(`${SOLUTION.join("\n\n")}\n`));
});

test("Skip stays Skip, and every experiment can be restored", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=free-play&do=timeout+S1", {
    reducedMotion: "no-preference",
  });
  await change(page, () => button(page, "Deliver all").click());
  await page.dblclick("#next", { force: true });
  assert.equal(await page.textContent("#next"), "Skip");
  assert.equal(await page.isDisabled("#next"), true);
  assert.match(await page.textContent("#own"), /2 actions/);

  await change(page, () => page.locator("#course").press("ArrowUp"));
  await goTo(page, "free-play", 1);
  await move(page, "Restore your experiment");
  await move(page, "Rejoin");
  await type(page, "crash S2");
  await button(page, "My work").click();
  assert.deepEqual(await axeViolations(page), []);
  await page.screenshot({ path: join(ARTIFACTS, "lessons-work.png") });
  await page.getByRole("button", { name: /2 actions, up to “deliver/ }).click();
  await waitForText(page, "#own", /2 actions/);
});

test("a saved attempt opens at its end, and tells if it has failed", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=two-leaders&do=cut+S1&do=timeout+S2");
  assert.match(await page.innerText(".goal"), /not reached/);
  await page.setInputFiles("#file", await save(page));
  await waitForText(page, "#position", /^Step 3 of 3$/);
  assert.match(await page.innerText(".goal"), /saved attempt.*The goal is not reached\./s);
});

test("a lecturer's exercise is locked, and is saved whole", { skip }, async (t) => {
  const page = await openAt(t, `#${new URLSearchParams({ script: EXERCISE })}`);
  assert.equal(await page.getByRole("slider").isDisabled(), true);
  const path = await save(page);
  assert.equal(await readFile(path, "utf8"), EXERCISE);
  await goTo(page, "election", 1);
  await page.setInputFiles("#file", path);
  await waitForText(page, "#position", /^Step 1 of 3$/);
});

test("a link in a mail opens, and a damaged one shows no cluster", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=two-leaders");
  await solve(page);
  const link = await copyLink(page);
  await waitForText(page, "#notice", /pastes it into “Open”/);
  await paste(page, link.slice(0, -20));
  await waitForText(page, "dialog[open] .error", /damaged or incomplete/);
  await page.keyboard.press("Escape");
  await page.evaluate((hash) => (location.hash = hash), link.slice(link.indexOf("#"), -20));
  await waitForText(page, "#error", /damaged or incomplete/);
  assert.equal(await page.isVisible(".ring"), false);
  await paste(page, `Dear Dr. Lee,\n\nhere it is: ${link}.\nAnn`);
  await waitForText(page, ".goal", /It has happened/);
  await paste(page, "#lesson=two-leaders&do=Cannot%3A+Each+server+votes+only+once+per+term");
  await waitForText(page, ".goal", /Your answer: it cannot/);
});

test("a double Enter runs a command once, and help lists the commands", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=free-play");
  await page.getByLabel("command").fill("play 10");
  await change(page, () =>
    page.getByLabel("command").evaluate((input) => {
      for (const key of ["Enter", "Enter"]) {
        input.dispatchEvent(new KeyboardEvent("keydown", { key }));
      }
    }),
  );
  await type(page, "crash S1");
  await waitForText(page, "#own", /2 actions/);
  assert.match(page.url(), /free-play&do=play\+10&do=crash/);
  await page.getByLabel("command").fill("help");
  await page.keyboard.press("Enter");
  await waitForText(page, "dialog[open]", /crash S.*without RULE|without RULE.*crash S/s);
  await page.screenshot({ path: join(ARTIFACTS, "lessons-help.png") });
});

test("a verdict is not repeated, and a timer runs out only when it fires", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=election-restriction&step=2");
  const arc = await page.getAttribute('[data-node="S4"] .timer circle', "stroke-dasharray");
  assert.ok(parseFloat(arc) > 0, arc);
  await move(page, "One");
  await waitForText(page, ".guess", /was right/);
  await move(page, "Back");
  await move(page, "Next");
  assert.equal(await page.isVisible(".guess"), false);
});

test("small windows show the buttons, the sentences and an error", { skip }, async (t) => {
  const page = await openAt(t, "#lesson=election");
  for (const [width, height] of [
    [1366, 625],
    [390, 720],
  ]) {
    await page.setViewportSize({ width, height });
    await goTo(page, "election", 1);
    assert.ok(await page.evaluate(isInView, "#next"), `${width} px`);
    await move(page, "Next");
    assert.ok(await page.evaluate(isInView, "#sentences li"), `${width} px`);
    await page.screenshot({ path: join(ARTIFACTS, `lessons-small-${width}.png`) });
    await page.getByLabel("command").fill("crash s9");
    await page.keyboard.press("Enter");
    await waitForText(page, "#error", /no server/);
    assert.ok(await page.evaluate(isInView, "#error"), `${width} px`);
    await page.screenshot({ path: join(ARTIFACTS, `lessons-small-${width}-error.png`) });
  }
});

test("each exercise without a rule ends with a picture of the damage", { skip }, async (t) => {
  const lessons = await startLessons(t);
  const page = await open(t, lessons.url);
  const exercises = (await courseOf(lessons.vizor)).filter((each) => each.missing_rule);
  assert.equal(exercises.length, 6);
  for (const { id, steps, damage, missing_rule: rule, exercise } of exercises) {
    await goTo(page, id, steps.length);
    const crowns = await page.locator('.damaged[data-role="leader"]').count();
    const requests = await page.innerText("#requests");
    if (damage.entries.length > 0) {
      assert.match(requests, /OK, but lost/, id);
      assert.notEqual(await page.locator(".lacks-entry").count(), 0, id);
    } else if (exercise.goal[0].startsWith("Election safety")) assert.equal(crowns, 2);
    else assert.match(requests, /stale/, id);
    await page.screenshot({ path: join(ARTIFACTS, `lessons-damage-${id}.png`) });
    await page.click("#missing-rule");
    assert.ok((await page.innerText("dialog")).includes(rule.paper), id);
    await page.keyboard.press("Escape");
  }
  assert.deepEqual(await axeViolations(page), []);
});
