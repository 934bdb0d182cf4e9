// Reads the state that the page of the lessons shows, in the form of test/fixtures/formats/lessons-*.
// The form has no wording and no layout, so it outlives changes to the page. Only the functions that
// operate the page need to follow those.

import assert from "node:assert/strict";
import { until } from "./helpers.mjs";
import { open } from "./lessons.mjs";

/** Opens the lessons, and keeps the result of the page's latest replay in `lastReplay`. */
export async function openObserved(t, url) {
  const page = await open(t, url);
  await page.evaluate(() => {
    const { fetch } = window;
    window.fetch = async (address, options) => {
      const response = await fetch(address, options);
      if (address.endsWith("/replay")) window.lastReplay = await response.clone().json();
      return response;
    };
  });
  return page;
}

/** Goes to the position in `link`. The page removes the added "&" once it has drawn the position. */
export async function followLink(page, link) {
  await page.evaluate(
    (hash) => {
      window.lastReplay = null;
      location.hash = hash;
    },
    `${link.slice(link.indexOf("#"))}&`,
  );
  await until(`open ${link}`, () => page.evaluate(() => !location.hash.endsWith("&")));
}

/** Opens a saved file with "Open", and goes to its last step. */
export async function openFile(page, path) {
  await followLink(page, "#lesson=free-play");
  await page.setInputFiles("#file", path);
  await until(`open ${path}`, () => page.evaluate(() => location.hash.includes("script=")));
  const script = new URLSearchParams(new URL(page.url()).hash.slice(1)).get("script");
  await followLink(page, `#${new URLSearchParams({ script, step: 1000 })}`);
}

function describeServer(server) {
  const { name, role, term, vote, commit = 0, snapshot, base, entries, store = [] } = server;
  return (
    `${name} ${role} term=${term} vote=${vote} commit=${commit} snapshot=${snapshot} ` +
    `log=${base}+[${entries.map((entry) => entry.term)}] store=[${store}]`
  );
}

/** Returns the cluster at the page's position, and the verdict on an exercise. */
export async function shownState(page) {
  const { replay, error, drawn } = await page.evaluate(() => ({
    replay: window.lastReplay,
    error: document.querySelector("#error").textContent,
    drawn: [...document.querySelectorAll(".ring-node")].map((node) => node.dataset.node),
  }));
  assert.equal(error, "");
  assert.deepEqual(drawn.sort(), replay.servers.map(({ name }) => name).sort());
  return {
    time_us: replay.time_us,
    servers: replay.servers.map(describeServer),
    messages: replay.messages.map((m) => `${m.name} ${m.from}>${m.to} ${m.kind}`).join(", "),
    cuts: replay.cuts.map((ends) => ends.join("-")).join(", "),
    calls: replay.calls.map(({ node, request, result }) => `${node} ${request}: ${result}`),
    is_solved: Boolean(replay.is_goal_met || replay.exercise?.chosen_reason?.is_right),
  };
}

/** Returns what the author of the script has written, up to the page's position. */
export function shownText(page) {
  return page.evaluate(() => {
    const { title, source, steps, exercise } = window.lastReplay;
    const mark = (answer) => `${answer.is_right ? "Right" : "Wrong"}: ${answer.text}`;
    return {
      title,
      source,
      steps: steps.map(({ question, answers, text, note }) => [
        question,
        ...answers.map(mark),
        text,
        note,
      ]),
      exercise: exercise ? [exercise.hint, ...exercise.reasons.map(mark)] : [],
    };
  });
}
