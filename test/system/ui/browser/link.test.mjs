// Checks that a copied link and an exported file reproduce the view pixel for pixel (U16 in
// docs/internals/web-ui.md). Screenshots of both sides go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { ARTIFACTS, EVENTS } from "./browser.mjs";
import { newTab, withRecording } from "./fixtures.mjs";
import { exportHtml, showView, until } from "./helpers.mjs";
import { SKIP_IF_NOT_BUNDLED } from "./vizor.mjs";

/** The fraction of pixels that may differ, to allow for lines shifted by part of a pixel. */
const DIFFERENT_MAX = 0.001;

// Returns the fraction of pixels that differ between two PNG images, which `page` decodes.
async function pixelDifference(page, one, other) {
  return page.evaluate(
    async (pictures) => {
      const [a, b] = await Promise.all(
        pictures.map(async (picture) => {
          const bitmap = await createImageBitmap(await (await fetch(picture)).blob());
          const context = new OffscreenCanvas(bitmap.width, bitmap.height).getContext("2d");
          context.drawImage(bitmap, 0, 0);
          return context.getImageData(0, 0, bitmap.width, bitmap.height);
        }),
      );
      if (a.width !== b.width || a.height !== b.height) return 1;
      const [left, right] = [new Uint32Array(a.data.buffer), new Uint32Array(b.data.buffer)];
      return left.filter((pixel, at) => pixel !== right[at]).length / left.length;
    },
    [one, other].map((bytes) => `data:image/png;base64,${bytes.toString("base64")}`),
  );
}

// Returns a screenshot once the event rate is zero and two consecutive screenshots are equal. The
// connection status and the source label are masked, because they differ for an exported file.
async function stableScreenshot(page) {
  await page.emulateMedia({ reducedMotion: "reduce" });
  await until(
    "show an event rate of zero",
    async () => !/[1-9]\d* events\/s/.test(await page.textContent("main")),
  );
  const mask = [page.locator("#connection"), page.locator("#source")];
  let before = await page.screenshot({ mask });
  return until("stop changing", async () => {
    await page.waitForTimeout(200);
    const now = await page.screenshot({ mask });
    const same = now.equals(before);
    before = now;
    return same && now;
  });
}

// Opens `address` in a new tab and returns the fraction of pixels that differ from `before`.
async function differenceOf(name, before, address) {
  const tab = await newTab(address);
  const decoder = await newTab("about:blank");
  try {
    await tab.page.waitForSelector("#follow");
    const after = await stableScreenshot(tab.page);
    const fraction = await pixelDifference(decoder.page, before, after);
    await tab.page.screenshot({ path: join(ARTIFACTS, `link-${name}-again.png`) });
    return fraction;
  } finally {
    await decoder.page.close();
    await tab.page.close();
  }
}

async function copyLink(page) {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.keyboard.press("y");
  return page.evaluate(() => navigator.clipboard.readText());
}

// Performs each step: a button's name in angle brackets, a view's name after a "#", or else a key.
async function perform(page, steps) {
  for (const step of steps) {
    if (step.startsWith("#")) await showView(page, step.slice(1));
    else if (step.startsWith("<"))
      await page.getByRole("button", { name: step.slice(1, -1) }).click();
    else await page.keyboard.press(step);
    await leaveControls(page);
    await page.waitForTimeout(100);
  }
}

// Removes the focus and the pointer from the controls, because a new tab has neither.
async function leaveControls(page) {
  await page.evaluate(() => document.activeElement.blur());
  await page.mouse.move(0, 0);
}

// [name, the steps that lead to the view].
const CASES = [
  ["overview", ["#overview", "[", "ArrowLeft", "ArrowLeft"]],
  ["nodes", ["[", "ArrowUp", "ArrowUp", "ArrowUp"]],
  ["flat", ["<Flat>", "<Heartbeats>", "[", "ArrowDown", "Enter"]],
  ["time", ["#overview", "[", "<By time>", "<zoom in>", "<zoom in>", "<earlier indexes>"]],
  ["metrics", ["#metrics", "[", "["]],
];

test("U16: a link reproduces the view in a new tab", async () => {
  for (const [name, steps] of CASES) {
    await withRecording(
      async ({ page }) => {
        await page.fill("#filter", name === "nodes" ? "term>=2" : "");
        await perform(page, ["Escape", ...steps]);
        if (name === "nodes") {
          await page.hover(".scroller");
          await page.mouse.wheel(0, 77);
          await page.mouse.move(0, 0);
        }
        const link = await copyLink(page);
        const before = await stableScreenshot(page);
        await page.screenshot({ path: join(ARTIFACTS, `link-${name}.png`) });
        const fraction = await differenceOf(name, before, link);
        console.log(
          `# U16: ${name}: ${(fraction * 100).toFixed(3)} % of the pixels differ; ` +
            `the goal is 0.1 (${link.replace(/.*#/, "#")})`,
        );
        assert.ok(fraction < DIFFERENT_MAX, `${name}: ${fraction * 100} % differ`);
      },
      { hash: EVENTS },
    );
  }
});

test(
  "U16: an exported file reproduces the view without a server",
  { skip: SKIP_IF_NOT_BUNDLED },
  async () => {
    const variants = [
      ["file", ["#overview", "[", "ArrowLeft"]],
      ["file-time", ["#overview", "[", "<By time>", "<zoom in>"]],
      ["file-checks", ["#checks", "["]],
    ];
    for (const [name, steps] of variants) {
      const path = join(ARTIFACTS, "exported.html");
      let before = null;
      await withRecording(
        async ({ page }) => {
          await page.fill("#filter", "term>=2");
          await perform(page, ["Escape", ...steps]);
          await (await exportHtml(page)).saveAs(path);
          await leaveControls(page);
          before = await stableScreenshot(page);
          await page.screenshot({ path: join(ARTIFACTS, `link-${name}.png`) });
        },
        { hash: EVENTS, recorded: true },
      );
      // The fake vizor has stopped at this point.
      const fraction = await differenceOf(name, before, String(pathToFileURL(path)));
      console.log(
        `# U16: ${name}: ${(fraction * 100).toFixed(3)} % of the pixels differ; ` +
          "the goal is 0.1",
      );
      assert.ok(fraction < DIFFERENT_MAX, `${name}: ${fraction * 100} % differ`);
    }
  },
);
