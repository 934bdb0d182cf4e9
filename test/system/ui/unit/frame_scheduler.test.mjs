// Tests core/frame_scheduler.js: when frames are drawn, and how panels are spread over frames.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createRoundRobin, FrameScheduler } from "../../../../viz/ui/core/frame_scheduler.js";

// Returns a FrameScheduler in a fake browser. The test advances the clock and runs the queued
// frame, paint and timer callbacks.
function fakeBrowser() {
  const env = {
    time: 1000,
    drawn: 0,
    cost: 0,
    isUrgent: false,
    frames: [],
    paints: [],
    timers: [],
  };
  env.scheduler = new FrameScheduler({
    draw: () => {
      env.drawn += 1;
      env.time += env.cost;
    },
    isUrgent: () => env.isUrgent,
    requestFrame: (callback) => env.frames.push(callback),
    afterPaint: (callback) => env.paints.push(callback),
    setTimer: (callback, ms) => env.timers.push({ callback, ms }),
    now: () => env.time,
  });
  // Runs one frame. The clock advances by `cost` for drawing and by `paint` ms for painting.
  env.frame = (paint) => {
    env.frames.shift()();
    env.time += paint;
    env.paints.shift()();
  };
  return env;
}

test("several requests before a frame cause one draw", () => {
  const env = fakeBrowser();
  for (let i = 0; i < 5; i += 1) env.scheduler.request();
  assert.equal(env.frames.length, 1);
  env.frame(0);
  assert.equal(env.drawn, 1);
  env.scheduler.request();
  assert.equal(env.frames.length, 1);
});

test("the delay after a frame grows with the time spent drawing and painting", () => {
  const env = fakeBrowser();
  env.cost = 3;
  const delays = [5, 13, 17].map((paint) => {
    env.scheduler.request();
    env.frame(paint);
    env.scheduler.request();
    assert.equal(env.frames.length, 0);
    const { callback, ms } = env.timers.shift();
    env.time += ms;
    callback();
    env.frame(0);
    env.time += 1000;
    return ms;
  });
  assert.deepEqual(delays, [8, 32, 50]);
  assert.equal(env.drawn, 6);
});

test("a request after the delay is not postponed, and the delay is capped", () => {
  const env = fakeBrowser();
  env.scheduler.request();
  env.frame(16);
  env.time += 32;
  env.scheduler.request();
  assert.equal(env.frames.length, 1);
  env.frame(5000);
  env.scheduler.request();
  assert.deepEqual(
    env.timers.map(({ ms }) => ms),
    [200],
  );
});

test("an urgent request skips the delay", () => {
  const env = fakeBrowser();
  env.scheduler.request();
  env.frame(80);
  env.isUrgent = true;
  env.scheduler.request();
  assert.equal(env.frames.length, 1);
  assert.equal(env.timers.length, 0);
});

test("a round draws one part per frame, and only the first part is drawn between rounds", () => {
  const drawn = [];
  const next = createRoundRobin(["a", "b", "c"], (part) => drawn.push(part));
  assert.deepEqual([next(1000, 1), next(1016, 1), next(1033, 1)], [0, 0, -1]);
  assert.deepEqual(drawn, ["a", "b", "c"]);
  assert.deepEqual([next(1034, 2), next(1072, 3)], [39, 1]);
  assert.equal(next(1073, 3), 0);
  assert.deepEqual(drawn.slice(3), ["a", "a", "a"]);
});

test("a change during a round is drawn in the next round, even after a long gap", () => {
  const drawn = [];
  const next = createRoundRobin(["a", "b"], (part) => drawn.push(part));
  assert.equal(next(1000, 1), 0);
  const wait = next(9000, 2);
  assert.ok(wait > 0);
  assert.deepEqual([next(9000 + wait, 2), next(9100, 2)], [0, -1]);
  assert.deepEqual(drawn, ["a", "b", "a", "b"]);
});
