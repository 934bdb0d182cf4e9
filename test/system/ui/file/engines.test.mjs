// Compares the output of the two engines: vizor's child process, and the WebAssembly in the file.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { test } from "node:test";
import { waitForText } from "../browser/helpers.mjs";
import { courseOf, open, startLessons } from "../browser/lessons.mjs";

const SCENARIOS = new URL("../../../simulation/scenarios/", import.meta.url);
const ELECTED = "cluster S1 S2 S3\ntimeout S1\nstabilize\n";

// Runs in the browser. Replays a script in the page's worker, and returns the JSON or the error.
function replayInWorker(script) {
  return new Promise((resolve) => {
    let line = 0;
    globalThis.worker.onmessage = ({ data }) => {
      if ("line" in data) line = data.line;
      else resolve(data.json ?? JSON.stringify({ line, message: data.error }));
    };
    globalThis.worker.postMessage({ script: new TextEncoder().encode(script) });
  });
}

// Returns a function that asserts that both engines have the same output, and returns it.
async function startEngines(t) {
  const { vizor, url } = await startLessons(t);
  const page = await open(t, url);
  await page.addInitScript(() => {
    globalThis.Worker = new Proxy(Worker, {
      construct: (Real, args) => (globalThis.worker = new Real(...args)),
    });
  });
  await page.reload();
  await waitForText(page, "#position", /^Step 1/);
  return {
    vizor,
    page,
    async compare(name, script) {
      const native = await (
        await fetch(`${vizor.url}api/lessons/replay`, { method: "POST", body: script })
      ).text();
      const web = `${await page.evaluate(replayInWorker, script)}\n`;
      const at = native.split("").findIndex((character, i) => character !== web[i]);
      const near = (text) => text.slice(Math.max(at - 100, 0), at + 100);
      assert.ok(web === native, `${name} differs:\n${near(native)}\n${near(web)}`);
      return JSON.parse(web);
    },
  };
}

test("the file has vizor's course, and every step of it has the same output", async (t) => {
  const { vizor, compare } = await startEngines(t);
  const html = await readFile(process.env.GRAFTD_LESSONS, "utf8");
  const [, payload] = /<script[^>]* id="payload"[^>]*>([^]*?)<\/script>/.exec(html);
  assert.deepEqual(JSON.parse(payload).course, (await vizor.getJson("api/lessons")).course);
  let count = 0;
  for (const { id, text, steps } of await courseOf(vizor)) {
    // Only the last step of a script has rounds.
    for (const { last_line: line } of steps) {
      await compare(`${id} up to line ${line}`, text.split("\n").slice(0, line).join("\n"));
      count += 1;
    }
  }
  console.log(`# ${count} steps are identical`);
  assert.ok(count > 80);
});

test("every test scenario has the same output", async (t) => {
  const { compare } = await startEngines(t);
  let count = 0;
  for (const folder of await readdir(SCENARIOS)) {
    for (const name of folder.includes(".") ? [] : await readdir(new URL(folder, SCENARIOS))) {
      const { message } = await compare(
        name,
        await readFile(new URL(`${folder}/${name}`, SCENARIOS), "utf8"),
      );
      assert.equal(message, undefined, name);
      count += 1;
    }
  }
  console.log(`# ${count} scenarios are identical`);
  assert.ok(count > 100);
});

test("a number beyond 32 bits has the same effect in every place", async (t) => {
  const { compare } = await startEngines(t);
  const reference = await readFile(
    new URL("../../../../docs/reference/scenarios.md", import.meta.url),
    "utf8",
  );
  const options = new Set(
    [...reference.matchAll(/`(\w+_(?:max|logs|ms|bytes|work))`/g)].map(([, name]) => name),
  );
  assert.ok(options.size > 10);
  const accepts = async (script) =>
    assert.equal((await compare(script, script)).message, undefined, script);
  const work = "put S1 x=1\nput S1 y=2\nstabilize\nget S1 x\nstabilize\n";
  for (const number of [2 ** 32, 2 ** 32 + 1]) {
    for (const option of options) await accepts(`option ${option} ${number}\n${ELECTED}${work}`);
    for (const command of [
      "deliver *>* #",
      "drop *>* #",
      "duplicate *>* #",
      "sleep * #",
      "log S2 # #",
    ]) {
      await accepts(`${ELECTED}put S1 x=1\n${command.replaceAll("#", number)}\n`);
    }
  }
});
