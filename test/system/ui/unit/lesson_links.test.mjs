// Tests the links of the lessons (lessons/link.js), and what the browser keeps (lessons/progress.js).
// A fixture in formats/progress-* is a copy of localStorage as a JSON object, and never changes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { findLink, LinkError, readLink, writeLink } from "../../../../viz/ui/lessons/link.js";
import { Progress } from "../../../../viz/ui/lessons/progress.js";

const PAGE = "https://school.invalid/raft.html";
const at = (...commands) => ({ id: "stale-read", script: null, step: 1, commands });
const SOLVED = at("put S1 x=1", "deliver *>*", "deliver *>*", "local_get S3 x");
const OLD_LINK = `${PAGE}#lesson=stale-read&do=put+S1+x%3D1${"&do=deliver+%2A%3E%2A".repeat(2)}&do=local_get+S3+x`;
const MAILS = [
  (link) => link,
  (link) => `${link}.`,
  (link) => `Dear Dr. Lee,\n\nhomework #3 is at ${link}, as you asked.\n\nAnn`,
  (link) => `Hi,\r\n${link}\r\nRegards, Ann`,
  (link) => `${link}\n-- \nAnn`,
  (link) => `See <${link}>`,
  (link) => `See [this](${link.replaceAll("&", "&amp;")})!`,
  (link) => `> ${link.replace("deliver", "del\n> iver")}\n\nThanks`,
];
const read = (text) => readLink(findLink(text));

test("a link of either form survives a mail", () => {
  for (const link of [PAGE + writeLink(SOLVED), OLD_LINK]) {
    for (const mail of MAILS) assert.deepEqual(read(mail(link)), SOLVED, mail(link));
  }
});

test("a new link can be wrapped anywhere, and be followed by anything", () => {
  for (const position of [SOLVED, { id: "", script: "# é*\ncluster A\n", step: 2, commands: [] }]) {
    const link = writeLink(position);
    for (let i = 1; i < link.length; i += 1) {
      assert.deepEqual(read(`${link.slice(0, i)}\n> ${link.slice(i)}\nbea`), position);
    }
    assert.deepEqual(readLink(`${link}.`), position);
  }
});

test("a new link that is cut, or has lost or changed a character, is refused", () => {
  const link = writeLink(SOLVED);
  for (let i = 2; i < link.length; i += 1) {
    const [before, after] = [link.slice(0, i), link.slice(i + 1)];
    for (const damaged of [before, before + after, `${before}Z${after}`]) {
      assert.throws(() => readLink(damaged), LinkError, damaged);
      if (i > 2) assert.throws(() => findLink(`Hi,\n${damaged}\nZoe`), LinkError, damaged);
    }
  }
  assert.throws(() => readLink(link.replace("v=2", "v=3")), /later release/);
});

test("a text is refused if its link is in doubt, and a script is no link", () => {
  assert.throws(() => findLink(`${OLD_LINK}\nann`), /where this link ends/);
  assert.throws(() => findLink(`${writeLink(SOLVED)}\n> ${writeLink(at())}`), /several links/);
  assert.equal(findLink("# Compare a.html#lesson=election.\ncluster A B"), null);
  assert.deepEqual(read("#lesson=stale-read&do=put+S1+x%3DHi."), at("put S1 x=Hi."));
});

test("a link of 0.3.0 keeps a key's period, and is joined where it cannot end", () => {
  assert.deepEqual(
    read("#lesson=stale-read&do=put+S1+a.%3D1&do=get+S1+a."),
    at("put S1 a.=1", "get S1 a."),
  );
  assert.deepEqual(read("#lesson=stale-read&do=local_get+S3+\nx"), at("local_get S3 x"));
  assert.deepEqual(read("#lesson=stale-read&do=Cannot%3A+in+\nRaft"), at("Cannot: in Raft"));
});

test("a script may contain the parts of a link", () => {
  assert.equal(findLink("cluster A\nput A u=a&sum=3"), null);
  assert.equal(findLink("#v=1 of my lesson\ncluster A"), null);
});

function progressIn(items) {
  const storage = { getItem: (key) => items[key], setItem: (key, value) => (items[key] = value) };
  return new Progress(() => storage);
}

const FIXTURE = new URL("../../../fixtures/formats/progress-1/storage.json", import.meta.url);

test("the storage of version 1, with its links of form 2, is read", () => {
  const progress = progressIn(JSON.parse(readFileSync(FIXTURE, "utf8")));
  const script = "Title: Café\ncluster A B\n";
  const foreign = { id: "", script, step: 1, commands: ["crash A"] };
  assert.equal(progress.speed, 0.5);
  assert.deepEqual(progress.place, { id: "figure-7", script: null, step: 2, commands: [] });
  assert.deepEqual(progress.solutionOf(SOLVED), SOLVED);
  assert.deepEqual(progress.solutionOf(foreign), foreign);
  assert.deepEqual(progress.experiments, [foreign, SOLVED]);
});

test("garbage in the storage counts as nothing, and without storage the page remembers", () => {
  const keys = Object.keys(JSON.parse(readFileSync(FIXTURE, "utf8")));
  const refuse = () => assert.fail("no storage");
  const garbage = ["", "null", "{", "#v=2&lesson=x", "#lesson=x"].map((value) =>
    progressIn(Object.fromEntries(keys.map((key) => [key, value]))),
  );
  for (const progress of [...garbage, new Progress(refuse)]) {
    const { speed, place, experiments } = progress;
    assert.deepEqual([speed, place, experiments], [NaN, null, []]);
    assert.equal(progress.solutionOf(SOLVED), null);
    progress.keepSolution(SOLVED);
    assert.deepEqual(progress.solutionOf(SOLVED), SOLVED);
  }
});

test("neither a new solution nor tries in another lesson discard a solution", () => {
  const progress = progressIn({});
  progress.keepSolution(SOLVED);
  progress.keepSolution(at("b"));
  for (let i = 0; i < 60; i += 1) progress.keepExperiment({ ...at(`play ${i}`), id: "write" });
  assert.deepEqual(progress.experiments.at(-1), SOLVED);
});

test("each branch of an experiment is kept at its full length, also from another tab", () => {
  const items = {};
  const [one, other] = [progressIn(items), progressIn(items)];
  for (const position of [at("a"), at("a", "b"), at("a")]) one.keepExperiment(position);
  other.keepExperiment(at("a", "c"));
  assert.deepEqual(one.experiments, [at("a", "c"), at("a", "b")]);
  for (let i = 0; i < 60; i += 1) one.keepExperiment(at(`play ${i}`));
  assert.equal(other.experiments.length, 50);
});
