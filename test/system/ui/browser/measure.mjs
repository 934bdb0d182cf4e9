// Helpers for the performance tests: sending events at a steady rate, percentiles, CPU time and
// frame times.

const BATCH_MS = 20;
/** The maximum number of events per request. */
const BATCH_MAX = 5000;

/**
 * Calls `send` for the numbers in [0, total) at `rate` per second. Numbers that are overdue go
 * into the next batch, so none is skipped.
 * @param {(from: number, count: number) => Promise<unknown>} send
 */
export async function sendAtRate(rate, total, send) {
  const begin = performance.now();
  for (let sent = 0; sent < total;) {
    const due = Math.min(Math.floor(((performance.now() - begin) * rate) / 1000), total);
    await sendAll(sent, due, send);
    sent = due;
    await new Promise((done) => setTimeout(done, BATCH_MS));
  }
}

/** Calls send(first, count) for the numbers in [from, to), in batches and without pausing. */
export async function sendAll(from, to, send) {
  for (let at = from; at < to; at += BATCH_MAX) await send(at, Math.min(BATCH_MAX, to - at));
}

/** Returns the minimum and percentiles of `times` (in ms), and a printable summary as `text`. */
export function percentiles(times) {
  const sorted = [...times].sort((a, b) => a - b);
  const at = (fraction) =>
    sorted[Math.min(Math.floor(sorted.length * fraction), sorted.length - 1)];
  return {
    best: sorted[0],
    p50: at(0.5),
    p95: at(0.95),
    p99: at(0.99),
    count: sorted.length,
    text: `best ${sorted[0].toFixed(0)}, p50 ${at(0.5).toFixed(0)}, p99 ${at(0.99).toFixed(0)} ms`,
  };
}

// Returns a DevTools session. A CdpPage is its own session.
const sessionOf = (page) => (page.send ? page : page.context().newCDPSession(page));

/** Throttles the tab's CPU by the factor `slowdown`; 1 turns throttling off. */
export async function throttleCpu(page, slowdown) {
  const session = await sessionOf(page);
  await session.send("Emulation.setCPUThrottlingRate", { rate: slowdown });
}

/** Returns an async function that reads the cumulative CPU time of the tab's main thread in ms. */
export async function startCpuMeter(page) {
  const meter = await sessionOf(page);
  await meter.send("Performance.enable", { timeDomain: "threadTicks" });
  return async () =>
    (await meter.send("Performance.getMetrics")).metrics.find(
      (metric) => metric.name === "TaskDuration",
    ).value * 1000;
}

function frameStats(times, seconds) {
  const stats = percentiles(times);
  return {
    ...stats,
    text:
      `${(times.length / seconds).toFixed(1)} fps, ` +
      `p50 ${stats.p50.toFixed(1)}, p95 ${stats.p95.toFixed(1)}, p99 ${stats.p99.toFixed(1)} ms`,
  };
}

/**
 * Runs `work` and returns the percentiles() of the intervals between frames, plus `cpuMs`, the mean
 * CPU time per frame.
 */
export async function measureFrames(page, work) {
  const cpuMs = await startCpuMeter(page);
  await page.evaluate(() => {
    globalThis.__frames = [];
    let last = performance.now();
    const onFrame = (now) => {
      globalThis.__frames?.push(now - last);
      last = now;
      if (globalThis.__frames) requestAnimationFrame(onFrame);
    };
    requestAnimationFrame(onFrame);
  });
  const before = await cpuMs();
  await work();
  const totalCpuMs = (await cpuMs()) - before;
  const times = await page.evaluate(() => {
    const recordedTimes = globalThis.__frames;
    globalThis.__frames = null;
    return recordedTimes;
  });
  const seconds = times.reduce((sum, time) => sum + time, 0) / 1000;
  return { ...frameStats(times, seconds), cpuMs: totalCpuMs / times.length };
}
