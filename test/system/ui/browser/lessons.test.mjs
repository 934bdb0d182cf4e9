// Tests the lessons against a real `graftd vizor lessons`, or in the course's file (lessons.mjs).

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { until, waitForText } from "./helpers.mjs";
import { layoutProblems } from "./layout.mjs";
import {
  button,
  change,
  courseOf,
  goTo,
  move,
  open,
  paste,
  startLessons,
  stateOf,
  type,
} from "./lessons.mjs";
import { percentiles } from "./measure.mjs";
import { SKIP_IF_NOT_BUILT, temporaryDirectory } from "./vizor.mjs";

const skip = SKIP_IF_NOT_BUILT;
const PHONE = { width: 390, height: 844 };
const WIDTHS = [
  [320, 1400],
  [390, 1400],
  [768, 1100],
  [1024, 768],
  [1280, 720],
  [1920, 1080],
];

// Runs in the browser. Returns the boxes that must scroll, and the texts below 13 px.
function legibilityProblems() {
  const scrolling = [...document.querySelectorAll("main, .lesson-text, .scrolls")].filter(
    (box) => box.scrollHeight > box.clientHeight + 1,
  );
  const small = [...document.querySelectorAll("body *")].filter(
    (each) =>
      each.checkVisibility() &&
      [...each.childNodes].some((node) => node instanceof Text && node.data.trim() !== "") &&
      parseFloat(getComputedStyle(each).fontSize) < 13,
  );
  return [
    ...scrolling.map((box) => `overflows: ${box.textContent.slice(0, 80)}`),
    ...small.map((each) => `too small: ${each.textContent.slice(0, 40)}`),
  ];
}

async function assertLegible(page, place) {
  // The ring follows a change of its box two frames later (useSize).
  await page.evaluate(async () => {
    for (let i = 0; i < 3; i += 1) await new Promise(requestAnimationFrame);
  });
  assert.deepEqual(
    [...(await page.evaluate(layoutProblems)), ...(await page.evaluate(legibilityProblems))],
    [],
    place,
  );
}

const plain = (text) => text.replaceAll(/[*`]/g, "").split("\n")[0].slice(0, 40);

test(
  "every round of every lesson fits a projector, and a prediction is judged at the end",
  { skip },
  async (t) => {
    const lessons = await startLessons(t);
    const course = await courseOf(lessons.vizor);
    const page = await open(t, lessons.url);
    await page.getByLabel("speed").selectOption("By hand");
    for (const { id, steps, exercise, missing_rule: rule } of course) {
      await until(`open ${id}`, () => page.url().endsWith(`#lesson=${id}`));
      assert.ok(
        steps.some(({ question }) => question) || exercise || id === "free-play",
        `${id} asks nothing`,
      );
      for (const [i, { question, answers, text }] of steps.entries()) {
        const next =
          answers.find((answer) => answer.is_right)?.text ??
          (exercise && i === 1 ? "Solution" : "Next");
        if (i > 0) await change(page, () => button(page, next).click());
        for (let round = 1; ; round += 1) {
          await assertLegible(page, `${id}, step ${i + 1}, round ${round}`);
          const isLast = (await page.textContent("#next")) !== "Next round";
          if (isLast || /split-vote|figure-8|membership/.test(id)) {
            await page.screenshot({ path: join(ARTIFACTS, `lessons-${id}-${i + 1}-${round}.png`) });
          }
          const shown = await page.textContent(".lesson-text");
          assert.equal(shown.includes(plain(text)), isLast || !question, `${id}, step ${i + 1}`);
          assert.equal(shown.includes("Your prediction was right."), isLast && question !== "");
          if (isLast) break;
          await page.keyboard.press("PageDown");
        }
        assert.equal(await page.isVisible("#missing-rule"), rule !== undefined, id);
        if (rule && i > 0) continue;
        assert.equal(
          await page.textContent("#invariants"),
          "No invariant is broken",
          `${id}, step ${i + 1}`,
        );
      }
      if (rule) {
        assert.equal(await page.textContent("#missing-rule span"), `Raft without ${rule.title}`);
        assert.equal(await page.textContent("#invariants"), exercise.goal[0]);
      }
      if (id !== course.at(-1).id) await button(page, "Next lesson").click();
    }
  },
);

test(
  "Next plays its rounds by itself, in which messages travel unless motion is reduced",
  { skip },
  async (t) => {
    const { url } = await startLessons(t);
    for (const reducedMotion of ["no-preference", "reduce"]) {
      const page = await open(t, `${url}#lesson=election`, { reducedMotion });
      await page.getByLabel("speed").selectOption("4× speed");
      await page.evaluate(() => {
        globalThis.seen = new Set();
        new MutationObserver(() => {
          seen.add(document.getElementById("round").textContent);
          if (document.querySelector(".flights .message")?.getAnimations().length)
            seen.add("travel");
        }).observe(document.body, { subtree: true, childList: true, characterData: true });
      });
      await page.keyboard.press("ArrowRight");
      await waitForText(page, "#sentences", /becomes a candidate/);
      const seen = await page.evaluate(() => [...globalThis.seen]);
      assert.deepEqual(
        seen.filter((text) => text.startsWith("Round")),
        [1, 2, 3].map((i) => `Round ${i} of 3`),
      );
      assert.equal(seen.includes("travel"), reducedMotion !== "reduce");

      await button(page, "previous round").click();
      assert.equal(
        await page.innerText("#sentences"),
        "S2 and S3 grant their pre-votes: they would vote for S1.",
      );
      await button(page, "PreVote reply from S2 to S1").click();
      assert.equal(
        await button(page, "Deliver").count(),
        0,
        "a message of the past cannot be delivered",
      );
      await page.keyboard.press("PageUp");
      await change(page, () => page.keyboard.press("ArrowLeft"));
      assert.equal(await page.textContent("#position"), "Step 1 of 5");
    }
  },
);

test("every step that only delivers messages can be taken by hand", { skip }, async (t) => {
  const lessons = await startLessons(t);
  const page = await open(t, lessons.url);
  let count = 0;
  for (const { id, steps, exercise } of await courseOf(lessons.vizor)) {
    for (const [i, { deliveries = [], question, text }] of exercise ? [] : steps.entries()) {
      if (deliveries.length === 0) continue;
      await goTo(page, id, i);
      for (let left = deliveries.length; left > 0; left -= 1) {
        assert.equal(
          await page.isVisible(".predict:not(.goal)"),
          question !== "",
          `${id}, step ${i}`,
        );
        await assertLegible(page, `${id}, step ${i} by hand`);
        await page
          .locator((await page.isVisible(".due")) ? ".due" : "button.message")
          .first()
          .press("Enter");
        await move(page, "Deliver");
      }
      await waitForText(page, "#position", new RegExp(`^Step ${i + 1} `));
      assert.ok(
        (await page.textContent(".lesson-text")).includes(plain(text)),
        `${id}, step ${i + 1}`,
      );
      count += 1;
    }
  }
  assert.ok(count >= 15, `only ${count} steps`);
});

test(
  "the order of the deliveries is free, but another action gets no explanation",
  { skip },
  async (t) => {
    const page = await open(t, `${(await startLessons(t)).url}#lesson=split-vote&step=3`);
    assert.match(await page.innerText(".ring"), /S2\s+follower\s+voted for S1/);
    for (const link of ["S3>S2", "S2>S3", "S3>S1", "S1>S4", "S1>S3"])
      await type(page, `deliver ${link}`);
    assert.match(await page.innerText(".narration"), /Who leads term 3.*2 to go/s);
    await move(page, "Deliver all");
    await waitForText(page, ".prose", /votes only once per term/);

    await move(page, "Back");
    for (const command of ["duplicate S1>S4", "drop S1>S4 1", "stabilize"])
      await type(page, command);
    assert.match(await page.innerText(".lesson-text"), /Each candidate has two votes now\.\s*$/);
    assert.equal(await button(page, "Rejoin").isVisible(), true);
  },
);

test("every exercise is solved, and its link and file are the solution", { skip }, async (t) => {
  const lessons = await startLessons(t);
  const page = await open(t, lessons.url);
  for (const { id, text, steps, exercise } of (await courseOf(lessons.vizor)).filter(
    (each) => each.exercise,
  )) {
    await goTo(page, id, 1);
    for (const part of ["Hint", "It cannot"]) {
      await button(page, part).click();
      await assertLegible(page, `${id}, ${part}`);
    }
    await move(page, exercise.reasons.find((reason) => !reason.is_right).text);
    assert.match(await page.innerText(".goal"), /Either it can, or/);
    await assertLegible(page, `${id}, a wrong answer`);
    const reason = exercise.reasons.find((each) => each.is_right)?.text;
    const solution = text
      .split("\n")
      .slice(steps[0].last_line)
      .join("\n")
      .replaceAll(/^---(\n.+)+/gm, "");
    if (reason) await move(page, "It cannot", reason);
    else for (const command of solution.match(/^[a-z].*/gm)) await type(page, command);
    const solved = reason ? /That is right/ : /It has happened/;
    assert.match(await page.innerText(".goal"), solved, id);

    const link = await open(t, page.url());
    assert.match(await link.innerText(".goal"), solved, id);
    assert.equal(await link.isVisible("#origin"), false);
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Save").click(),
    ]);
    await change(link, async () => link.setInputFiles("#file", await download.path()));
    assert.equal(await link.isVisible("#origin"), true);
    assert.match(await link.innerText(".goal"), solved, id);
    await page.bringToFront();
  }
});

test(
  "the two easiest exercises need only the mouse, and a link cannot cheat",
  { skip },
  async (t) => {
    const { url } = await startLessons(t);
    const page = await open(t, `${url}#lesson=two-leaders`);
    await move(page, "S1", "Cut off");
    await move(page, "S2", "Fire election timer");
    for (let i = 0; i < 4; i += 1) await move(page, "Deliver all");
    assert.match(await page.innerText(".goal"), /It has happened/);
    await move(page, "Next lesson");
    await move(page, "S1", "Write");
    for (let i = 0; i < 2; i += 1) await move(page, "Deliver all");
    await move(page, "S3", "Local read");
    assert.match(await page.innerText(".goal"), /It has happened/);
    assert.match(await page.innerText("#requests"), /“0” stale/);

    const cheat = await open(t, `${url}#lesson=one-term&do=log+S2+2`);
    await waitForText(cheat, "#error", /allows only what its controls offer/);
  },
);

test("neither a key too many nor a double click discards a student's work", { skip }, async (t) => {
  const { url } = await startLessons(t);
  const page = await open(t, `${url}#lesson=two-leaders&do=cut+S1&do=timeout+S2&do=stabilize`);
  const solved = page.url();
  await page.keyboard.press("PageDown");
  await move(page, "Explanation");
  await page.goBack();
  await waitForText(page, "#own", /3 actions/);
  assert.equal(page.url(), solved);

  const moving = await open(t, `${url}#lesson=figure-8-overwritten&step=3`, {
    reducedMotion: "no-preference",
  });
  await button(moving, "Deliver all").dblclick();
  await waitForText(moving, "#position", /^Step 4/);
  await move(moving, "Back");
  assert.equal(await moving.textContent("#position"), "Step 3 of 6");
});

test("Play continues after a card's command, and a key pauses it", { skip }, async (t) => {
  const page = await open(t, `${(await startLessons(t)).url}#lesson=election&step=5`);
  await page.getByLabel("speed").selectOption("4× speed");
  await page.keyboard.press(".");
  await waitForText(page, "#round", /Time passes/);
  await page.click('[data-node="S1"]');
  await button(page, "Crash").click();
  await page.waitForSelector('[data-role="leader"]:not([data-node="S1"])');
  await change(page, () => page.keyboard.press("."));
  assert.match(page.url(), /do=play\+\d+&do=crash\+S1&do=play\+\d+&sum=/);
});

test("on a phone, each question and its picture fit one screen", { skip }, async (t) => {
  const lessons = await startLessons(t);
  const page = await open(t, lessons.url, { viewport: PHONE });
  for (const { id, steps } of await courseOf(lessons.vizor)) {
    for (const [i, { question }] of steps.entries()) {
      if (!question) continue;
      await goTo(page, id, i);
      const [top, logs, buttons] = await Promise.all(
        [".predict:not(.goal)", ".log", ".moves"].map((name) => page.locator(name).boundingBox()),
      );
      assert.ok(
        logs.y + logs.height - top.y < buttons.y - 100,
        `${id}, step ${i}: no room for the browser's bars`,
      );
      await assertLegible(page, `${id}, step ${i}`);
    }
  }
});

test("at 1024 by 768, Figure 7 is complete and the slider can be dragged", { skip }, async (t) => {
  const url = `${(await startLessons(t)).url}#lesson=figure-7`;
  const page = await open(t, url, { viewport: { width: 1024, height: 768 } });
  const slider = await page.getByRole("slider").boundingBox();
  assert.ok(slider.width >= 60, `the slider has ${slider.width} px`);
  assert.match(await page.innerText(".log thead"), /^\s*1\s+2\s.*\s12\s/s);
});

test("a script's own text cannot push its label out of view", { skip }, async (t) => {
  const padding = `${"\u2800".repeat(20)} `.repeat(40);
  const script = `Source: ${padding}\nTitle: ${padding}\ncluster S1 S2 S3\n`;
  const page = await open(t, `${(await startLessons(t)).url}#${new URLSearchParams({ script })}`);
  const label = await page.locator("#origin").boundingBox();
  const pane = await page.locator(".lesson-text").boundingBox();
  assert.ok(label.y + label.height <= pane.y + pane.height);
});

test("a removed server and the changes of membership are labeled", { skip }, async (t) => {
  const page = await open(t, `${(await startLessons(t)).url}#lesson=membership&step=99`);
  assert.match(await page.innerText('[data-node="S3"]'), /removed/);
  assert.match(await page.innerText(".log"), /add S4.*promote S4.*remove S3/s);
  const diagram = () => page.getAttribute("canvas", "aria-label");
  assert.match(await diagram(), /refused/);
  await goTo(page, "split-vote", 3);
  assert.doesNotMatch(await diagram(), /candidate/);
  await button(page, "Show earlier ones").click();
  await button(page, "earlier messages").click();
  assert.match(await diagram(), /candidate/);
});

test(
  "a student branches from Figure 8, goes back, and reopens the link and the file",
  { skip },
  async (t) => {
    const lessons = await startLessons(t);
    const page = await open(t, `${lessons.url}#lesson=figure-8-overwritten&step=3`);
    const start = await stateOf(page);
    const reply = "AppendEntries reply from S3 to S1";
    await button(page, reply).click();
    assert.match(
      await page.innerText(".card"),
      /term\s+4\s+success\s+true\s+S3’s log matches up to entry 3/,
    );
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
    assert.match(
      await page.innerText("#sentences"),
      /S2, S3 and S4 refuse S5 their pre-votes: the request is from an older term/,
    );
    const branch = await stateOf(page);

    const other = await open(t, page.url());
    assert.deepEqual(await stateOf(other), branch);
    await move(other, "Rejoin");
    assert.deepEqual(await stateOf(other), start);
    assert.deepEqual(await stateOf(page), branch, "each tab has its own scenario");

    const [download] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Save").click(),
    ]);
    assert.doesNotMatch(
      await readFile(await download.path(), "utf8"),
      /^---$/m,
      "it would swallow added lines",
    );
    const saved = await open(t, (await startLessons(t, await download.path())).url);
    assert.deepEqual(await stateOf(saved), branch);
    await other.setInputFiles("#file", await download.path());
    await waitForText(other, "#position", /^Step 11 of 11$/);
  },
);

test(
  "Play elects a leader and is one command, and a server's menu writes, reads and cuts",
  { skip },
  async (t) => {
    const page = await open(t, `${(await startLessons(t)).url}#lesson=free-play`);
    await button(page, "Play").click();
    await page.waitForSelector('[data-role="leader"]');
    await button(page, "Pause").click();
    await until("pause", () => page.url().includes("do="));
    assert.match(page.url(), /#v=2&lesson=free-play&do=play\+\d+&sum=/);
    const leader = await page.getAttribute('[data-role="leader"]', "data-node");
    await move(page, leader, "Write");
    assert.match(await page.innerText("#requests"), /write x=1\s+waiting/);
    await type(page, "stabilize");
    await move(page, leader, "Cut off");
    await move(page, leader, "Local read");
    await move(page, leader, "Read");
    assert.match(
      await page.innerText("#requests"),
      /write x=1\s+OK.*local read x\s+“1”.*: read x\s+waiting/s,
    );

    await page.getByLabel("command").fill("crash S9");
    await button(page, "Run").click();
    await waitForText(
      page,
      "#error",
      /^“crash S9”: there is no server "S9"; the servers are S1 S2/,
    );
    assert.doesNotMatch(page.url(), /S9/);
    await page.click(`[data-node="${leader}"]`);
    assert.match(
      await page.innerText(".card"),
      new RegExp(`votedFor\\s+${leader}\\s+commitIndex\\s+3`),
    );
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      assert.deepEqual(await axeViolations(page), []);
      await page.screenshot({ path: join(ARTIFACTS, `lessons-menu-${colorScheme}.png`) });
    }
    for (const [width, height] of WIDTHS) {
      await page.setViewportSize({ width, height });
      const problems = () => page.evaluate(layoutProblems);
      await until("settle", async () => (await problems()).length === 0, 3000).catch(async () =>
        assert.deepEqual(await problems(), [], `${width} px`),
      );
      await page.screenshot({ path: join(ARTIFACTS, `lessons-width-${width}.png`) });
    }
  },
);

test(
  "the guide's lesson plays, travels in its link, and opens after an edit",
  { skip },
  async (t) => {
    const guide = await readFile(
      new URL("../../../../docs/guides/raft-lessons.md", import.meta.url),
      "utf8",
    );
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
    assert.deepEqual(
      await stateOf(await open(t, (await startLessons(t)).url + hash)),
      await stateOf(page),
    );

    await writeFile(file, "# <img src=x onerror=alert(1)>\ncluster A B\n\ndeliver A\n");
    await page.setInputFiles("input[type=file]", file);
    await waitForText(page, "#error", /^Line 4, “deliver A”: no message "A" is in flight/);
    await writeFile(file, "# <img src=x onerror=alert(1)>\ncluster A B\n");
    await page.setInputFiles("input[type=file]", file);
    await waitForText(page, ".prose", /^<img src=x/);

    for (const encoding of ["utf16le", "latin1"]) {
      await page.keyboard.press("Escape");
      await button(page, "Open").click();
      await waitForText(page, "dialog[open] .error", /^$/);
      await writeFile(file, "# Café\ncluster A B\n", encoding);
      const chooser = page.waitForEvent("filechooser");
      await button(page, "Choose a file").click();
      await (await chooser).setFiles(file);
      await waitForText(page, "dialog[open] .error", /save it as UTF-8/);
    }
    await writeFile(file, "\ufeff# Café\r\ncluster A B\r\n");
    await page.setInputFiles("input[type=file]", file);
    await waitForText(page, ".prose", /^Café/);
  },
);

test(
  "the guide's exercise has a solution, and is labeled as a link's own script",
  { skip },
  async (t) => {
    const guide = await readFile(
      new URL("../../../../docs/guides/raft-lessons.md", import.meta.url),
      "utf8",
    );
    const [, script] = [...guide.matchAll(/```scenario\n(.*?)```/gs)].at(-1);
    const page = await open(t, `${(await startLessons(t)).url}#${new URLSearchParams({ script })}`);
    assert.equal(await page.isVisible("#origin"), true);
    await move(page, "Solution");
    assert.match(await page.innerText(".goal"), /It has happened/);
  },
);

test("a broken invariant is shown in the header", { skip }, async (t) => {
  // Each server is told that it is the only member.
  const script = "members A\nlog A 1\nmembers B\nlog B 1\ntimeout A\ntimeout B\n";
  const page = await open(t, `${(await startLessons(t)).url}#${new URLSearchParams({ script })}`);
  await button(page, "Election safety is broken").click();
  assert.match(await page.innerText("dialog"), /Election safety is broken\. .*term 2/);
});

test("a step after 500 others", { skip }, async (t) => {
  const round = (i) => [`put S1 x=${i}`, ...Array(8).fill("deliver *>* 1"), "local_get S2 x"];
  const commands = [
    "timeout S1",
    "stabilize",
    ...Array.from({ length: 50 }, (_, i) => round(i)).flat(),
  ];
  const fields = new URLSearchParams([
    ["lesson", "free-play"],
    ...commands.map((each) => ["do", each]),
  ]);
  const page = await open(t, `${(await startLessons(t)).url}#${fields}`);
  assert.match(await page.innerText("#requests"), /write x=49\s+OK/);
  const times = [];
  for (let i = 0; i < 10; i += 1) {
    times.push(
      await page.evaluate(
        () =>
          new Promise((resolve) => {
            const start = performance.now();
            new MutationObserver(() =>
              requestAnimationFrame(() => resolve(performance.now() - start)),
            ).observe(document.getElementById("own"), { subtree: true, characterData: true });
            document.querySelector(".moves button").click();
          }),
      ),
    );
  }
  assert.match(await page.textContent("#own"), /has 492 actions/);
  console.log(`# a step after 500 others: ${percentiles(times).text}; the aim is 100 ms`);
});

test(
  "Open takes a pasted link or script, and reads only the link's fragment",
  { skip },
  async (t) => {
    const page = await open(t, (await startLessons(t)).url);
    await paste(
      page,
      " https://school.invalid/a?script=cluster+X#lesson=two-leaders&do=cut+S1&do=time\nout+S2\n",
    );
    await waitForText(page, "#own", /attempt has 2 actions/);
    for (const [text, step] of [
      ["<https://x/a.html#lesson=election&step=3>", 3],
      ["See [this](a.html#lesson=election&amp;step=2).", 2],
      ["file:///My Course/\na.html#lesson=election&step=4\n\nRegards, Ann", 4],
    ]) {
      await paste(page, text);
      await waitForText(page, "#position", new RegExp(`^Step ${step} of 5$`));
    }
    await paste(page, "#A comment\ncluster A B");
    await waitForText(page, ".prose", /^A comment/);
    await paste(page, "https://school.invalid/graftd-lessons.html");
    await waitForText(page, "dialog[open]", /neither a script nor a link/);
    await page.screenshot({ path: join(ARTIFACTS, "lessons-open.png") });
    assert.deepEqual(await axeViolations(page), []);
    await paste(page, "javascript:alert(1)#lesson=election&step=2");
    await waitForText(page, "#position", /^Step 2 of 5$/);
  },
);
