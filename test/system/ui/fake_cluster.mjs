// Generates the events of an imaginary cluster: elections, writes, heartbeats and crashes. The
// output is deterministic, so that screenshots can be compared.

import { emptyState } from "./fake_vizor.mjs";

const START_US = 1_763_880_001_000_000;

/**
 * Each method buffers the events of one action and updates `state`. Pass the result of drain() to
 * FakeVizor.push() to show them.
 */
export class FakeCluster {
  constructor(names, at = START_US) {
    this.at = at;
    this.term = 0;
    this.index = 0;
    this.message = 0;
    this.names = names;
    this.leader = null;
    this.seq = new Map(names.map((name) => [name, 0]));
    this.state = emptyState();
    this.pending = [];
    this.moments = [];
    for (const name of names) {
      this.state.nodes[name] = {
        role: "follower",
        term: 0,
        commit: 0,
        applied: 0,
        last: 0,
        leader: null,
        vote: null,
        state: "",
        inc: 1,
        last_seen: at,
      };
      this.event(name, "node.start", "node", "starts: version 0.1.0, nothing on disk", {
        version: "0.1.0",
        pid: 4000 + this.seq.get(name),
        raft: "127.0.0.1:12000",
      });
    }
    this.updateHealth();
  }

  /** Buffers one event and returns its ID. `d` is its payload; `more` overrides other fields. */
  event(node, type, mod, text, d = {}, more = {}) {
    this.at += 137 + ((this.at * 7) % 900);
    const seq = (this.seq.get(node) ?? 0) + 1;
    this.seq.set(node, seq);
    const nodeState = this.names.includes(node) ? this.state.nodes[node] : undefined;
    if (nodeState) nodeState.last_seen = this.at;
    this.pending.push({
      v: 1,
      at: this.at,
      node,
      inc: 1,
      seq,
      hlc: [this.at, 0],
      wall: this.at,
      type,
      term: nodeState?.term ?? this.term,
      mod,
      loc: `raft_${type.split(".")[0]}.cpp:${40 + (seq % 300)}`,
      lvl: "info",
      text,
      d,
      ...more,
    });
    return `${node}/1/${seq}`;
  }

  alive() {
    return this.names.filter((name) => this.state.nodes[name].state === "");
  }

  others(node) {
    return this.alive().filter((name) => name !== node);
  }

  /** Makes `node` win an election in the next term and commit a no-op entry. */
  elect(node) {
    this.term += 1;
    const { term } = this;
    const state = this.state.nodes;
    this.event(node, "timer.fire", "raft", "no heartbeat for 312 ms: starts an election", {
      timer: "election",
      waited_us: 312_004,
    });
    state[node] = { ...state[node], role: "candidate", term };
    this.event(node, "role.change", "raft", `requests votes in term ${term}`, {
      from: "follower",
      to: "candidate",
      why: "election-timeout",
      votes: [node],
    });
    for (const peer of this.others(node)) {
      this.message += 1;
      this.event(node, "msg.send", "raft", `requests the vote of ${peer} in term ${term}`, {
        id: `${node}.1.${this.message}`,
        to: peer,
        kind: "RequestVote",
        last: this.index,
      });
      state[peer] = { ...state[peer], role: "follower", term, vote: node };
      this.event(peer, "vote", "raft", `grants its vote to ${node} in term ${term}`, {
        for: node,
        term,
        granted: true,
        pre: false,
      });
    }
    state[node] = { ...state[node], role: "leader" };
    this.leader = node;
    for (const name of this.alive()) state[name].leader = node;
    this.event(
      node,
      "role.change",
      "raft",
      `leads term ${term} with ${this.alive().length} votes`,
      { from: "candidate", to: "leader", why: "quorum", votes: this.alive(), last: this.index },
    );
    this.write(null, null);
    this.updateHealth();
  }

  /** Replicates, commits and applies a put on all live nodes, or a no-op if `key` is null. */
  write(key, value) {
    const { leader, term } = this;
    this.index += 1;
    const index = this.index;
    const op = key === null ? "noop" : "put";
    const description = key === null ? "an empty entry" : `put ${key}`;
    if (key !== null) {
      this.event(leader, "client.req", "http", `receives a request to put ${key}`, {
        op: `op${index}`,
        kind: "put",
        key,
        val: value,
        vlen: value.length,
      });
    }
    const [prev, h] = [`h${index - 1}`, `h${index}`];
    const entry = { i: index, t: term, h, op, key: key ?? "", val: value ?? "" };
    this.event(leader, "log.append", "raft", `appends entry ${index}: ${description}`, {
      first: index,
      prev,
      entries: [entry],
      src: "propose",
    });
    for (const name of this.others(leader)) {
      this.event(name, "log.append", "raft", `appends entry ${index}: ${description}`, {
        first: index,
        prev,
        entries: [entry],
        src: "leader",
      });
      this.event(name, "log.persist", "store", `entries up to ${index} are durable (94 µs)`, {
        last: index,
        us: 94,
        bytes: 120,
      });
    }
    for (const name of [leader, ...this.others(leader)]) {
      const by = name === leader ? "quorum" : "leader";
      this.event(name, "commit", "raft", `commits entry ${index} (${by})`, {
        from: index - 1,
        to: index,
        t: term,
        by,
      });
      this.event(name, "apply", "raft", `applies entry ${index}`, { first: index, last: index });
      Object.assign(this.state.nodes[name], { commit: index, applied: index, last: index });
    }
    this.state.commit = index;
    this.updateHealth();
  }

  /** Sends one round of heartbeats and their replies. */
  heartbeat() {
    const { leader } = this;
    for (const peer of this.others(leader)) {
      this.message += 1;
      const id = `${leader}.1.${this.message}`;
      this.event(leader, "msg.send", "raft", `sends a heartbeat to ${peer}`, {
        id,
        to: peer,
        kind: "AppendEntries",
        n: 0,
        hb: true,
      });
      const cause = this.event(peer, "msg.recv", "raft", `receives a heartbeat from ${leader}`, {
        id,
        from: leader,
        kind: "AppendEntries",
        n: 0,
        hb: true,
        verdict: "ok",
      });
      const replyId = `${peer}.1.${this.message}`;
      this.event(
        peer,
        "msg.send",
        "raft",
        `replies to ${leader}: its log matches up to ${this.index}`,
        { id: replyId, to: leader, kind: "AppendEntriesReply", ok: true },
        { cause },
      );
      this.event(leader, "msg.recv", "raft", `receives ${peer}'s reply`, {
        id: replyId,
        from: peer,
        kind: "AppendEntriesReply",
        ok: true,
        verdict: "ok",
      });
    }
  }

  /** Makes each live node report its indexes and its log hash, as real nodes do once a second. */
  report() {
    for (const name of this.alive()) {
      const { commit, applied, last } = this.state.nodes[name];
      this.event(name, "node.stat", "node", `reports: log ${last}`, {
        commit,
        applied,
        last,
        tip: `h${last}`,
      });
    }
  }

  stop(node) {
    this.state.nodes[node].state = "down";
    if (this.leader === node) this.leader = null;
    this.updateHealth();
  }

  /** Cuts all links of `node`, which then asks for pre-votes in vain. */
  isolate(node) {
    Object.assign(this.state.nodes[node], { state: "cut off", role: "pre-candidate" });
    this.event(node, "role.change", "raft", "requests pre-votes", { to: "pre-candidate" });
    this.state.faults.push({
      id: node,
      kind: "partition",
      nodes: [node],
      peer: "",
      cut: true,
      text: `${node} isolated`,
    });
    this.updateHealth();
  }

  /** Recomputes the verdict, leader and term, as vizor does. */
  updateHealth() {
    const troubled = this.names
      .filter((name) => !this.alive().includes(name))
      .map((name) => [name, this.state.nodes[name].state]);
    const title = troubled.map(([name, state]) => `${name} is ${state}.`);
    let level = this.leader ? "warn" : "bad";
    if (this.leader && title.length === 0) [level, title[0]] = ["ok", "All is well."];
    title.push(this.leader ? `${this.leader} is the leader.` : "There is no leader.");
    this.moments.push({
      at: this.at,
      level,
      title,
      states: Object.fromEntries(troubled),
      faults: [...this.state.faults],
    });
    this.state.verdict = { level, text: `${title.join(" ")} ${this.index} committed` };
    this.state.leader = this.leader;
    this.state.term = this.term;
  }

  /** Returns [the events since the last call, a copy of the state, the timeline]. */
  drain() {
    const events = this.pending;
    this.pending = [];
    const { level, title } = this.moments.at(-1);
    const state = structuredClone(this.state);
    const now = {
      at: this.at,
      level,
      title: title.map((sentence) => [sentence]),
      states: this.names.map((name) => state.nodes[name]),
    };
    return [events, state, { members: this.names, now, moments: [...this.moments] }];
  }
}
