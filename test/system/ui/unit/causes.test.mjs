// Tests core/causes.js: finding events by ID and recognizing routine traffic.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findEvent, Heartbeats } from "../../../../viz/ui/core/causes.js";
import { event, journalOf } from "./support.mjs";

test("an event is found by its ID in any incarnation of its node", () => {
  const journal = journalOf(
    event(0),
    event(1, { inc: 1_795_828_361, seq: 1 }),
    event(2, { inc: 1_795_893_897, seq: 1 }),
  );
  assert.equal(findEvent(journal, "n1/1/1"), 0);
  assert.equal(findEvent(journal, "n1/1795828361/1"), 1);
  assert.equal(findEvent(journal, "n1/1795893897/1"), 2);
  assert.equal(findEvent(journal, "n1/2/1"), -1);
});

test("a heartbeat, its reply and the progress that the reply causes are routine", () => {
  const heartbeats = new Heartbeats();
  const hb = { kind: "AppendEntries", hb: true, id: "n1.1.5" };
  const reply = { kind: "AppendEntriesReply", ok: true, id: "n2.1.9" };
  const events = [
    event(0, { type: "msg.send", d: hb }),
    event(1, { node: "n2", seq: 40, type: "msg.recv", d: hb }),
    event(2, { node: "n2", seq: 41, type: "msg.send", cause: "n2/1/40", d: reply }),
    event(3, { seq: 7, type: "msg.recv", d: reply }),
    event(4, { seq: 8, type: "progress", cause: "n1/1/7" }),
    event(5, { seq: 9, type: "progress", cause: "n1/1/6" }),
  ];
  assert.deepEqual(
    events.map((one) => heartbeats.isRoutine(one)),
    [true, true, true, true, true, false],
  );
});

test("a reply to entries and a rejection are not routine", () => {
  const heartbeats = new Heartbeats();
  const entries = { kind: "AppendEntries", n: 3, id: "n1.1.5" };
  const reply = { kind: "AppendEntriesReply", ok: true, id: "n2.1.9" };
  const routine = (more) => heartbeats.isRoutine(event(0, { node: "n2", ...more }));
  assert.equal(routine({ seq: 1, type: "msg.recv", d: entries }), false);
  assert.equal(routine({ type: "msg.send", cause: 1, d: reply }), false);
  assert.equal(heartbeats.isRoutine(event(2, { type: "msg.recv", d: reply })), false);
  const rejection = { ...reply, ok: false };
  assert.equal(heartbeats.isRoutine(event(3, { type: "msg.send", cause: 1, d: rejection })), false);
});

test("periodic statistics are routine; elections, commits and failed checks are not", () => {
  const heartbeats = new Heartbeats();
  const routine = (type, d) => heartbeats.isRoutine(event(0, { type, d }));
  assert.equal(routine("node.stat", {}), true);
  assert.equal(routine("timer.fire", { timer: "heartbeat" }), true);
  assert.equal(routine("timer.fire", { timer: "election" }), false);
  assert.equal(routine("quorum.check", { ok: true }), true);
  assert.equal(routine("quorum.check", { ok: false }), false);
  assert.equal(routine("commit", undefined), false);
});
