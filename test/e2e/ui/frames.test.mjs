// A page that is live at 5,000 events a second, of all kinds that a cluster has, with a million
// behind it: how often it is painted. Other work on the machine delays frames, but does not make
// them dearer: processor time is judged, the rest is printed.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { OVERVIEW } from "./browser.mjs";
import { until } from "./look.mjs";
import { feed, framesWhile, sendAll, slowDown } from "./measure.mjs";
import { openUnwatched } from "./unwatched.mjs";
import {
  APART_US, idleLines, inLaterLife, MILLION, UI_DIR, simulated, temporaryDirectory, UNMEASURED,
  Vizor,
} from "./vizor.mjs";

const RATE = 1e6 / APART_US;
const SECONDS = 10;
/** So long the page settles at first: what came before is not what is measured. */
const SETTLE_SECONDS = 1;
/** More than 5,000 events in each second that is measured. */
const SIMULATED_SECONDS = 160;
const CPU_US_MAX = 300;
const SHOWN_WITHIN_MS = 60_000;

async function simulatedLines() {
  const directory = await temporaryDirectory();
  const told = await simulated(join(directory.path, "run.ndjson"), 7, SIMULATED_SECONDS);
  await directory.remove();
  return inLaterLife(told.trimEnd()).split("\n");
}

// As if it had happened at that time, in microseconds.
function toldAt(line, us) {
  return line.replace(/"hlc":\[\d+,\d+\],"wall":\d+/, `"hlc":[${us},0],"wall":${us}`);
}

test("U5: frames of a page that is live at 5,000 events a second, after a million",
  { skip: UNMEASURED }, async () => {
    const live = RATE * (SETTLE_SECONDS + 2 * SECONDS);
    const begin = Date.now() * 1000 - MILLION * APART_US;
    const run = await simulatedLines();
    assert.ok(run.length > live);
    const idle = MILLION - (run.length - live);
    const lines = run.map((line, at) => toldAt(line, begin + (idle + at) * APART_US));
    const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
    const browser = await openUnwatched();
    try {
      const page = await browser.open(vizor.url + OVERVIEW);
      await sendAll(0, idle, (from, count) => vizor.ingest(idleLines(from, count, begin)));
      const send = (from, count) => vizor.ingest(lines.slice(from, from + count).join("\n"));
      let sent = lines.length - live;
      await sendAll(0, sent, send);
      const feedOn = async (count) => {
        await feed(RATE, count, (from, some) => send(sent + from, some));
        sent += count;
      };
      await until("be live", async () => /LIVE/.test(await page.textContent("#connection")));
      await page.bringToFront();
      await feedOn(RATE * SETTLE_SECONDS);
      for (const [slower, goal] of [[1, "p95 16.8, p99 33.4 ms"], [4, "30 a second"]]) {
        await slowDown(page, slower);
        const seen = await framesWhile(page, () => feedOn(RATE * SECONDS));
        const us = (seen.busy * seen.count * 1000) / (RATE * SECONDS);
        console.log(`# U5: live at ${RATE} events a second after a million, processor ${slower} ` +
          `times slower: ${seen.text}; the goal is ${goal}; ` +
          `${us.toFixed(1)} us of processor time an event`);
        assert.ok(us < CPU_US_MAX, `an event takes the page ${us} us`);
        assert.ok(seen.p50 < 250);
      }
      await slowDown(page, 1);
      const { journal } = await until("settle", async () => {
        const status = await vizor.ask("/api/status");
        return status.reorder_buffer === 0 && status.journal.next >= idle + lines.length && status;
      });
      const newest = `event ${journal.next.toLocaleString("en")} of `;
      await until(`show ${newest}`, async () =>
        (await page.textContent("#scrub-text")).startsWith(newest), SHOWN_WITHIN_MS);
      assert.deepEqual(await page.misdeeds(), []);
    } finally {
      await browser.close();
      await vizor.stop();
    }
  });
