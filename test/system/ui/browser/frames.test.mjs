// Measures the frame rate of the web UI while it receives 5,000 mixed events per second in a tab
// that is already full (U5 in docs/internals/web-ui.md). Other load on the machine delays frames but
// does not increase their CPU time, so the test limits CPU time and prints the frame times.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ROWS_MAX } from "../../../../viz/ui/core/journal.js";
import { OVERVIEW } from "./browser.mjs";
import { openCdpBrowser } from "./cdp_browser.mjs";
import { until } from "./helpers.mjs";
import { measureFrames, sendAll, sendAtRate, throttleCpu } from "./measure.mjs";
import {
  idleLines,
  INTERVAL_US,
  nextIncarnation,
  runSimulator,
  SKIP_PERFORMANCE,
  temporaryDirectory,
  UI_DIR,
  Vizor,
} from "./vizor.mjs";

const RATE = 1e6 / INTERVAL_US;
const SECONDS = 10;
/** Warm-up time, which is excluded from the measurement. */
const WARMUP_SECONDS = 1;
/** Long enough for the simulator to produce 5,000 events for every second of the test. */
const SIMULATED_SECONDS = 160;
const CPU_US_MAX = 300;
const SHOWN_WITHIN_MS = 60_000;

async function simulatedLines() {
  const directory = await temporaryDirectory();
  const ndjson = await runSimulator(join(directory.path, "run.ndjson"), 7, SIMULATED_SECONDS);
  await directory.remove();
  return nextIncarnation(ndjson.trimEnd()).split("\n");
}

// Returns the event line with its timestamps set to `us`, in microseconds.
function withTimestamp(line, us) {
  return line.replace(/"hlc":\[\d+,\d+\],"wall":\d+/, `"hlc":[${us},0],"wall":${us}`);
}

test(
  "U5: frame times at 5,000 live events per second in a full tab",
  { skip: SKIP_PERFORMANCE },
  async () => {
    const live = RATE * (WARMUP_SECONDS + 2 * SECONDS);
    const run = await simulatedLines();
    assert.ok(run.length > live);
    const idle = ROWS_MAX;
    const begin = Date.now() * 1000 - (idle + run.length - live) * INTERVAL_US;
    const lines = run.map((line, at) => withTimestamp(line, begin + (idle + at) * INTERVAL_US));
    const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
    const browser = await openCdpBrowser();
    try {
      const page = await browser.open(vizor.url + OVERVIEW);
      await sendAll(0, idle, (from, count) => vizor.ingest(idleLines(from, count, begin)));
      const send = (from, count) => vizor.ingest(lines.slice(from, from + count).join("\n"));
      let sent = lines.length - live;
      await sendAll(0, sent, send);
      const sendLive = async (count) => {
        await sendAtRate(RATE, count, (from, size) => send(sent + from, size));
        sent += count;
      };
      await until("go live", () =>
        page.evaluate(() => document.querySelector("#following")?.textContent === "live"),
      );
      await page.bringToFront();
      await sendLive(RATE * WARMUP_SECONDS);
      for (const [slowdown, goal] of [
        [1, "p95 16.8, p99 33.4 ms"],
        [4, "30 fps"],
      ]) {
        await throttleCpu(page, slowdown);
        const frames = await measureFrames(page, () => sendLive(RATE * SECONDS));
        const us = (frames.cpuMs * frames.count * 1000) / (RATE * SECONDS);
        console.log(
          `# U5: ${RATE} live events/s, CPU throttled ${slowdown}x: ` +
            `${frames.text}; the goal is ${goal}; ${us.toFixed(1)} us of CPU time per event`,
        );
        assert.ok(us < CPU_US_MAX, `${us} us of CPU time per event`);
        assert.ok(frames.p50 < 250);
      }
      await throttleCpu(page, 1);
      const { journal } = await until("have all events available", async () => {
        const status = await vizor.getJson("/api/status");
        return status.reorder_buffer === 0 && status.journal.next >= idle + lines.length && status;
      });
      await until(
        "show the newest event",
        async () =>
          journal.next - 1 ===
          (await page.evaluate(() => Number(document.querySelector(".slider").ariaValueNow))),
        SHOWN_WITHIN_MS,
      );
      assert.deepEqual(await page.problems(), []);
    } finally {
      await browser.close();
      await vizor.stop();
    }
  },
);
