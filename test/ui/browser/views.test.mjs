// Tests the advanced views on a recording of five real nodes: links, stepping, causes, dropped
// files, and accessibility in every theme and size. Screenshots go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { VIEWS } from "../../../viz/ui/core/view_registry.js";
import { recordedText } from "../recorded.mjs";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { withRecording } from "./fixtures.mjs";
import { until, waitForText } from "./helpers.mjs";

test("a link restores the cursor position in every view", async () => {
  await withRecording(async ({ page }) => {
    await until("go to the event", async () =>
      /event 2,421 of/.test(await page.textContent("#scrub-text")));
    await waitForText(page, "vizor-inspector", /node0 truncates entries 15 to 17/);
    await waitForText(page, "#verdict-text", /^node1 leads term 3 · 5 of 5 up · 18 committed/);
    const rows = page.locator("vizor-grid tbody tr");
    await until("show the logs at the cursor", async () =>
      /node0[^]*T2\sk3=v3\s+T2\sk4=v4\s*$/.test((await rows.allInnerTexts())[0]));
    assert.equal(await rows.count(), 5);
    await page.screenshot({ path: join(ARTIFACTS, "overview-dark.png") });
    for (const [key, name] of [["3", "checks"], ["4", "metrics"]]) {
      await page.keyboard.press(key);
      await page.waitForTimeout(700);
      await page.screenshot({ path: join(ARTIFACTS, `${name}-dark.png`) });
    }
    await until("put the view in the URL", () => page.evaluate(() =>
      location.hash.startsWith("#at=node0/1/1051&n=2420&view=metrics")));
    await page.keyboard.press("1");
    await until("show the lost entries", async () =>
      /Entries 15 to 17 of term 2 lost/.test(await page.innerText("vizor-grid")));
  }, { hash: "#at=node0/1/1051&n=2420", colorScheme: "dark" });
});

test("keys move the cursor by event, by election and to an event's cause", async () => {
  await withRecording(async ({ page, events }) => {
    const at = () => page.textContent("#scrub-text");
    await page.keyboard.press("[");
    const election = events.findLast((one) => one.type === "role.change" && one.d.to === "leader");
    await until("go to the election", async () =>
      (await at()).startsWith(`event ${(election.n + 1).toLocaleString("en")} `));
    const chosenIs = (what, pattern) => until(what, async () =>
      pattern.test(await page.innerText("vizor-inspector b")));
    await page.keyboard.press("c");
    await chosenIs("go to its cause", /RequestVoteReply, granted/);
    await page.keyboard.press("ArrowRight");
    await chosenIs("step to its effect", /node2 leads term 4/);
    await page.keyboard.press("ArrowLeft");
    await chosenIs("step back", /RequestVoteReply, granted/);
    await page.keyboard.press("l");
    await until("follow", async () => (await page.textContent("#follow")) === "following");
  });
});

test("an invariant that was never evaluated is shown as not checked", async () => {
  await withRecording(async ({ page }) => {
    await waitForText(page, ".is-not-checked", /Snapshots.*not checked.*no snapshot was seen/);
    await waitForText(page, "#checks-chip", /1 hold · 1 unknown · 1 not checked/);
  }, { hash: "#view=checks" });
});

test("the charts show each member with units, mark incidents and share the pointer", async () => {
  await withRecording(async ({ page, vizor, events }) => {
    const { at } = events.at(-1);
    vizor.push([1, 2, 3].flatMap((second) => ["node0", "node1"].map((node, i) => ({
      ...events.at(-1), node, at: at + second * 1e6, type: "node.stat",
      d: { fsync_p99_us: i === 0 ? 900 : 250_000, requests: 40 } }))), vizor.state);
    vizor.timeline = { ...vizor.timeline, incidents: [{ id: "x", from: at, to: null, level: "bad",
      title: ["node1 is slow."], before: [], steps: [] }] };
    await page.reload();
    const chart = (title) => `.charts section:has-text("${title}")`;
    await waitForText(page, chart("Disk fsync"), /node0 900 µsnode1 250 ms/);
    await waitForText(page, chart("Request rate"), /node0 40\/s/);
    await waitForText(page, ".chart-incidents", /node1 is slow/);
    assert.ok(await page.isHidden(chart("Store size")));
    await page.hover(`${chart("Disk fsync")} .u-over`, { position: { x: 5, y: 20 } });
    await waitForText(page, chart("Request rate"), /node0 –/);
  }, { hash: "#view=metrics" });
});

test("an exported recording can be opened by dropping it", async () => {
  await withRecording(async ({ page }) => {
    await page.waitForSelector(".tab-bar button", { state: "attached" });
    const drop = await page.evaluateHandle((text) => {
      const data = new DataTransfer();
      data.items.add(new File([`${text}no event\n`], "run.ndjson"));
      return data;
    }, recordedText());
    await page.dispatchEvent("body", "drop", { dataTransfer: drop });
    await until("show the file", async () => /File/.test(await page.textContent("#connection")));
    await until("report the invalid line", async () =>
      /run.ndjson: 3300 events; invalid lines: 1, first at line 3301/
        .test(await page.textContent("#banner-text")));
    await waitForText(page, "#verdict-text", /leads term 4/);
  }, { empty: true });
});

test("axe reports no violations in any view, with and without an event at the cursor", async () => {
  // In a short window some panels scroll, and must then be reachable by keyboard.
  const variants = [["#view=overview", { width: 1280, height: 640 }],
    ["#at=node0/1/1051&n=2420", { width: 1600, height: 900 }]];
  for (const [hash, viewport] of variants) {
    await withRecording(async ({ page }) => {
      for (const view of VIEWS) {
        await page.evaluate((name) =>
          document.querySelector(`#tabs [data-view="${name}"]`).click(), view);
        await until(`show ${view}`, async () =>
          (await page.getAttribute("body", "data-view")) === view);
        await page.waitForTimeout(200);
        assert.deepEqual(await axeViolations(page), [], `${view}, ${hash}`);
      }
      await page.setViewportSize({ width: 800, height: 800 });
      await page.click("#menu");
      assert.deepEqual(await axeViolations(page), [], "the menu");
    }, { hash, viewport });
  }
});

test("axe reports no violations in the light, dark, narrow and empty states", async () => {
  const variants = [["light", { hash: "#at=node0/1/1051&n=2420" }],
    ["dark", { colorScheme: "dark" }],
    ["narrow", { viewport: { width: 400, height: 900 } }], ["empty", { empty: true, checks: [] }],
    ["checks", { hash: "#view=checks" }]];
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
