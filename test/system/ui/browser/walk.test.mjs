// Walks at random through the views, moments, dialogs and faults of a real demo, and through the
// browser's history. After every step, all parts of the page must show the same moment.
//
// GRAFTD_WALK_STEPS sets the length of the walk, and GRAFTD_WALK_SEED its choices. The cluster's
// timing is not seeded, so a failure lists the last steps.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { VIEWS } from "../../../../viz/ui/core/page.js";
import { Timeline } from "../../../../viz/ui/core/timeline.js";
import { ARTIFACTS } from "./browser.mjs";
import { startDemo, waitUntilHealthy } from "./demo.mjs";
import { newTab } from "./fixtures.mjs";
import { showView, until, useTool } from "./helpers.mjs";
import { SKIP_IF_NOT_BUILT as skip, UI_DIR } from "./vizor.mjs";

const STEPS = Number(process.env.GRAFTD_WALK_STEPS ?? 60);
const SEED = Number(process.env.GRAFTD_WALK_SEED ?? 1);
const STEPS_LISTED = 12;
const KEYS = ["ArrowLeft", "ArrowRight", "[", "]", "Space", "l", "Escape", "?", "ArrowUp", "/"];

// Returns a function that yields numbers in [0, 1): the Lehmer generator MINSTD.
function randomNumbers(seed) {
  let state = seed;
  return () => {
    state = (state * 48_271) % 0x7fff_ffff;
    return state / 0x7fff_ffff;
  };
}

// Returns the moves of the walk, each with its weight. A move may return what it has chosen.
function movesOf(page, random) {
  const pick = (list) => list[Math.floor(random() * list.length)];
  // The cluster changes by itself, so choosing and clicking are one step.
  const clickAny = (selector) =>
    page.evaluate(
      ([which, fraction]) => {
        const all = [...document.querySelectorAll(which)].filter((one) => one.checkVisibility());
        const chosen = all[Math.floor(fraction * all.length)];
        chosen?.click();
        return chosen?.textContent.slice(0, 40);
      },
      [selector, random()],
    );
  const inView = async (view, selector) => {
    await showView(page, view);
    return clickAny(selector);
  };
  const choose = async (list, use) => {
    const chosen = pick(list);
    await use(chosen);
    return chosen;
  };
  // The page's own history begins after the tab's blank page.
  const travel = (delta) =>
    page.evaluate(async (by) => {
      const entry = navigation.entries()[navigation.currentEntry.index + by];
      if (entry?.sameDocument) await navigation.traverseTo(entry.key).finished;
    }, delta);
  return {
    view: [6, () => choose([...VIEWS, "overview", "overview"], (view) => showView(page, view))],
    key: [5, () => choose(KEYS, (key) => page.keyboard.press(key))],
    dialog: [1, () => choose(["export", "help"], (tool) => useTool(page, tool))],
    back: [3, () => travel(-1)],
    forward: [1, () => travel(1)],
    reload: [1, async () => void (await page.reload())],
    now: [1, () => clickAny("#follow")],
    link: [1, () => clickAny('main a[href^="#"]')],
    incident: [2, () => inView("health", "vizor-journey button")],
    write: [1, () => inView("overview", "vizor-client button:enabled")],
    network: [1, () => inView("overview", "vizor-faults button:enabled")],
    time: [
      5,
      async () => {
        const box =
          (await page.isVisible(".slider")) && (await page.locator(".slider").boundingBox());
        if (box) await page.mouse.click(box.x + random() * box.width, box.y + box.height / 2);
      },
    ],
    fault: [
      3,
      async () => {
        // Faults are ended more often than injected, so that the cluster often has a leader.
        const isRepair = random() < 0.6;
        await inView("overview", isRepair ? ".ring-node[data-state]" : ".ring-node");
        await page.evaluate(() => new Promise(requestAnimationFrame));
        return clickAny(`.node-menu .buttons button${isRepair ? ".undo" : ""}:enabled`);
      },
    ],
  };
}

// Runs in the browser. Returns what the page shows once it has drawn the last step.
async function readPage() {
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const one = (selector) => document.querySelector(selector);
  const isOnTop = (element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  };
  return {
    hash: location.hash,
    view: document.body.dataset.view,
    at: one(".timeline") ? Number(one(".timeline").dataset.at) : null,
    saysLive: one("#following")?.textContent === "live",
    isPlaying: one("#pause")?.ariaLabel === "freeze" && one("#follow") !== null,
    waysBack: document.querySelectorAll("#follow").length,
    headline: one("#headline")?.textContent.replaceAll("\u00a0", " ").trim(),
    leader: one("#headline")?.dataset.leader,
    note: one("#moment-note")?.textContent,
    ring: [...document.querySelectorAll(".ring-node")].map(({ dataset }) => ({ ...dataset })),
    hiddenDialogs: [...document.querySelectorAll("dialog")].filter((each) => !isOnTop(each)).length,
  };
}

// Throws unless the page agrees with its URL, with itself and with vizor's verdicts.
function assertAgreement(shown, timeline) {
  const link = new URLSearchParams(shown.hash.slice(1));
  const linkedAt = Number(link.get("t"));
  assert.equal(shown.view, link.get("view"), "the view is that of the URL");
  assert.equal(shown.hiddenDialogs, 0, "every dialog is visible");
  assert.equal(shown.waysBack, linkedAt > 0 ? 1 : 0, "the past has one way back");
  if (["keys", "clients", "space", "leases"].includes(shown.view)) return;
  if (!shown.isPlaying) assert.equal(shown.at, linkedAt, "the time bar is at the URL's moment");
  assert.equal(shown.saysLive, shown.at === 0, "only the present is live");
  const verdict = timeline.momentAt(shown.at || Infinity);
  if (shown.at > 0) {
    const title = verdict?.title.join(" ") ?? "vizor has no verdict for this time.";
    assert.equal(shown.headline, title, "the headline is the verdict of that moment");
  }
  assert.equal(shown.leader, verdict?.leader || undefined, "the headline names the leader");
  if (shown.view !== "overview") return;
  assert.equal(shown.note, undefined, "the events of the moment are loaded");
  for (const { node, state, role } of shown.ring) {
    assert.equal(state, verdict?.states[node], `the ring has the verdict on ${node}`);
    if (node === shown.leader) assert.equal(role, "leader", `${node} leads in the ring`);
  }
  const names = shown.ring.map(({ node }) => node);
  const halted = Object.keys(verdict?.states ?? {}).filter((name) =>
    /^(down|paused)$/.test(verdict.states[name]),
  );
  for (const name of [shown.leader, ...halted].filter(Boolean)) {
    assert.ok(names.includes(name), `the ring has ${name}`);
  }
}

// The present changes while it is read, and the past may have to be loaded, so this retries.
async function waitForAgreement(page, url) {
  let failure = "";
  const agrees = async () => {
    const shown = await page.evaluate(readPage);
    const timeline = new Timeline();
    timeline.replace(await (await fetch(`${url}api/story`)).json());
    try {
      assertAgreement(shown, timeline);
      return true;
    } catch (error) {
      failure = `${error.message}\nThe page shows ${JSON.stringify(shown)}`;
      return false;
    }
  };
  await until("agree", agrees).catch((error) => assert.fail(failure || error));
}

test(`the page shows one moment during a walk of ${STEPS} steps`, { skip }, async () => {
  const demo = await startDemo(["-assets", UI_DIR]);
  const tab = await newTab(demo.url, { viewport: { width: 1280, height: 720 } });
  const { page } = tab;
  const random = randomNumbers(SEED);
  const moves = Object.entries(movesOf(page, random));
  const lots = moves.flatMap(([name, [weight, move]]) => Array(weight).fill({ name, move }));
  const taken = [];
  try {
    await waitUntilHealthy(page);
    for (let step = 1; step <= STEPS; step += 1) {
      const { name, move } = lots[Math.floor(random() * lots.length)];
      // Only the keyboard and the browser's own buttons work beside a dialog.
      const needsPage = !["key", "back", "forward", "reload"].includes(name);
      if (needsPage && (await page.isVisible("dialog")))
        await page.click("dialog .help-head button");
      taken.push(`${step}: ${name}`);
      taken[step - 1] += ` ${(await move()) ?? ""}`;
      await waitForAgreement(page, demo.url);
      assert.deepEqual(await tab.problems(), []);
    }
  } catch (error) {
    await page.screenshot({ path: join(ARTIFACTS, "walk.png") });
    const steps = taken.slice(-STEPS_LISTED).join("\n");
    throw new Error(`seed ${SEED}, after these steps:\n${steps}`, { cause: error });
  } finally {
    await page.close();
    await demo.stop();
  }
});
