// Tests core/series.js: the time series of the metrics view.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  formatValue,
  membersOf,
  rangeOf,
  samplesOf,
  seriesOf,
} from "../../../../viz/ui/core/series.js";

const stat = (node, second, d, run = "a") => ({ node, at: second * 1e6, d, run });

test("each member has a line, which bridges jitter and is interrupted by silence", () => {
  const samples = samplesOf([
    stat("b", 1, { cpu: 9 }),
    stat("b", 10.99, { cpu: 1 }),
    stat("a", 11, { cpu: "<b>" }),
    stat("b", 12.01, { cpu: 2 }),
    stat("a", 14, { cpu: 3 }),
  ]);
  assert.deepEqual(seriesOf(samples, membersOf(samples), "cpu", 10, 14), [
    [null, null, null, null, 3],
    [1, 1, 2, 2, null],
  ]);
});

test("lag counts only entries that the same cluster had committed earlier", () => {
  const at = (index) => ({ commit: index, applied: index });
  const samples = samplesOf([
    stat("a", 1, at(100)),
    stat("b", 1.5, at(150)),
    stat("c", 1.7, at(20)),
    stat("a", 9, at(1), "restored"),
  ]);
  assert.deepEqual(
    samples.map(({ values }) => values.lag),
    [0, 0, 130, 0],
  );
});

test("values are scaled to a readable unit", () => {
  assert.deepEqual(
    [
      [448, "us"],
      [1254, "us"],
      [2 ** 31, "bytes"],
      [1200, "/s"],
      [null, "%"],
    ].map(([value, unit]) => formatValue(value, unit)),
    ["448 µs", "1.25 ms", "2 GiB", "1.2k/s", "–"],
  );
});

test("the range ends with the newest samples, and contains an earlier moment", () => {
  const samples = samplesOf([100, 500, 900].map((second) => stat("a", second, {})));
  assert.deepEqual(
    [Infinity, 500.5, 95].map((moment) => rangeOf(samples, moment, 60)),
    [
      [840, 900],
      [470, 530],
      [95, 125],
    ],
  );
});
