// Tests the Health view, which shows the incident timeline: its text, readability and navigation in
// each cluster state. Screenshots go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { recordedEvents, recordedText, stateAfter } from "../recorded.mjs";
import { FakeVizor } from "../fake_vizor.mjs";
import { EMPTY_TIMELINE, renamed, TIMELINES, withDown, withMembers } from "../timelines.mjs";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { drop, until, waitForText } from "./helpers.mjs";
import { HOSTILE } from "./hostile.mjs";
import { setFont, unreadableTexts } from "./readability.mjs";

const { idle, killed, partition, nine, slow_disk } = TIMELINES;
const LONG = [
  "etcd-a.eu-central-1.example.com",
  "etcd-b.eu-central-1.example.com",
  "etcd-c.eu-central-1.example.com",
];
const headline = async (page) => (await page.innerText("#headline")).replace(/\s/g, " ");
const CHECKS = Array.from({ length: 17 }, (_, at) => ({
  name: `rule${at}`,
  title: `Rule ${at}`,
  verdict: "holds",
  count: 3,
  evidence: [],
}));

// Starts a fake vizor that serves `timeline`, opens a tab on it, and calls `run`. Then asserts that
// the tab had no problems. With `options.events`, vizor also serves the five-node recording.
// `options.recorded` imitates `vizor replay`, and `options.checks` replaces CHECKS.
async function withTimeline(timeline, run, options = {}) {
  const vizor = new FakeVizor();
  vizor.timeline = timeline;
  vizor.recorded = options.recorded === true;
  if (options.events) {
    vizor.push(recordedEvents(), { ...stateAfter(recordedEvents()), counters: {} });
  }
  vizor.state = { ...vizor.state, counters: { events: 89_000 }, checks: options.checks ?? CHECKS };
  const url = await vizor.start();
  const tab = await newTab(url + (options.hash ?? ""), options);
  try {
    if (timeline.members.length > 0) {
      await until("show the headline", async () => /\./.test(await headline(tab.page)));
    }
    await run({ vizor, url, page: tab.page });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
  }
}

const WIDTHS = [
  [320, 1400],
  [390, 1400],
  [768, 1100],
  [1280, 800],
  [1440, 900],
  [1920, 1080],
];
const STATES = {
  idle,
  killed,
  partition,
  slow_disk,
  nine,
  nothing: EMPTY_TIMELINE,
  five: withMembers(nine, 5),
  fifteen: withMembers(nine, 15),
  long: renamed(partition, LONG),
  words: renamed(partition, ["alexandria", "constantinople", "samarkand"]),
  degraded: withDown(withMembers(idle, 60), 12, 25),
};
const DARK = ["idle", "partition", "slow_disk", "nothing"];

test("all text is readable at every width and in every state, even with a wide font", async () => {
  for (const [name, timeline] of Object.entries(STATES)) {
    await withTimeline(timeline, async ({ page }) => {
      for (const [width, height] of WIDTHS) {
        await page.setViewportSize({ width, height });
        for (const font of ["", "DejaVu Sans"]) {
          await page.evaluate(setFont, font);
          assert.deepEqual(
            await page.evaluate(unreadableTexts),
            [],
            `${name}, ${width} px, ${font}`,
          );
        }
      }
      await page.screenshot({ path: join(ARTIFACTS, `home-${name}.png`) });
    });
  }
});

// Runs in the browser. Returns the words in the headline that break across lines.
function brokenWords() {
  return [...document.querySelectorAll("#headline .say")].flatMap((box) => {
    const [text] = box.childNodes;
    return [...(text?.data ?? "").matchAll(/[^\s-]+/g)]
      .filter(({ 0: word, index }) => {
        const range = document.createRange();
        range.setStart(text, index);
        range.setEnd(text, index + word.length);
        return range.getClientRects().length > 1;
      })
      .map(([word]) => word);
  });
}

test("with dozens of nodes down only a few are named, and no word breaks at any width", async () => {
  await withTimeline(STATES.degraded, async ({ page }) => {
    const leader = await page.getAttribute("#headline", "data-leader");
    assert.equal(
      await headline(page),
      `node12, node13, node14 and 22 others are down. ${leader} is the leader.`,
    );
    for (const [width, height] of WIDTHS) {
      await page.setViewportSize({ width, height });
      assert.deepEqual(await page.evaluate(brokenWords), [], `${width} px`);
    }
  });
});

test("axe reports no violations in any state, in the light and dark themes", async () => {
  for (const [name, timeline] of Object.entries(STATES)) {
    await withTimeline(timeline, async ({ page }) => {
      for (const colorScheme of DARK.includes(name) ? ["light", "dark"] : ["light"]) {
        await page.emulateMedia({ colorScheme });
        assert.deepEqual(await axeViolations(page), [], `${name}, ${colorScheme}`);
      }
      if (DARK.includes(name)) {
        await page.screenshot({ path: join(ARTIFACTS, `home-${name}-dark.png`) });
      }
    });
  }
});

test("Health shows a leader change", async () => {
  await withTimeline(idle, async ({ vizor, page }) => {
    assert.equal(await headline(page), "All is well. node1 is the leader.");
    assert.equal(await page.getAttribute("#headline", "data-leader"), "node1");
    await waitForText(page, "vizor-closer", /89,000 so far[^]*all 17 invariants hold/);
    const {
      now,
      leaders,
      incidents: [newest],
    } = killed;
    vizor.updateTimeline({
      now,
      leaders,
      incidents: [{ ...newest, from: idle.now.at, id: "new" }],
    });
    await until(
      "show the leader change",
      async () => (await headline(page)) === "node0 is down. node2 is the leader.",
    );
    assert.equal(await page.title(), "node0 is down. node2 is the leader. · graftd vizor");
    await waitForText(page, ".open-incident", /Ongoing[^]*node0 stopped. node2 took over after 36/);
    await until(
      "announce the change to screen readers",
      async () => (await page.textContent("#announcer")) === "node0 is down. node2 is the leader.",
    );
    assert.equal(await page.getAttribute("#headline", "data-leader"), "node2");
    vizor.updateTimeline({ now: idle.now });
    await waitForText(page, "#headline", /All is well/);
  });
});

test("selecting a step shows the cluster at that time, and the user can return to now", async () => {
  const [newest, older] = idle.incidents;
  const verdicts = [
    { at: older.steps[0].at, title: ["node0 is down."] },
    { at: older.steps[2].at, title: ["node2 is the leader."], leader: "node2" },
  ];
  const moments = verdicts.map((each) => ({ level: "warn", states: {}, faults: [], ...each }));
  await withTimeline({ ...idle, moments }, async ({ page, url }) => {
    const isOpen = ({ id }) => page.waitForSelector(`[data-incident="${id}"]`);
    await page.click(`[data-open="${older.id}"]`);
    await waitForText(page, ".open-incident h3", /node0 stopped\. node2 took over after 36.ms\./);
    await page.click('[data-row="2"]');
    await waitForText(page, ".facts", /^node2 became leader in term 3\./);
    assert.equal(await headline(page), "node2 is the leader.");
    assert.match(await page.innerText(".scrub-end"), /21:25:45\.50[^]*Back to now/);
    assert.equal(await page.getAttribute("#headline", "data-leader"), "node2");
    const other = await newTab(url + new URL(page.url()).hash);
    await other.page.waitForSelector(`[data-incident="${older.id}"] [data-row="2"][aria-current]`);
    assert.equal(await headline(other.page), "node2 is the leader.");
    await other.page.close();
    await page.click("#follow");
    await waitForText(page, "#headline", /^All is well\. node1 is the leader\./);
    await isOpen(older);
    await page.keyboard.press("]");
    await isOpen(newest);
    await page.keyboard.press("[");
    await page.keyboard.press("ArrowRight");
    await waitForText(page, ".facts", /^node0, the leader, stopped\./);
    assert.equal(await headline(page), "node0 is down.");
    await page.keyboard.press("Space");
    await page.waitForSelector('[data-row="2"][aria-current]');
    await page.keyboard.press("l");
    await waitForText(page, "#headline", /^All is well\. node1 is the leader\./);
  });
});

test("an incident is copied as plain text", async () => {
  await withTimeline(killed, async ({ page }) => {
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.click("[data-copy]");
    await until("confirm the copy", async () => (await page.innerText("[data-copy]")) === "Copied");
    assert.equal(
      await page.evaluate(() => navigator.clipboard.readText()),
      [
        "21:25:45 node0 stopped. node2 took over after 36 ms.",
        '         Writes waited 0.17 s at most. One client received an "outcome unknown" error.',
        "         +35 ms   node2 requested votes, and node1 agreed.",
        "         +36 ms   node2 became leader in term 3. Two of three votes are a quorum.",
      ].join("\n"),
    );
  });
});

test("a link in a step opens its evidence event, and Health then shows that step", async () => {
  const events = recordedEvents();
  const evidence = events.find((one) => one.type === "role.change" && one.d.to === "leader");
  const [incident] = idle.incidents;
  const steps = incident.steps.map((row) => ({
    ...row,
    at: evidence.at,
    text: [
      { t: "the evidence", ids: [`${evidence.node}/${evidence.inc}/${evidence.seq}`] },
      " link.",
    ],
  }));
  const timeline = {
    ...idle,
    moments: TIMELINES.recorded.moments,
    incidents: [{ ...incident, from: evidence.at, to: evidence.at, steps }],
  };
  await withTimeline(
    timeline,
    async ({ page }) => {
      await page.click('.stop a:text-is("the evidence")');
      await until(
        "go to the event",
        async () =>
          (await page.locator("#scrub-text").count()) > 0 &&
          (await page.textContent("#scrub-text")).startsWith(`event ${evidence.n} `),
      );
      await waitForText(page, "#headline", /^No failure is known\. node0 is the leader\./);
      assert.equal(await page.getAttribute("body", "data-view"), "events");
      await page.click('#tabs [data-view="health"]');
      await until("return to the timeline", async () => page.isVisible(".open-incident"));
      await page.waitForSelector(".stop [aria-current]");
      await page.click('[data-closer="overview"]');
      await until("show the log", async () => page.isVisible("vizor-grid"));
    },
    { events: true },
  );
});

test("without a connection the incidents stay visible, and the present is not claimed", async () => {
  await withTimeline(killed, async ({ vizor, page }) => {
    await vizor.stop();
    await waitForText(page, "#banner", /Not connected since \d\d:\d\d:\d\d\. Retrying\./);
    assert.equal(await headline(page), "vizor is unreachable.");
    await waitForText(page, ".open-incident", /Ongoing at this moment.*node0 stopped/);
    vizor.timeline = idle;
    assert.equal(await page.isVisible("#retry"), true);
    await vizor.start();
    // An automatic retry may hide the button first, and click() would then wait for it forever.
    await page.evaluate(() => document.querySelector("#retry")?.click());
    await waitForText(page, "#headline", /^All is well\. node1 is the leader\./);
    assert.equal(await page.isHidden("#banner"), true);
  });
});

test("an empty vizor shows how to attach to a cluster, and updates when events arrive", async () => {
  await withTimeline(EMPTY_TIMELINE, async ({ vizor, page }) => {
    await until(
      "show the empty state",
      async () => (await headline(page)) === "Nothing has happened here yet.",
    );
    assert.match(await page.innerText("vizor-first"), /graftd vizor serve -nodes 127/);
    vizor.updateTimeline(idle);
    await until(
      "show the timeline",
      async () => (await headline(page)) === "All is well. node1 is the leader.",
    );
    assert.equal(await page.isHidden("vizor-first"), true);
  });
});

test("a replayed recording is shown in the past tense", async () => {
  const checks = [
    { name: "one-vote", title: "one vote a term", verdict: "holds", count: 8 },
    { name: "monotonic", title: "terms that never fall", verdict: "unknown", count: 0 },
  ];
  await withTimeline(
    slow_disk,
    async ({ page }) => {
      assert.equal(await headline(page), "All was well. node1 was the leader.");
      await waitForText(page, "#source", /^a recording$/);
      assert.deepEqual(await page.evaluate(unreadableTexts), []);
      assert.deepEqual(await axeViolations(page), []);
      assert.doesNotMatch(await page.innerText("#story"), / ago|Ongoing/);
      await waitForText(page, "vizor-closer", /1 of 2 invariants hold, 1 unknown/);
      await page.click('[data-row="1"]');
      await waitForText(page, "#follow", /To the end/);
      await page.click('[data-closer="events"]');
      await waitForText(page, "#events-summary", /of [1-9]/);
      await page.click('#tabs [data-view="checks"]');
      await waitForText(page, "vizor-checks", /one vote a term/);
    },
    { recorded: true, events: true, checks },
  );
});

test("only a single recording can be dropped, and closing it returns to the cluster", async () => {
  await withTimeline(idle, async ({ page }) => {
    await drop(page, ["a.log", "nothing of interest"]);
    await waitForText(page, "#banner", /a\.log is not a recording of graftd events/);
    await drop(page, ["a.ndjson", recordedText()], ["b.ndjson", recordedText()]);
    await waitForText(page, "#banner", /open one recording at a time/);
    assert.equal(await headline(page), "All is well. node1 is the leader.");
    await drop(page, ["utf16.ndjson", Buffer.from(recordedText(), "utf16le").toString("latin1")]);
    await waitForText(page, "#banner", /save it as UTF-8/);
    const fromWindows = `\ufeffa notice\n${recordedText()}`.replaceAll("\n", "\r\n");
    await drop(page, ["run.ndjson", fromWindows]);
    await waitForText(page, "#source", /^run\.ndjson$/);
    await page.click(".close");
    await until(
      "return to the live cluster",
      async () => (await headline(page)) === "All is well. node1 is the leader.",
    );
  });
});

test("a dropped recording is opened in the browser, without vizor", async () => {
  await withTimeline(EMPTY_TIMELINE, async ({ page }) => {
    await drop(page, ["run.ndjson", recordedText()]);
    await waitForText(page, '[data-node="node2"]', /leader\s+T4/);
    await waitForText(page, ".log", /k8=z8/);
  });
});

test("hostile strings in the timeline are shown as plain text", async () => {
  const [incident] = killed.incidents;
  const incidents = HOSTILE.slice(0, 60).map((text, at) => ({
    ...incident,
    id: `${text}${at}`,
    from: incident.from - at,
    title: [text],
    impact: [{ t: text, ids: [text] }],
    steps: [{ ...incident.steps[0], text: [{ t: text, ids: [text], term: 3 }], why: [text] }],
  }));
  const timeline = {
    ...killed,
    members: HOSTILE.slice(0, 3),
    incidents,
    now: { ...killed.now, title: [[HOSTILE[0]], [HOSTILE[1]]], facts: HOSTILE.slice(0, 9) },
  };
  await withTimeline(killed, async ({ vizor, page }) => {
    const elements = () =>
      page.evaluate(() => [
        document.querySelectorAll("script, img, iframe, math, base, style, object, animate").length,
        globalThis.__harmed ?? 0,
      ]);
    const before = await elements();
    vizor.updateTimeline(timeline);
    await until("list the incidents", async () => (await page.locator(".older").count()) >= 59);
    for (let at = 0; at < 20; at += 1) await page.keyboard.press("[");
    await until("open another incident", async () => (await page.locator(".older").count()) >= 59);
    assert.deepEqual(await elements(), before);
  });
});

test("nothing is animated when the user prefers reduced motion", async () => {
  await withTimeline(idle, async ({ page }) => {
    await page.emulateMedia({ reducedMotion: "reduce" });
    const moving = await page.evaluate(() => document.getAnimations().length);
    assert.equal(moving, 0);
  });
});
