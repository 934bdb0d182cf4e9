// Tests that Health, Checks and Metrics show the page's moment, say when their data is missing, and
// leave the user undisturbed when it changes.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { TIMELINES } from "../timelines.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { newTab, withRecording } from "./fixtures.mjs";
import { exportHtml, showView, until, waitForText } from "./helpers.mjs";

const { members, now, incidents } = TIMELINES.recorded;
const [failover, partition] = incidents;
const FINDING = {
  cause: "network-partition",
  severity: "critical",
  members: ["node0"],
  from: partition.from,
  to: partition.to,
  ongoing: false,
  count: 3,
  explanation: "node0 is cut off.",
  consequence: "It serves no requests.",
  advice: "Check the network.",
  sample: "",
};
const REPORTS = members.map((id) => ({
  id,
  role: id === "node2" ? "leader" : "follower",
  current: true,
  address: `${id}:11000`,
  uptime_us: 5e6,
  certificate_left_us: null,
  at: [now.at],
  fsync_p99_us: [7000],
  ...Object.fromEntries(
    ["rtt_us", "lag", "requests", "request_p99_us", "db_bytes"].map((name) => [name, [1]]),
  ),
}));

// Opens a view of the recording, with one ended finding and the members' reports.
function withHealth(run, options = {}) {
  const prepared = async (context) => {
    context.vizor.members = { at: now.at, members: REPORTS };
    context.vizor.updateTimeline({ findings: [FINDING] });
    await run(context);
  };
  return withRecording(prepared, { hash: "#view=health", ...options });
}

const rolesOf = async (page) => (await page.locator(".member-table small").allInnerTexts()).join();

test("the members, the findings and the step are those of the shown moment", async () => {
  await withHealth(async ({ page }) => {
    await waitForText(page, "vizor-members", /last minute.*7.ms/);
    await page.waitForSelector(".finding.is-ended");
    await page.click(`[data-open="${partition.id}"]`);
    await page.click(`[data-incident="${partition.id}"] [data-row="2"]`);
    await until(
      "show the roles of that moment",
      async () => (await rolesOf(page)) === "cut off,leader,follower,follower,follower",
    );
    assert.doesNotMatch(await page.innerText("vizor-members"), /last minute|7.ms/);
    assert.equal(await page.locator(".finding.is-critical").count(), 1);
    assert.equal(await page.getAttribute(".stop [aria-current]", "data-row"), "2");

    await page.evaluate((at) => (location.hash = `view=health&t=${at}`), partition.from - 1e6);
    await until("show the first leader", async () => /^leader,follower/.test(await rolesOf(page)));
    assert.equal(await page.locator(".finding, .stop [aria-current]").count(), 0);
    await showView(page, "checks");
    await waitForText(page, "vizor-checks", /cover all recorded events/);
    await page.click("#follow");
    await page.waitForSelector("vizor-checks .view-note", { state: "detached" });
  });
});

test("in a recording, only a finding that lasted until its end is not ended", async () => {
  await withHealth(
    async ({ page, vizor }) => {
      vizor.updateTimeline({ findings: [FINDING, { ...FINDING, cause: "slow-disk", to: now.at }] });
      await page.waitForSelector('.finding.is-critical[data-cause="slow-disk"]');
      await page.waitForSelector('.finding.is-ended[data-cause="network-partition"]');
    },
    { recorded: true },
  );
});

const skip = !process.env.GRAFTD_UI && "an export needs the bundle";

test(
  "an export from any view has the members, and its ended findings are gray",
  { skip },
  async () => {
    await withHealth(
      async ({ page, vizor }) => {
        vizor.updateTimeline({ findings: [{ ...FINDING, to: now.at }] });
        const path = join(ARTIFACTS, "health-export.html");
        await (await exportHtml(page)).saveAs(path);
        const file = await newTab(`file://${path}#view=health`);
        await waitForText(file.page, "vizor-members", /node2leader.*7.ms/);
        await waitForText(file.page, ".finding.is-ended", /^Ended: node0 is cut off/);
        assert.deepEqual(await file.problems(), []);
        await file.page.close();
      },
      { hash: "#view=checks" },
    );
  },
);

test("a click, a selection and an open finding survive new data", async () => {
  await withHealth(async ({ page, vizor }) => {
    let updates = 0;
    const update = async () => {
      updates += 1;
      const findings = [{ ...FINDING, count: 100 + updates }];
      vizor.updateTimeline({
        incidents: [{ ...failover, impact: [`Update ${updates}.`] }],
        findings,
      });
      await waitForText(page, `[data-incident="${failover.id}"]`, RegExp(`Update ${updates}\\.`));
    };
    await waitForText(page, "vizor-members", /last minute/);
    await page.click(".finding summary");
    await page.setViewportSize({ width: 1280, height: 625 });
    await page.evaluate(() => scrollTo(0, 400));
    for (const row of [1, 0, 1, 0]) {
      await page.hover(`[data-row="${row}"]`);
      const { y } = await page.locator(`[data-row="${row}"]`).boundingBox();
      await page.mouse.down();
      await update();
      await page.mouse.up();
      await page.waitForSelector(`[data-row="${row}"][aria-current]`);
      const after = await page.locator(`[data-row="${row}"]`).boundingBox();
      assert.ok(Math.abs(after.y - y) < 2, `the step moved from ${y} to ${after.y}`);
    }
    await page.click("#follow");
    await waitForText(page, "vizor-members", /last minute/);
    await page.dblclick(".open-incident h3", { position: { x: 10, y: 10 } });
    vizor.updateTimeline({ incidents: [{ ...failover, id: "newer", from: now.at, to: null }] });
    await update();
    assert.equal(await page.evaluate(() => String(getSelection()).trim()), "node1");
    assert.equal(await page.locator(".finding[open]").count(), 1);
  });
});

test("a view whose polling fails says so, and recovers", async () => {
  await withHealth(async ({ page }) => {
    await waitForText(page, "vizor-members", /7.ms/);
    await page.route(/api\/(members|stats)/, (route) => route.fulfill({ body: "not JSON" }));
    await waitForText(page, "vizor-members", /The figures cannot be read/);
    assert.doesNotMatch(await page.innerText("vizor-members"), /7.ms/);
    await showView(page, "metrics");
    await waitForText(page, "vizor-metrics", /The metrics cannot be read/);
    await page.unrouteAll();
    await page.waitForSelector(".view-note", { state: "detached" });
  });
});

test("leadership can be transferred only at present, and while vizor is connected", async () => {
  await withHealth(async ({ page, vizor }) => {
    const button = page.getByRole("button", { name: "Transfer leadership" });
    await waitForText(page, "vizor-members", /last minute/);
    assert.equal(await button.count(), 0);
    const next = vizor.events.length;
    vizor.send({
      type: "welcome",
      version: 1,
      run: vizor.run,
      first: 0,
      next,
      from: next,
      writes: true,
    });
    await button.waitFor();
    await page.click('[data-row="0"]');
    await button.waitFor({ state: "detached" });
    await page.click("#follow");
    await button.waitFor();
    vizor.unresponsive = true;
    for (const socket of vizor.sockets) socket.destroy();
    await button.waitFor({ state: "detached" });
    await waitForText(page, "vizor-members h2", /^Membersat /);
  });
});
