// Takes the pictures of the README from a real vizor: has the page open while the leader is killed,
// and waits until it tells who took over.
//
//   node picture.mjs http://127.0.0.1:8090/ PID DIRECTORY
//
// PID is the leader's process. DIRECTORY gets page.png, and page-dark.png for readers in the dark.

import { join } from "node:path";
import { openBrowser, openTab } from "./browser.mjs";
import { headlineLeaderOf, until } from "./look.mjs";
import { setFont } from "./texts.mjs";

// The narrowest page with the nodes beside the headline: GitHub shows 840 px of it, on many screens
// with two dots a pixel.
const LOOK = { viewport: { width: 1140, height: 900 }, deviceScaleFactor: 1.6 };
const BELOW = 16;
const TOLD = / took over after[^]*(Writes waited|Writes were unavailable)/;
const TOLD_BY_CLIENTS = / took over after[^]*Writes waited/;

function incidentOf(page) {
  return page.evaluate(() => document.querySelector(".open-incident")?.innerText ?? "nothing");
}

async function untilTold(page) {
  const tells = (told) => async () => told.test(await incidentOf(page));
  try {
    await until("tell who took over", tells(TOLD));
  } catch (error) {
    throw new Error(`${error.message}; it says: ${await incidentOf(page)}`);
  }
  // An election can be so quick that no client waited.
  await until("tell what clients saw", tells(TOLD_BY_CLIENTS), 3_000).catch(() => {});
}

async function take(page, directory) {
  const bottom = await page.evaluate(() =>
    document.querySelector(".open-incident").getBoundingClientRect().bottom);
  const clip = { x: 0, y: 0, width: LOOK.viewport.width, height: bottom + BELOW };
  for (const [colorScheme, name] of [["light", "page.png"], ["dark", "page-dark.png"]]) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.screenshot({ path: join(directory, name), clip });
  }
}

async function main([url, pid, directory]) {
  const browser = await openBrowser(LOOK);
  try {
    const { page } = await openTab(browser, url);
    // Closer to what most readers have than the letters of a machine without a screen.
    await page.evaluate(setFont, "Inter");
    await until("name the leader", () => headlineLeaderOf(page));
    process.kill(Number(pid), "SIGKILL");
    await untilTold(page);
    await take(page, directory);
  } finally {
    await browser.close();
  }
}

main(process.argv.slice(2)).catch((error) => {
  console.error(`picture: ${error.message}`);
  process.exitCode = 1;
});
