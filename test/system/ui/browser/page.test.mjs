// Tests what belongs to the page as a whole: its one moment, the browser's history, the dialogs, and
// what it shows when it has lost vizor.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { TIMELINES } from "../timelines.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { press, startDemo, waitUntilHealthy, write } from "./demo.mjs";
import { newTab, withRecording } from "./fixtures.mjs";
import { exportHtml, shownAtOf, showView, until, useTool, waitForText } from "./helpers.mjs";
import { freePort, SKIP_IF_NOT_BUILT, SKIP_IF_NOT_BUNDLED, UI_DIR } from "./vizor.mjs";

const waitForView = (page, view) => page.waitForSelector(`body[data-view="${view}"]`);
const waitForMoment = (page, at) => page.waitForSelector(`.timeline[data-at="${at}"]`);

test("a dialog is visible in every view, and Back closes it", () =>
  withRecording(async ({ page }) => {
    for (const view of ["health", "keys", "events"]) {
      await showView(page, view);
      await useTool(page, "export");
      await page.click('dialog[open] button:text-is("Close")');
    }
    await useTool(page, "help");
    await page.waitForSelector("dialog[open]");
    await page.goBack();
    await page.waitForSelector("dialog", { state: "detached" });
  }));

test("all views share one moment and one way back to now", () =>
  withRecording(async ({ page }) => {
    await page.click(".slider");
    await page.waitForSelector("#follow");
    const [at, headline] = [await shownAtOf(page), await page.textContent("#headline")];
    for (const view of ["health", "events", "checks", "metrics", "overview"]) {
      await showView(page, view);
      assert.deepEqual(
        [await shownAtOf(page), await page.textContent("#headline")],
        [at, headline],
      );
    }
    await showView(page, "leases");
    await waitForText(page, "#present-only", /only the present/);
    await page.click("#follow");
    await showView(page, "overview");
    assert.equal(await shownAtOf(page), 0);
  }));

test("Back, Forward and a reload keep the view and the moment, also during playback", () =>
  withRecording(async ({ page }) => {
    await showView(page, "events");
    await showView(page, "checks");
    await page.goBack();
    await waitForView(page, "events");
    await page.goForward();
    await waitForView(page, "checks");
    await page.click(".slider", { position: { x: 60, y: 30 } });
    await page.selectOption("#speed", "0.01");
    const start = await shownAtOf(page);
    await page.click("#pause");
    const timeInUrl = () => Number(/&t=(\d+)/.exec(page.url())[1]);
    await until("play into the URL", () => timeInUrl() > start + 1000);
    await page.goBack();
    await waitForMoment(page, start);
    await page.waitForSelector('#pause[aria-label="play"]');
    await page.reload();
    await waitForMoment(page, start);
  }));

test("the links of 0.3.0 open their view and moment", () =>
  withRecording(async ({ page, events, url }) => {
    const { id, steps } = TIMELINES.recorded.incidents[0];
    const { node, inc, seq, n, at } = events.find((event) => event.type === "role.change");
    for (const [hash, view, moment] of [
      ["", "health", 0],
      ["#token=abc", "health", 0],
      ["#story", "health", 0],
      [`#story=${id}&row=1`, "health", steps[1].at],
      ["#view=nodes", "events", 0],
      [`#at=${node}/${inc}/${seq}&n=${n}&view=flat&f=term%3E%3D0&z=0_0_700000_0_0_0`, "events", at],
      [`#at=${node}/${inc}/${seq}`, "overview", at],
    ]) {
      await page.goto("about:blank");
      await page.goto(url + hash);
      await waitForView(page, view);
      await waitForMoment(page, moment);
    }
  }));

test("a moment without events is not drawn, and a notice stays in its view", () =>
  withRecording(async ({ page, events, url }) => {
    await page.goto(`${url}#view=overview&t=${events[0].at - 1e6}&at=gone/1/1`);
    await waitForText(page, "#moment-note", /no events of this moment/);
    assert.equal(await page.locator(".ring").count(), 0);
    await waitForText(page, "#banner", /gone\/1\/1 is not in/);
    await showView(page, "health");
    assert.equal(await page.isVisible("#banner"), false);
  }));

async function withDemo(run) {
  const args = ["-assets", UI_DIR, "-addr", `127.0.0.1:${await freePort()}`];
  let demo = await startDemo(args);
  const tab = await newTab(demo.url);
  try {
    await waitUntilHealthy(tab.page);
    await run(tab.page, {
      client: (words) => demo.client(words),
      stop: () => demo.stop(),
      start: async () => (demo = await startDemo(args)),
    });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    await demo.stop();
  }
}

test("an ended demo is the past, and a new demo a fresh page", { skip: SKIP_IF_NOT_BUILT }, () =>
  withDemo(async (page, demo) => {
    assert.match(await write(page, "x", "1"), /Committed/);
    await demo.stop();
    await waitForText(page, "#headline", /^The demo has ended/);
    await waitForText(page, "#latest-incident", /^The last known state, at \d\d:/);
    assert.ok((await shownAtOf(page)) > 0);
    assert.equal(await page.locator(":is(vizor-faults, vizor-client) button:enabled").count(), 0);
    await page.click(".slider");
    await demo.start();
    await waitForMoment(page, 0);
    await waitUntilHealthy(page);
    assert.doesNotMatch(await page.textContent("main"), /Committed/);
  }),
);

test("a reload draws a distant moment as before", { skip: SKIP_IF_NOT_BUILT }, () =>
  withDemo(async (page, demo) => {
    const addEvents = async () =>
      assert.ok((await demo.client(["bench", "-connections", "1", "-count", "400"])).ok);
    await press(page, "Kill", "node2");
    await waitForText(page, "#headline", /is down.*is the leader/);
    await addEvents();
    await page.click("#pause");
    await page.waitForSelector("#follow");
    const at = await shownAtOf(page);
    await addEvents();
    await page.reload();
    await waitForMoment(page, at);
    await page.waitForSelector(".ring");
    await waitForText(page, "vizor-grid", /node0.*node1.*node2/);
  }),
);

test("a link scrolls to its incident, and Back to where the user was", () =>
  withRecording(async ({ page, url }) => {
    const { id } = TIMELINES.recorded.incidents.at(-1);
    await page.setViewportSize({ width: 1280, height: 400 });
    await page.goto("about:blank");
    await page.goto(`${url}#view=health&incident=${id}`);
    await page.waitForFunction(() => scrollY > 0);
    const link = page.getByRole("link", { name: "Show events" }).last();
    await link.scrollIntoViewIfNeeded();
    const y = await page.evaluate(() => (scrollBy(0, 40), scrollY));
    await link.dispatchEvent("click");
    await waitForView(page, "events");
    await page.goBack();
    await page.waitForFunction((expected) => scrollY === expected, y);
  }));

test(
  "an export shows what the live page showed",
  { skip: SKIP_IF_NOT_BUILT || SKIP_IF_NOT_BUNDLED },
  () =>
    withDemo(async (page) => {
      await write(page, "x", "1");
      await press(page, "Split the network");
      await waitForText(page, "#headline", /cut off/);
      await press(page, "Heal");
      await waitUntilHealthy(page);
      const path = join(ARTIFACTS, "exported-demo.html");
      await (await exportHtml(page)).saveAs(path);
      await page.goto(String(pathToFileURL(path)));
      await waitUntilHealthy(page);
      await waitForText(page, "#requests", /Write x=1.*Committed/);
      await showView(page, "health");
      await waitForText(page, "vizor-members", /node0.*node1.*node2/);
      await waitForText(page, "vizor-journey", /partitioned|cut off/);
    }),
);
