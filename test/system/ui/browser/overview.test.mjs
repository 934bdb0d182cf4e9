// Tests on one real `graftd demo` that the overview shows the page's moment, and that its buttons
// do exactly what they say. The tests run in order, and the last one stops the demo.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { ARTIFACTS } from "./browser.mjs";
import { nextFrame, press, startDemo, waitUntilHealthy, write } from "./demo.mjs";
import { newTab } from "./fixtures.mjs";
import { exportHtml, until, waitForLeader, waitForText } from "./helpers.mjs";
import { SKIP_IF_NOT_BUILT as skip, SKIP_IF_NOT_BUNDLED, UI_DIR } from "./vizor.mjs";

let demo;

before(async () => {
  if (!skip) demo = await startDemo(["-nodes", "3", "-assets", UI_DIR]);
});

after(() => demo?.stop());

// Opens a tab that must have had no problems when the test `t` ends.
async function open(t, url = demo.url) {
  const { page, problems } = await newTab(url, { viewport: { width: 1280, height: 800 } });
  t.after(async () => {
    const found = await problems();
    await page.close();
    assert.deepEqual(found, []);
  });
  await page.waitForSelector('[data-node="node2"]');
  await waitUntilHealthy(page);
  return page;
}

test("a write waits at each moment before its outcome came", { skip }, async (t) => {
  const page = await open(t);
  assert.match(await write(page, "past", "1"), / Committed\./);
  await write(page, "past", "2");
  await page.click('.log td:has-text("past=1")');
  await waitForText(page, "#requests", /^Write past=1 at node\d Waiting … $/);
  await until("reach the outcome", async () => {
    await page.keyboard.press("ArrowRight");
    await nextFrame(page);
    return /Committed/.test(await page.textContent("#requests"));
  });
  assert.ok((await page.locator('.log .committed:has-text("past=1")').count()) > 0);

  await page.click('.log td:has-text("promote")');
  await waitForText(page, "#requests", /^$/);
});

test(
  "an export has the requests, and no control",
  { skip: skip || SKIP_IF_NOT_BUNDLED },
  async (t) => {
    const page = await open(t);
    const seen = await write(page, "kept", "1");
    const path = join(ARTIFACTS, "overview.html");
    await (await exportHtml(page)).saveAs(path);
    const file = await open(t, pathToFileURL(path).href);
    assert.equal(await file.textContent("#requests"), seen);
    assert.equal(await file.locator(".stage-nodes :is(form, [data-do])").count(), 0);
  },
);

test("By time has clock times, and a reload keeps its zoom", { skip }, async (t) => {
  const page = await open(t);
  await page.evaluate(() => {
    const { fillText } = CanvasRenderingContext2D.prototype;
    globalThis.painted = new Set();
    CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
      globalThis.painted.add(text);
      fillText.call(this, text, ...rest);
    };
  });
  await page.getByRole("button", { name: "By time" }).click();
  await page.waitForFunction(() =>
    [...globalThis.painted].some((text) => /^\d\d:\d\d:\d\d\.\d$/.test(text)),
  );
  await page.getByRole("button", { name: "zoom in" }).click();
  await until("update the URL", () => page.url().includes("span=350000"));
  await page.reload();
  await waitForText(page, "vizor-spacetime", /350\sms in view/);
});

test(
  "a menu keeps its text, its focus and a slow click while the data changes",
  { skip },
  async (t) => {
    const page = await open(t);
    await page.click('[data-node="node1"]');
    await page.fill(".node-menu input", "slow=");
    await page.hover(".node-menu .primary");
    assert.ok((await demo.client(["put", "other", "1"])).ok);
    await waitForText(page, ".log", /other=1/);
    await page.keyboard.type("a");
    await page.mouse.down();
    assert.ok((await demo.client(["put", "other", "2"])).ok);
    await waitForText(page, ".log", /other=2/);
    await page.mouse.up();
    await waitForText(page, "#requests", /Write slow=a at node1 Committed/);
  },
);

test("a button ends only its own fault, also in a split", { skip }, async (t) => {
  const page = await open(t);
  const node = (await waitForLeader(page)) === "node1" ? "node2" : "node1";
  await press(page, "Isolate", node);
  await press(page, "Delay 10 s", node);
  await waitForText(page, "#faults", /partitioned.*late/);
  await press(page, "End delay", node);
  await waitForText(page, "#faults", new RegExp(`^${node} partitioned$`));
  await press(page, "Reconnect", node);
  await press(page, "Split the network");
  await press(page, "Isolate", node);
  await waitForText(page, "#faults", /^split.*partitioned$/);
  await press(page, "Reconnect", node);
  await waitForText(page, "#faults", /^split: [node\d, |]+$/);
  await press(page, "Heal");
});

test(
  "a double click runs one command, and the menu stays in place and on top",
  { skip },
  async (t) => {
    const page = await open(t);
    const sent = [];
    page.on("request", (request) => {
      if (request.url().endsWith("/api/command")) sent.push(request.postDataJSON().action);
    });
    await page.click('[data-node="node0"]');
    const position = () => page.$eval(".node-menu", (menu) => [menu.offsetLeft, menu.offsetTop]);
    await page.waitForSelector(".node-menu");
    const opened = await position();
    await page.dblclick('[data-do="kill"]');
    // The second click of a slow double click arrives when the button has become its opposite.
    await page.hover('[data-do="restart"]');
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    const isOnTop = await page.$eval(".node-menu", (menu) => {
      const { right, top, bottom } = menu.getBoundingClientRect();
      return menu.contains(document.elementFromPoint(right - 2, (top + bottom) / 2));
    });
    assert.ok(isOnTop);
    assert.deepEqual(await position(), opened);
    assert.deepEqual(sent, ["kill"]);
    await page.dblclick('[data-do="restart"]');
    await waitUntilHealthy(page);
    await page.waitForSelector("#outcome.level-ok", { state: "attached" });
    assert.deepEqual(sent, ["kill", "restart"]);
  },
);

test("without the connection, no command or write is offered", { skip }, async (t) => {
  const page = await open(t);
  await page.click('[data-node="node1"]');
  await page.waitForSelector('.node-menu [data-do="kill"]');
  await demo.stop();
  await page.waitForSelector(".stage-nodes:not(:has(form, [data-do])) .node-menu");
  assert.doesNotMatch(await page.textContent("vizor-client"), /-allow|Click a node/);
});
