// Tests the interactive lessons against a real `graftd vizor lessons`.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { until, waitForText } from "./helpers.mjs";
import { setFont, unreadableTexts } from "./readability.mjs";
import { SKIP_IF_NOT_BUILT, Vizor } from "./vizor.mjs";

const skip = SKIP_IF_NOT_BUILT;
const WIDTHS = [[390, 1400], [768, 1100], [1280, 800], [1920, 1080]];

// Calls `run` with a tab on a new lessons server, then asserts that the tab had no problems.
async function withLessons(run) {
  const vizor = await Vizor.start(["lessons"]);
  const tab = await newTab(vizor.url);
  try {
    await tab.page.waitForSelector("vizor-learn");
    await run({ page: tab.page, vizor });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
  }
}

// Asserts that all text is readable at every width, with the default font and with a wide one.
async function assertReadable(page, name) {
  for (const [width, height] of WIDTHS) {
    await page.setViewportSize({ width, height });
    for (const font of ["", "DejaVu Sans"]) {
      await page.evaluate(setFont, font);
      assert.deepEqual(await page.evaluate(unreadableTexts), [], `${name}, ${width} px, ${font}`);
    }
    await page.evaluate(setFont, "");
    await page.screenshot({ path: join(ARTIFACTS, `lessons-${name}-${width}.png`),
      fullPage: true });
  }
}

const completedSteps = (page) => page.locator(".steps .seen").count();

test("a user completes a lesson, answers its quiz and continues to the next", { skip }, async () => {
  await withLessons(async ({ page }) => {
    await waitForText(page, "vizor-learn", /An election/);
    assert.equal(await completedSteps(page), 0);
    assert.equal(await page.isVisible(".replies"), false);
    await assertReadable(page, "begin");
    await page.click("text=Stop the leader");
    await until("complete all steps", async () => (await completedSteps(page)) === 3);
    await page.click("text=One: its own.");
    await waitForText(page, "vizor-learn", /Not quite\. Then two nodes could win/);
    assert.equal(await page.isVisible("text=Next: A write"), false);
    await page.click(".replies >> text=Two.");
    await waitForText(page, "vizor-learn", /Right\. Two of three are a majority/);
    assert.deepEqual(await axeViolations(page), []);
    await assertReadable(page, "answered");
    await page.emulateMedia({ colorScheme: "dark" });
    assert.deepEqual(await axeViolations(page), []);
    await page.screenshot({ path: join(ARTIFACTS, "lessons-dark.png") });
    await page.click("text=Next: A write");
    await waitForText(page, "vizor-learn h3", /A write/);
    // Progress survives a reload, and the UI reopens the current lesson.
    await page.reload();
    await waitForText(page, ".course", /An election \(completed\)/);
    await waitForText(page, "vizor-learn h3", /A write/);
  });
});

test("a user can control the cluster freely, and close and reopen the lessons", { skip }, async () => {
  await withLessons(async ({ page }) => {
    await page.selectOption("vizor-learn select", "node1");
    await page.click(".free >> text=Stop");
    await waitForText(page, ".free", /node1 is down/);
    await page.click(".free >> text=Add a node");
    await waitForText(page, ".free", /node3 joins/);
    await until("list the new node", async () =>
      (await page.locator(".free option").count()) === 4);
    await page.keyboard.press("L");
    await until("close the lessons", async () => (await page.locator("vizor-learn").count()) === 0);
    await page.keyboard.press("L");
    await page.waitForSelector("vizor-learn");
  });
});
