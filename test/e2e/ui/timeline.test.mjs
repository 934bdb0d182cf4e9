// The first screen in every state: what it says, that all of it can be read, and what the reader can
// do. Pictures go to build/ui.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { recordedEvents, recordedText, stateAfter } from "../../../viz/ui/test/recorded.mjs";
import { FakeVizor } from "../../../viz/ui/test/fake_vizor.mjs";
import { NOTHING, renamed, STORIES, withDown, withMembers } from "../../../viz/ui/test/stories.mjs";
import { axeFindings } from "./axe.mjs";
import { ARTEFACTS } from "./browser.mjs";
import { HOSTILE } from "./hostile.mjs";
import { says, until } from "./look.mjs";
import { tabOn } from "./scene.mjs";
import { setFont, unreadableTexts } from "./texts.mjs";

const { idle, killed, partition, nine, etcd } = STORIES;
const LONG = ["etcd-a.eu-central-1.example.com", "etcd-b.eu-central-1.example.com",
  "etcd-c.eu-central-1.example.com"];
const headline = async (page) => (await page.innerText("#headline")).replace(/\s/g, " ");
const CHECKS = Array.from({ length: 17 }, (_, at) => ({ name: `rule${at}`, title: `Rule ${at}`,
  verdict: "holds", count: 3, evidence: [] }));

// A vizor with a story, a tab on it, and the check that the tab did nothing it must not.
async function told(story, run, options = {}) {
  const vizor = new FakeVizor();
  vizor.story = story;
  if (options.events) vizor.push(recordedEvents(), { ...stateAfter(recordedEvents()), counters: {} });
  vizor.state = { ...vizor.state, counters: { events: 89_000 }, checks: CHECKS };
  const url = await vizor.start();
  const tab = await tabOn(url + (options.hash ?? ""), options);
  try {
    if (story.members.length > 0) {
      await until("tell the story", async () => /\./.test(await headline(tab.page)));
    }
    await run({ vizor, url, page: tab.page });
    assert.deepEqual(await tab.misdeeds(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
  }
}

const WIDTHS = [[390, 1400], [768, 1100], [1280, 800], [1440, 900], [1920, 1080]];
const STATES = {
  idle, killed, partition, etcd, nine, nothing: NOTHING, five: withMembers(nine, 5),
  fifteen: withMembers(nine, 15), long: renamed(partition, LONG),
  words: renamed(partition, ["alexandria", "constantinople", "samarkand"]),
  unwell: withDown(withMembers(idle, 60), 12, 25),
};
const DARK = ["idle", "partition", "etcd", "nothing"];

test("every text can be read at every width, in every state, also with a wide font", async () => {
  for (const [name, story] of Object.entries(STATES)) {
    await told(story, async ({ page }) => {
      for (const [width, height] of WIDTHS) {
        await page.setViewportSize({ width, height });
        for (const font of ["", "DejaVu Sans"]) {
          await page.evaluate(setFont, font);
          assert.deepEqual(await page.evaluate(unreadableTexts), [], `${name}, ${width} px, ${font}`);
        }
      }
      await page.screenshot({ path: join(ARTEFACTS, `story-${name}.png`) });
    });
  }
});

// Runs in the page: the words of the headline and below the discs that do not stay in one line.
function brokenWords() {
  return [...document.querySelectorAll("#headline .say, .seat b, .seat small")].flatMap((box) => {
    const [text] = box.childNodes;
    return [...(text?.data ?? "").matchAll(/[^\s-]+/g)].filter(({ 0: word, index }) => {
      const range = document.createRange();
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      return range.getClientRects().length > 1;
    }).map(([word]) => word);
  });
}

test("when dozens are not well a few are named, and no word breaks at any width", async () => {
  await told(STATES.unwell, async ({ page }) => {
    const leader = await page.getAttribute("#headline", "data-leader");
    assert.equal(await headline(page),
      `node12, node13, node14 and 22 others are down. ${leader} leads.`);
    const seats = await page.locator(".seat b").allInnerTexts();
    assert.deepEqual(seats, [leader, ...[12, 13, 14, 15, 16, 17].map((at) => `node${at}`),
      "19 others", "34 follow"]);
    assert.equal(await page.getAttribute(".is-leader", "data-member"), leader);
    for (const [width, height] of WIDTHS) {
      await page.setViewportSize({ width, height });
      assert.deepEqual(await page.evaluate(brokenWords), [], `${width} px`);
    }
  });
});

test("axe finds nothing in any state, light and dark", async () => {
  for (const [name, story] of Object.entries(STATES)) {
    await told(story, async ({ page }) => {
      for (const colorScheme of DARK.includes(name) ? ["light", "dark"] : ["light"]) {
        await page.emulateMedia({ colorScheme });
        assert.deepEqual(await axeFindings(page), [], `${name}, ${colorScheme}`);
      }
      if (DARK.includes(name)) await page.screenshot({ path: join(ARTEFACTS, `story-${name}-dark.png`) });
    });
  }
});

test("the page says who leads, and who does after a kill, without the expert's views", async () => {
  await told(idle, async ({ vizor, page }) => {
    assert.equal(await headline(page), "All is well. node1 leads.");
    assert.equal(await page.getAttribute("#headline", "data-leader"), "node1");
    await says(page, "vizor-closer", /89,000 so far[^]*all 17 invariants hold/);
    const { now, leaders, incidents: [newest] } = killed;
    vizor.tell({ now, leaders, incidents: [{ ...newest, from: idle.now.at, id: "new" }] });
    await until("tell of the kill", async () =>
      (await headline(page)) === "node0 is down. node2 leads.");
    assert.equal(await page.title(), "node0 is down. node2 leads. · graftd vizor");
    await says(page, ".open-incident", /Ongoing[^]*node0 stopped. node2 took over after 36/);
    await until("tell screen readers", async () =>
      (await page.textContent("#announcer")) === "node0 is down. node2 leads.");
    assert.equal(await page.getAttribute(".is-leader", "data-member"), "node2");
    vizor.tell({ now: idle.now });
    await says(page, '[data-member="node0"] .disc i', /^\d+$/);
    assert.deepEqual(vizor.requests.filter((path) => /expert/.test(path)), []);
  });
});

test("a row takes the page to its moment, and back to now", async () => {
  await told(idle, async ({ page, url }) => {
    const [newest, older] = idle.incidents;
    await page.click(`[data-open="${older.id}"]`);
    await says(page, ".open-incident h3", /node0 stopped\. node2 took over after 36.ms\./);
    await page.click('[data-row="2"]');
    await until("go there", async () => (await headline(page)) === "node2 leads term 3.");
    assert.match(await page.innerText("#source"), /Viewing 21:25:45\.50\s+Back to now/);
    assert.equal(await page.getAttribute(".is-leader", "data-member"), "node2");
    await until("have it in the address", () => /row=2/.test(page.url()));
    const { hash } = new URL(page.url());
    const other = await tabOn(url + hash);
    await until("open the link", async () => (await headline(other.page)) === "node2 leads term 3.");
    await other.page.close();
    await page.click("#source button");
    await until("go back", async () => (await headline(page)) === "All is well. node1 leads.");
    assert.equal(await page.getAttribute(".open-incident", "data-incident"), older.id);
    await page.keyboard.press("]");
    await until("open a newer one", async () =>
      (await page.getAttribute(".open-incident", "data-incident")) === newest.id);
    await page.keyboard.press("[");
    await page.keyboard.press("ArrowRight");
    await until("go to its first row", async () =>
      (await headline(page)) === "node0, the leader, stopped.");
    await page.keyboard.press("p");
    await until("play", async () => (await headline(page)) === "node2 asked for votes, and node1 agreed.");
    await page.keyboard.press("Escape");
    await until("stop", async () => (await headline(page)) === "All is well. node1 leads.");
  });
});

test("an incident is copied in vizor's words", async () => {
  await told(killed, async ({ page }) => {
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.click("[data-copy]");
    await until("copy it", async () => (await page.innerText("[data-copy]")) === "Copied");
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), [
      "21:25:45 node0 stopped. node2 took over after 36 ms.",
      "         Writes waited 0.17 s at most. No confirmed write was lost; one client saw its " +
      "connection break.",
      "         +35 ms   node2 asked for votes, and node1 agreed.",
      "         +36 ms   node2 leads term 3. Two of three votes are a majority."].join("\n"));
  });
});

test("what a sentence says leads to its event, and the story is one step back", async () => {
  const events = recordedEvents();
  const proof = events.find((one) => one.type === "role.change" && one.d.to === "leader");
  const [incident] = idle.incidents;
  const steps = incident.steps.map((row) => ({ ...row, at: proof.at,
    text: [{ t: "the proof", ids: [`${proof.node}/${proof.inc}/${proof.seq}`] }, " of it."] }));
  const story = { ...idle, incidents: [{ ...incident, from: proof.at, to: proof.at, steps }] };
  await told(story, async ({ vizor, page }) => {
    assert.ok(!vizor.requests.includes("/advanced.js"));
    await page.click('.stop a:text-is("the proof")');
    await until("go to the event", async () => (await page.locator("#scrub-text").count()) > 0 &&
      (await page.textContent("#scrub-text")).startsWith(`event ${proof.n + 1} `));
    await until("say so above it", async () => (await headline(page)) === "the proof of it.");
    assert.equal(await page.getAttribute("body", "data-view"), "events");
    await page.click(".back");
    await until("be back", async () => page.isVisible(".open-incident"));
    await until("still say it", async () => (await headline(page)) === "the proof of it.");
    await page.click('[data-closer="log"]');
    await until("show the log", async () => page.isVisible("vizor-grid"));
  }, { events: true });
});

test("a vizor that is gone is said, and its story stays, also for a page that comes anew", async () => {
  await told(idle, async ({ vizor, url, page }) => {
    await page.reload();  // It keeps what it knows when it is left.
    vizor.mute = true;
    const next = await tabOn(url);
    await until("know the story", async () => (await headline(next.page)) === "All is well. node1 leads.");
    assert.match(await next.page.innerText("#source"), /connecting/);
    await next.page.close();
    await vizor.stop();
    await says(page, "#banner", /Not connected since \d\d:\d\d:\d\d\. Retrying\./);
    assert.equal(await headline(page), "All is well. node1 leads.");
    vizor.mute = false;
    vizor.story = killed;
    await vizor.start();
    await page.click("#retry");
    await until("hear it again", async () => (await headline(page)) === "node0 is down. node2 leads.");
    assert.equal(await page.isHidden("#banner"), true);
  });
});

// Drops files on the page.
async function drop(page, ...files) {
  const data = await page.evaluateHandle((all) => {
    const dropped = new DataTransfer();
    for (const [name, text] of all) dropped.items.add(new File([text], name));
    return dropped;
  }, files);
  await page.dispatchEvent("body", "drop", { dataTransfer: data });
}

test("an empty vizor says how to begin, and fills by itself", async () => {
  await told(NOTHING, async ({ vizor, page }) => {
    await until("say so", async () => (await headline(page)) === "Nothing has happened here yet.");
    assert.match(await page.innerText("vizor-first"), /graftd node -id node0 -vizor http:\/\/127/);
    vizor.tell(idle);
    await until("tell the story", async () => (await headline(page)) === "All is well. node1 leads.");
    assert.equal(await page.isHidden("vizor-first"), true);
  });
});

test("logs of other programs are read by vizor, and told as what was", async () => {
  await told(idle, async ({ vizor, page }) => {
    await drop(page, ["a.log", "nothing of interest"]);
    await says(page, "#banner", /none of these lines is of a program that vizor knows/);
    assert.equal(await headline(page), "All is well. node1 leads.");
    const [event] = recordedEvents();
    vizor.explained = [{ source: "3 files of etcd 3.4.23", story: etcd, lines: 279,
      checks: [{ name: "one-vote", title: "one vote a term", verdict: "holds", count: 8 },
        { name: "monotonic", title: "terms that never fall", verdict: "unknown", count: 0 }],
      summary: "3 files of etcd 3.4.23, 279 lines.\n2 lines were not understood.\n" }, event];
    await drop(page, ["a.log", "x"], ["b.log", "y"], ["c.log", "z"]);
    await until("tell of them", async () =>
      (await headline(page)) === "No writes for 5.6 s. Then node1 led.");
    assert.equal(await page.innerText("#source"), "3 files of etcd 3.4.23");
    await says(page, "vizor-closer", /Input summary[^]*2 lines were not understood\./);
    assert.deepEqual(await page.evaluate(unreadableTexts), []);
    assert.deepEqual(await axeFindings(page), []);
    assert.doesNotMatch(await page.innerText("#story"), / ago|Ongoing|likely\s+Likely/);
    await says(page, "vizor-closer", /1 of 2 invariants hold, the rest unknown/);
    await page.click('[data-row="1"]');
    await says(page, "#source", /To the end/);
    await page.click('[data-closer="events"]');
    await says(page, "#events-summary", /of 1/);
    await page.click('#tabs [data-view="checks"]');
    await says(page, "vizor-checks", /one vote a term/);
    await page.click(".close");
    await until("be back at the cluster", async () =>
      (await headline(page)) === "All is well. node1 leads.");
  });
});

test("recorded events are opened without help", async () => {
  await told(NOTHING, async ({ page }) => {
    await drop(page, ["run.ndjson", recordedText()]);
    await says(page, "#verdict-text", /leads term 4/);
    assert.match(await headline(page), /leads term 4/);
  });
});

test("hostile text in the story is text", async () => {
  const [incident] = killed.incidents;
  const incidents = HOSTILE.slice(0, 60).map((text, at) => ({ ...incident, id: `${text}${at}`,
    from: incident.from - at, title: [text], impact: [{ t: text, ids: [text] }],
    steps: [{ ...incident.steps[0], text: [{ t: text, ids: [text], term: 3 }], why: [text] }] }));
  const story = { ...killed, members: HOSTILE.slice(0, 3), incidents,
    now: { ...killed.now, title: [[HOSTILE[0]], [HOSTILE[1]]], facts: HOSTILE.slice(0, 9) } };
  await told(killed, async ({ vizor, page }) => {
    const elements = () => page.evaluate(() => [document.querySelectorAll("script, img, iframe, math, " +
      "base, style, object, animate").length, globalThis.__harmed ?? 0]);
    const before = await elements();
    vizor.tell(story);
    await until("show it", async () => (await page.locator(".older").count()) >= 59);
    for (let at = 0; at < 20; at += 1) await page.keyboard.press("[");
    await until("open another", async () => (await page.locator(".older").count()) >= 59);
    assert.deepEqual(await elements(), before);
  });
});

test("nothing moves for those who do not want it", async () => {
  await told(idle, async ({ page }) => {
    assert.ok(await page.locator(".pulse").count() > 0);
    await page.emulateMedia({ reducedMotion: "reduce" });
    const moving = await page.evaluate(() => document.getAnimations().length);
    assert.equal(moving, 0);
  });
});
