// Takes the README's screenshots from a real vizor; screenshots.py runs it. Opens the web UI, kills
// the leader, and waits until the incident timeline shows which node took over.
//
//   node screenshots.mjs http://127.0.0.1:8090/ PID DIRECTORY
//
// PID is the leader's process ID. The script writes page.png and page-dark.png to DIRECTORY.

import { join } from "node:path";
import { openBrowser, openTab } from "./browser.mjs";
import { headlineLeaderOf, until } from "./helpers.mjs";
import { setFont } from "./readability.mjs";

// The narrowest window that still shows the nodes next to the headline. GitHub displays the image
// 840 px wide, often on screens with two device pixels per CSS pixel.
const WINDOW = { viewport: { width: 1140, height: 900 }, deviceScaleFactor: 1.6 };
const MARGIN_PX = 16;
const TAKEOVER = / took over after[^]*(Writes waited|Writes were unavailable)/;
const TAKEOVER_WITH_CLIENT_IMPACT = / took over after[^]*Writes waited/;

function incidentOf(page) {
  return page.evaluate(() => document.querySelector(".open-incident")?.innerText ?? "nothing");
}

async function waitForIncident(page) {
  const shows = (pattern) => async () => pattern.test(await incidentOf(page));
  try {
    await until("show which node took over", shows(TAKEOVER));
  } catch (error) {
    throw new Error(`${error.message}; it shows: ${await incidentOf(page)}`);
  }
  // An election can be so fast that no client had to wait, so a timeout is not an error.
  await until("show the impact on clients", shows(TAKEOVER_WITH_CLIENT_IMPACT), 3_000)
    .catch(() => {});
}

async function takeScreenshots(page, directory) {
  const bottom = await page.evaluate(() =>
    document.querySelector(".open-incident").getBoundingClientRect().bottom);
  const clip = { x: 0, y: 0, width: WINDOW.viewport.width, height: bottom + MARGIN_PX };
  for (const [colorScheme, name] of [["light", "page.png"], ["dark", "page-dark.png"]]) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.screenshot({ path: join(directory, name), clip });
  }
}

async function main([url, pid, directory]) {
  const browser = await openBrowser(WINDOW);
  try {
    const { page } = await openTab(browser, url);
    // Inter is closer to the fonts of most readers than the default font of a headless machine.
    await page.evaluate(setFont, "Inter");
    await until("name the leader", () => headlineLeaderOf(page));
    process.kill(Number(pid), "SIGKILL");
    await waitForIncident(page);
    await takeScreenshots(page, directory);
  } finally {
    await browser.close();
  }
}

main(process.argv.slice(2)).catch((error) => {
  console.error(`screenshots: ${error.message}`);
  process.exitCode = 1;
});
