// Shared fixtures for the browser tests. Importing this module launches one browser for the test
// file and closes it after the last test.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { after, before } from "node:test";
import { FakeVizor } from "../fake_vizor.mjs";
import { recordedEvents, stateAfter } from "../recorded.mjs";
import { FakeCluster } from "../fake_cluster.mjs";
import { TIMELINES } from "../timelines.mjs";
import { ARTIFACTS, EVENTS, openBrowser, openTab, OVERVIEW } from "./browser.mjs";
import { rowsOf, until, waitForLeader } from "./helpers.mjs";

let browser;

before(async () => {
  mkdirSync(ARTIFACTS, { recursive: true });
  browser = await openBrowser();
});

after(async () => {
  await browser.close();
});

/** Opens a tab in the shared browser; see openTab(). */
export function newTab(url, options) {
  return openTab(browser, url, options);
}

/**
 * Starts a fake vizor with a FakeCluster that has elected node0 and committed some writes, opens a
 * tab on it, and calls run({vizor, cluster, url, tab, page}). Then asserts that the tab had no
 * problems.
 *
 * Options, besides those of openTab(): `names` (the nodes), `writes` (default 6), `hash` (the URL
 * fragment; default EVENTS) and `empty` (start without events).
 */
export async function withFakeCluster(run, options = {}) {
  const vizor = new FakeVizor();
  const url = await vizor.start();
  const cluster = new FakeCluster(options.names ?? ["node0", "node1", "node2"]);
  if (!options.empty) {
    cluster.elect("node0");
    for (let i = 0; i < (options.writes ?? 6); i += 1) {
      cluster.write(`k${i}`, `v${i}`);
      cluster.heartbeat();
    }
    vizor.push(...cluster.drain());
  }
  const tab = await newTab(url + (options.hash ?? EVENTS), options);
  try {
    if (!options.empty) {
      await waitForLeader(tab.page);
      if (options.hash === OVERVIEW) {
        // The keyframe has no log hashes, without which the cells are blank.
        cluster.report();
        vizor.push(...cluster.drain());
        await tab.page.waitForSelector(".log b:not(:empty)");
      } else await until("show events", async () => (await rowsOf(tab.page)).length > 0);
    }
    await run({ vizor, cluster, url, tab, page: tab.page });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
  }
}

export async function newestRow(page) {
  const rows = await rowsOf(page);
  return rows[rows.length - 1];
}

const CHECKS = [
  { name: "election_safety", title: "Election safety", verdict: "holds", count: 3, evidence: [] },
  {
    name: "log_matching",
    title: "Log matching",
    verdict: "violated",
    count: 78,
    upto: 18,
    evidence: ["node0/1/1051"],
  },
  {
    name: "commit_quorum",
    title: "Commit quorum",
    verdict: "unknown",
    count: 12,
    missing: "112 events of node3",
    evidence: [],
  },
  {
    name: "snapshots",
    title: "Snapshots",
    verdict: "not checked",
    count: 0,
    missing: "no snapshot was seen",
    evidence: [],
  },
];

/**
 * Starts a fake vizor with the five-node recording, opens a tab on it, and calls run({page, events,
 * vizor, url}). Then asserts that the tab had no problems. Options, besides those of openTab():
 * `checks` (invariant results), `hash`, `empty` and `recorded` (imitate `vizor replay`).
 */
export async function withRecording(run, options = {}) {
  const vizor = new FakeVizor();
  const url = await vizor.start();
  const events = options.empty ? [] : recordedEvents();
  vizor.push(events, { ...stateAfter(events), counters: {}, checks: options.checks ?? CHECKS });
  vizor.recorded = options.recorded === true;
  if (!options.empty) vizor.timeline = TIMELINES.recorded;
  const tab = await newTab(url + (options.hash ?? OVERVIEW), options);
  try {
    if (!options.empty) {
      await tab.page.waitForSelector(`.slider[aria-valuemax="${events.length - 1}"]`);
    }
    await run({ page: tab.page, events, vizor, url });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await tab.page.close();
    await vizor.stop();
  }
}
