// The views at one cursor, on a recorded run of five real nodes: links, steps, causes, files, and
// accessibility in every theme and size. Pictures go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { VIEWS } from "../../../viz/ui/core/view_registry.js";
import { recordedText } from "../../../viz/ui/test/recorded.mjs";
import { axeFindings } from "./axe.mjs";
import { ARTEFACTS } from "./browser.mjs";
import { says, until } from "./look.mjs";
import { recorded } from "./scene.mjs";

test("a link reopens the moment in every view", async () => {
  await recorded(async ({ page }) => {
    await until("go to the event", async () =>
      /event 2,421 of/.test(await page.textContent("#scrub-text")));
    await says(page, "vizor-inspector", /node0 truncates entries 15 to 17/);
    await says(page, "#verdict-text", /^node1 leads term 3 · 5 of 5 up · 18 committed/);
    const rows = page.locator("vizor-grid tbody tr");
    await until("show the logs of then", async () =>
      /node0[^]*2\s+2\s+2\s*$/.test((await rows.allInnerTexts())[0]));
    assert.equal(await rows.count(), 5);
    await page.screenshot({ path: join(ARTEFACTS, "overview-dark.png") });
    for (const [key, name] of [["3", "time"], ["4", "forks"], ["5", "kv"], ["6", "checks"],
      ["7", "metrics"], ["8", "compare"]]) {
      await page.keyboard.press(key);
      await page.waitForTimeout(700);
      await page.screenshot({ path: join(ARTEFACTS, `${name}-dark.png`) });
    }
    await page.keyboard.press("4");
    await until("tell of the lost entries", async () =>
      /Entries 15 to 17 of term 2 lost/.test(await page.innerText("vizor-forks")));
    await until("have it in the address", () => page.evaluate(() =>
      location.hash.startsWith("#at=node0/1/1051&n=2420&view=forks")));
  }, { hash: "#at=node0/1/1051&n=2420", colorScheme: "dark" });
});

test("keys step by event, by election and to the cause", async () => {
  await recorded(async ({ page, events }) => {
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
    await chosenIs("step to what it caused", /node2 leads term 4/);
    await page.keyboard.press("ArrowLeft");
    await chosenIs("step back", /RequestVoteReply, granted/);
    await page.keyboard.press("l");
    await until("follow", async () => (await page.textContent("#follow")) === "following");
  });
});

test("a file that is exported is opened by dropping it", async () => {
  await recorded(async ({ page }) => {
    await page.waitForSelector("#tabs button", { state: "attached" });
    const drop = await page.evaluateHandle((text) => {
      const data = new DataTransfer();
      data.items.add(new File([`${text}no event\n`], "run.ndjson"));
      return data;
    }, recordedText());
    await page.dispatchEvent("body", "drop", { dataTransfer: drop });
    await until("show the file", async () => /FILE/.test(await page.textContent("#connection")));
    await until("say which line was bad", async () =>
      /run.ndjson: 3300 events; invalid lines: 1, first at line 3301/
        .test(await page.textContent("#banner-text")));
    await says(page, "#verdict-text", /leads term 4/);
  }, { empty: true });
});

test("axe finds nothing in any view, with and without an event at the cursor", async () => {
  // In a low window, what has no room is scrolled: by keys, too.
  const looks = [["#view=overview", { width: 1280, height: 640 }],
    ["#at=node0/1/1051&n=2420", { width: 1600, height: 900 }]];
  for (const [hash, viewport] of looks) {
    await recorded(async ({ page }) => {
      for (const view of VIEWS) {
        await page.evaluate((name) =>
          document.querySelector(`#tabs [data-view="${name}"]`).click(), view);
        await until(`show ${view}`, async () =>
          (await page.getAttribute("body", "data-view")) === view);
        await page.waitForTimeout(200);
        assert.deepEqual(await axeFindings(page), [], `${view}, ${hash}`);
      }
      await page.click("#others summary");
      assert.deepEqual(await axeFindings(page), [], "the menu");
    }, { hash, viewport });
  }
});

test("axe finds nothing in light, dark, narrow and empty", async () => {
  const looks = [["light", { hash: "#at=node0/1/1051&n=2420" }], ["dark", { colorScheme: "dark" }],
    ["narrow", { viewport: { width: 400, height: 900 } }], ["empty", { empty: true, checks: [] }],
    ["checks", { hash: "#view=checks" }], ["compare", { hash: "#view=compare" }]];
  for (const [name, options] of looks) {
    await recorded(async ({ page }) => {
      await page.waitForTimeout(600);
      const found = await axeFindings(page);
      console.log(`# axe, ${name}: ${found.length} violations`);
      await page.screenshot({ path: join(ARTEFACTS, `axe-${name}.png`), fullPage: true });
      assert.deepEqual(found, [], name);
    }, options);
  }
});
