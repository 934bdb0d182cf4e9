// The second level, view by view: nothing is cut off and nothing overlaps, from a telephone to a wide
// screen, with three, five and nine nodes, in light and dark. Pictures go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { VIEWS } from "../../../viz/ui/core/view_registry.js";
import { ARTEFACTS } from "./browser.mjs";
import { badlyLaid } from "./laid.mjs";
import { rowsOf, until } from "./look.mjs";
import { recorded, scene } from "./scene.mjs";

const SIZES = [[390, 800], [768, 1024], [1280, 800], [1440, 900], [1920, 1080]];
const named = (count) => Array.from({ length: count }, (_, i) => `node${i}`);

// A view draws itself in several frames, which a busy machine takes its time for: what is out of
// place then counts only if it stays.
async function lastingFaults(page) {
  const end = Date.now() + 3_000;
  for (;;) {
    await page.waitForTimeout(150);
    const faults = await page.evaluate(badlyLaid);
    if (faults.length === 0 || Date.now() > end) return faults;
  }
}

async function look(page, view, name) {
  await page.evaluate((to) => (location.hash = `view=${to}`), view);
  await until(`show ${view}`, async () => (await page.getAttribute("body", "data-view")) === view);
  const faults = await lastingFaults(page);
  if (name) await page.screenshot({ path: join(ARTEFACTS, `level-${name}.png`), fullPage: true });
  return faults.map((fault) => `${view}: ${fault}`);
}

for (const [count, colorScheme] of [[3, "light"], [5, "dark"], [9, "light"]]) {
  test(`with ${count} nodes every view has room for its words, in ${colorScheme}`, async () => {
    await scene(async ({ vizor, story, page }) => {
      story.stop("node0");
      story.elect("node2");
      story.state.faults = [{ id: "f", kind: "partition", nodes: ["node1"], text: "node1 cut off" }];
      story.say();
      vizor.push(...story.take());
      const faults = [];
      for (const [width, height] of SIZES) {
        await page.setViewportSize({ width, height });
        for (const view of VIEWS) {
          const found = await look(page, view, count === 3 ? `${view}-${width}` : "");
          faults.push(...found.map((fault) => `${width} px, ${fault}`));
        }
      }
      assert.deepEqual(faults, []);
    }, { names: named(count), hash: "#view=overview", colorScheme });
  });
}

// The children that are seen, by their middles: more than one row is a toolbar that was too long.
const rowsIn = (page, selector) => page.evaluate((of) => {
  const middles = [...document.querySelector(of).children]
    .map((child) => child.getBoundingClientRect()).filter(({ height }) => height > 0)
    .map(({ top, height }) => top + height / 2);
  return Math.max(...middles) - Math.min(...middles) < 12 ? 1 : 2;
}, selector);

test("toolbars have one row, no sentence of the overview is cut off", async () => {
  await recorded(async ({ page }) => {
    for (const [width, height] of SIZES.slice(2)) {
      await page.setViewportSize({ width, height });
      for (const bar of [".tab-bar", "vizor-verdict", ".toolbar"]) {
        assert.equal(await rowsIn(page, bar), 1, `${bar} at ${width} px`);
      }
      const texts = await until("fill the table", async () => {
        const shown = (await rowsOf(page)).map((row) => row.text);
        return shown.length > 15 && shown;
      });
      assert.deepEqual(texts.filter((text) => text.endsWith("…")), [], `${width} px`);
    }
  }, { hash: "#view=overview" });
});

test("on a telephone a picture comes before any list, and every view is in the menu", async () => {
  await scene(async ({ page }) => {
    const { y: top } = await page.locator(".ring").boundingBox();
    assert.ok(top < 300, `the ring begins at ${top} px`);
    for (const view of VIEWS) {
      await page.click("#others summary");
      await page.click(`.menu [data-view="${view}"]`);
      await until(`show ${view}`, async () =>
        (await page.getAttribute("body", "data-view")) === view);
      assert.equal(await page.isVisible(".menu"), false);
    }
    assert.equal(await page.textContent("#more-text"), "Ring");
  }, { hash: "#view=overview", viewport: { width: 390, height: 800 } });
});

test("a ring of four has room for all names, and links from the leader only", async () => {
  await scene(async ({ page }) => {
    assert.deepEqual(await look(page, "ring", "four"), []);
    const ends = await page.locator("line.orbit").evaluateAll((lines) =>
      lines.map((line) => [line.getAttribute("x1"), line.getAttribute("y1")].join()));
    assert.equal(ends.length, 3);
    assert.equal(new Set(ends).size, 1);
  }, { names: named(4), hash: "#view=overview", viewport: { width: 1280, height: 800 } });
});
