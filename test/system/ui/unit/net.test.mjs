// Tests core/net.js: the WebSocket handshake and reconnection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Connection } from "../../../../viz/ui/core/net.js";

// Returns a Connection with fake sockets, timers and clock, and records its callbacks.
function fakeNetwork() {
  const env = {
    sockets: [],
    messages: [],
    phases: [],
    timers: [],
    unreadable: 0,
    last: -1,
    run: "",
  };
  env.time = 0;
  env.connection = new Connection({
    open: () => {
      const socket = {
        sent: [],
        closed: false,
        send: (text) => socket.sent.push(JSON.parse(text)),
        close: () => {
          socket.closed = true;
          socket.onclose();
        },
      };
      env.sockets.push(socket);
      return socket;
    },
    run: () => env.run,
    after: () => env.last,
    onMessage: (message) => env.messages.push(message),
    onUnreadable: () => (env.unreadable += 1),
    onPhase: (phase) => env.phases.push(phase),
    probe: async () => env.responds,
    now: () => env.time,
    setTimer: (callback, ms) => env.timers.push({ callback, ms, at: env.time + ms }),
  });
  env.newest = () => env.sockets[env.sockets.length - 1];
  env.receive = (message) => env.newest().onmessage({ data: JSON.stringify(message) });
  env.phase = () => env.phases[env.phases.length - 1];
  return env;
}

// Like fakeNetwork(), but with the handshake completed.
function connected() {
  const env = fakeNetwork();
  env.connection.connect();
  env.newest().onopen();
  env.receive({ type: "welcome", version: 1 });
  return env;
}

test("the hello message contains the run ID and the last ordinal received", () => {
  const env = fakeNetwork();
  env.last = 41;
  env.run = "a";
  env.connection.connect();
  assert.equal(env.phase().name, "connecting");
  env.newest().onopen();
  assert.deepEqual(env.newest().sent, [{ type: "hello", run: "a", after: 41 }]);
  env.receive({ type: "welcome", version: 1 });
  assert.equal(env.phase().name, "live");
  assert.equal(env.messages.length, 1);
});

test("reconnection uses exponential backoff up to a limit", () => {
  const env = connected();
  const delays = [];
  for (let i = 0; i < 8; i += 1) {
    env.newest().onclose();
    assert.equal(env.phase().name, "lost");
    delays.push(env.phase().retryAt - env.time);
    env.time += 10_000;
    env.timers[env.timers.length - 1].callback();
  }
  assert.deepEqual(delays, [250, 500, 1000, 2000, 4000, 5000, 5000, 5000]);
});

test("retries keep the time of the first disconnection, and a welcome resets the backoff", () => {
  const env = connected();
  env.time = 100;
  env.newest().onclose();
  env.time = 900;
  env.connection.retryNow();
  env.newest().onclose();
  assert.equal(env.phase().since, 100);
  env.connection.retryNow();
  env.newest().onopen();
  env.receive({ type: "welcome", version: 1 });
  assert.equal(env.phase().name, "live");
  env.newest().onclose();
  assert.equal(env.phase().retryAt - env.time, 250);
});

test("only one connection attempt is in flight at a time", () => {
  const env = connected();
  env.newest().onclose();
  env.connection.retryNow();
  env.connection.retryNow();
  env.timers.forEach((timer) => timer.ms < 5000 && timer.callback());
  assert.equal(env.sockets.length, 2);
});

test("the connection is closed if the server sends no welcome in time", () => {
  const env = fakeNetwork();
  env.connection.connect();
  env.newest().onopen();
  env.timers[0].callback();
  assert.equal(env.newest().closed, true);
  assert.equal(env.phase().name, "lost");
});

test("a message that is not a JSON object is counted and ignored", () => {
  const env = connected();
  env.newest().onmessage({ data: "{" });
  env.newest().onmessage({ data: "7" });
  env.receive({ type: "state" });
  assert.equal(env.unreadable, 2);
  assert.equal(env.messages.length, 2);
});

test("an unsupported protocol version ends the connection with an explanation", () => {
  const env = fakeNetwork();
  env.connection.connect();
  env.newest().onopen();
  env.receive({ type: "welcome", version: 2 });
  assert.equal(env.phase().name, "refused");
  assert.match(env.phase().why, /version 2.*reload the page/);
  assert.equal(env.messages.length, 0);
});

test("messages from an abandoned socket are ignored", () => {
  const env = connected();
  const [old] = env.sockets;
  old.onclose();
  env.connection.retryNow();
  old.onmessage({ data: '{"type":"state"}' });
  assert.equal(env.messages.length, 1);
});

test("a silent connection is lost only if vizor does not respond to a probe", async () => {
  const env = connected();
  for (const [responds, ms, phase] of [
    [false, 4000, "live"],
    [true, 4000, "live"],
    [false, 4000, "live"],
    [false, 4000, "lost"],
  ]) {
    Object.assign(env, { responds, time: env.time + ms });
    await env.connection.checkSilence();
    assert.equal(env.phase().name, phase, `at ${env.time} ms`);
  }
});
