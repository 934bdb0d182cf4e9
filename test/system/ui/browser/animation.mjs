// Takes the frames of the README's animation: a split vote in the lessons, and the next election.
//
//   node animation.mjs DIRECTORY
//
// The script writes the frames to DIRECTORY, and prints ImageMagick's arguments for them, one per
// line. scripts/dev/screenshots.sh runs it.

import { join } from "node:path";
import { openBrowser, openTab } from "./browser.mjs";
import { setFont } from "./readability.mjs";
import { Vizor } from "./vizor.mjs";

const TRAVEL = { ms: 900, frames: 8 };

const browser = await openBrowser({ viewport: { width: 1280, height: 720 } });
const vizor = await Vizor.start(["lessons"]);
let count = 0;

async function takeFrame(page, shownMs) {
  const path = join(process.argv[2], `animation-${count}.png`);
  count += 1;
  await page.screenshot({ path });
  console.log(["-delay", Math.round(shownMs / 10), path].join("\n"));
}

// Presses a button that begins a round. The page's timers stand still, so that no frame is missed.
async function playRound(page, name) {
  await page.getByRole("button", { name, exact: true }).dispatchEvent("click");
  if (name !== "Next round") await page.waitForSelector('#next:text("Next round")');
  const frames = (await page.locator(".flights .message").count()) > 0 ? TRAVEL.frames : 0;
  for (let frame = 1; frame < frames; frame += 1) {
    await page.evaluate(
      (ms) =>
        document.getAnimations().forEach((animation) => {
          animation.pause();
          animation.currentTime = ms;
        }),
      (TRAVEL.ms * frame) / frames,
    );
    await takeFrame(page, 70);
  }
  await page.clock.runFor(TRAVEL.ms);
  await page.evaluate(() => document.getAnimations().forEach((animation) => animation.finish()));
  await takeFrame(page, (await page.textContent("#next")) === "Next round" ? 1500 : 4000);
}

try {
  const { page } = await openTab(browser, `${vizor.url}#lesson=split-vote&step=3`);
  await page.evaluate(setFont, "Inter");
  await page.getByLabel("speed").selectOption("By hand");
  await page.clock.install();
  await page.clock.pauseAt(Date.now() + 1000);
  await takeFrame(page, 4000);
  for (const name of ["Nobody", "Next"]) {
    await playRound(page, name);
    while ((await page.textContent("#next")) === "Next round") await playRound(page, "Next round");
  }
} finally {
  await browser.close();
  await vizor.stop();
}
