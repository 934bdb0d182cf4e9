// Tests rendering with long event logs, and in several window sizes, zooms and themes.
// Screenshots go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ARTIFACTS, OVERVIEW } from "./browser.mjs";
import { newestRow, withFakeCluster } from "./fixtures.mjs";
import { rowsOf, showView, until, useTool, waitForLeader, waitForText } from "./helpers.mjs";

test("the table can reach the first event of a long event log", async () => {
  await withFakeCluster(
    async ({ vizor, page }) => {
      await waitForText(page, "#events-summary", /earlier$/);
      // Each press reaches the first loaded row, which makes the UI fetch an earlier batch.
      await until("show the first event", async () => {
        await page.keyboard.press("Home");
        return (await rowsOf(page)).some((row) => row.n === 0);
      });
      const count = String(vizor.events.length).slice(-3);
      await waitForText(page, "#events-summary", new RegExp(`of .*${count}`));
    },
    { writes: 200 },
  );
});

test("scrolling up fetches earlier events in small batches, each batch once", async () => {
  await withFakeCluster(
    async ({ vizor, page }) => {
      await page.click("#heartbeats"); // Show heartbeats, so that every event has a row.
      await page.hover(".scroller");
      vizor.fetched.length = 0;
      await until("reach the first event", async () => {
        await page.mouse.wheel(0, -3000);
        const shown = (await rowsOf(page)).map((row) => row.n);
        assert.deepEqual(
          shown,
          shown.map((_, at) => shown[0] + at),
        );
        return shown[0] === 0;
      });
      const { fetched, events } = vizor;
      assert.ok(fetched.length > 2 && fetched.every(([, count]) => count <= 1024));
      fetched.slice(1).forEach(([from, count], at) => assert.equal(from + count, fetched[at][0]));
      assert.equal(fetched.at(-1)[0], 0);
      const count = events.length.toLocaleString("en");
      await waitForText(page, "#events-summary", new RegExp(`^${count} of `));
    },
    { writes: 500 },
  );
});

test("the visible rows stay in place when earlier events arrive during scrolling", async () => {
  await withFakeCluster(
    async ({ vizor, page }) => {
      await page.click("#heartbeats");
      // Scroll further after the response has arrived but before its events are in the table.
      await page.evaluate(() => {
        const { json } = Response.prototype;
        Response.prototype.json = async function () {
          const list = await json.call(this);
          document.querySelector(".scroller").scrollTop -= 44;
          return list;
        };
      });
      await page.hover(".scroller");
      await page.mouse.wheel(0, -22);
      await until("pause", async () => /frozen/.test(await page.textContent("#pause-note")));
      vizor.fetched.length = 0;
      const rowCount = async () => (await page.textContent("#events-summary")).split(" ")[0];
      const before = await rowCount();
      await page.evaluate(() => document.querySelector(".scroller").scrollTo(0, 330));
      await until("load earlier events", async () => (await rowCount()) !== before);
      const rows = await rowsOf(page);
      const [from, count] = vizor.fetched[0];
      const top = rows[0].n - (from + count);
      assert.ok(top > 0 && top < 20, `the top row is row ${top} of those loaded before`);
    },
    { writes: 160 },
  );
});

/**
 * Scrolls the table by `px` and presses `key` within one task. The browser delivers the scroll
 * event with the next frame, and therefore after the key press.
 */
function scrollThenPress(page, px, key) {
  return page.evaluate(
    ([px, key]) => {
      document.querySelector(".scroller").scrollTop += px;
      document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
    },
    [px, key],
  );
}

// Each case has the key that sets the start position, the distance to scroll, the key to test, and
// the edge at which the table must end up. Most keys ask for the position that is already drawn.
for (const [start, px, key, edge] of [
  ["End", -900, "Home", "top"],
  ["Home", 900, "Home", "top"],
  ["Home", 900, "End", "bottom"],
  ["End", -900, "End", "bottom"],
  ["End", -900, "ArrowUp", "bottom"],
  ["End", -900, "ArrowLeft", "bottom"],
  ["End", -900, "l", "bottom"],
]) {
  test(`${key} overrides a scroll from ${start} whose event is still pending`, async () => {
    await withFakeCluster(
      async ({ page }) => {
        const showsSelection = async () => (await rowsOf(page)).some((row) => row.selected);
        await waitForText(page, "#events-summary", /hidden$/);
        await page.keyboard.press(start);
        await until("show the start position", showsSelection);
        await scrollThenPress(page, px, key);
        if (key === "l") await waitForText(page, "#pause-note", /^$/);
        else await until("show the selected row", showsSelection);
        const distances = await page.$eval(
          ".scroller",
          ({ scrollTop, scrollHeight, clientHeight }) => ({
            top: scrollTop,
            bottom: scrollHeight - clientHeight - scrollTop,
          }),
        );
        assert.equal(distances[edge], 0, `the scroll bar is at the ${edge}`);
      },
      { writes: 20 },
    );
  });
}

test("rendering stays smooth with 100,000 events, live and while scrolling", async () => {
  await withFakeCluster(async ({ vizor, page }) => {
    await page.evaluate(() => {
      globalThis.__frames = [];
      let last = performance.now();
      const step = (now) => {
        globalThis.__frames.push(now - last);
        last = now;
        requestAnimationFrame(step);
      };
      requestAnimationFrame(step);
    });
    const meter = await page.context().newCDPSession(page);
    await meter.send("Performance.enable", { timeDomain: "threadTicks" });
    const cpuMs = async () => {
      const { metrics } = await meter.send("Performance.getMetrics");
      return metrics.find((metric) => metric.name === "TaskDuration").value * 1000;
    };
    const make = (i) => ({
      at: 1_763_880_001_000_000 + i * 200,
      node: `node${i % 3}`,
      inc: 1,
      seq: i + 1000,
      type: i % 3 ? "commit" : "apply",
      term: 1,
      mod: "raft",
      loc: "raft.cpp:10",
      lvl: "info",
      text: `commits entry ${i} because a quorum has it`,
      d: { from: i, to: i + 1 },
    });
    const before = vizor.events.length;
    const cpuBefore = await cpuMs();
    for (let at = 0; at < 100_000; at += 1000) {
      vizor.push(Array.from({ length: 1000 }, (_, i) => make(at + i)));
      await new Promise((done) => setTimeout(done, 16));
    }
    await until(
      "show the last event",
      async () => (await newestRow(page)).n === before + 99_999,
      60_000,
    );
    await page.hover(".scroller");
    for (let i = 0; i < 40; i += 1) {
      await page.mouse.wheel(0, i % 2 ? -900 : -400);
      await page.waitForTimeout(8);
    }
    const times = (await page.evaluate(() => globalThis.__frames)).sort((a, b) => a - b);
    const at = (fraction) => times[Math.floor(times.length * fraction)];
    const cpuUs = ((await cpuMs()) - cpuBefore) / 100;
    console.log(
      `# 100,000 events: ${times.length} frames, p50 ${at(0.5).toFixed(1)}, ` +
        `p95 ${at(0.95).toFixed(1)} ms; ${cpuUs.toFixed(1)} µs of CPU time per event`,
    );
    // Limit CPU time, because other load on the machine delays frames but does not increase their
    // cost. At 5,000 events per second, 100 µs per event leaves half a core free.
    assert.ok(cpuUs < 100, `${cpuUs} µs of CPU time per event`);
    assert.ok(at(0.5) < 250, `half of the frames take more than ${at(0.5)} ms`);
    assert.ok((await page.locator(".layer > .row").count()) < 80, "the pool of rows is fixed");
    await page.keyboard.press("Home");
    await until("reach the first row", async () =>
      (await rowsOf(page)).some((row) => row.selected),
    );
  });
});

test("nothing overflows and controls are at least 24 px, in every size and theme", async () => {
  const variants = [
    ["light", { colorScheme: "light" }],
    ["dark", { colorScheme: "dark", hash: "#view=events&layout=flat" }],
    ["medium", { viewport: { width: 900, height: 900 } }],
    ["narrow", { viewport: { width: 320, height: 800 } }],
    ["nine", { names: Array.from({ length: 9 }, (_, i) => `node${i}`) }],
  ];
  for (const [name, options] of variants) {
    await withFakeCluster(
      async ({ vizor, cluster, page }) => {
        cluster.stop("node0");
        cluster.elect("node2");
        cluster.isolate("node1");
        vizor.push(...cluster.drain());
        await waitForLeader(page, (leader) => leader === "node2");
        await page.screenshot({ path: join(ARTIFACTS, `${name}.png`), fullPage: true });
        const problems = await page.evaluate(() => {
          const bad = [];
          if (document.documentElement.scrollWidth > innerWidth) bad.push("wider than the window");
          for (const target of document.querySelectorAll("button, input")) {
            const box = target.getBoundingClientRect();
            if (box.width > 0 && (box.height < 24 || box.width < 24)) bad.push(target.textContent);
          }
          return bad;
        });
        assert.deepEqual(problems, [], name);
      },
      { hash: OVERVIEW, ...options },
    );
  }
});

test("the table clips a long description at the edge of the window", async () => {
  await withFakeCluster(async ({ vizor, cluster, page }) => {
    // Events with the same text would share one row.
    for (const [count, flag] of [
      [30, {}],
      [31, { late: true }],
    ]) {
      cluster.event("node-with-a-name", "log", "raft", "many words ".repeat(count), {}, flag);
    }
    vizor.push(...cluster.drain());
    for (const width of [1600, 1200, 1000, 640, 500, 320]) {
      await page.setViewportSize({ width, height: 900 });
      await until(`fit ${width} px`, () =>
        page.evaluate(() => {
          const texts = [...document.querySelectorAll(".row:not([hidden]) .text")].filter((one) =>
            one.textContent.startsWith("ma"),
          );
          return (
            texts.length === 2 &&
            texts.every(
              (text) =>
                text.getBoundingClientRect().right <= innerWidth &&
                text.scrollWidth > text.clientWidth,
            )
          );
        }),
      );
    }
    assert.equal((await rowsOf(page)).filter((row) => row.flag === "late").length, 1);
  });
});

// A 1600 × 900 px window at 200% zoom has a layout viewport of half that size, and a 1280 × 1024 px
// window at 400% has a quarter.
test("U11: every view reflows without clipped text at 200% and 400% zoom", async () => {
  const variants = [
    ["200", { width: 800, height: 450 }, 2],
    ["400", { width: 320, height: 256 }, 4],
  ];
  for (const [name, viewport, deviceScaleFactor] of variants) {
    await withFakeCluster(
      async ({ page }) => {
        const session = await page.context().newCDPSession(page);
        await session.send("Emulation.setDeviceMetricsOverride", {
          ...viewport,
          deviceScaleFactor,
          mobile: false,
        });
        for (const view of ["overview", "events", "checks", "metrics"]) {
          await showView(page, view);
          await page.waitForTimeout(300);
          const problems = await page.evaluate(() => {
            const bad = [];
            const wide = document.documentElement.scrollWidth - innerWidth;
            if (wide > 0) bad.push(`${wide} px wider than the window`);
            // The label of a node lies outside its round button.
            const all = "button:not(.ring-node), .ring-node .label, label, h1, h2, h3, p";
            for (const element of document.querySelectorAll(all)) {
              const box = element.getBoundingClientRect();
              if (box.width === 0 || element.matches(".unseen")) continue;
              const clipped =
                element.scrollWidth > Math.ceil(box.width) ||
                element.scrollHeight > Math.ceil(box.height) + 1;
              if (clipped || box.right > innerWidth + 1)
                bad.push(`clipped: ${element.textContent}`);
            }
            return bad;
          });
          console.log(`# U11: ${name} %, ${view}: ${problems.length} problems`);
          assert.deepEqual(problems, [], `${name} %, ${view}`);
        }
        await page.screenshot({ path: join(ARTIFACTS, `zoom-${name}.png`), fullPage: true });
      },
      { viewport },
    );
  }
});

test("the menu cycles the theme, which survives a reload, and ? opens the help", async () => {
  await withFakeCluster(async ({ page }) => {
    const theme = () => page.evaluate(() => document.documentElement.dataset.theme);
    for (const expected of ["light", "dark"]) {
      await useTool(page, "theme");
      assert.equal(await theme(), expected);
    }
    const background = await page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    assert.equal(background, "rgb(19, 21, 23)");
    await page.reload();
    assert.equal(await theme(), "dark");
    // Key presses are handled only after the UI has loaded.
    await page.waitForSelector("#pause");
    await useTool(page, "theme");
    await page.keyboard.press("?");
    assert.equal(await page.locator("dialog[open] kbd").first().innerText(), "Space");
    await page.screenshot({ path: join(ARTIFACTS, "help.png") });
    await page.keyboard.press("Escape");
    assert.equal(await page.locator("dialog[open]").count(), 0);
  });
});
