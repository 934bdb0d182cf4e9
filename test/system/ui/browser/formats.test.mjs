// Tests that the web UI opens the links, saved lessons and recordings of every release as that release
// did. Each fixture was recorded once and must never change; record_lessons.mjs records the lessons.

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { withRecording } from "./fixtures.mjs";
import { drop, waitForText } from "./helpers.mjs";
import { followLink, openFile, openObserved, shownState, shownText } from "./lesson_state.mjs";
import { startLessons } from "./lessons.mjs";
import { SKIP_IF_NOT_BUILT as skip } from "./vizor.mjs";

const FORMATS = join(import.meta.dirname, "../../../fixtures/formats");

function findFixtures(pattern) {
  const found = globSync(pattern, { cwd: FORMATS });
  assert.notEqual(found.length, 0, pattern);
  return found;
}

for (const name of findFixtures("vizor-*/*.ndjson.gz")) {
  test(`the dropped recording ${name} opens with all its events`, async () => {
    const text = gunzipSync(readFileSync(join(FORMATS, name))).toString();
    const lines = text.trimEnd().split("\n");
    await withRecording(async ({ page }) => {
      await drop(page, [basename(name, ".gz"), text]);
      await waitForText(page, "#banner", new RegExp(`\\b${lines.length} events`));
    });
  });
}

for (const release of findFixtures("lessons-*")) {
  const directory = join(FORMATS, release);
  const { links, files } = JSON.parse(readFileSync(join(directory, "expected.json"), "utf8"));

  test(`every link of ${release} opens the same state`, { skip }, async (t) => {
    const page = await openObserved(t, (await startLessons(t)).vizor.url);
    for (const [link, state] of Object.entries(links)) {
      await followLink(page, link);
      assert.deepEqual({ [link]: await shownState(page) }, { [link]: state });
    }
  });

  test(`every saved file of ${release} opens with its text and state`, { skip }, async (t) => {
    const page = await openObserved(t, (await startLessons(t)).vizor.url);
    for (const [name, expected] of Object.entries(files)) {
      await openFile(page, join(directory, name));
      const shown = { state: await shownState(page), text: await shownText(page) };
      assert.deepEqual({ [name]: shown }, { [name]: expected });
    }
  });

  test(`vizor lessons FILE opens a saved file of ${release}`, { skip }, async (t) => {
    const name = "figure-7.scenario";
    const page = await openObserved(t, (await startLessons(t, join(directory, name))).vizor.url);
    await followLink(page, "#lesson=file&step=1000");
    assert.deepEqual({ state: await shownState(page), text: await shownText(page) }, files[name]);
  });
}
