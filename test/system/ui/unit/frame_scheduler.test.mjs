// Tests core/frame_scheduler.js: when frames are drawn.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FrameScheduler } from "../../../../viz/ui/core/frame_scheduler.js";

// Returns a FrameScheduler in a fake browser. The test advances the clock and runs the queued
// frame, paint and timer callbacks.
function fakeBrowser() {
  const env = {
    time: 1000,
    drawn: 0,
    cost: 0,
    frames: [],
    paints: [],
    timers: [],
  };
  env.scheduler = new FrameScheduler({
    draw: () => {
      env.drawn += 1;
      env.time += env.cost;
    },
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

test("an urgent request skips the delay, even one that has begun", () => {
  const env = fakeBrowser();
  env.scheduler.request();
  env.frame(80);
  env.scheduler.request();
  env.scheduler.request(true);
  env.frame(0);
  env.timers.shift().callback();
  assert.deepEqual([env.drawn, env.frames.length], [2, 0]);
});
