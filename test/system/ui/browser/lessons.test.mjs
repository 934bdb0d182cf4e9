// Tests the lessons against a real `graftd vizor lessons`.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { until, waitForText } from "./helpers.mjs";
import { layoutProblems } from "./layout.mjs";
import { percentiles } from "./measure.mjs";
import { SKIP_IF_NOT_BUILT, temporaryDirectory, Vizor } from "./vizor.mjs";

const skip = SKIP_IF_NOT_BUILT;
const PROJECTOR = { width: 1280, height: 720 };
const WIDTHS = [[320, 1400], [390, 1400], [768, 1100], [1280, 720], [1920, 1080]];

async function startLessons(t, ...args) {
  const vizor = await Vizor.start(["lessons", ...args]);
  t.after(() => vizor.stop());
  return vizor;
}

// Opens a tab that must have had no problems when the test `t` ends.
async function open(t, url) {
  const { page, problems } = await newTab(url, { viewport: PROJECTOR });
  t.after(async () => {
    const found = await problems();
    await page.close();
    assert.deepEqual(found, []);
  });
  await page.waitForSelector(".ring-node, #error:not(:empty)");
  return page;
}

const button = (page, name) => page.getByRole("button", { name, exact: true }).first();

// Clicks the buttons with these names in turn, and waits until the position has changed.
async function move(page, ...names) {
  const before = await page.textContent("#position");
  for (const name of names) {
    await (/^S\d$/.test(name) ? page.locator(`[data-node="${name}"]`) : button(page, name)).click();
  }
  await until(`move after ${names}`, async () => (await page.textContent("#position")) !== before);
}

// Returns everything that a student sees of the cluster.
function stateOf(page) {
  return page.evaluate(() => [
    ...[".ring", ".log", "#clock", "#requests"].map((name) => document.querySelector(name).textContent),
    ...[...document.querySelectorAll(".message, canvas")].map((each) => each.ariaLabel).sort(),
    ...[...document.querySelectorAll(".log td")].map((cell) => cell.className)]);
}

test("every lesson plays to its end on a projector, and asks for a prediction", { skip }, async (t) => {
  const vizor = await startLessons(t);
  const { course } = await vizor.getJson("api/lessons");
  assert.ok(course.length >= 13);
  const page = await open(t, vizor.url);
  for (const { id, text } of course) {
    await until(`open ${id}`, () => page.url().endsWith(`#lesson=${id}`));
    const answers = [...text.matchAll(/^Right: (.*)$/gm)].map(([, answer]) => answer);
    assert.ok(answers.length > 0 || id === "free-play", `${id} asks nothing`);
    for (;;) {
      const [, step, count] = /Step (\d+) of (\d+)/.exec(await page.textContent("#position"));
      await page.screenshot({ path: join(ARTIFACTS, `lessons-${id}-${step}.png`) });
      assert.equal(await page.textContent("#invariants"), "No invariant is broken", `${id}, step ${step}`);
      assert.deepEqual(await page.evaluate(layoutProblems), [], `${id}, step ${step}`);
      if (step === count) break;
      const hasQuestion = await page.isVisible(".predict");
      await move(page, hasQuestion ? answers.shift() : "Next");
      assert.equal(await page.isVisible("text=Your prediction was right."), hasQuestion);
    }
    assert.deepEqual(answers, []);
    if (id !== course.at(-1).id) await button(page, "Next lesson").click();
  }
});

test("a student branches from Figure 8, goes back, and reopens the link and the file", { skip }, async (t) => {
  const vizor = await startLessons(t);
  const page = await open(t, `${vizor.url}#lesson=figure-8-overwritten&step=3`);
  const start = await stateOf(page);
  const reply = "AppendEntries reply from S3 to S1";
  await button(page, reply).click();
  assert.match(await page.innerText(".card"), /term\s+4\s+success\s+true\s+S3’s log matches up to entry 3/);
  await page.screenshot({ path: join(ARTIFACTS, "lessons-card.png") });
  assert.deepEqual(await axeViolations(page), []);
  await move(page, "Drop");
  assert.equal(await page.locator(".message").count(), 0);
  await move(page, "Back");
  assert.deepEqual(await stateOf(page), start);

  await move(page, reply, "Duplicate");
  assert.equal(await page.locator(".message").count(), 2);
  await move(page, reply, "Deliver");
  assert.equal(await page.locator('.log tr:has-text("S3") td.match').textContent(), "T2 x=1");
  await move(page, "AppendEntries from S1 to S3", "Deliver");
  await move(page, "Deliver all");
  assert.match(await page.innerText("#sentences"), /S1 commits entries 1–4/);
  await move(page, "S1", "Crash");
  await move(page, "S5", "Restart");
  await move(page, "S5", "Fire election timer");
  await move(page, "Deliver all");
  assert.match(await page.innerText("#sentences"), /S2 refuses S5 its pre-vote: the request is from an older term/);
  const branch = await stateOf(page);

  const other = await open(t, page.url());
  assert.deepEqual(await stateOf(other), branch);
  await move(other, "Rejoin");
  assert.deepEqual(await stateOf(other), start);
  assert.deepEqual(await stateOf(page), branch, "each tab has its own scenario");

  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Save").click()]);
  assert.doesNotMatch(await readFile(await download.path(), "utf8"), /^---$/m, "it would swallow added lines");
  const saved = await open(t, `${(await startLessons(t, await download.path())).url}#step=99`);
  assert.deepEqual(await stateOf(saved), branch);
  await other.setInputFiles("#file", await download.path());
  await waitForText(other, "#position", /^Step 1 of 11$/);
});

test("Play elects a leader and is one command, and a server's menu writes, reads and cuts", { skip }, async (t) => {
  const page = await open(t, `${(await startLessons(t)).url}#lesson=free-play`);
  await button(page, "Play").click();
  await page.waitForSelector('[data-role="leader"]');
  await button(page, "Pause").click();
  await until("pause", () => page.url().includes("do="));
  assert.match(page.url(), /#lesson=free-play&do=play\+\d+$/);
  const leader = await page.getAttribute('[data-role="leader"]', "data-node");
  await move(page, leader, "Write");
  assert.match(await page.innerText("#requests"), /write x=1\s+waiting/);
  await page.getByLabel("command").fill("stabilize");
  await move(page, "Run");
  await move(page, leader, "Cut off");
  await move(page, leader, "Local read");
  await move(page, leader, "Read");
  assert.match(await page.innerText("#requests"), /write x=1\s+OK.*local read x\s+“1”.*: read x\s+waiting/s);

  await page.getByLabel("command").fill("crash S9");
  await button(page, "Run").click();
  await waitForText(page, "#error", /^“crash S9”: there is no server "S9"; the servers are S1 S2/);
  assert.doesNotMatch(page.url(), /S9/);
  await page.click(`[data-node="${leader}"]`);
  assert.match(await page.innerText(".card"), new RegExp(`votedFor\\s+${leader}\\s+commitIndex\\s+3`));
  for (const colorScheme of ["light", "dark"]) {
    await page.emulateMedia({ colorScheme });
    assert.deepEqual(await axeViolations(page), []);
    await page.screenshot({ path: join(ARTIFACTS, `lessons-menu-${colorScheme}.png`) });
  }
  for (const [width, height] of WIDTHS) {
    await page.setViewportSize({ width, height });
    const problems = () => page.evaluate(layoutProblems);
    await until("settle", async () => (await problems()).length === 0, 3000)
      .catch(async () => assert.deepEqual(await problems(), [], `${width} px`));
    await page.screenshot({ path: join(ARTIFACTS, `lessons-width-${width}.png`) });
  }
});

test("the guide's lesson plays, travels in its link, and opens after an edit", { skip }, async (t) => {
  const guide = await readFile(new URL("../../../../docs/guides/raft-lessons.md", import.meta.url), "utf8");
  const [, text] = /```scenario\n(.*?)```/s.exec(guide);
  const { path, remove } = await temporaryDirectory();
  t.after(remove);
  const file = join(path, "own.scenario");
  await writeFile(file, text);
  const page = await open(t, (await startLessons(t, file)).url);
  while (!(await page.isVisible(".predict"))) await move(page, "Next");
  await move(page, /^Wrong: (.*)$/m.exec(text)[1]);
  await waitForText(page, ".guess", /otherwise/);

  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await button(page, "Copy link").click();
  await waitForText(page, "#link", /Copied/);
  const { hash } = new URL(await page.evaluate(() => navigator.clipboard.readText()));
  assert.deepEqual(await stateOf(await open(t, (await startLessons(t)).url + hash)), await stateOf(page));

  await writeFile(file, "# <img src=x onerror=alert(1)>\ncluster A B\n\ndeliver A\n");
  await page.setInputFiles("input[type=file]", file);
  await waitForText(page, "#error", /^Line 4, “deliver A”: no message "A" is in flight/);
  await writeFile(file, "# <img src=x onerror=alert(1)>\ncluster A B\n");
  await page.setInputFiles("input[type=file]", file);
  await waitForText(page, ".prose", /^<img src=x/);
});

test("a broken invariant is shown in the header", { skip }, async (t) => {
  // Each server is told that it is the only member.
  const script = "members A\nlog A 1\nmembers B\nlog B 1\ntimeout A\ntimeout B\n";
  const page = await open(t, `${(await startLessons(t)).url}#${new URLSearchParams({ script })}`);
  await button(page, "Election safety is broken").click();
  assert.match(await page.innerText("dialog"), /Election safety is broken\. .*term 2/);
});

test("a step after 500 others", { skip }, async (t) => {
  const round = (i) => [`put S1 x=${i}`, ...Array(8).fill("deliver *>* 1"), "local_get S2 x"];
  const commands = ["timeout S1", "stabilize", ...Array.from({ length: 50 }, (_, i) => round(i)).flat()];
  const fields = new URLSearchParams([["lesson", "free-play"], ...commands.map((each) => ["do", each])]);
  const page = await open(t, `${(await startLessons(t)).url}#${fields}`);
  assert.match(await page.innerText("#requests"), /write x=49\s+OK/);
  const times = [];
  for (let i = 0; i < 10; i += 1) {
    times.push(await page.evaluate(() => new Promise((resolve) => {
      const start = performance.now();
      new MutationObserver(() => requestAnimationFrame(() => resolve(performance.now() - start)))
        .observe(document.getElementById("position"), { subtree: true, characterData: true });
      document.querySelector(".moves button").click();
    })));
  }
  assert.equal(await page.textContent("#position"), "Step 1 of 1, and 492 of yours");
  console.log(`# a step after 500 others: ${percentiles(times).text}; the aim is 100 ms`);
});
