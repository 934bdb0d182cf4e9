// Pages that show what comes to vizor at 5,000 events a second, and how late they are.

import { OVERVIEW } from "./browser.mjs";
import { until } from "./look.mjs";
import { feed } from "./measure.mjs";

export const RATE = 5000;
/** As many as vizor and a page keep. */
export const KEPT_MAX = 1_000_000;
/** A page that is full drops its oldest events, many at once. */
const KEPT_MIN = 0.9 * KEPT_MAX;

const ASKED_MAX = 5000;
/** A tab that comes to the front has a picture to draw. What counts is that none is missing. */
const DRAWN_WITHIN_MS = 60_000;

function batch(from, count) {
  const us = Date.now() * 1000;
  return Array.from({ length: count }, (_, i) => {
    const at = from + i;
    return `{"v":1,"run":"live","node":"n${at % 3}","inc":1,"seq":${Math.floor(at / 3) + 1},` +
      `"hlc":[${us + i},0],"wall":${us + i},"type":"quorum.check","term":1,"mod":"raft",` +
      '"lvl":"info","d":{"ok":true}}';
  }).join("\n");
}

/** What comes to a vizor: each call goes on where the last one ended. */
export class LiveEvents {
  #vizor;
  sent = 0;

  constructor(vizor) {
    this.#vizor = vizor;
  }

  /** One of each node, so that a page has something to show. */
  async begin() {
    await this.#vizor.ingest(batch(0, 3));
  }

  async feed(seconds) {
    const from = this.sent;
    await feed(RATE, RATE * seconds, (at, count) => this.#vizor.ingest(batch(from + at, count)));
    this.sent += RATE * seconds;
  }

  /** What vizor says of itself once all of them are in its record. */
  settled() {
    return until("settle", async () => {
      const status = await this.#vizor.ask("/api/status");
      return status.reorder_buffer === 0 && status.journal.next >= this.sent && status;
    });
  }
}

// Both run in the page.
function isTogether() {
  const connection = document.querySelector("#connection")?.textContent;
  return document.querySelector("#tabs button") !== null && /LIVE/.test(connection);
}

function setFilter(text) {
  const box = document.querySelector("#filter");
  box.value = text;
  box.dispatchEvent(new Event("input"));
}

// The events that the page has, and those that it only tells of. A fold is one row.
function accountOf() {
  const numberIn = (text, pattern) => Number((pattern.exec(text)?.[1] ?? "0").replaceAll(",", ""));
  const folds = [...document.querySelectorAll(".layer > .row:not([hidden])")]
    .map((row) => numberIn(row.textContent, /([\d,]+) events are folded here/))
    .filter((count) => count > 0);
  const rows = numberIn(document.querySelector("#events-summary").textContent, / of ([\d,]+)/);
  return { loaded: rows - folds.length, folded: folds.reduce((sum, count) => sum + count, 0) };
}

/** A page that follows and shows every event. */
export async function openLive(browser, url) {
  const page = await browser.open(url + OVERVIEW);
  await until("be put together", () => page.evaluate(isTogether));
  await page.evaluate(setFilter, "");
  return page;
}

/** Notes after each painted frame the newest event on the screen. */
export async function watch(page) {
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
    // A message that is posted in a frame comes after the frame is painted. Frames are not asked
    // for: a page that is made to paint without end has no time for its events.
    new MutationObserver(() => port2.postMessage(0)).observe(document.querySelector(".layer"),
      { subtree: true, attributeFilter: ["data-n"] });
  });
}

/** When each event in the record happened, ms, by its number. */
export async function timesOf(vizor, journal) {
  const walls = new Map();
  for (let from = journal.first; from < journal.next; from += ASKED_MAX) {
    for (const event of await vizor.ask(`/api/events?from=${from}&n=${ASKED_MAX}`)) {
      if (event.type === "quorum.check") walls.set(event.n, event.wall / 1000);
    }
  }
  return walls;
}

/** How late each picture of a watched page was, ms; `walls` from timesOf(). */
export async function lateness(page, walls) {
  const shown = await page.evaluate(() => globalThis.__shown);
  return shown.filter(([n]) => walls.has(n)).map(([n, at]) => at - walls.get(n));
}

/**
 * Brings the page to the front and waits until it accounts for each of so many events, or is full;
 * gives how many it has and how many are folded.
 */
export async function account(page, count) {
  await page.bringToFront();
  await page.evaluate(setFilter, "-hb");  // which all of them are: what stays are the folds
  return until(`account for ${count} events`, async () => {
    const { loaded, folded } = await page.evaluate(accountOf);
    const whole = loaded + folded;
    return (count > KEPT_MAX ? whole >= KEPT_MIN : whole === count) && { loaded, folded };
  }, DRAWN_WITHIN_MS);
}
