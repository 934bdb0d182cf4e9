// Tests the web UI at 5,000 live events per second: latency, completeness and memory with three
// tabs, and the effect of a tab that the browser suspends (U3, U7 and U8 in
// docs/internals/web-ui.md). Set GRAFTD_LIVE_SECONDS=600 for a long run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { openCdpBrowser } from "./cdp_browser.mjs";
import {
  eventTimes,
  latenciesOf,
  LiveEvents,
  openLive,
  RATE,
  recordPaints,
  RETAINED_MAX,
  waitForEventCount,
} from "./live.mjs";
import { percentiles, startCpuMeter } from "./measure.mjs";
import { SKIP_PERFORMANCE, UI_DIR, Vizor } from "./vizor.mjs";

const SECONDS = Number(process.env.GRAFTD_LIVE_SECONDS ?? 8);
/** Warm-up time before measuring, in which the browser compiles the scripts. */
const WARMUP_SECONDS = 1;
/** The memory limit of one tab. */
const MEMORY_MB_MAX = 200;
/** The CPU time limit per event in the visible tab. Other load on the machine hardly affects it. */
const CPU_US_MAX = 150;
/** A tab is suspended for at most a minute, so that vizor retains all events that it misses. */
const SUSPENDED_SECONDS = Math.min(SECONDS, 60);
const P50_MAX_MS = 250;

// Returns the size in MB of the tab's heap and typed arrays after garbage collection.
async function memoryMb(page) {
  await page.send("HeapProfiler.collectGarbage");
  const { usedSize, backingStorageSize } = await page.send("Runtime.getHeapUsage");
  return (usedSize + backingStorageSize) / (1 << 20);
}

/** Calls `work` with a new vizor, a new browser and an event stream. */
async function withLive(work) {
  const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
  const browser = await openCdpBrowser();
  try {
    const events = new LiveEvents(vizor);
    await events.sendInitial();
    await work({ vizor, browser, events });
  } finally {
    await browser.close();
    await vizor.stop();
  }
}

async function openTabs(count, browser, vizor) {
  const pages = [];
  for (let i = 0; i < count; i += 1) pages.push(await openLive(browser, vizor.url));
  return pages;
}

test("U3, U7: three tabs lose nothing at 5,000 events per second", { skip: SKIP_PERFORMANCE }, () =>
  withLive(async ({ vizor, browser, events }) => {
    const pages = await openTabs(3, browser, vizor);
    const [front] = pages;
    // The browser draws only the front tab. The others receive the same stream in the background.
    await front.bringToFront();
    await events.feed(WARMUP_SECONDS);
    await recordPaints(front);
    const before = await memoryMb(front);
    const cpuMs = await startCpuMeter(front);
    const start = await cpuMs();
    await events.feed(SECONDS);
    const { journal, state } = await events.waitUntilFlushed();
    const cpuUs = (((await cpuMs()) - start) * 1000) / (RATE * SECONDS);
    const walls = await eventTimes(vizor, journal);
    assert.equal(walls.size, Math.min(events.sent, RETAINED_MAX));
    assert.equal(state.counters.gaps, 0);
    const latency = await latenciesOf(front, walls);
    const after = await memoryMb(front); // Measure before a filter hides the rows.
    for (const page of pages) {
      assert.equal((await waitForEventCount(page, journal.next)).folded, 0);
      assert.deepEqual(await page.problems(), []);
    }
    const { p50, p99 } = percentiles(latency);
    console.log(
      `# U3: event to screen p50 ${p50.toFixed(0)}, p99 ${p99.toFixed(0)} ms in ` +
        `${latency.length} frames; the goals are 50 and 100; ${cpuUs.toFixed(1)} us of CPU ` +
        "time per event",
    );
    console.log(
      `# U7: ${walls.size} events in ${WARMUP_SECONDS + SECONDS} s, 0 lost by three ` +
        `tabs; a tab uses ${before.toFixed(0)} to ${after.toFixed(0)} MB, ` +
        `vizor ${(await vizor.residentMb()).toFixed(0)} MB`,
    );
    assert.ok(latency.length > walls.size / RATE);
    assert.ok(after < MEMORY_MB_MAX, `a tab uses ${after} MB`);
    assert.ok(cpuUs < CPU_US_MAX, `${cpuUs} us of CPU time per event`);
  }),
);

// Runs in the browser. Records the longest time in ms for which the tab's timers did not run.
function recordLongestPause() {
  let last = Date.now();
  globalThis.__longestPause = 0;
  setInterval(() => {
    const now = Date.now();
    globalThis.__longestPause = Math.max(globalThis.__longestPause, now - last);
    last = now;
  }, 100);
}

test("U8: a suspended tab does not affect other tabs", { skip: SKIP_PERFORMANCE }, () =>
  withLive(async ({ vizor, browser, events }) => {
    const [front, other] = await openTabs(2, browser, vizor);
    await front.bringToFront();
    await events.feed(WARMUP_SECONDS);
    await other.evaluate(recordLongestPause);
    await other.send("Page.setWebLifecycleState", { state: "frozen" });
    await recordPaints(front);
    await events.feed(SUSPENDED_SECONDS);
    const { journal } = await events.waitUntilFlushed();
    const latency = percentiles(await latenciesOf(front, await eventTimes(vizor, journal)));
    const residentMb = await vizor.residentMb();
    await other.send("Page.setWebLifecycleState", { state: "active" });
    const start = performance.now();
    const { loaded, folded } = await waitForEventCount(other, journal.next);
    const catchUpMs = performance.now() - start;
    assert.equal((await waitForEventCount(front, journal.next)).folded, 0);
    const pauseMs = await other.evaluate(() => globalThis.__longestPause);
    console.log(
      `# U8: a tab was frozen for ${(pauseMs / 1000).toFixed(1)} s at ${RATE} events/s: ` +
        `the other had p50 ${latency.p50.toFixed(0)}, p99 ${latency.p99.toFixed(0)} ms, vizor ` +
        `${residentMb.toFixed(0)} MB; ${(catchUpMs / 1000).toFixed(1)} s after it resumed it had ` +
        `${loaded} events and a fold of ${folded}`,
    );
    assert.ok(pauseMs > SUSPENDED_SECONDS * 900, `suspended for only ${pauseMs} ms`);
    assert.ok(latency.p50 < P50_MAX_MS, `p50 ${latency.p50} ms`);
    for (const page of [other, front]) assert.deepEqual(await page.problems(), []);
  }),
);
