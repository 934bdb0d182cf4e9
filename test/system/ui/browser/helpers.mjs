// Helpers that read and operate the web UI. They work with both the fake and the real vizor.

import { sanitize } from "../../../../viz/ui/core/sanitize.js";

/**
 * Polls `check` until it returns a truthy value, and returns that value. Throws after `timeoutMs`.
 * `what` completes the message "waiting for the web UI to ...".
 */
export async function until(what, check, timeoutMs = 15_000) {
  const end = Date.now() + timeoutMs;
  for (;;) {
    const found = await check();
    if (found) return found;
    if (Date.now() > end) throw new Error(`waited ${timeoutMs} ms for the web UI to ${what}`);
    await new Promise((done) => setTimeout(done, 20));
  }
}

/**
 * Returns the leader that the headline names, or null if there is none. If the ring is visible, it
 * must agree.
 */
export function leaderOf(page) {
  return page.evaluate(() => {
    const named = document.querySelector("#headline")?.dataset.leader ?? null;
    if (!document.querySelector(".ring")?.checkVisibility()) return named;
    // A partitioned leader may still be drawn as a leader next to the new one.
    const leaders = document.querySelectorAll('[data-node][data-role="leader"]');
    return [...leaders].some((node) => node.dataset.node === named) ? named : null;
  });
}

/** Returns the leader that the home view's headline names, or null if there is none. */
export function headlineLeaderOf(page) {
  return page.evaluate(() => document.querySelector("#headline")?.dataset.leader ?? null);
}

/** Waits until leaderOf() returns a name for which `accept` is true, and returns that name. */
export async function waitForLeader(page, accept = () => true, timeoutMs = 15_000) {
  return until(
    "name the leader",
    async () => {
      const leader = await leaderOf(page);
      return leader !== null && accept(leader) ? leader : null;
    },
    timeoutMs,
  );
}

/**
 * Waits until the text of an element matches `pattern`.
 */
export async function waitForText(page, selector, pattern, timeoutMs) {
  let text = "";
  await until(
    `show ${pattern} in ${selector}`,
    async () => {
      text = await page.textContent(selector);
      return pattern.test(text);
    },
    timeoutMs,
  ).catch((error) => {
    throw new Error(`${error.message}; it shows: ${text.slice(0, 600)}`);
  });
}

/** Opens a view through its tab, or through the More menu if it is there. */
export async function showView(page, view) {
  const link = `[data-view="${view}"]`;
  if ((await page.locator(`.menu ${link}`).count()) > 0) await page.click("#menu");
  await page.click(`#tabs ${link}`);
  await page.waitForSelector(`body${link}`);
}

/** Chooses a tool in the More menu. */
export async function useTool(page, action) {
  if (await page.isHidden(".menu")) await page.click("#menu");
  await page.click(`.menu [data-action="${action}"]`);
}

/** Exports the page as HTML, and returns Playwright's download. */
export async function exportHtml(page) {
  await useTool(page, "export");
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.click('dialog[open] button:text-is("HTML")'),
  ]);
  await page.click('dialog[open] button:text-is("Close")');
  return download;
}

/** Simulates dropping files on the web UI. Each file is a [name, text] pair. */
export async function drop(page, ...files) {
  const data = await page.evaluateHandle((all) => {
    const dropped = new DataTransfer();
    for (const [name, text] of all) dropped.items.add(new File([text], name));
    return dropped;
  }, files);
  await page.dispatchEvent("body", "drop", { dataTransfer: data });
}

/** Returns the time that the page shows in µs, or 0 for the present. */
export async function shownAtOf(page) {
  return Number(await page.getAttribute(".timeline", "data-at"));
}

/** Returns the ordinal of the event at the cursor. */
export async function cursorOf(page) {
  return Number(await page.getAttribute(".slider", "aria-valuenow"));
}

export async function waitForCursor(page, n) {
  await until(`move the cursor to ${n}`, async () => (await cursorOf(page)) === n);
}

/** Waits for the next frame and returns the visible rows of the event table, top to bottom. */
export function rowsOf(page) {
  return page.evaluate(async () => {
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    return [...document.querySelectorAll(".layer > .row:not([hidden])")]
      .map((row) => {
        const box = row.getBoundingClientRect();
        const text = (selector) => row.querySelector(selector)?.textContent ?? "";
        return {
          n: Number(row.dataset.n),
          top: box.top,
          height: box.height,
          text: text(".text"),
          node: text(".node"),
          flag: text(".flag"),
          selected: row.getAttribute("aria-selected") === "true",
        };
      })
      .sort((a, b) => a.top - b.top);
  });
}

/** Applies exactly the filter `text`: heartbeats are shown unless it contains "-hb". */
export async function setFilter(page, text) {
  // Typing never shows heartbeats, so hide them and then press their button.
  await page.fill("#filter", text.includes("-hb") ? text : `-hb ${text}`);
  if (!text.includes("-hb")) await page.dispatchEvent("#heartbeats", "click");
  await rowsOf(page); // Input is drawn in the next frame.
}

// Opens the details of event `n` and returns their text.
async function openEvent(page, n) {
  await setFilter(page, `n:${n}`);
  await until(`show event ${n}`, async () => (await rowsOf(page)).some((row) => row.n === n));
  if (await page.isHidden(".open")) await page.click(`.row[data-n="${n}"]`);
  const marker = `event ${n} `;
  await until(
    "open the details",
    async () =>
      !(await page.isHidden(".open")) &&
      (await page.textContent(".open-head b"))?.startsWith(marker) &&
      (await page.textContent(".open pre")) !== "loading …",
  );
  return page.textContent(".open pre");
}

// The number of ordinals to put in one filter.
const FILTER_ORDINALS_MAX = 40;

/** Opens each event in `ordinals` in ascending order and calls visit(row, details text). */
export async function forEachEvent(page, ordinals, visit) {
  const sorted = [...ordinals].sort((a, b) => a - b);
  for (let at = 0; at < sorted.length; at += FILTER_ORDINALS_MAX) {
    await visitBatch(page, sorted.slice(at, at + FILTER_ORDINALS_MAX), visit);
  }
}

async function visitBatch(page, sorted, visit) {
  await openEvent(page, sorted[0]);
  await setFilter(page, `n:${sorted.join(",")}`);
  await page.keyboard.press("Escape");
  for (const n of sorted) {
    const row = await until(`select event ${n}`, async () =>
      (await rowsOf(page)).find((one) => one.selected && one.n === n),
    );
    await until(
      `load event ${n}`,
      async () => (await page.textContent(".open pre")) !== "loading …",
    );
    await visit(row, await page.textContent(".open pre"));
    await page.keyboard.press("ArrowDown");
  }
}

/** Returns untrusted text as the event details show it: JSON-escaped, then sanitized. */
export function asShownInJson(text) {
  return sanitize(JSON.stringify(text), 100_000).slice(1, -1);
}

/**
 * Counts the elements that an injection could add, and the payloads that executed (`harmed`).
 * Showing hostile text must not change the result.
 */
export function countElements(page) {
  return page.evaluate(() => {
    const count = (selector) => document.querySelectorAll(selector).length;
    return {
      scripts: count("script"),
      injected: count("img, iframe, a, math, animate, base, style, object"),
      links: count("link"),
      open: count("dialog[open]"),
      metas: count("meta"),
      empties: count("vizor-empty"),
      harmed: globalThis.__harmed ?? 0,
    };
  });
}
