// Lets findings_test.py read the Health view. Usage: node home_driver.mjs VIZOR_URL
//
// Responds to each line on stdin with one line of JSON. An empty line requests the contents of the
// view. Any other line is a name under which to save screenshots in both widths and themes; the
// response lists the layout, accessibility and script problems.

import { join } from "node:path";
import { createInterface } from "node:readline";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS, openBrowser, openTab } from "./browser.mjs";
import { layoutProblems } from "./layout.mjs";

// Runs in the browser.
function readHealth() {
  const all = (selector) => [...document.querySelectorAll(selector)];
  return {
    findings: all(".finding").map((card) => ({ ...card.dataset, text: card.innerText })),
    leader: document.querySelector("#headline")?.dataset.leader ?? null,
    roles: all(".member-table small").map((label) => label.textContent),
    rows: all(".member-table tbody tr").map((row) => [...row.cells].map((cell) => cell.innerText)),
  };
}

async function capture({ page, problems }, name) {
  const found = [];
  for (const width of [390, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    for (const colorScheme of ["dark", "light"]) {
      await page.emulateMedia({ colorScheme });
      const path = join(ARTIFACTS, `findings-${name}-${width}-${colorScheme}.png`);
      await page.screenshot({ path, fullPage: true });
    }
    found.push(...(await page.evaluate(layoutProblems)));
  }
  return [...found, ...(await axeViolations(page)), ...(await problems())];
}

const browser = await openBrowser({ reducedMotion: "reduce" });
try {
  const tab = await openTab(browser, process.argv[2]);
  for await (const name of createInterface({ input: process.stdin })) {
    const response = name ? capture(tab, name) : tab.page.evaluate(readHealth);
    console.log(JSON.stringify(await response));
  }
} finally {
  await browser.close();
}
