// Records the links and files that the lessons of $GRAFTD hand out, for formats.test.mjs:
//
//   node test/system/ui/browser/record_lessons.mjs test/fixtures/formats/lessons-0.4.0

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { followLink, openFile, openObserved, shownState, shownText } from "./lesson_state.mjs";
import { button, copyLink, courseOf, move, startLessons, type } from "./lessons.mjs";

const directory = process.argv[2];

// A student's own commands in "Free play". A click names a message by its number.
const EXPERIMENTS = {
  messages: [
    "timeout S1",
    "duplicate m1",
    "drop m4",
    "deliver m2",
    "deliver S1>*",
    "stabilize",
    "put S1 x=1",
    "play 60",
    "get S1 x",
  ],
  faults: [
    "timeout S2",
    "stabilize",
    "cut S5",
    "put S2 x=1",
    "crash S3",
    "play 150",
    "local_get S5 x",
    "start S3",
    "heal S5 S1",
    "crash S2",
    "play 2000",
  ],
  members: [
    "timeout S1",
    "stabilize",
    "server S6",
    "join S1 S6",
    "play 500",
    "remove S1 S5",
    "play 500",
    "transfer S1 S2",
    "play 300",
  ],
};

test("record the links and the saved files", async (t) => {
  await mkdir(directory);
  const { vizor } = await startLessons(t);
  const page = await openObserved(t, vizor.url);
  const expected = { links: {}, files: {} };

  async function recordLink() {
    expected.links[new URL(await copyLink(page)).hash] = await shownState(page);
  }

  async function recordFile(name) {
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Save").click(),
    ]);
    await download.saveAs(join(directory, name));
    expected.files[name] = { state: await shownState(page), text: await shownText(page) };
  }

  for (const { id, steps, exercise } of await courseOf(vizor)) {
    for (let step = 1; step <= steps.length; step += 1) {
      await followLink(page, `#lesson=${id}&step=${step}`);
      await recordLink();
    }
    await recordFile(`${id}.scenario`);
    for (const { text, is_right: isRight } of exercise?.reasons ?? []) {
      await followLink(page, `#lesson=${id}`);
      await move(page, "It cannot", text);
      await recordLink();
      if (isRight) await recordFile(`${id}-answer.scenario`);
    }
  }

  for (const [name, commands] of Object.entries(EXPERIMENTS)) {
    await followLink(page, "#lesson=free-play");
    for (const command of commands) await type(page, command);
    await recordLink();
    await recordFile(`experiment-${name}.scenario`);
  }

  // The link to a lesson from a file contains the script.
  await openFile(page, join(directory, "election.scenario"));
  await type(page, "crash S1");
  await recordLink();

  await writeFile(join(directory, "expected.json"), `${JSON.stringify(expected, null, 1)}\n`);
});
