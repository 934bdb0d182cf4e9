// The lessons on the page, with the real `graftd vizor lessons`: as a newcomer goes through one.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { axeFindings } from "./axe.mjs";
import { ARTEFACTS } from "./browser.mjs";
import { says, until } from "./look.mjs";
import { tabOn } from "./scene.mjs";
import { setFont, unreadableTexts } from "./texts.mjs";
import { UNBUILT, Vizor } from "./vizor.mjs";

const skip = UNBUILT;
const WIDTHS = [[390, 1400], [768, 1100], [1280, 800], [1920, 1080]];

async function lessons(run) {
  const vizor = await Vizor.start(["lessons"]);
  const tab = await tabOn(vizor.url);
  try {
    await tab.page.waitForSelector("vizor-learn");
    await run({ page: tab.page, vizor });
    assert.deepEqual(await tab.misdeeds(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
  }
}

async function isReadable(page, name) {
  for (const [width, height] of WIDTHS) {
    await page.setViewportSize({ width, height });
    for (const font of ["", "DejaVu Sans"]) {
      await page.evaluate(setFont, font);
      assert.deepEqual(await page.evaluate(unreadableTexts), [], `${name}, ${width} px, ${font}`);
    }
    await page.evaluate(setFont, "");
    await page.screenshot({ path: join(ARTEFACTS, `lessons-${name}-${width}.png`), fullPage: true });
  }
}

const seen = (page) => page.locator(".steps .seen").count();

test("a lesson: do it, see what follows, answer, and go on to the next", { skip }, async () => {
  await lessons(async ({ page }) => {
    await says(page, "vizor-learn", /An election/);
    assert.equal(await seen(page), 0);
    assert.equal(await page.isVisible(".replies"), false);
    await isReadable(page, "begin");
    await page.click("text=Stop the leader");
    await until("show all that follows", async () => (await seen(page)) === 3);
    await page.click("text=One: its own.");
    await says(page, "vizor-learn", /Not quite\. Then two nodes could win/);
    assert.equal(await page.isVisible("text=Next: A write"), false);
    await page.click(".replies >> text=Two.");
    await says(page, "vizor-learn", /Right\. Two of three are a majority/);
    assert.deepEqual(await axeFindings(page), []);
    await isReadable(page, "answered");
    await page.emulateMedia({ colorScheme: "dark" });
    assert.deepEqual(await axeFindings(page), []);
    await page.screenshot({ path: join(ARTEFACTS, "lessons-dark.png") });
    await page.click("text=Next: A write");
    await says(page, "vizor-learn h3", /A write/);
    // What was understood stays so, and the page opens where one left off.
    await page.reload();
    await says(page, ".course", /An election \(completed\)/);
    await says(page, "vizor-learn h3", /A write/);
  });
});

test("the learner does what he likes, and can close the lessons", { skip }, async () => {
  await lessons(async ({ page }) => {
    await page.selectOption("vizor-learn select", "node1");
    await page.click(".free >> text=Stop");
    await says(page, ".free", /node1 is down/);
    await page.click(".free >> text=Add a node");
    await says(page, ".free", /node3 joins/);
    await until("name the new node", async () => (await page.locator(".free option").count()) === 4);
    await page.keyboard.press("L");
    await until("close them", async () => (await page.locator("vizor-learn").count()) === 0);
    await page.keyboard.press("L");
    await page.waitForSelector("vizor-learn");
  });
});
