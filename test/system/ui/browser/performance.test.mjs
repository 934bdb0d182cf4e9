// Checks the performance requirements of the web UI (docs/internals/web-ui.md) against a real vizor
// that replays a million events. Each test prints its measurements. Other load on the machine can
// only increase a duration, so the tests limit the best of several attempts, and CPU time in place
// of frame times.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { timeOfDay } from "../../../../viz/ui/core/time.js";
import { EVENTS, OVERVIEW } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { headlineLeaderOf, showView, until, waitForLeader, waitForText } from "./helpers.mjs";
import { measureFrames, percentiles, startCpuMeter, throttleCpu } from "./measure.mjs";
import { SKIP_PERFORMANCE, temporaryDirectory, UI_DIR, Vizor, writeMillion } from "./vizor.mjs";

const PAGE_MAX = 5000;
const skip = SKIP_PERFORMANCE;
let directory;
let vizor;

before(async () => {
  if (skip) return;
  directory = await temporaryDirectory();
  const path = join(directory.path, "million.ndjson");
  await writeMillion(path);
  vizor = await Vizor.start(["replay", path, "-assets", UI_DIR]);
});

after(async () => {
  await vizor?.stop();
  await directory?.remove();
});

// Runs in the browser. Records when the leader's name first appears in the document. Polling from
// the test would add its own delay.
function recordLeaderShown() {
  new MutationObserver((changes, observer) => {
    if (!document.querySelector("#headline")?.dataset.leader) return;
    globalThis.__leaderShownAt = Date.now();
    observer.disconnect();
  }).observe(document, { subtree: true, childList: true, attributes: true });
}

// Opens the web UI in a new tab. Returns the time until the leader's name appeared and the time
// until the first paint, both in ms, and the tab's problems.
async function measureLoad(slowdown, leader) {
  const tab = await newTab("about:blank");
  try {
    await throttleCpu(tab.page, slowdown);
    await tab.page.addInitScript(recordLeaderShown);
    const opened = Date.now();
    await tab.page.goto(vizor.url);
    await until("name the leader", async () => (await headlineLeaderOf(tab.page)) === leader);
    const leaderMs = (await tab.page.evaluate(() => globalThis.__leaderShownAt)) - opened;
    const paintMs = await tab.page.evaluate(
      () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime ?? NaN,
    );
    return { leaderMs, paintMs, problems: await tab.problems() };
  } finally {
    await tab.page.close();
  }
}

test(
  "U1, U2: a new tab shows the leader quickly with a million stored events",
  { skip },
  async () => {
    const status = await vizor.getJson("/api/status");
    assert.ok(status.journal.next >= 1_000_000);
    const { leader } = status.state;
    assert.ok(leader, `the recording ends without a leader: ${status.state.verdict.text}`);
    const attempts = [];
    for (let i = 0; i < 5; i += 1) attempts.push(await measureLoad(1, leader));
    const leaderMs = percentiles(attempts.map((one) => one.leaderMs));
    const paintMs = percentiles(attempts.map((one) => one.paintMs));
    const problems = attempts.flatMap((one) => one.problems);
    console.log(`# U1: the leader is shown after ${leaderMs.text}; the goal is 1,000`);
    console.log(
      `# U2: the first paint comes after ${paintMs.text}; the goal is 200; ` +
        `${problems.length} cross-origin requests`,
    );
    const slow = percentiles([
      (await measureLoad(4, leader)).leaderMs,
      (await measureLoad(4, leader)).leaderMs,
    ]);
    console.log(`# U1: with the CPU throttled 4x, after ${slow.text}; the goal is 1,000`);
    // The limits are higher than the goals, because a busy machine also paints late.
    assert.ok(leaderMs.best < 3000 && slow.best < 8000);
    assert.ok(paintMs.best < 1500);
    assert.deepEqual(problems, []);
  },
);

async function repeatMove(move) {
  for (let i = 0; i < 120; i += 1) await move(i);
}

// Measures frames while scrolling the event table and panning the space-time diagram, with the CPU
// throttled by the factor `slowdown`. Returns [action, frame statistics] pairs.
async function scrollAndPan(slowdown) {
  const tab = await newTab(vizor.url + EVENTS);
  try {
    const { page } = tab;
    await throttleCpu(page, slowdown);
    await waitForLeader(page);
    await page.waitForSelector("#pause");
    await page.hover(".scroller");
    const first = await page.textContent("#events-summary");
    // Scroll past the loaded rows, so that the UI has to fetch earlier events.
    const step = await page.evaluate(() => document.querySelector(".scroller").scrollHeight / 60);
    const scrolled = await measureFrames(page, () =>
      repeatMove((i) => page.mouse.wheel(0, i % 3 ? -step : -60)),
    );
    await until(
      "show earlier events",
      async () => (await page.textContent("#events-summary")) !== first,
    );
    await showView(page, "overview");
    await page.getByRole("button", { name: "By time" }).click();
    const box = await page.locator("vizor-spacetime canvas").boundingBox();
    const y = box.y + box.height / 2;
    await page.mouse.move(box.x + box.width / 2, y);
    await page.mouse.down();
    const panned = await measureFrames(page, () =>
      repeatMove((i) =>
        page.mouse.move(box.x + box.width / 2 + (i % 60 < 30 ? i % 60 : 60 - (i % 60)) * 8, y),
      ),
    );
    await page.mouse.up();
    return [
      ["scrolling", scrolled],
      ["panning", panned],
    ];
  } finally {
    await tab.page.close();
  }
}

test("U5: frame times while scrolling and panning", { skip }, async () => {
  for (const [slowdown, goal] of [
    [1, "p95 16.8, p99 33.4"],
    [4, "30 fps"],
  ]) {
    for (const [action, frames] of await scrollAndPan(slowdown)) {
      console.log(
        `# U5: ${action}, CPU throttled ${slowdown}x: ` +
          `${frames.text}; the goal is ${goal}; ${frames.cpuMs.toFixed(1)} ms of CPU time per frame`,
      );
      assert.ok(frames.cpuMs < 30 * slowdown, `${frames.cpuMs} ms of CPU time per frame`);
      assert.ok(frames.p50 < 250);
    }
  }
});

test("U6: stepping to another event redraws the whole UI quickly", { skip }, async () => {
  const tab = await newTab(vizor.url + OVERVIEW);
  try {
    const { page } = tab;
    await waitForLeader(page);
    await page.waitForSelector("#pause");
    const cpuMs = await startCpuMeter(page);
    await page.keyboard.press("[");
    const before = await cpuMs();
    const times = await page.evaluate(async () => {
      const durations = [];
      for (let i = 0; i < 400; i += 1) {
        const begin = performance.now();
        const key = i % 10 === 9 ? "[" : "ArrowLeft";
        document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
        // A message posted from an animation frame is delivered after that frame is painted.
        await new Promise((done) =>
          requestAnimationFrame(() => {
            const { port1, port2 } = new MessageChannel();
            port1.onmessage = done;
            port2.postMessage(0);
          }),
        );
        durations.push(performance.now() - begin);
      }
      return durations;
    });
    const cpuPerStep = ((await cpuMs()) - before) / times.length;
    console.log(
      `# U6: a step is painted after ${percentiles(times).text}; the goal is p99 50; ` +
        `${cpuPerStep.toFixed(1)} ms of CPU time`,
    );
    assert.match(await page.textContent("#scrub-text"), /^[\d:.]+ \S/);
    assert.ok(cpuPerStep < 50, `${cpuPerStep} ms of CPU time per step`);
    assert.ok(percentiles(times).p50 < 500);
  } finally {
    await tab.page.close();
  }
});

test("a search covers a million events quickly", { skip }, async () => {
  const { page } = await newTab(vizor.url + EVENTS);
  try {
    await waitForLeader(page);
    const [{ at }] = await vizor.getJson("/api/events?from=5000&n=1");
    for (const text of ["absent=2", timeOfDay(at)]) {
      const start = Date.now();
      await page.fill("#filter", text);
      const found = text.includes("=") ? "0" : "[1-9]";
      await waitForText(page, "#events-summary", new RegExp(`^${found} found in all`), 60_000);
      console.log(`# the search for ${text} took ${Date.now() - start} ms`);
    }
  } finally {
    await page.close();
  }
});

test("U7: vizor uses less than 300 MB with a million events and three tabs", { skip }, async () => {
  const tabs = [];
  for (let i = 0; i < 3; i += 1) tabs.push(await newTab(vizor.url + OVERVIEW));
  for (const tab of tabs) await waitForLeader(tab.page);
  const resident = await vizor.residentMb();
  for (const tab of tabs) await tab.page.close();
  console.log(`# U7: vizor uses ${resident.toFixed(0)} MB; the goal is 300`);
  assert.ok(resident < 300, `vizor uses ${resident} MB`);
});

test("U14: no message is received before it is sent", { skip }, async () => {
  const { journal } = await vizor.getJson("/api/status");
  const [sent, received] = [new Map(), new Map()];
  for (let from = journal.next - 60_000; from < journal.next; from += PAGE_MAX) {
    for (const event of await vizor.getJson(`/api/events?from=${from}&n=${PAGE_MAX}`)) {
      if (event.type === "msg.send") sent.set(event.d.id, event.n);
      if (event.type === "msg.recv") received.set(event.d.id, event.n);
    }
  }
  // A node that was killed may not have reported its last sends.
  const arrows = [...received].filter(([id]) => sent.has(id));
  const backward = arrows.filter(([id, n]) => sent.get(id) > n).length;
  console.log(`# U14: ${backward} of ${arrows.length} arrows point backward`);
  assert.ok(arrows.length > 1000 && arrows.length > received.size * 0.99);
  assert.equal(backward, 0);
});
