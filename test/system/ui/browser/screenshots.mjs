// Takes the README's screenshots: the overview of a real `graftd demo` during a partition.
//
//   node screenshots.mjs DIRECTORY
//
// The script writes page.png and page-dark.png to DIRECTORY. scripts/dev/screenshots.sh runs it.

import { join } from "node:path";
import { openBrowser, openTab } from "./browser.mjs";
import { press, request, startDemo, waitForDiagram, waitUntilHealthy, write } from "./demo.mjs";
import { waitForLeader, waitForText } from "./helpers.mjs";
import { setFont } from "./readability.mjs";

// GitHub displays the image 840 px wide, often on screens with two device pixels per CSS pixel.
const WINDOW = { viewport: { width: 1440, height: 820 }, deviceScaleFactor: 1.25 };

const browser = await openBrowser(WINDOW);
const demo = await startDemo(["-nodes", "5", "-slow-motion"]);
try {
  const { page } = await openTab(browser, demo.url);
  // Inter is closer to the fonts of most readers than the default font of a headless machine.
  await page.evaluate(setFont, "Inter");
  await waitUntilHealthy(page);
  const leader = await waitForLeader(page);
  await write(page, "x", "1");
  await press(page, "Split the network");
  await write(page, "x", "2", leader);
  await waitForLeader(page, (name) => name !== leader, 40_000);
  await write(page, "x", "3");
  await request(page, "Local read", leader);
  await waitForDiagram(page, /Write/, /commits/);
  await waitForText(page, "#headline", /cut off.*is the leader/);
  // Closing the menu has left a focus ring around the old leader.
  await page.evaluate(() => document.activeElement.blur());
  for (const [colorScheme, name] of [
    ["light", "page.png"],
    ["dark", "page-dark.png"],
  ]) {
    await page.emulateMedia({ colorScheme });
    // The canvases take the new colors when the next events arrive.
    await page.waitForTimeout(500);
    await page.screenshot({ path: join(process.argv[2], name) });
  }
} finally {
  await demo.stop();
  await browser.close();
}
