// Performs each action of the overview on a real `graftd demo`, and compares what the page says
// with what `graftd client` experiences. Nothing may need scrolling, and no panel may move.

import assert from "node:assert/strict";
import { test } from "node:test";
import { axeViolations } from "./axe.mjs";
import {
  diagramOf,
  press,
  request,
  startDemo,
  waitForDiagram,
  waitUntilHealthy,
  write,
} from "./demo.mjs";
import { newTab } from "./fixtures.mjs";
import { rowsOf, showView, until, waitForLeader, waitForText } from "./helpers.mjs";
import { layoutProblems } from "./layout.mjs";
import { SKIP_IF_NOT_BUILT as skip, UI_DIR } from "./vizor.mjs";

const NO_WRITES = /no quorum|writes (fail|are unavailable)/i;

// Runs in the browser. Returns the parts that need scrolling, and the positions of the panels.
function measureScreen() {
  const all = (selector) =>
    [...document.querySelectorAll(selector)].filter((element) => element.checkVisibility());
  return {
    scrolling: all("html, main, .now > *, #faults .chip, .log, .picture-box, vizor-client")
      .filter(
        (box) => box.scrollHeight > box.clientHeight + 1 || box.scrollWidth > box.clientWidth + 1,
      )
      .map((box) => `${box.id || box.className || box.tagName}: ${box.innerText.slice(0, 500)}`),
    panels: all(".ring, vizor-client, vizor-grid")
      .map((panel) => panel.getBoundingClientRect())
      .map(({ x, y }) => [x, y].map(Math.round)),
  };
}

/** A tab on a demo, and a client beside it. */
class Student {
  writes = 0;

  constructor(demo, page, panels) {
    Object.assign(this, { demo, page, panels });
    this.names = demo.endpoints.map((_, i) => `node${i}`);
  }

  async assertFits() {
    const screen = await this.page.evaluate(measureScreen);
    assert.deepEqual(
      screen,
      { scrolling: [], panels: this.panels },
      `${JSON.stringify([screen, this.panels])}\n${await this.page.innerText("main")}`,
    );
  }

  async reads(selector, pattern) {
    await waitForText(this.page, selector, new RegExp(pattern, "i"), 40_000);
    await this.assertFits();
  }

  async clientCanWrite(names, timeout) {
    return (await this.demo.client(["put", "client", "x", "-timeout", timeout], names)).ok;
  }

  /** Asserts that the page and a client agree that writes work, except through `excluded`. */
  async assertAvailable(excluded = []) {
    const names = this.names.filter((name) => !excluded.includes(name));
    assert.ok(await this.clientCanWrite(names, "20s"));
    const leader = await waitForLeader(this.page, (name) => names.includes(name));
    await this.reads("#health", `${leader} (is the leader|leads)`);
    await this.page.waitForSelector("#headline .sign:not(.level-bad)");
    const value = `v${(this.writes += 1)}`;
    assert.match(await write(this.page, "user", value), / Committed\./);
    assert.equal((await this.demo.client(["get", "user"], names)).text, value);
    if (excluded.length > 0) assert.equal(await this.clientCanWrite(excluded, "1s"), false);
    await this.assertFits();
    return leader;
  }

  async repair(button, node) {
    await press(this.page, button, node);
    await this.reads("#faults", "^$");
    await this.reads("#headline", "All is well");
    const voters = '.ring-node:is([data-role="leader"], [data-role="follower"]):not([data-state])';
    await until(
      "show that every node votes",
      async () => (await this.page.locator(voters).count()) === this.names.length,
    );
    for (const name of this.names) assert.ok(await this.clientCanWrite([name], "20s"), name);
    return this.assertAvailable();
  }
}

// Opens the bare URL of a demo of `count` nodes, and calls run(student, page, leader).
async function withDemo(count, run, flags = []) {
  const demo = await startDemo(["-nodes", String(count), "-assets", UI_DIR, ...flags]);
  let tab;
  try {
    tab = await newTab(demo.url, { viewport: { width: 1280, height: 720 } });
    const { page } = tab;
    await page.waitForSelector(`[data-node="node${count - 1}"]`);
    await waitUntilHealthy(page);
    const { panels } = await page.evaluate(measureScreen);
    await run(new Student(demo, page, panels), page, await waitForLeader(page));
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab?.page.close();
    await demo.stop();
  }
}

test("a write stays in the diagram and the log, also after heartbeats and a reload", { skip }, () =>
  withDemo(3, async (student, page) => {
    assert.match(await write(page, "user", "kj"), /user=kj at node\d Committed\./);
    const drawn = [/Write of user=kj/, /(; Append user=kj.*){2}/, /(; ok.*){2}/, /quorum: commits/];
    await waitForDiagram(page, ...drawn);
    await student.reads(".log", "(user=kj[^]*){3}");
    await showView(page, "events");
    await waitForText(page, ".layer", /commits/);
    assert.deepEqual(
      (await rowsOf(page)).filter(({ text }) => /status|probe/.test(text)),
      [],
    );
    await showView(page, "overview");
    const before = await diagramOf(page);
    await fetch(`http://${student.demo.endpoints[0]}/v1/sessions`, { method: "POST" });
    await student.reads(".log", "(new client[^]*){3}");
    assert.equal(await diagramOf(page), before);
    // Reads fill vizor's log with more events than a new tab loads.
    for (let i = 0; i < 1500; i += 1) {
      await (await fetch(`http://${student.demo.endpoints[0]}/v1/kv/user?level=local`)).text();
    }
    await page.reload();
    await waitForDiagram(page, ...drawn);
    await student.reads(".log", "(user=kj[^]*){3}");
  }),
);

for (const count of [3, 5]) {
  test(`the leader of ${count} nodes is killed, paused and isolated, and returns`, { skip }, () =>
    withDemo(count, async (student, page, first) => {
      let leader = first;
      for (const [fault, words, remedy] of [
        ["Kill", "down", "Restart"],
        ["Pause", "paused", "Resume"],
        ["Isolate", "cut off|pre-vote", "Reconnect"],
      ]) {
        await press(page, fault, leader);
        await waitForDiagram(page, /Election/, /PreVote/, /RequestVote/, /; yes/, /leader T/);
        await student.reads(`[data-node="${leader}"]`, words);
        await student.reads("#latest-incident", "won|took over");
        await student.assertAvailable([leader]);
        await student.reads("#headline", `${leader} is (down|paused|cut off)`);
        leader = await student.repair(remedy, leader);
      }
    }),
  );
}

test("without a quorum writes fail, and a restarted node catches up", { skip }, () =>
  withDemo(3, async (student, page, leader) => {
    const [first, second] = student.names.filter((name) => name !== leader);
    await press(page, "Kill", first);
    await student.assertAvailable([first]);
    await press(page, "Kill", second);
    await student.reads("#health", NO_WRITES);
    assert.equal(await student.clientCanWrite(student.names, "2s"), false);
    assert.match(await write(page, "refused", "1", leader), / Refused\./);
    await student.assertFits();
    assert.deepEqual(await axeViolations(page), []);
    await press(page, "Pause", leader);
    assert.match(await write(page, "refused", "2"), / Refused\. No member responds/);
    await press(page, "Resume", leader);
    await press(page, "Restart", second);
    await student.assertAvailable([first]);
    assert.equal(
      (await fetch(`http://${student.demo.endpoints[student.names.indexOf(leader)]}/v1/kv/refused`))
        .status,
      404,
    );
    await press(page, "Restart", first);
    await waitForDiagram(page, new RegExp(`Catch-up of ${first}`), /Append \d+/);
  }),
);

test("a delay is called a delay, and the diagram shows how long messages take", { skip }, () =>
  withDemo(3, async (student, page, leader) => {
    // The menu offers only the long delay.
    await page.route(
      "**/api/command",
      (route) => route.continue({ postData: route.request().postData().replace("10s", "200ms") }),
      { times: 1 },
    );
    await press(page, "Delay 10 s", leader);
    await student.reads("#faults", "200 ms");
    await student.reads(".now", "delay|slow");
    const start = Date.now();
    assert.ok(await student.clientCanWrite([leader], "20s"));
    assert.ok(Date.now() - start >= 200);
    await waitForDiagram(page, /Write/, /· [2-9]\d\d\sms/);
    await press(page, "End delay", leader);
    await press(page, "Delay 10 s", leader);
    await student.reads("#latest-incident", "won|took over");
    await student.reads(".ring", "10\\ss late");
    await student.reads("#headline", "delay");
    await student.assertAvailable([leader]);
    await waitForDiagram(page, /Write/, /· 1\d\ss/);
    assert.doesNotMatch(await page.innerText(".now"), /firewall|1 may fail/);
    await student.repair("Heal");
  }),
);

test("in a 2–3 split only the majority accepts writes", { skip }, () =>
  withDemo(5, async (student, page, leader) => {
    await press(page, "Split the network");
    const minority = [leader, student.names[(student.names.indexOf(leader) + 1) % 5]].sort();
    await student.assertAvailable(minority);
    await student.reads("#health", minority.join(".*"));
    await student.reads("#latest-incident", "won|took over");
    await student.reads(".now", "partition|split|cut off");
    await page.reload();
    await page.waitForSelector('[data-node="node4"]'); // The faults can arrive before the members.
    await waitForLeader(page);
    await student.reads("#faults", "^split: [node\\d, ]+ \\| [node\\d, ]+$");
    await until(
      "draw the partition",
      async () => (await page.locator(".ring .partition").count()) === 1,
    );
    await page.click('#tabs [data-view="health"]');
    await page.waitForSelector(`#health-faults >> text=${minority.join(", ")}`);
    await page.click('#tabs [data-view="overview"]');
    await student.repair("Heal");
    await student.reads("#latest-incident", "partition|split|cut off");
  }),
);

// Runs in the browser. Returns the number of dashed lines that cross the whole message diagram.
function countPartitionsInDiagram() {
  const canvas = document.querySelector("vizor-spacetime canvas");
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const isWarn = (at) => [0x8a, 0x5a, 0].every((part, i) => Math.abs(data[4 * at + i] - part) < 8);
  const dashed = Array.from(
    { length: canvas.height },
    (_, y) =>
      Array.from({ length: canvas.width }, (__, x) => y * canvas.width + x).filter(isWarn).length >
      canvas.width / 4,
  );
  return dashed.filter((isDashed, y) => isDashed && !dashed[y - 1]).length;
}

/** Waits until the ring, the logs and the diagram each show `count` partition lines. */
async function waitForPartitions(page, count) {
  let counts = [];
  await until("draw the partition", async () => {
    counts = [
      await page.locator(".ring .partition").count(),
      await page.locator(".log [data-partition]").count(),
      await page.evaluate(countPartitionsInDiagram),
    ];
    return counts.every((each) => each === count);
  }).catch(() => assert.deepEqual(counts, [count, count, count]));
}

test("a write to a leader that was cut off stays uncommitted, and is overwritten", { skip }, () =>
  withDemo(
    5,
    async (student, page, leader) => {
      assert.ok(await page.isVisible("#pace"));
      assert.match(await write(page, "x", "old"), / Committed\./);
      assert.match(await request(page, "Read", leader), /x=old, confirmed by a quorum/);
      await waitForPartitions(page, 0);
      await press(page, "Split the network");
      assert.match(
        await write(page, "x", "lost", leader),
        new RegExp(`x=lost at ${leader} Outcome unknown`),
      );
      await until(
        "show the entry on both nodes of the minority",
        async () => (await page.locator('.log td.appended:has-text("x=lost")').count()) === 2,
      );
      await waitForPartitions(page, 1);
      await waitForLeader(page, (name) => name !== leader, 40_000);
      await waitForDiagram(page, /Election/, /quorum: commits/);
      await waitForText(page, ".log tbody", /no-op/, 2000);
      assert.match(await write(page, "x", "new"), / Committed\./);
      assert.match(await request(page, "Local read", leader), /^Local read.*x=old, not confirmed/);
      assert.match(await request(page, "Read", leader), / Refused\./);
      await student.reads("vizor-grid", "x=lost of term \\d+ can never commit");
      await waitForPartitions(page, 1);
      assert.deepEqual(await page.evaluate(layoutProblems), []);
      await press(page, "Heal");
      await student.reads("vizor-grid", "x=lost of term \\d+ was overwritten");
      assert.equal(await page.locator('.log td:has-text("x=lost")').count(), 0);
      await waitForPartitions(page, 0);
      assert.match(await request(page, "Read", leader), /x=new, confirmed/);
      await press(page, "Kill", leader);
      assert.match(
        await write(page, "x", "unsent", leader),
        / Refused\. The node does not respond/,
      );
      assert.equal((await student.demo.client(["get", "x"])).text, "new");
    },
    ["-slow-motion"],
  ),
);

// Runs in the browser. Returns the controls, the texts below 13 px, and the parts that do not fit.
function surveyStage() {
  const all = (selector) =>
    [...document.querySelectorAll(selector)].filter(
      (element) => element.checkVisibility() && !element.closest(".unseen"),
    );
  const hasText = (element) =>
    element.matches("input") || [...element.childNodes].some(({ data }) => data?.trim());
  const fits = (element) => {
    const { left, top, right, bottom, height } = element?.getBoundingClientRect() ?? {};
    return left >= 0 && top >= 0 && right <= innerWidth && bottom <= innerHeight && height > 20;
  };
  const canvasPx = parseFloat(all("vizor-spacetime canvas")[0].getContext("2d").font);
  return {
    controls: all("a[href], button, input, select, summary, [tabindex='0']").map(
      (one) => one.outerHTML,
    ),
    small: all("body *")
      .filter((one) => hasText(one) && parseFloat(getComputedStyle(one).fontSize) < 13)
      .map((one) => one.textContent)
      .concat(canvasPx >= 13 ? [] : ["the diagram"]),
    outside: [
      "#headline",
      ".ring",
      "vizor-client",
      ".log",
      "vizor-spacetime canvas",
      ".slider",
    ].filter((selector) => !fits(all(selector)[0])),
  };
}

test("at 1280×720 the stage fits, with at most 25 controls and no text below 13 px", { skip }, () =>
  withDemo(5, async (student, page, leader) => {
    const check = async (controlsMax) => {
      const { controls, ...problems } = await page.evaluate(surveyStage);
      assert.deepEqual(problems, { small: [], outside: [] });
      assert.ok(
        controls.length <= controlsMax,
        `${controls.length} controls:\n${controls.join("\n")}`,
      );
      await student.assertFits();
    };
    await check(25);
    await write(page, "x", "1");
    await press(page, "Split the network");
    await student.reads("#latest-incident", "won|took over");
    await check(25);
    await page.click(`[data-node="${leader}"]`);
    await student.reads(".node-menu", "Isolate");
    await check(Infinity);
    assert.deepEqual(await axeViolations(page), []);
  }),
);

test("the log names each change of membership, but begins with the last one", { skip }, () =>
  withDemo(3, async (student, page) => {
    const labels = () => page.locator(".log tbody tr:first-child td b:not(:empty)").allInnerTexts();
    await until("show the last change", async () =>
      /^promote node\d$/.test((await labels()).join()),
    );
    await page.getByRole("button", { name: "earlier indexes" }).click();
    await student.reads(".log tbody tr:first-child", "add node\\d");
  }),
);

test("a node's menu works with the keyboard alone", { skip }, () =>
  withDemo(3, async (student, page) => {
    const tabTo = (selector) =>
      until(`focus ${selector}`, async () => {
        await page.keyboard.press("Tab");
        return page.evaluate((wanted) => document.activeElement.matches(wanted), selector);
      });
    await tabTo('[data-node="node1"]');
    await page.keyboard.press("Enter");
    await student.reads(".node-menu", "^node1 .*commit index");
    await page.keyboard.press("Tab");
    await page.keyboard.type("l=[y]\n"); // No shortcut applies in the text box.
    await student.reads("#requests", "Write l=\\[y\\] at node1 Committed");
    await tabTo('.node-menu [data-do="pause"]');
    await page.keyboard.press("Space");
    await page.waitForSelector('[data-node="node1"][data-state="paused"]');
    await page.waitForSelector('[data-do="resume"]:focus');
    await page.keyboard.press("Enter");
    await waitUntilHealthy(page);
    await page.keyboard.press("Escape");
    await page.waitForSelector('[data-node="node1"][aria-expanded="false"]:focus');
    assert.equal(await page.locator(".node-menu").count(), 0);
  }),
);

test("old links open the overview, and the lessons are one click away", { skip }, () =>
  withDemo(3, async ({ demo }, page) => {
    for (const view of ["log", "time", "faults"]) {
      await page.goto("about:blank");
      await page.goto(`${demo.url}#view=${view}`);
      await page.waitForSelector('body[data-view="overview"]');
    }
    await page.click(".tools >> text=Learn Raft");
    await page.getByRole("button", { name: "Deliver all" }).waitFor();
    await page.click("#cluster");
    await page.getByRole("button", { name: "Split the network" }).waitFor();
  }),
);
