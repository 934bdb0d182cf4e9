// What the page makes of another program's cluster, of which it has only the log lines.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { ARTEFACTS, OVERVIEW } from "./browser.mjs";
import { rowsOf, until, verdictOf, waitForLeader } from "./look.mjs";
import { tabOn } from "./scene.mjs";
import { UI_DIR, temporaryDirectory, UNBUILT, Vizor } from "./vizor.mjs";

const START_MS = Date.UTC(2026, 0, 1);

// Two servers of hashicorp/raft elect the first; it is killed, and the second one is alone.
const SAID = [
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
  return SAID.flatMap(([name, message, fields], at) => name !== server ? [] : [JSON.stringify({
    "@level": "info", "@message": message, "@module": "raft",
    "@timestamp": new Date(START_MS + at * 100).toISOString(), ...fields }) + "\n"]).join("");
}

test("a cluster that only logs is shown at every moment", { skip: UNBUILT }, async () => {
  const directory = await temporaryDirectory();
  const words = [];
  for (const server of ["a", "b"]) {
    const path = join(directory.path, `server-${server}.log`);
    await writeFile(path, logOf(server));
    words.push("-tail", path);
  }
  const vizor = await Vizor.start(["serve", "-assets", UI_DIR, ...words]);
  const tab = await tabOn(vizor.url + OVERVIEW);
  const { page } = tab;
  try {
    await until("tell of the end", async () =>
      (await verdictOf(page)).startsWith("Writes are unavailable. 1 of 2 nodes is down"));
    // What was said of others is there as well, and names that differ at their ends do.
    const rows = await rowsOf(page);
    assert.equal(rows.length, SAID.length + 3);
    assert.deepEqual([...new Set(rows.map((row) => row.node))].sort(), ["server-a", "server-b"]);
    assert.equal(rows.filter((row) => row.flag === "inferred").length, SAID.length + 1);
    const snapshot = rows.find((row) => row.text.startsWith("snapshot complete"));
    await page.click(`.row[data-n="${snapshot.n}"]`);
    assert.equal(await waitForLeader(page), "server-a");
    assert.equal(await verdictOf(page), "server-a leads term 2 · 2 of 2 up · 62 committed");
    // A link finds the line again, though it has no number of its own.
    await until("keep the moment in its address", () => /at=server-a\/0\/\d+/.test(page.url()));
    await page.reload();
    await until("be back at the moment", async () =>
      (await verdictOf(page)) === "server-a leads term 2 · 2 of 2 up · 62 committed");
    // Nothing was checked, so nothing holds.
    assert.ok(await page.isHidden("#checks-chip"));
    await page.screenshot({ path: join(ARTEFACTS, "hclog.png") });
    assert.deepEqual(await tab.misdeeds(), []);
  } finally {
    await page.close();
    await vizor.stop();
    await directory.remove();
  }
});
