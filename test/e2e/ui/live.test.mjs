// Three pages on a vizor that gets 5,000 events a second: how long an event takes to the screen,
// that none is lost, and what memory it takes. Then two pages, one of which the browser stops for a
// while. GRAFTD_LIVE_SECONDS=600 is the long run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { account, KEPT_MAX, lateness, LiveEvents, openLive, RATE, timesOf, watch }
  from "./live.mjs";
import { figures, meterOf } from "./measure.mjs";
import { openUnwatched } from "./unwatched.mjs";
import { UNMEASURED, UI_DIR, Vizor } from "./vizor.mjs";

const SECONDS = Number(process.env.GRAFTD_LIVE_SECONDS ?? 8);
/** A page that was just opened is still compiled: it settles before it is measured. */
const SETTLE_SECONDS = 1;
/** Of one page, with its arrays. */
const HELD_MB_MAX = 200;
/** Of the page that is drawn; other work on the machine hardly changes it. */
const CPU_US_MAX = 150;
/** A tab is stopped for a minute at most: its events must fit into the record. */
const STOPPED_SECONDS = Math.min(SECONDS, 60);
const P50_MAX_MS = 250;

// What a page holds: its objects, and the arrays that have its events.
async function heldMb(page) {
  await page.send("HeapProfiler.collectGarbage");
  const { usedSize, backingStorageSize } = await page.send("Runtime.getHeapUsage");
  return (usedSize + backingStorageSize) / (1 << 20);
}

/** Runs `work` with a vizor and a browser of its own. */
async function withLive(work) {
  const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
  const browser = await openUnwatched();
  try {
    const events = new LiveEvents(vizor);
    await events.begin();
    await work({ vizor, browser, events });
  } finally {
    await browser.close();
    await vizor.stop();
  }
}

async function openSome(count, browser, vizor) {
  const pages = [];
  for (let i = 0; i < count; i += 1) pages.push(await openLive(browser, vizor.url));
  return pages;
}

test("U3, U7: three pages at 5,000 events a second lose nothing", { skip: UNMEASURED }, () =>
  withLive(async ({ vizor, browser, events }) => {
    const pages = await openSome(3, browser, vizor);
    const [front] = pages;
    // The browser draws the one in front; the others take the same stream, unseen.
    await front.bringToFront();
    await events.feed(SETTLE_SECONDS);
    await watch(front);
    const before = await heldMb(front);
    const cpuMs = await meterOf(front);
    const begun = await cpuMs();
    await events.feed(SECONDS);
    const { journal, state } = await events.settled();
    const busyUs = (((await cpuMs()) - begun) * 1000) / (RATE * SECONDS);
    const walls = await timesOf(vizor, journal);
    assert.equal(walls.size, Math.min(events.sent, KEPT_MAX));
    assert.equal(state.counters.gaps, 0);
    const late = await lateness(front, walls);
    const held = await heldMb(front);  // while it still lists them all
    for (const page of pages) {
      assert.equal((await account(page, journal.next)).folded, 0);
      assert.deepEqual(await page.misdeeds(), []);
    }
    const { p50, p99 } = figures(late);
    console.log(`# U3: event to screen p50 ${p50.toFixed(0)}, p99 ${p99.toFixed(0)} ms in ` +
      `${late.length} frames; the goals are 50 and 100; ${busyUs.toFixed(1)} us of processor ` +
      "time an event");
    console.log(`# U7: ${walls.size} events in ${SETTLE_SECONDS + SECONDS} s, 0 lost by three ` +
      `pages; a page holds ${before.toFixed(0)} to ${held.toFixed(0)} MB, ` +
      `vizor ${(await vizor.residentMb()).toFixed(0)} MB`);
    assert.ok(late.length > walls.size / RATE);
    assert.ok(held < HELD_MB_MAX, `a page holds ${held} MB`);
    assert.ok(busyUs < CPU_US_MAX, `an event takes the page ${busyUs} us`);
  }));

// Notes the longest time in which the page did nothing.
function beat() {
  let last = Date.now();
  globalThis.__still = 0;
  setInterval(() => {
    const now = Date.now();
    globalThis.__still = Math.max(globalThis.__still, now - last);
    last = now;
  }, 100);
}

test("U8: a tab that the browser stops disturbs no other", { skip: UNMEASURED }, () =>
  withLive(async ({ vizor, browser, events }) => {
    const [front, other] = await openSome(2, browser, vizor);
    await front.bringToFront();
    await events.feed(SETTLE_SECONDS);
    await other.evaluate(beat);
    await other.send("Page.setWebLifecycleState", { state: "frozen" });
    await watch(front);
    await events.feed(STOPPED_SECONDS);
    const { journal } = await events.settled();
    const late = figures(await lateness(front, await timesOf(vizor, journal)));
    const residentMb = await vizor.residentMb();
    await other.send("Page.setWebLifecycleState", { state: "active" });
    const begun = performance.now();
    const { loaded, folded } = await account(other, journal.next);
    const wholeMs = performance.now() - begun;
    assert.equal((await account(front, journal.next)).folded, 0);
    const still = await other.evaluate(() => globalThis.__still);
    console.log(`# U8: a tab was stopped for ${(still / 1000).toFixed(1)} s at ${RATE} events/s: ` +
      `the other had p50 ${late.p50.toFixed(0)}, p99 ${late.p99.toFixed(0)} ms, vizor ` +
      `${residentMb.toFixed(0)} MB; ${(wholeMs / 1000).toFixed(1)} s after it went on it had ` +
      `${loaded} events and a fold of ${folded}`);
    assert.ok(still > STOPPED_SECONDS * 900, `it was stopped for ${still} ms only`);
    assert.ok(late.p50 < P50_MAX_MS, `p50 ${late.p50} ms`);
    for (const page of [other, front]) assert.deepEqual(await page.misdeeds(), []);
  }));
