// Tests how the events of a real five-node recording are grouped and placed in the message diagram.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Exchanges } from "../../../../viz/ui/core/exchanges.js";
import { placeByCause } from "../../../../viz/ui/core/lanes.js";
import { entryLabel, EntryTree } from "../../../../viz/ui/core/tree.js";
import { recordedEvents } from "../recorded.mjs";
import { event } from "./support.mjs";

const events = recordedEvents();

function group(list) {
  const exchanges = new Exchanges();
  list.forEach((one) => exchanges.apply(one));
  return exchanges;
}

test("an election consists of the winner's pre-vote, its votes and its first entry", () => {
  const won = events.findLast(({ type, d }) => type === "role.change" && d.to === "leader");
  const sent = group(events)
    .before(won.n)
    .events()
    .filter(({ type }) => type === "msg.send");
  assert.deepEqual(
    [...new Set(sent.map(({ d }) => d.kind))],
    [
      "PreVote",
      "PreVoteReply",
      "RequestVote",
      "RequestVoteReply",
      "AppendEntries",
      "AppendEntriesReply",
    ],
  );
  assert.equal(sent.length, 3 * (4 + 3), "one of the four peers is down");
});

test("heartbeats, internal entries and repeated pre-votes do not replace a write", () => {
  const session = event(9000, {
    type: "log.append",
    d: { src: "propose", entries: [{ op: "open-session" }] },
  });
  const preVote = (n) => event(n, { type: "role.change", d: { to: "pre-candidate" } });
  const exchanges = group([
    ...events,
    session,
    preVote(9001),
    event(9002, { type: "fault.begin" }),
    preVote(9003),
    preVote(9004),
  ]);
  assert.equal(exchanges.before(9003).entry.key, "k8");
  assert.equal(exchanges.before(9005).origin.n, 9003);
});

test("every message points forward, and each node's events keep their order", () => {
  const exchanges = group(events);
  const all = [...new Set(events.map(({ n }) => exchanges.before(n)))].filter(Boolean);
  assert.ok(
    ["write", "election", "catch-up"].every((kind) => all.some((one) => one.kind === kind)),
  );
  for (const exchange of all) {
    const { positions } = placeByCause(exchange.events());
    const last = new Map();
    for (const { n, node, type, d } of exchange.events().filter((one) => one.type !== "msg.drop")) {
      assert.ok(positions.get(n) > (last.get(node) ?? 0));
      if (type === "msg.recv") assert.ok(positions.get(n) >= last.get(d.id) + 1);
      last.set(node, positions.get(n)).set(d.id, positions.get(n));
    }
  }
});

test("a follower that forwarded a write commits it after the leader", () => {
  const reply = { id: "m", kind: "ForwardReply", to: "b" };
  const list = [
    ["a", "log.append", { src: "propose", entries: [{ op: "put", i: 2 }] }],
    ["a", "commit", { from: 1, to: 2, by: "quorum" }],
    ["a", "msg.send", reply],
    ["b", "msg.recv", reply],
    ["b", "commit", { from: 1, to: 2, by: "leader" }],
  ];
  const write = group(
    list.map(([node, type, d], n) => event(n, { node, type, d, term: 1 })),
  ).before(9);
  const { positions } = placeByCause(write.events());
  assert.ok(positions.get(4) > positions.get(1));
});

test("an entry says what it holds, and a transaction does so once it is applied", () => {
  const tree = new EntryTree();
  const entries = [
    { op: "put", key: "user", val: "kj" },
    { op: "del", key: "a-long-key" },
    { op: "noop" },
    { op: "config" },
    { op: "open-session" },
    { op: "txn" },
    { op: "txn" },
  ];
  tree.apply(
    event(0, {
      type: "log.append",
      d: {
        first: 1,
        entries: entries.map((entry, i) => ({ ...entry, i: i + 1, t: 1, h: `h${i}` })),
      },
    }),
  );
  tree.apply(event(1, { type: "txn.apply", d: { h: "h6", keys: [{ key: "a", val: "1" }] } }));
  assert.deepEqual(
    [...tree.entries.values()].map((entry) => entryLabel(entry, 10)),
    ["user=kj", "del a-lon…", "no-op", "members", "new client", "txn", "a=1"],
  );
});

test("a configuration entry says which member it changes, in whichever order it is reported", () => {
  const events = [
    ["a", ""],
    ["a", "b"],
    ["ab", ""],
    ["b", "a"],
    ["b", ""],
  ].flatMap(([voters, learners], i) => [
    event(0, { type: "log.append", d: { entries: [{ op: "config", i: i + 1, h: `h${i}` }] } }),
    event(0, {
      type: "config.change",
      d: { phase: "appended", index: i + 1, voters: [...voters], learners: [...learners] },
    }),
  ]);
  for (const list of [events, [...events].reverse()]) {
    const tree = new EntryTree();
    list.forEach((one) => tree.apply(one));
    assert.deepEqual(
      [1, 2, 3, 4].map((i) => entryLabel(tree.entries.get(`h${i}`), 14)),
      ["add b", "promote b", "demote a", "remove a"],
    );
  }
});
