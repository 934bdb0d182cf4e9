// Tests the views of events on a recording of five real nodes: links, stepping, causes, dropped
// files, and accessibility in every theme and size. Screenshots go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { recordedText } from "../recorded.mjs";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS, EVENTS } from "./browser.mjs";
import { withRecording } from "./fixtures.mjs";
import { drop, showView, until, waitForCursor, waitForText } from "./helpers.mjs";

const VIEWS = ["overview", "events", "checks", "metrics"];

test("a link restores the cursor position in every view", async () => {
  await withRecording(
    async ({ page }) => {
      await waitForCursor(page, 2420);
      await waitForText(page, "#scrub-text", /node0 truncates entries 15 to 17/);
      await waitForText(page, "#headline", /^No failure is known\. node1 is the leader\./);
      const rows = page.locator("vizor-grid tbody tr");
      await page.getByRole("button", { name: "earlier indexes" }).click();
      await until("show the logs at the cursor", async () =>
        /^node0.*T2 k4=v4\s*$/.test((await rows.allTextContents())[0]),
      );
      assert.equal(await rows.count(), 5);
      await page.screenshot({ path: join(ARTIFACTS, "overview-dark.png") });
      for (const name of ["checks", "metrics"]) {
        await showView(page, name);
        await page.waitForTimeout(700);
        await page.screenshot({ path: join(ARTIFACTS, `${name}-dark.png`) });
      }
      await until("put the view in the URL", () =>
        /#view=metrics&.*at=node0\/1\/1051&n=2420/.test(page.url()),
      );
      await showView(page, "events");
      await waitForText(page, "vizor-inspector", /node0 truncates entries 15 to 17/);
      await showView(page, "overview");
      await waitForText(page, "vizor-grid", /and 2 more of term 2 were overwritten by term 3/);
    },
    { hash: "#at=node0/1/1051&n=2420", colorScheme: "dark" },
  );
});

test("the cursor moves by event, by election and to an event's cause", async () => {
  await withRecording(
    async ({ page, events }) => {
      await page.keyboard.press("[");
      const election = events.findLast(
        (one) => one.type === "role.change" && one.d.to === "leader",
      );
      await waitForCursor(page, election.n);
      const chosenIs = (what, pattern) =>
        until(what, async () => pattern.test(await page.innerText("vizor-inspector b")));
      await page.click("vizor-inspector ol.chain button >> nth=0");
      await chosenIs("go to its cause", /RequestVoteReply, granted/);
      await page.keyboard.press("ArrowRight");
      await chosenIs("step to its effect", /node2 leads term 4/);
      await page.keyboard.press("ArrowLeft");
      await chosenIs("step back", /RequestVoteReply, granted/);
      await page.keyboard.press("l");
      await waitForText(page, "#following", /live/);
    },
    { hash: EVENTS },
  );
});

test("an invariant that was never evaluated is shown as not checked", async () => {
  await withRecording(
    async ({ page }) => {
      await waitForText(page, ".is-not-checked", /Snapshots.*not checked.*no snapshot was seen/);
      await waitForText(page, "vizor-checks", /1 violated · 1 hold · 1 unknown · 1 not checked/);
      await waitForText(page, "#checks-mark", /: violated/);
    },
    { hash: "#view=checks" },
  );
});

test("the charts show each member with units, mark incidents and share the pointer", async () => {
  await withRecording(
    async ({ page, vizor, events }) => {
      const { at } = events.at(-1);
      vizor.push(
        [1, 2, 3].flatMap((second) =>
          ["node0", "node1"].map((node, i) => ({
            ...events.at(-1),
            node,
            at: at + second * 1e6,
            type: "node.stat",
            d: { fsync_p99_us: i === 0 ? 900 : 250_000, requests: 40 },
          })),
        ),
        vizor.state,
      );
      vizor.timeline = {
        ...vizor.timeline,
        incidents: [
          {
            id: "x",
            from: at,
            to: null,
            level: "bad",
            title: ["node1 is slow."],
            before: [],
            steps: [],
          },
        ],
      };
      await page.reload();
      const chart = (title) => `.charts section:has-text("${title}")`;
      await waitForText(page, chart("Disk fsync"), /node0 900 µsnode1 250 ms/);
      await waitForText(page, chart("Request rate"), /node0 40\/s/);
      await waitForText(page, ".chart-incidents", /node1 is slow/);
      assert.ok(await page.isHidden(chart("Store size")));
      await page.hover(`${chart("Disk fsync")} .u-over`, { position: { x: 5, y: 20 } });
      await waitForText(page, chart("Request rate"), /node0 –/);
    },
    { hash: "#view=metrics" },
  );
});

test("an exported recording can be opened by dropping it", async () => {
  await withRecording(
    async ({ page }) => {
      await drop(page, ["run.ndjson", `${recordedText()}no event\n`]);
      await waitForText(page, "#source", /^run\.ndjson$/);
      await until("report the invalid line", async () =>
        /run.ndjson: 3300 events; invalid lines: 1, first at line 3301/.test(
          await page.textContent("#banner-text"),
        ),
      );
      await waitForText(page, '[data-node="node2"]', /leader\s+T4/);
    },
    { empty: true },
  );
});

test("axe reports no violations in any view, with and without an event at the cursor", async () => {
  // In a short window some panels scroll, and must then be reachable by keyboard.
  const variants = [
    ["#view=overview", { width: 1280, height: 640 }],
    ["#at=node0/1/1051&n=2420", { width: 1600, height: 900 }],
  ];
  for (const [hash, viewport] of variants) {
    await withRecording(
      async ({ page }) => {
        for (const view of VIEWS) {
          await page.evaluate(
            (name) => document.querySelector(`#tabs [data-view="${name}"]`).click(),
            view,
          );
          await until(
            `show ${view}`,
            async () => (await page.getAttribute("body", "data-view")) === view,
          );
          await page.waitForTimeout(200);
          assert.deepEqual(await axeViolations(page), [], `${view}, ${hash}`);
        }
        await page.setViewportSize({ width: 800, height: 800 });
        // axe would count the buttons of the charts, which the menu covers, as too small.
        await showView(page, "checks");
        await page.click("#menu");
        assert.deepEqual(await axeViolations(page), [], "the menu");
      },
      { hash, viewport },
    );
  }
});

test("axe reports no violations in the light, dark, narrow and empty states", async () => {
  const variants = [
    ["light", { hash: "#at=node0/1/1051&n=2420" }],
    ["dark", { colorScheme: "dark" }],
    ["narrow", { viewport: { width: 400, height: 900 } }],
    ["empty", { empty: true, checks: [] }],
    ["checks", { hash: "#view=checks" }],
  ];
  for (const [name, options] of variants) {
    await withRecording(async ({ page }) => {
      await page.waitForTimeout(600);
      const found = await axeViolations(page);
      console.log(`# axe, ${name}: ${found.length} violations`);
      await page.screenshot({ path: join(ARTIFACTS, `axe-${name}.png`), fullPage: true });
      assert.deepEqual(found, [], name);
    }, options);
  }
});
