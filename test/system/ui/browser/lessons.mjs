// Helpers that open and operate the lessons.

import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";
import { newTab } from "./fixtures.mjs";
import { until } from "./helpers.mjs";
import { Vizor } from "./vizor.mjs";

const PROJECTOR = { width: 1280, height: 720 };

// Returns {vizor, url}. The page at `url` is the file that GRAFTD_LESSONS names, if there is one and
// vizor has no arguments.
export async function startLessons(t, ...args) {
  const vizor = await Vizor.start(["lessons", ...args]);
  t.after(() => vizor.stop());
  const file = args.length === 0 && process.env.GRAFTD_LESSONS;
  return { vizor, url: file ? pathToFileURL(file).href : vizor.url };
}

// Opens a tab that must have had no problems when the test `t` ends.
export async function open(t, url, { viewport = PROJECTOR, reducedMotion = "reduce" } = {}) {
  const { page, problems } = await newTab(url, { viewport });
  await page.emulateMedia({ reducedMotion });
  t.after(async () => {
    const found = await problems();
    // The tabs share a browser, in which the course's file always has the same storage.
    await page.evaluate(() => localStorage.clear()).catch(() => {});
    await page.close();
    assert.deepEqual(found, []);
  });
  await page.waitForSelector(".ring-node, #error:not(:empty)");
  return page;
}

export const button = (page, name) => page.getByRole("button", { name, exact: true }).first();

// Calls `act`, and waits until the position has changed.
export async function change(page, act) {
  const hash = () => page.evaluate(() => location.hash);
  const before = await hash();
  await act();
  await until("a new position", async () => (await hash()) !== before);
}

// Goes to the last round of the step.
function skipRounds(page) {
  return page.evaluate(() => document.querySelector('[aria-label="last round"]').click());
}

// Clicks the buttons with these names in turn, and waits for the end of the new step.
export async function move(page, ...names) {
  await change(page, async () => {
    for (const name of names) {
      await (
        /^S\d$/.test(name) ? page.locator(`[data-node="${name}"]`) : button(page, name)
      ).click();
    }
  });
  await skipRounds(page);
}

export async function type(page, command) {
  await page.getByLabel("command").fill(command);
  await change(page, () => page.keyboard.press("Enter"));
  await skipRounds(page);
}

export async function paste(page, text) {
  if (!(await page.isVisible("dialog[open]"))) await button(page, "Open").click();
  await page.getByLabel("link or script").fill(text);
  await button(page, "Open this text").click();
}

export async function copyLink(page) {
  await page.bringToFront();
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.evaluate(() => navigator.clipboard.writeText(""));
  await page.click("#link");
  return until("copy", () => page.evaluate(() => navigator.clipboard.readText()));
}

// Presses Save, and returns the path of the file.
export async function save(page) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.click("#save")]);
  return download.path();
}

export async function goTo(page, id, step) {
  await page.evaluate((hash) => {
    location.hash = hash;
  }, `#lesson=${id}&step=${step}&`);
  await until(`open ${id}`, () => page.evaluate(() => !location.hash.endsWith("&")));
}

// Returns the lessons of the course, each with the steps of its replay.
export async function courseOf(vizor) {
  const lessons = [];
  for (const lesson of (await vizor.getJson("api/lessons")).course) {
    const response = await fetch(`${vizor.url}api/lessons/replay`, {
      method: "POST",
      body: lesson.text,
    });
    lessons.push({ ...lesson, ...(await response.json()) });
  }
  return lessons;
}

// Returns everything that a student sees of the cluster.
export function stateOf(page) {
  return page.evaluate(() => [
    ...[".ring", ".log", "#clock", "#requests"].map(
      (name) => document.querySelector(name).textContent,
    ),
    ...[...document.querySelectorAll(".message, canvas")].map((each) => each.ariaLabel).sort(),
    ...[...document.querySelectorAll(".log td")].map((cell) => cell.className),
  ]);
}
