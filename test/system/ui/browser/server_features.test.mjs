// Tests the UI features that need a real `graftd vizor`: searching all stored events, the timeline
// of events that are not loaded, and commands to a real node.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { ROWS_MAX } from "../../../../viz/ui/core/journal.js";
import { timeOfDay } from "../../../../viz/ui/core/time.js";
import { recordedEvents, recordedText } from "../recorded.mjs";
import { ARTIFACTS, OVERVIEW } from "./browser.mjs";
import { press } from "./demo.mjs";
import { newTab } from "./fixtures.mjs";
import {
  cursorOf,
  drop,
  exportHtml,
  rowsOf,
  shownAtOf,
  showView,
  until,
  waitForCursor,
  waitForLeader,
  waitForText,
} from "./helpers.mjs";
import {
  freePort,
  idleLines,
  INTERVAL_US,
  PROGRAM,
  SKIP_IF_NOT_BUILT,
  SKIP_IF_NOT_BUNDLED,
  temporaryDirectory,
  UI_DIR,
  Vizor,
} from "./vizor.mjs";

const skip = SKIP_IF_NOT_BUILT;

// Replays the recording in a real vizor and calls `run` with a tab that has loaded only its end.
async function withReplay(run) {
  const directory = await temporaryDirectory();
  const path = join(directory.path, "five.ndjson");
  await writeFile(path, recordedText());
  const vizor = await Vizor.start(["replay", path, "-assets", UI_DIR]);
  const tab = await newTab(vizor.url + OVERVIEW);
  try {
    await waitForLeader(tab.page);
    const { journal } = await vizor.getJson("/api/status");
    await until("load the end", async () => (await cursorOf(tab.page)) === journal.next - 1);
    assert.match(await tab.page.innerText("#source"), /a recording/);
    await run({ page: tab.page, vizor });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
    await directory.remove();
  }
}

test("the search box finds events that are not loaded, live and in a file", { skip }, async () => {
  await withReplay(async ({ page }) => {
    const events = recordedEvents();
    const firstLoaded = Number(await page.getAttribute(".slider", "aria-valuemin"));
    const search = async (text, matches) => {
      const wanted = events.filter(matches).map(({ n }) => n);
      assert.ok(wanted.length > 0, text);
      await page.fill("#filter", text);
      const summary = new RegExp(`^${wanted.length} found in all 3,300 events$`);
      await waitForText(page, "#events-summary", summary);
      assert.deepEqual(
        (await rowsOf(page)).map(({ n }) => n),
        wanted,
      );
      return wanted;
    };
    const { key, val } = events.find(({ type, d }) => type === "client.req" && d.val).d;
    const isWrite = ({ d }) =>
      [d, d.entries, d.keys].flat().some((of) => of?.key === key && of.val === val);
    await page.keyboard.press("/");
    await search(`${key}=${val}`, isWrite);
    const { at, n } = events.find(({ d }) => d.hb);
    assert.ok(Math.max(n, ELECTIONS[0].n) < firstLoaded);
    await search(timeOfDay(at), (event) => timeOfDay(event.at) === timeOfDay(at));
    const elections = await search("type:role LEADS", (event) =>
      ELECTIONS.some(({ n }) => n === event.n),
    );
    for (const n of elections.toReversed()) {
      await page.keyboard.press("Enter");
      await waitForCursor(page, n);
    }
    await waitForText(page, "vizor-inspector", /node0 leads term 2/);
    await page.keyboard.press("Shift+Enter");
    await waitForCursor(page, elections[1]);
    await page.screenshot({ path: join(ARTIFACTS, "found.png") });

    await drop(page, ["run.ndjson", recordedText()]);
    await waitForText(page, "#banner", /3300 events/);
    await showView(page, "events");
    await search(`${key} = ${val}`, isWrite);
  });
});

test("a full tab drops events, and search and links still find them", { skip }, async () => {
  const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
  const tab = await newTab(`${vizor.url}#view=events`);
  const { page } = tab;
  const begin = Date.now() * 1000;
  const slider = async (name) => Number(await page.getAttribute(".slider", `aria-value${name}`));
  let sent = 0;
  // Event 600 is a transaction, whose description does not have the value.
  const keys = [
    { key: "a", val: "1" },
    { key: 'Zürich "1"', val: "2" },
  ];
  const withWrite = (lines) =>
    lines.replace(/^.*"node":"n0","inc":1,"seq":201,.*$/m, (line) =>
      JSON.stringify({ ...JSON.parse(line), type: "txn.apply", d: { keys, changed: 2 } }),
    );
  // Waits for each batch, because vizor would skip events for a tab that lags behind.
  const sendUpTo = async (end) => {
    while (sent < end) {
      await vizor.ingest(withWrite(idleLines(sent, 2500, begin)));
      sent += 2500;
      await until(`receive ${sent} events`, async () => (await slider("max")) === sent - 1);
    }
    const [, rows] = / of ([\d,]+)/.exec(await page.textContent("#events-summary"));
    assert.ok(Number(rows.replaceAll(",", "")) <= ROWS_MAX, rows);
  };
  try {
    await sendUpTo(ROWS_MAX + 5000);
    assert.ok((await slider("min")) > 5000);
    await page.fill("#filter", 'Zürich "1"=2');
    await waitForText(page, "#events-summary", /^1 found in all 105,000 events$/);
    assert.equal((await rowsOf(page))[0].n, 600);
    await page.click("#heartbeats");
    await page.fill("#filter", timeOfDay(begin + 300 * INTERVAL_US));
    await page.press("#filter", "Enter");
    await waitForCursor(page, 300);
    await page.fill("#filter", "");
    await sendUpTo(ROWS_MAX + 30_000);
    assert.equal(await cursorOf(page), 300);
    assert.ok(await page.isVisible('.row[data-n="300"][aria-selected="true"]'));
    await page.screenshot({ path: join(ARTIFACTS, "found-dropped.png") });
    // This event is inside a fold, and the link has no ordinal, like those in the home view.
    await page.evaluate(() => (location.hash = "view=events&at=n0/1/3001"));
    await waitForCursor(page, 9000);
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await page.close();
    await vizor.stop();
  }
});

test("the timeline covers all stored events and can jump to unloaded ones", { skip }, async () => {
  await withReplay(async ({ page }) => {
    // Ignore requests for single events, which look up the terms of entries that are not loaded.
    const batchRequests = await page.evaluate(
      () =>
        performance
          .getEntriesByType("resource")
          .filter(({ name }) => /\/api\/events.*&n=(?!1$)/.test(name)).length,
    );
    assert.ok(batchRequests <= 1, "only the last batch of events was loaded");
    // Retry, because the timeline covers only the loaded events until the first one is known.
    await until("go to the beginning", async () => {
      await page.click(".slider", { position: { x: 2, y: 20 } });
      return (await cursorOf(page)) < 200;
    });
    const { width } = await page.locator(".slider").boundingBox();
    await page.click(".slider", { position: { x: width / 2, y: 20 } });
    await until("go to the middle", async () => {
      const n = await cursorOf(page);
      return n > 400 && n < 3000;
    });
    await page.screenshot({ path: join(ARTIFACTS, "timeline.png") });
  });
});

const statesOf = (page) =>
  page
    .locator("[data-node][data-state]")
    .evaluateAll((nodes) => nodes.map(({ dataset }) => `${dataset.node} ${dataset.state}`));

// In the recording, node0 wins the first of three elections, and is cut off during the second.
const ELECTIONS = recordedEvents().filter(
  ({ type, d }) => type === "role.change" && d.to === "leader",
);

// The page stops at an election when vizor's verdict names the winner, which is a little later.
const VERDICT_WITHIN_US = 100_000;

function waitForElection(page, { n, at }) {
  return until(`show the election at event ${n}`, async () => {
    const delay = (await shownAtOf(page)) - at;
    return delay >= 0 && delay < VERDICT_WITHIN_US && (await cursorOf(page)) >= n;
  });
}

async function assertVerdictOfSecondElection(page) {
  await waitForElection(page, ELECTIONS[1]);
  await waitForText(page, "#headline", /^node0 is cut off\. node1 is the leader\./);
  await page.waitForSelector(".log [data-partition]");
  await until("mark node0", async () => (await statesOf(page)).join() === "node0 cut off");
}

test(
  "[ finds an election that is not loaded, and the past has vizor's verdict",
  { skip },
  async () => {
    await withReplay(async ({ page }) => {
      assert.ok((await page.getAttribute(".slider", "aria-valuemin")) > ELECTIONS[0].n);
      for (const election of [...ELECTIONS].reverse()) {
        await page.keyboard.press("[");
        await waitForElection(page, election);
      }
      await waitForText(page, "#headline", /^No failure is known\. node0 is the leader\./);
      await page.keyboard.press("]");
      await assertVerdictOfSecondElection(page);
    });
  },
);

test(
  "an export has the events that are not loaded, and vizor's verdicts",
  { skip: skip || SKIP_IF_NOT_BUNDLED },
  async () => {
    const path = join(ARTIFACTS, "exported-replay.html");
    await withReplay(async ({ page }) => (await exportHtml(page)).saveAs(path));
    const { page, problems } = await newTab(String(pathToFileURL(path)));
    await waitForLeader(page);
    for (const election of [...ELECTIONS].reverse()) {
      await page.keyboard.press("[");
      await waitForElection(page, election);
    }
    await page.keyboard.press("]");
    await assertVerdictOfSecondElection(page);
    await showView(page, "health");
    await waitForText(page, "vizor-journey", /node0 was cut off[^]*node0 bootstrapped/);
    assert.deepEqual(await problems(), []);
    await page.close();
  },
);

test("a dropped file shows roles and logs, but no verdict", { skip }, async () => {
  await withReplay(async ({ page }) => {
    await drop(page, ["run.ndjson", recordedText()]);
    await waitForText(page, "#banner", /3300 events/);
    for (const election of [ELECTIONS[2], ELECTIONS[1]]) {
      await page.keyboard.press("[");
      await waitForElection(page, election);
    }
    await waitForText(page, '[data-node="node1"]', /leader\s+T3/);
    await waitForText(page, ".log", /k4=v4/);
    await waitForText(page, "#headline", /run graftd vizor replay/);
    assert.deepEqual(await statesOf(page), []);
    assert.equal(await page.locator("#headline .sign, .partition, #faults .chip").count(), 0);
  });
});

test(
  "the home view shows the last log entries of a cluster that has long been idle",
  { skip },
  async () => {
    const vizor = await Vizor.start(["serve", "-assets", UI_DIR]);
    try {
      const lines = idleLines(0, 6000, (Date.now() - 5000) * 1000)
        .trimEnd()
        .split("\n");
      for (let i = 0; i < 6; i += 1) {
        lines[i] = JSON.stringify({
          ...JSON.parse(lines[i]),
          type: "commit",
          d: { to: i < 3 ? 1 : 2, t: 1 },
        });
      }
      lines[6] = JSON.stringify({
        ...JSON.parse(lines[6]),
        type: "role.change",
        d: { to: "leader" },
      });
      await vizor.ingest(lines.join("\n"));
      await until(
        "store the events",
        async () => (await vizor.getJson("/api/status")).journal.next >= 6000,
      );
      const { page } = await newTab(vizor.url);
      await waitForText(page, '[data-closer="overview"]', /last entry/);
      await until(
        "draw the thumbnail",
        async () => (await page.locator(".squares rect").count()) === 6,
      );
      await page.close();
    } finally {
      await vizor.stop();
    }
  },
);

test("vizor rejects commands unless it runs with -allow-chaos", { skip }, async () => {
  await withReplay(async ({ page, vizor }) => {
    await page.click('[data-node="node0"]');
    await waitForText(page, ".node-menu", /commit index/);
    assert.equal(await page.locator("[data-do]:visible, form:visible").count(), 0);
    const response = await fetch(`${vizor.url}api/command`, { method: "POST", body: "{}" });
    assert.equal(response.status, 403);
    assert.match((await response.json()).error.message, /start vizor with -allow-chaos/);
  });
});

// Starts a vizor with -allow-chaos and a one-node cluster, and calls `run` with a tab on the overview.
async function withChaos(run) {
  const directory = await temporaryDirectory();
  const vizor = await Vizor.start(["serve", "-allow-chaos", "-assets", UI_DIR]);
  const [http, raft] = [await freePort(), await freePort()];
  const args = [
    "node",
    "-id",
    "n0",
    "-haddr",
    `127.0.0.1:${http}`,
    "-raddr",
    `127.0.0.1:${raft}`,
    "-vizor",
    vizor.url.slice(0, -1),
    "-trace",
    "full",
    "-chaos",
    join(directory.path, "n0"),
  ];
  const node = spawn(PROGRAM, args, { stdio: "ignore" });
  const tab = await newTab(vizor.url + OVERVIEW);
  try {
    await waitForLeader(tab.page, (name) => name === "n0", 30_000);
    await run({ page: tab.page, node });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    node.kill("SIGKILL");
    await vizor.stop();
    await directory.remove();
  }
}

const waitForOutput = (page, pattern) => waitForText(page, "#outcome", pattern);

test("the UI can pause, isolate and kill a node", { skip }, async () => {
  await withChaos(async ({ page, node }) => {
    await waitForText(page, "vizor-client", /Start vizor with -allow-writes to write keys, or/);
    await press(page, "Pause", "n0");
    await waitForOutput(page, /^\$ graftd chaos pause /);
    await until(
      "show the node as paused",
      async () => (await statesOf(page)).join() === "n0 paused",
    );
    await press(page, "Resume", "n0");
    await until("show the node as up", async () => (await statesOf(page)).length === 0);

    await press(page, "Isolate", "n0");
    await waitForOutput(page, /^\$ graftd chaos isolate /);
    await waitForText(page, "#faults", /n0/);
    await press(page, "Reconnect", "n0");
    await waitForText(page, "#faults", /^$/);
    await page.screenshot({ path: join(ARTIFACTS, "chaos.png") });

    const exited = once(node, "exit");
    await press(page, "Kill", "n0");
    // Only a demo can restart its nodes.
    await page.click('[data-node="n0"]');
    await page.waitForSelector('[data-do="kill"]:disabled');
    assert.deepEqual(await exited, [null, "SIGKILL"]);
  });
});
