// Helpers for live.test.mjs: send 5,000 events per second to vizor, and measure how many of them a
// tab receives and how late it shows them.

import { ROWS_MAX } from "../../../../viz/ui/core/journal.js";
import { EVENTS } from "./browser.mjs";
import { until } from "./helpers.mjs";
import { sendAtRate } from "./measure.mjs";

/** Events per second. */
export const RATE = 5000;
/** The number of events that vizor retains. */
export const RETAINED_MAX = 1_000_000;
/** A full tab evicts its oldest events in large chunks, so it may have as few as this. */
const RETAINED_MIN = 0.8 * ROWS_MAX;

const PAGE_MAX = 5000;
/** Generous, because a tab that comes to the front must redraw and only completeness is checked. */
const DRAWN_WITHIN_MS = 60_000;

function batch(from, count) {
  const us = Date.now() * 1000;
  return Array.from({ length: count }, (_, i) => {
    const at = from + i;
    return (
      `{"v":1,"run":"live","node":"n${at % 3}","inc":1,"seq":${Math.floor(at / 3) + 1},` +
      `"hlc":[${us + i},0],"wall":${us + i},"type":"quorum.check","term":1,"mod":"raft",` +
      '"lvl":"info","d":{"ok":true}}'
    );
  }).join("\n");
}

/** Sends a numbered stream of events to a vizor. Each feed() continues where the last one ended. */
export class LiveEvents {
  #vizor;
  sent = 0;

  constructor(vizor) {
    this.#vizor = vizor;
  }

  /** Sends one event per node, so that the web UI has something to show. */
  async sendInitial() {
    await this.#vizor.ingest(batch(0, 3));
  }

  async feed(seconds) {
    const from = this.sent;
    await sendAtRate(RATE, RATE * seconds, (at, count) =>
      this.#vizor.ingest(batch(from + at, count)),
    );
    this.sent += RATE * seconds;
  }

  /** Waits until all sent events have left the reorder buffer, and returns vizor's status. */
  waitUntilFlushed() {
    return until("have all events available", async () => {
      const status = await this.#vizor.getJson("/api/status");
      return status.reorder_buffer === 0 && status.journal.next >= this.sent && status;
    });
  }
}

// This function and the next two run in the browser.
function isLoaded() {
  return /Live/.test(document.querySelector("#connection")?.textContent);
}

function setFilter(text) {
  const box = document.querySelector("#filter");
  box.value = `-hb ${text}`;
  box.dispatchEvent(new Event("input"));
  if (!text.includes("-hb")) document.querySelector("#heartbeats").click();
}

// Counts the loaded events and the events that are collapsed into folds. A fold is one row.
function countEvents() {
  const numberIn = (text, pattern) => Number((pattern.exec(text)?.[1] ?? "0").replaceAll(",", ""));
  const folds = [...document.querySelectorAll(".layer > .row:not([hidden])")]
    .map((row) => numberIn(row.textContent, /([\d,]+) events collapsed/))
    .filter((count) => count > 0);
  const rows = numberIn(document.querySelector("#events-summary").textContent, / of ([\d,]+)/);
  return { loaded: rows - folds.length, folded: folds.reduce((sum, count) => sum + count, 0) };
}

/** Opens a tab that follows the live events without a filter. */
export async function openLive(browser, url) {
  const page = await browser.open(url + EVENTS);
  await until("finish loading", () => page.evaluate(isLoaded));
  await page.evaluate(setFilter, "");
  return page;
}

/** Starts recording the newest visible event and the time after each painted frame. */
export async function recordPaints(page) {
  await page.evaluate(() => {
    globalThis.__shown = [];
    let last = -1;
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => {
      const rows = document.querySelectorAll(".layer > .row:not([hidden])");
      const newest = Math.max(-1, ...[...rows].map((row) => Number(row.dataset.n)));
      if (newest > last) globalThis.__shown.push([newest, Date.now()]);
      last = Math.max(last, newest);
    };
    // A message posted from a frame is delivered after that frame is painted. The test does not
    // request frames, because a tab that paints continuously has no time to process events.
    new MutationObserver(() => port2.postMessage(0)).observe(document.querySelector(".layer"), {
      subtree: true,
      childList: true,
    });
  });
}

/** Returns a map from event ordinal to the event's wall-clock time in ms. */
export async function eventTimes(vizor, journal) {
  const walls = new Map();
  for (let from = journal.first; from < journal.next; from += PAGE_MAX) {
    for (const event of await vizor.getJson(`/api/events?from=${from}&n=${PAGE_MAX}`)) {
      if (event.type === "quorum.check") walls.set(event.n, event.wall / 1000);
    }
  }
  return walls;
}

/**
 * Returns the event-to-screen latency in ms of each frame since recordPaints(). `walls` is the
 * result of eventTimes().
 */
export async function latenciesOf(page, walls) {
  const shown = await page.evaluate(() => globalThis.__shown);
  return shown.filter(([n]) => walls.has(n)).map(([n, at]) => at - walls.get(n));
}

/**
 * Brings the tab to the front and waits until it accounts for `count` events, or is full. Returns
 * {loaded, folded}, the numbers of loaded and collapsed events.
 */
export async function waitForEventCount(page, count) {
  await page.bringToFront();
  await page.evaluate(setFilter, "-hb"); // Hides all test events, so only folds remain.
  return until(
    `account for ${count} events`,
    async () => {
      const { loaded, folded } = await page.evaluate(countEvents);
      const total = loaded + folded;
      return (count > ROWS_MAX ? total >= RETAINED_MIN : total === count) && { loaded, folded };
    },
    DRAWN_WITHIN_MS,
  );
}
