// Builders for the events and states that the unit tests use.

import { Heartbeats } from "../../../../viz/ui/core/causes.js";
import { Journal } from "../../../../viz/ui/core/journal.js";
import { Replay } from "../../../../viz/ui/core/replay.js";

/** Returns a commit event of node n1 with ordinal `n`; `more` overrides its fields. */
export function event(n, more = {}) {
  return {
    n,
    at: 1_700_000_000_000_000 + n,
    node: "n1",
    inc: 1,
    seq: n + 1,
    type: "commit",
    term: 1,
    mod: "raft",
    loc: "raft.cpp:1",
    lvl: "info",
    text: `event ${n}`,
    d: {},
    ...more,
  };
}

export function journalOf(...events) {
  const journal = new Journal();
  events.forEach((one) => journal.put(one, false));
  return journal;
}

/** Returns an empty client state, as reduce() expects it. */
export function clientState() {
  return {
    journal: new Journal(),
    heartbeats: new Heartbeats(),
    replay: new Replay(),
    state: null,
    position: -1,
    serverFirst: 0,
    run: "",
    lag: -1,
  };
}

/** Returns a cluster state in which n1 leads term 1; `more` overrides its fields. */
export function state(more = {}) {
  return {
    verdict: { level: "ok", text: "n1 leads term 1" },
    leader: "n1",
    term: 1,
    commit: 0,
    nodes: {},
    faults: [],
    counters: {},
    violations: [],
    checks: [],
    ...more,
  };
}

/** Returns an event as vizor stores it: as JSON that has only ASCII characters. */
export function asVizorJson(value) {
  const escape = (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(value).replace(/[^ -~]/g, escape);
}
