// Tests the web UI against a real cluster; cluster_test.py runs it. Reads the leader's name from the UI,
// writes hostile keys and values through a node, kills the leader, and waits until the UI shows
// another one.
//
//   node run.mjs --vizor http://127.0.0.1:8090/ --kill 'kill -9 $(cat "$GRAFTD_LEADER.pid")' \
//                [--node http://127.0.0.1:11000] [--seconds 20]
//
// --vizor    the URL of the web UI (or GRAFTD_VIZOR)
// --kill     a shell command that stops the leader named in $GRAFTD_LEADER (or GRAFTD_KILL)
// --node     the URL of a node to write to (or GRAFTD_NODE); without it no hostile keys are
//            written. The UI shows keys only if the nodes run with -trace full.
// --seconds  how long to wait for the UI to show a leader (default 20)
//
// Exit status: 0 on success, 1 if a check failed (with a message on stderr), 2 on a usage error.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { sanitize } from "../../../../viz/ui/core/sanitize.js";
import { ARTIFACTS, EVENTS, openBrowser, openTab, OVERVIEW } from "./browser.mjs";
import {
  asShownInJson,
  countElements,
  forEachEvent,
  headlineLeaderOf,
  setFilter,
  until,
  waitForLeader,
} from "./helpers.mjs";
import { HOSTILE_ONCE } from "./hostile.mjs";

const STRING = { type: "string" };
const PAGE_MAX = 5000;
// Keys are limited to 1 KiB, and a lone surrogate cannot be encoded as UTF-8.
const LONE_SURROGATE = /[\ud800-\udbff](?![\udc00-\udfff])/;
const KEYS = HOSTILE_ONCE.filter((text) => text.length < 900 && !LONE_SURROGATE.test(text));

function parseOptions() {
  const { values } = parseArgs({
    options: { vizor: STRING, kill: STRING, node: STRING, seconds: STRING },
  });
  const vizor = values.vizor ?? process.env.GRAFTD_VIZOR;
  const kill = values.kill ?? process.env.GRAFTD_KILL;
  if (!vizor || !kill) throw new TypeError("--vizor URL and --kill COMMAND are required");
  const node = values.node ?? process.env.GRAFTD_NODE ?? "";
  return { vizor, kill, node, timeoutMs: Number(values.seconds ?? 20) * 1000 };
}

async function write(node, key, value) {
  const response = await fetch(new URL("/key", node), {
    method: "POST",
    headers: { "content-type": "application/json" },
    // fromEntries makes "__proto__" a key like any other.
    body: JSON.stringify(Object.fromEntries([[key, value]])),
  });
  const text = await response.text();
  assert.equal(response.status, 200, `writing ${JSON.stringify(key)}: ${response.status} ${text}`);
}

// Returns the first event from ordinal `from` on that mentions `key`, or null if there is none yet.
async function eventWithKey(vizor, key, from) {
  const url = new URL(`/api/events?from=${from}&n=${PAGE_MAX}`, vizor);
  const events = await (await fetch(url)).json();
  const has = (event) => event.d?.key === key || event.d?.entries?.some?.((one) => one.key === key);
  return events.find(has) ?? null;
}

// Returns an ordinal shortly before the end of the event log, at which to start searching.
async function searchStart(vizor) {
  const status = await (await fetch(new URL("/api/status", vizor))).json();
  const next = status.journal?.next ?? status.counters?.events ?? 0;
  return Math.max(next - 1000, 0);
}

// Writes the hostile keys, asserts that the UI shows each as plain text, and returns their number.
async function checkHostileKeys(page, { vizor, node, timeoutMs }) {
  const before = await countElements(page);
  const from = await searchStart(vizor);
  for (const key of KEYS) await write(node, key, key);
  const keyOf = new Map();
  for (const key of KEYS) {
    const event = await until(
      `receive an event with the key ${JSON.stringify(key)}`,
      () => eventWithKey(vizor, key, from),
      timeoutMs,
    );
    keyOf.set(event.n, key);
  }
  await forEachEvent(page, keyOf.keys(), (row, shown) => {
    const key = keyOf.get(row.n);
    assert.ok(
      shown.includes(asShownInJson(key).slice(0, 100)),
      `the key is text: ${sanitize(key)}`,
    );
  });
  await setFilter(page, "-hb");
  await page.keyboard.press("Escape");
  await page.click("#follow");
  await page.goto(vizor + OVERVIEW);
  await waitForLeader(page, undefined, timeoutMs);
  assert.deepEqual(await countElements(page), before, "hostile keys added no elements");
  return KEYS.length;
}

async function kill(command, leader) {
  const environment = { ...process.env, GRAFTD_LEADER: leader };
  await promisify(execFile)("/bin/sh", ["-c", command], { env: environment });
}

async function check(browser, options) {
  const opened = Date.now();
  const tab = await openTab(browser, options.vizor);
  const { page } = tab;
  const leader = await until("name the leader", () => headlineLeaderOf(page), options.timeoutMs);
  console.log(`ui: names ${leader} as leader after ${Date.now() - opened} ms`);
  if (options.node !== "") {
    await page.goto(options.vizor + EVENTS);
    await waitForLeader(page, undefined, options.timeoutMs);
    console.log(`ui: shows ${await checkHostileKeys(page, options)} hostile keys as text`);
  }
  await page.screenshot({ path: join(ARTIFACTS, "run-before.png") });
  await page.goto(`${options.vizor}#view=health`);
  const old = await until("name the leader", () => headlineLeaderOf(page), options.timeoutMs);
  await kill(options.kill, old);
  const killed = Date.now();
  const next = await until(
    "name a new leader",
    async () => {
      const name = await headlineLeaderOf(page);
      return name !== old && name;
    },
    options.timeoutMs,
  );
  console.log(
    `ui: names ${next} instead of ${old} after ${Date.now() - killed} ms: ` +
      `${await page.innerText("#headline")}`,
  );
  await page.screenshot({ path: join(ARTIFACTS, "run-after.png") });
  assert.deepEqual(await tab.problems(), [], "the tab had errors or security violations");
}

async function main() {
  const options = parseOptions();
  mkdirSync(ARTIFACTS, { recursive: true });
  const browser = await openBrowser();
  try {
    await check(browser, options);
  } finally {
    await browser.close();
  }
}

main().catch((error) => {
  console.error(`ui: ${error.message}`);
  process.exitCode = error instanceof TypeError ? 2 : 1;
});
