// Checks that no advanced view has clipped or overlapping text, from phone to desktop widths, with
// one to nine nodes, in the light and dark themes. Screenshots go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ARTIFACTS } from "./browser.mjs";
import { withFakeCluster, withRecording } from "./fixtures.mjs";
import { rowsOf, showView, until } from "./helpers.mjs";
import { layoutProblems } from "./layout.mjs";

const VIEWS = ["overview", "events", "checks", "metrics"];
const SIZES = [
  [320, 640],
  [390, 800],
  [768, 1024],
  [1280, 720],
  [1440, 900],
  [1920, 1080],
];
const nodeNames = (count) => Array.from({ length: count }, (_, i) => `node${i}`);

// Returns the layout problems that remain after up to three seconds. A view is drawn over several
// frames, so it can be inconsistent for a moment on a busy machine.
async function persistentProblems(page) {
  const end = Date.now() + 3_000;
  for (;;) {
    await page.waitForTimeout(150);
    const problems = await page.evaluate(layoutProblems);
    if (problems.length === 0 || Date.now() > end) return problems;
  }
}

// Switches to `view` and returns its layout problems. Takes a screenshot unless `name` is empty.
async function checkView(page, view, name) {
  await page.evaluate((to) => (location.hash = `view=${to}`), view);
  await until(`show ${view}`, async () => (await page.getAttribute("body", "data-view")) === view);
  const problems = await persistentProblems(page);
  if (name) {
    await page.screenshot({ path: join(ARTIFACTS, `advanced-${name}.png`), fullPage: true });
  }
  return problems.map((problem) => `${view}: ${problem}`);
}

for (const [count, colorScheme] of [
  [1, "dark"],
  [3, "light"],
  [5, "dark"],
  [9, "light"],
]) {
  test(`every view fits its text with ${count} nodes in the ${colorScheme} theme`, async () => {
    await withFakeCluster(
      async ({ vizor, cluster, page }) => {
        if (count > 1) {
          cluster.elect("node2");
          // A pre-candidate has the longest label.
          cluster.isolate("node0");
          cluster.isolate("node1");
          if (count > 3) cluster.stop("node3");
        }
        vizor.push(...cluster.drain());
        const problems = [];
        for (const [width, height] of SIZES) {
          await page.setViewportSize({ width, height });
          for (const view of VIEWS) {
            const found = await checkView(page, view, count === 3 ? `${view}-${width}` : "");
            problems.push(...found.map((problem) => `${width} px, ${problem}`));
          }
        }
        assert.deepEqual(problems, []);
      },
      { names: nodeNames(count), hash: "#view=overview", colorScheme },
    );
  });
}

// Returns 1 if the visible children of an element are on one row, and 2 if they have wrapped.
const toolbarRows = (page, selector) =>
  page.evaluate((of) => {
    const middles = [...document.querySelector(of).children]
      .map((child) => child.getBoundingClientRect())
      .filter(({ height }) => height > 0)
      .map(({ top, height }) => top + height / 2);
    return Math.max(...middles) - Math.min(...middles) < 12 ? 1 : 2;
  }, selector);

test("toolbars fit on one row, and the table truncates no event description", async () => {
  await withRecording(
    async ({ page }) => {
      for (const [width, height] of SIZES.slice(3)) {
        await page.setViewportSize({ width, height });
        for (const bar of [".top", "#tabs", ".toolbar", "vizor-scrub"]) {
          assert.equal(await toolbarRows(page, bar), 1, `${bar} at ${width} px`);
        }
        const texts = await until("fill the table", async () => {
          const shown = (await rowsOf(page)).map((row) => row.text);
          return shown.length > 5 && shown;
        });
        assert.deepEqual(
          texts.filter((text) => text.endsWith("…")),
          [],
          `${width} px`,
        );
      }
    },
    { hash: "#view=events" },
  );
});

test("on a phone the ring comes before the lists, and every view can be reached", async () => {
  await withFakeCluster(
    async ({ page }) => {
      const { y: top } = await page.locator(".ring").boundingBox();
      assert.ok(top < 300, `the ring begins at ${top} px`);
      const fixed = await Promise.all(
        [".top", ".timeline"].map((part) => page.locator(part).boundingBox()),
      );
      assert.ok(
        fixed[0].height + fixed[1].height <= 125,
        "the header and the timeline leave the screen to the content",
      );
      assert.equal(await toolbarRows(page, "#tabs"), 1);
      for (const view of VIEWS) {
        await showView(page, view);
        assert.equal(await page.isVisible(".menu"), false);
      }
      assert.equal(await page.textContent("#menu-text"), "Metrics");
    },
    { hash: "#view=overview", viewport: { width: 390, height: 800 } },
  );
});

test("a ring of four nodes fits all names and draws links only from the leader", async () => {
  await withFakeCluster(
    async ({ page }) => {
      assert.deepEqual(await checkView(page, "overview", "four"), []);
      const ends = await page
        .locator("line.orbit")
        .evaluateAll((lines) =>
          lines.map((line) => [line.getAttribute("x1"), line.getAttribute("y1")].join()),
        );
      assert.equal(ends.length, 3);
      assert.equal(new Set(ends).size, 1);
    },
    { names: nodeNames(4), hash: "#view=overview", viewport: { width: 1280, height: 800 } },
  );
});
