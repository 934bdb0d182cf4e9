// Tests the web UI with a hashicorp/raft cluster, for which vizor has only hclog lines.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { ARTIFACTS, OVERVIEW } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { healthOf, rowsOf, until, waitForLeader } from "./helpers.mjs";
import { SKIP_IF_NOT_BUILT, temporaryDirectory, UI_DIR, Vizor } from "./vizor.mjs";

const START_MS = Date.UTC(2026, 0, 1);

// [server, message, fields]. Two servers elect server a. Then a is killed, and b starts an election
// that it cannot win.
const LOG_LINES = [
  ["a", "initial configuration", { index: 1 }],
  ["b", "initial configuration", { index: 1 }],
  ["a", "entering follower state", { leader: "" }],
  ["b", "entering follower state", { leader: "" }],
  ["a", "entering candidate state", { term: 2 }],
  ["a", "vote granted", { from: "server-a", term: 2, tally: 1 }],
  ["a", "vote granted", { from: "server-b", term: 2, tally: 2 }],
  ["a", "entering leader state", {}],
  ["a", "pipelining replication", { peer: { ID: "server-b", Address: "10.0.0.2:1" } }],
  ["a", "snapshot complete up to", { index: 62 }],
  ["b", "entering candidate state", { term: 3 }],
  ["b", "failed to make requestVote RPC",
    { error: "dial tcp 10.0.0.1:1: connect: connection refused", target: { ID: "server-a" } }],
];

function logOf(server) {
  return LOG_LINES.flatMap(([name, message, fields], at) => name !== server ? [] : [JSON.stringify({
    "@level": "info", "@message": message, "@module": "raft",
    "@timestamp": new Date(START_MS + at * 100).toISOString(), ...fields }) + "\n"]).join("");
}

test("a cluster known only from its logs can be inspected at any event", { skip: SKIP_IF_NOT_BUILT }, async () => {
  const directory = await temporaryDirectory();
  const args = [];
  for (const server of ["a", "b"]) {
    const path = join(directory.path, `server-${server}.log`);
    await writeFile(path, logOf(server));
    args.push("-tail", path);
  }
  const vizor = await Vizor.start(["serve", "-assets", UI_DIR, ...args]);
  const tab = await newTab(vizor.url + OVERVIEW, { viewport: { width: 1600, height: 1100 } });
  const { page } = tab;
  try {
    await until("show the final state", async () =>
      (await healthOf(page)).startsWith("Writes are unavailable. 1 of 2 nodes is down"));
    // The table includes rows inferred from one server's lines about the other, and it keeps names
    // that differ only in their last character distinct.
    const rows = await rowsOf(page);
    assert.equal(rows.length, LOG_LINES.length + 3);
    assert.deepEqual([...new Set(rows.map((row) => row.node))].sort(), ["server-a", "server-b"]);
    assert.equal(rows.filter((row) => row.flag === "inferred").length, LOG_LINES.length + 1);
    const snapshot = rows.find((row) => row.text.startsWith("snapshot complete"));
    await page.click(`.row[data-n="${snapshot.n}"]`);
    assert.equal(await waitForLeader(page), "server-a");
    assert.equal(await healthOf(page), "server-a leads term 2 · 2 of 2 up · 62 committed");
    // A link identifies the line even though log lines have no sequence number.
    await until("put the cursor position in the URL", () => /at=server-a\/0\/\d+/.test(page.url()));
    await page.reload();
    await until("restore the cursor position", async () =>
      (await healthOf(page)) === "server-a leads term 2 · 2 of 2 up · 62 committed");
    // No invariant could be checked, so the UI must not claim that any holds.
    assert.ok(await page.isHidden("#checks-chip"));
    await page.screenshot({ path: join(ARTIFACTS, "hclog.png") });
    assert.deepEqual(await tab.problems(), []);
  } finally {
    await page.close();
    await vizor.stop();
    await directory.remove();
  }
});
