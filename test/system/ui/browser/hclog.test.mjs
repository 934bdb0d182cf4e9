// Tests the web UI with the original demo's hashicorp/raft cluster, whose hclog lines reach vizor
// through Logstash.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { ARTIFACTS } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { rowsOf, until, waitForText } from "./helpers.mjs";
import { SKIP_IF_NOT_BUILT, UI_DIR, Vizor } from "./vizor.mjs";

const NODES = ["node0", "node1", "node2"];
const OPTIONS = { skip: SKIP_IF_NOT_BUILT };

// Posts `lines` as Logstash does for the container `node`.
async function post(vizor, node, lines) {
  const documents = lines.map((message, offset) => ({
    "@version": "1",
    docker_container: node,
    stream: "stderr",
    offset,
    message,
  }));
  const response = await fetch(new URL("log", vizor.url), {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(documents),
  });
  assert.ok(response.ok, await response.text());
}

// Calls `run` with a tab on vizor's first screen. Then asserts that the tab had no problems.
async function withFirstScreen(vizor, run) {
  const tab = await newTab(vizor.url, { viewport: { width: 1600, height: 1100 } });
  try {
    await run(tab.page);
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
  }
}

// Waits until the table shows a row whose text matches `pattern`, and returns the row's selector.
async function waitForRow(page, pattern) {
  const find = async () => (await rowsOf(page)).find((row) => pattern.test(row.text));
  await until(`show a row with ${pattern}`, find);
  const { n } = await find();
  return `.row[data-n="${n}"]:not([hidden])`;
}

test(
  "the first screen lists hclog lines with their level, message and fields",
  OPTIONS,
  async (t) => {
    const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
    t.after(() => vizor.stop());
    let count = 0;
    for (const node of NODES) {
      const text = await readFile(
        new URL(`../../../fixtures/hclog/${node}.jsonl`, import.meta.url),
        "utf8",
      );
      const lines = text.trimEnd().split("\n");
      await post(vizor, node, lines);
      count += lines.length;
    }
    await withFirstScreen(vizor, async (page) => {
      await waitForText(page, "#headline", /only log lines/);
      await waitForText(page, "#events-summary", new RegExp(`of ${count}\\b`));
      assert.ok(await page.isVisible("vizor-events"));
      // No invariant could be checked, so the UI must not claim that any holds.
      assert.ok(await page.isHidden("#checks-mark"));
      await page.screenshot({ path: join(ARTIFACTS, "hclog.png") });

      await page.fill("#filter", "heartbeat timeout");
      const warning = await waitForRow(page, /^heartbeat timeout reached/);
      assert.match(await page.getAttribute(warning, "class"), /\bl-warn\b/);

      await page.fill("#filter", "node:node0 candidate");
      const candidate = await waitForRow(page, /^entering candidate state.* term=2/);
      await page.click(candidate);
      await waitForText(page, "vizor-events .open", /"lvl": "info"/);
      await waitForText(page, "vizor-events .open", /"kv":\{.*"term":2/);

      // A link identifies the line even though log lines have no sequence number.
      await until("put the cursor position in the URL", () => /at=node0\/0\/\d+/.test(page.url()));
      await page.reload();
      await page.waitForSelector(`${candidate}[aria-selected="true"]`);
    });
  },
);

test("a line of plain text replaces the empty state", OPTIONS, async (t) => {
  const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
  t.after(() => vizor.stop());
  await withFirstScreen(vizor, async (page) => {
    await waitForText(page, "#headline", /Nothing has happened/);
    await post(vizor, "node0", ["hraftd started successfully"]);
    assert.ok(await page.isVisible(await waitForRow(page, /^hraftd started successfully$/)));
    await page.click('#tabs [data-view="health"]');
    await page.waitForSelector("vizor-events", { state: "hidden" });
    await waitForText(page, "#health", /only log lines[^]*The Events view lists them/);
  });
});
