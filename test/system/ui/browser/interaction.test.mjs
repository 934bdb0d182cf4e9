// Tests the behavior of the advanced views in a real browser: the event table, filters, pausing,
// reconnection and hostile input. A fake vizor lets each test control every event.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { sanitize } from "../../../../viz/ui/core/sanitize.js";
import { timeOfDay } from "../../../../viz/ui/core/time.js";
import { FakeVizor } from "../fake_vizor.mjs";
import { FakeCluster } from "../fake_cluster.mjs";
import { ARTIFACTS, OVERVIEW } from "./browser.mjs";
import { newestRow, newTab, withFakeCluster } from "./fixtures.mjs";
import {
  asShownInJson,
  countElements,
  forEachEvent,
  leaderOf,
  rowsOf,
  setFilter,
  showView,
  until,
  waitForLeader,
  waitForText,
} from "./helpers.mjs";
import { HOSTILE, HOSTILE_ONCE } from "./hostile.mjs";

/** Fewer rows than fit in the window. */
const ROWS_AT_ONCE = 12;

const rowAt = async (page, n) => (await rowsOf(page)).find((row) => row.n === n);
const waitForSelection = (page, n) =>
  page.waitForSelector(`.row[data-n="${n}"][aria-selected="true"]`);
const waitUntilFrozen = (page) => page.waitForSelector('#pause[aria-label="play"]');

test("the UI shows the leader, and the new leader after an election", async () => {
  await withFakeCluster(
    async ({ vizor, cluster, page }) => {
      assert.equal(await leaderOf(page), "node0");
      await waitForText(page, "#headline", /^All is well\. node0 is the leader\./);
      cluster.stop("node0");
      vizor.push(...cluster.drain());
      await waitForText(page, "#headline", /no leader/);
      await page.waitForSelector("#headline .level-bad");
      await page.waitForSelector('[data-node="node0"][data-state="down"]:not([data-role])');
      cluster.elect("node2");
      vizor.push(...cluster.drain());
      assert.equal(await waitForLeader(page, (name) => name !== "node0"), "node2");
      await waitForText(page, ".log .leads", /^node2.*T2 no-op/);
      await page.click('[data-node="node2"]');
      await waitForText(page, ".node-menu", /commit index 8/);
      await waitForText(page, "#announcer", /node2 is the leader/);
    },
    { hash: OVERVIEW },
  );
});

test("a candidate shows the votes that it has and needs, and a pre-vote is not a vote", async () => {
  await withFakeCluster(
    async ({ vizor, cluster, page }) => {
      const become = (role, term) => {
        Object.assign(cluster.state.nodes.node1, { role, term });
        cluster.event("node1", "role.change", "raft", role, { to: role });
      };
      const grant = (from, pre) =>
        cluster.event("node1", "msg.recv", "raft", "receives a vote", {
          from,
          kind: pre ? "PreVoteReply" : "RequestVoteReply",
          granted: true,
          verdict: "ok",
        });
      const shows = (pattern) => {
        vizor.push(...cluster.drain());
        return waitForText(page, '[data-node="node1"]', pattern);
      };
      become("pre-candidate", 1);
      grant("node2", true);
      await shows(/ 2 pre-votes, needs 3/);
      become("candidate", 2);
      grant("node3", true);
      await shows(/ 1 vote, needs 3/);
      grant("node2", false);
      await shows(/ 2 votes, needs 3/);
    },
    { names: ["node0", "node1", "node2", "node3", "node4"], hash: OVERVIEW },
  );
});

test("a state update without events updates the nodes", async () => {
  await withFakeCluster(
    async ({ vizor, page }) => {
      const state = structuredClone(vizor.state);
      state.nodes.node1.state = "unreachable";
      state.faults = [
        { id: "f1", kind: "partition", nodes: ["node1"], text: "node1 is partitioned" },
      ];
      state.violations = [
        { rule: "election safety", text: "node0 and node1 both led term 1", n: 3 },
      ];
      state.counters.malformed = 2;
      vizor.setState(state);
      await waitForText(page, '[data-node="node1"].troubled', /unreachable/);
      await waitForText(page, "#faults", /node1 is partitioned/);
      await waitForText(page, "#violations", /invariant violated: election safety node0 and/);
      await showView(page, "events");
      await waitForText(page, "#counters", /malformed 2/);
    },
    { hash: OVERVIEW },
  );
});

test("hostile strings in any field are shown as plain text", async () => {
  await withFakeCluster(async ({ vizor, cluster, tab, page }) => {
    const before = await countElements(page);
    const first = vizor.events.length;
    for (const text of HOSTILE) {
      cluster.event(text, "log", text, text, { key: text, val: text, [text]: text }, { loc: text });
    }
    cluster.event(HOSTILE[0], HOSTILE[1], HOSTILE[2], HOSTILE[3], {}, { lvl: HOSTILE[4] });
    cluster.write(HOSTILE[1], HOSTILE[0]);
    const [events, state, story] = cluster.drain();
    // Use fromEntries, because assigning to "__proto__" would not create a node with that name.
    const hostileNodes = HOSTILE.slice(4, 17).map((text) => [
      text,
      { ...state.nodes.node0, role: text, state: text, vote: text },
    ]);
    state.nodes = Object.fromEntries([...Object.entries(state.nodes), ...hostileNodes]);
    const [a, b] = [HOSTILE[0], HOSTILE[1]];
    state.verdict = { level: b, text: `${a} leads term 3 · ${b}` };
    state.faults = HOSTILE.slice(0, 6).map((text) => ({ id: text, kind: text, nodes: [text] }));
    state.violations = HOSTILE.map((text) => ({ rule: text, text, n: 1 }));
    state.counters[a] = 3;
    story.now = { ...story.now, level: b, title: [[a]] };
    story.moments.push({
      at: events[0].at,
      level: b,
      title: [b],
      faults: state.faults,
      states: Object.fromEntries(HOSTILE.map((text) => [text, text])),
    });
    vizor.push(events, state, story);
    await until(
      "show the hostile headline",
      async () => (await page.textContent("#headline")).trim() === sanitize(a),
    );
    const opened = new Set(HOSTILE_ONCE);
    const ordinals = HOSTILE.map((_, at) => first + at);
    const assertPlainText = (row) => {
      const text = HOSTILE[row.n - first];
      assert.equal(row.text, sanitize(text.slice(0, 400)));
      assert.equal(row.height, 22);
    };
    const toOpen = ordinals.filter((n) => opened.has(HOSTILE[n - first]));
    await forEachEvent(page, toOpen, (row, shown) => {
      const json = asShownInJson(HOSTILE[row.n - first]);
      // The table and the details truncate long lines, so check only the start.
      assert.ok(shown.includes(json.slice(0, 2000)), `details of ${json.slice(0, 60)}`);
      assertPlainText(row);
    });
    // Close the details, which take up the space of several rows.
    for (const key of ["Escape", "Escape"]) await page.keyboard.press(key);
    await until("close the details", () => page.isHidden(".open"));
    const seen = new Set();
    for (let at = 0; at < ordinals.length; at += ROWS_AT_ONCE) {
      const some = ordinals.slice(at, at + ROWS_AT_ONCE);
      await setFilter(page, `n:${some.join(",")}`);
      const rows = await until("show hostile rows", async () => {
        const shown = await rowsOf(page);
        return some.every((n) => shown.some((row) => row.n === n)) && shown;
      });
      rows.forEach(assertPlainText);
      rows.forEach((row) => seen.add(row.n));
    }
    await setFilter(page, "");
    await page.click("#flat");
    for (const key of ["End", "ArrowUp"]) await page.keyboard.press(key);
    // The stage shows them in the past, and then in the present with the menu of each node.
    await showView(page, "overview");
    await waitForText(page, ".log", /<img sr/);
    await waitForText(page, "#headline", /<img src/);
    await page.keyboard.press("l");
    await waitForText(page, ".ring", /__proto__/);
    for (const node of await page.locator("[data-node]").all()) {
      await node.press("Enter");
      await waitForText(page, ".node-menu", /commit index/);
    }
    await page.keyboard.press("?");
    await until("open the help", () => page.isVisible("dialog[open]"));
    await page.keyboard.press("Escape");
    await until("close the help", async () => (await page.locator("dialog[open]").count()) === 0);
    assert.deepEqual(await countElements(page), before);
    const problems = await tab.problems();
    console.log(
      `# U15: ${seen.size} hostile strings in every field: ` +
        `${(await countElements(page)).harmed} scripts ran, ${problems.length} other problems`,
    );
    assert.ok(seen.size >= 200);
    assert.deepEqual(problems, []);
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(wide <= 0, `${wide} px too wide`);
    await page.screenshot({ path: join(ARTIFACTS, "hostile.png") });
  });
});

test("pausing freezes the view, counts new events and loses none", async () => {
  await withFakeCluster(async ({ vizor, cluster, page }) => {
    const [before, shown] = [await page.textContent("#headline"), await newestRow(page)];
    await page.keyboard.press("Space");
    await waitUntilFrozen(page);
    cluster.write("later", "x");
    cluster.stop("node1");
    const [events, ...verdict] = cluster.drain();
    vizor.push(events, ...verdict);
    await waitForText(page, "#events-summary", new RegExp(` of ${vizor.events.length} `));
    await waitForText(page, "#pause-note", /^frozen at .*; now: node1 is down/);
    assert.equal(await page.textContent("#headline"), before);
    assert.deepEqual(await rowAt(page, shown.n), shown);
    assert.equal(await page.getAttribute(".row[data-moment]", "data-n"), String(shown.n));
    await page.keyboard.press("l");
    await waitForText(page, "#headline", /node1 is down/);
    assert.equal((await newestRow(page)).n, vizor.events.length - 1);
  });
});

test("scrolling up pauses, the arrows select, Enter opens and Escape closes", async () => {
  await withFakeCluster(
    async ({ vizor, page }) => {
      await page.hover(".scroller");
      await page.mouse.wheel(0, -300);
      await waitUntilFrozen(page);
      await page.keyboard.press("End");
      await page.keyboard.press("ArrowUp");
      await page.keyboard.press("Enter");
      await until("open the details", async () => !(await page.isHidden(".open")));
      const selected = (await rowsOf(page)).find((row) => row.selected);
      const event = vizor.events[selected.n];
      assert.equal(selected.text, event.text);
      assert.match(await page.textContent(".open-head b"), new RegExp(`^event ${selected.n} `));
      assert.deepEqual(JSON.parse(await page.textContent(".open pre")), event);
      const frame = await page.evaluate(() => {
        const open = document.querySelector(".open").getBoundingClientRect();
        return (
          open.bottom <= document.querySelector(".scroller").getBoundingClientRect().bottom + 1
        );
      });
      assert.ok(frame, "the details are in view");
      await page.keyboard.press("Escape");
      await until("close the details", async () => page.isHidden(".open"));
      await page.keyboard.press("Home");
      assert.equal(
        (
          await until("select the first event", async () =>
            (await rowsOf(page)).find((row) => row.selected && row.n === 0),
          )
        ).n,
        0,
      );
    },
    { writes: 20 },
  );
});

test("scrolling while paused redraws only the table", async () => {
  await withFakeCluster(
    async ({ page }) => {
      await page.keyboard.press("Space");
      await waitUntilFrozen(page);
      await page.hover(".scroller");
      // Count canvas repaints. The timeline's canvas is repainted whenever all views are drawn.
      await page.evaluate(() => {
        globalThis.__repaints = 0;
        const { clearRect } = CanvasRenderingContext2D.prototype;
        CanvasRenderingContext2D.prototype.clearRect = function (...rect) {
          globalThis.__repaints += 1;
          clearRect.apply(this, rect);
        };
      });
      const repaints = () => page.evaluate(() => globalThis.__repaints);
      // Pausing redraws the panels one after another, so wait until that has finished.
      await page.waitForTimeout(400);
      const [before, start] = [await repaints(), Date.now()];
      for (let i = 0; i < 10; i += 1) {
        const [top] = await rowsOf(page);
        await page.mouse.wheel(0, -44);
        await until("scroll", async () => (await rowsOf(page))[0].n < top.n);
      }
      // An idle page repaints the timeline twice a second, to show new verdicts.
      const drawn = await repaints();
      assert.ok(drawn - before <= (Date.now() - start) / 500 + 1, `${drawn - before} repaints`);
      await page.keyboard.press("ArrowLeft");
      await until("repaint the timeline", async () => (await repaints()) > drawn);
    },
    { writes: 20 },
  );
});

test("the filter selects rows, is stored in the URL and reports syntax errors", async () => {
  await withFakeCluster(async ({ vizor, url, page }) => {
    const typeOf = (row) => vizor.events[row.n].type;
    await setFilter(page, "node:node1 type:commit");
    const rows = await rowsOf(page);
    assert.ok(rows.length >= 6);
    assert.ok(rows.every((row) => typeOf(row) === "commit" && row.node === "node1"));
    await until("put the filter in the URL", () =>
      page.evaluate(() => location.hash === "#view=events&f=node%3Anode1%20type%3Acommit&hb=1"),
    );
    await page.fill("#filter", "node:node1 term>x");
    await waitForText(page, "#filter-error", /“term” needs a number/);
    assert.equal((await rowsOf(page)).length, rows.length);
    await page.fill("#filter", "nodes:node1");
    await waitForText(page, ".nothing", /“nodes” is not a field/);
    await setFilter(page, "key:absent");
    await waitForText(page, ".nothing", /^No events match this search\. $/);
    await setFilter(page, "key:k3");
    assert.ok((await rowsOf(page)).every((row) => /k3/.test(row.text)));
    const again = await newTab(`${url}#f=type%3Avote&view=flat`);
    await until("apply the filter from the URL", async () => {
      const shown = await rowsOf(again.page);
      return shown.length === 2 && shown.every((row) => typeOf(row) === "vote");
    });
    assert.equal(await again.page.getAttribute("#flat", "aria-pressed"), "true");
    await again.page.close();
  });
});

test("the search finds a write, the placeholder's node and the time of a heartbeat", async () => {
  await withFakeCluster(async ({ vizor, page }) => {
    assert.equal(await page.locator(".toolbar input").count(), 1);
    const search = async (text, matches) => {
      await page.fill("#filter", text);
      const wanted = vizor.events.filter(matches).map(({ n }) => n);
      await waitForText(page, "#events-summary", new RegExp(`^${wanted.length} found in all `));
      await page.press("#filter", "Enter");
      await waitForSelection(page, wanted.at(-1));
    };
    const [example, name] = /node:(\S+)/.exec(await page.getAttribute("#filter", "placeholder"));
    await search(`${example} type:commit`, ({ node, type }) => node === name && type === "commit");
    await search("k2=v2", ({ d }) => (d.entries?.[0] ?? d).key === "k2");
    const time = timeOfDay(vizor.events.find(({ d }) => d.hb).at);
    await search(time, ({ at }) => timeOfDay(at) === time);
    // The heartbeat keeps its row when the search is cleared to see what surrounds it.
    const { n } = (await rowsOf(page)).find((row) => row.selected);
    await page.fill("#filter", "");
    await waitForText(page, "#events-summary", /heartbeats hidden/);
    await waitForSelection(page, n);
  });
});

test("a click, the open row, its selected text and the position survive new events", async () => {
  await withFakeCluster(
    async ({ vizor, cluster, page }) => {
      const addEvents = async () => {
        for (let i = 0; i < 10; i += 1) cluster.write(`new${i}`, "x");
        vizor.push(...cluster.drain());
        await waitForText(page, "#events-summary", new RegExp(` of ${vizor.events.length} `));
      };
      const { n } = (await rowsOf(page))[3];
      await page.hover(`.row[data-n="${n}"]`);
      await page.mouse.down();
      await addEvents();
      await page.mouse.up();
      await waitForSelection(page, n);
      await page.locator(".open pre").selectText();
      const state = async () => [
        await rowsOf(page),
        await page.evaluate(() => String(getSelection())),
      ];
      const before = await state();
      assert.match(before[1], new RegExp(`"n": ${n}`));
      await addEvents();
      assert.deepEqual(await state(), before);
    },
    { writes: 20 },
  );
});

test("the time bar and Back scroll the table to the row of their moment", async () => {
  await withFakeCluster(
    async ({ vizor, page }) => {
      await page.keyboard.press("End");
      const { n } = await newestRow(page);
      await waitForSelection(page, n);
      await page.click(".slider", { position: { x: 60, y: 25 } });
      await until("select an early event", async () =>
        (await rowsOf(page)).some((row) => row.selected && row.n < vizor.events.length / 2),
      );
      await page.goBack();
      await waitForSelection(page, n);
    },
    { writes: 20 },
  );
});

test("heartbeats are hidden by default and can be shown", async () => {
  await withFakeCluster(async ({ vizor, page }) => {
    const routine = vizor.events.filter(
      (event) => event.type.startsWith("msg.") && event.d.kind !== "RequestVote",
    ).length;
    const summary = await page.textContent("#events-summary");
    assert.match(summary, new RegExp(`${routine} heartbeats hidden`));
    assert.ok((await rowsOf(page)).every((row) => !/heartbeat/.test(row.text)));
    assert.equal(await page.inputValue("#filter"), "");
    await page.click("#heartbeats");
    await until("show heartbeats", async () =>
      (await rowsOf(page)).some((row) => /match/.test(row.text)),
    );
    assert.equal(await page.inputValue("#filter"), "");
  });
});

test("the UI reports a lost connection, stays usable and resumes afterward", async () => {
  await withFakeCluster(async ({ vizor, cluster, page }) => {
    const last = vizor.events.length - 1;
    await vizor.stop();
    await until("report the disconnection", async () =>
      /^Not connected since \d\d:\d\d:\d\d\. Retrying\.$/.test(
        await page.textContent("#banner-text"),
      ),
    );
    await waitForText(page, "#connection", /Disconnected/);
    await waitForText(page, "#headline", /^vizor is unreachable/);
    await setFilter(page, "type:commit");
    assert.ok((await rowsOf(page)).length > 5);
    await setFilter(page, "-hb");
    cluster.stop("node0");
    cluster.elect("node1");
    vizor.push(...cluster.drain());
    await vizor.start();
    await page.evaluate(() => document.querySelector("#retry").click());
    assert.equal(await waitForLeader(page, (name) => name === "node1"), "node1");
    assert.equal(vizor.hellos[vizor.hellos.length - 1], last);
    await until("hide the banner", async () => page.isHidden("#banner"));
    await setFilter(page, "");
    await until("show the latest events without a gap", async () => {
      const rows = await rowsOf(page);
      return (
        rows.length > 0 && rows.every(({ n }, at) => n === vizor.events.length - rows.length + at)
      );
    });
    const summary = await page.textContent("#events-summary");
    assert.match(summary, new RegExp(`of ${vizor.events.length}`));
  });
});

test("the UI discards its events when vizor restarts with a new event log", async () => {
  await withFakeCluster(async ({ vizor, page }) => {
    await vizor.stop();
    const cluster = new FakeCluster(["n7", "n8", "n9"]);
    cluster.elect("n8");
    // Make the new event log longer than the old one, so that only the run ID distinguishes them.
    const update = cluster.drain();
    const before = vizor.events.length;
    vizor.run = "second";
    vizor.events = [];
    while (vizor.events.length <= before) vizor.push(...update);
    await Promise.all([page.waitForEvent("load"), vizor.start()]);
    assert.equal(await waitForLeader(page, (name) => name === "n8"), "n8");
    await until("discard the old rows", async () =>
      (await rowsOf(page)).every((row) => /^n/.test(row.node) && !row.node.startsWith("node")),
    );
  });
});

test("collapsed and lost events are marked, and a click expands a fold", async () => {
  await withFakeCluster(async ({ vizor, cluster, page }) => {
    cluster.event("node1", "trace.gap", "node", "112 events lost by the emitter", {
      from: 9,
      to: 120,
      why: "ring full",
    });
    vizor.push(...cluster.drain());
    for (let i = 0; i < 4; i += 1) cluster.write(`f${i}`, "x");
    const [events] = cluster.drain();
    const from = vizor.events.length;
    vizor.skip(events, { commit: 12, apply: 12 });
    await until("show the fold", async () => /events collapsed/.test((await newestRow(page)).text));
    const fold = await newestRow(page);
    assert.match(fold.text, new RegExp(`^${events.length} events collapsed.*commit 12`));
    assert.ok((await page.getAttribute(`[data-n="${from - 1}"]`, "class")).includes("torn"));
    await setFilter(page, "");
    await waitForText(page, "#events-summary", new RegExp(`^${from + 1} of ${from + 1}`));
    await page.click(`[data-n="${from}"]`);
    await until("open the fold", async () => (await newestRow(page)).n === vizor.events.length - 1);
  });
});

test("the event rate falls to zero when events stop", async () => {
  await withFakeCluster(async ({ vizor, cluster, page }) => {
    const shows = (pattern) => async () => pattern.test(await page.textContent("#connection"));
    for (let i = 0; i < 20; i += 1) cluster.write(`r${i}`, "x");
    vizor.push(...cluster.drain());
    await until("show a positive rate", shows(/Live · [1-9]/));
    await until("show a rate of zero", shows(/Live · 0 ev/));
  });
});

test("an unsupported protocol version is reported in the banner", async () => {
  const vizor = new FakeVizor();
  vizor.version = 9;
  const tab = await newTab(await vizor.start());
  await until("reject it", async () =>
    /version 9/.test(await tab.page.textContent("#banner-text")),
  );
  await tab.page.close();
  await vizor.stop();
});

test("keys work as soon as the document has loaded", async () => {
  await withFakeCluster(async ({ url }) => {
    const { page } = await newTab("about:blank");
    await page.addInitScript(() =>
      addEventListener("DOMContentLoaded", () => {
        document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "/", bubbles: true }));
      }),
    );
    await page.goto(url + OVERVIEW);
    await page.waitForSelector('body[data-view="events"] #filter');
    await page.close();
  });
});
