// A recorded leader failover, shown as an example while no cluster has reported.

const AT = 1_764_019_545_469_000;
const states = (/** @type {string[]} */ ...specs) => specs.map((spec) => {
  const [role = "", term] = spec.split(" ");
  return { role, term: Number(term ?? 0) };
});

/** @type {Partial<import("./timeline.js").Timeline>} */
export const EXAMPLE = {
  members: ["node0", "node1", "node2"],
  incidents: [{
    id: "example", from: AT, to: AT + 9_106_000, kind: "leader-stopped", level: "warn",
    title: ["node0 stopped. node2 took over after 36 ms."],
    impact: ["Writes waited ", { t: "170 ms", strong: true },
      " at most. No committed write was lost; one client saw its connection break."],
    before: states("leader 2", "follower 2", "follower 2"),
    steps: [
      { at: AT, icon: "stop", member: "node0", text: ["node0, the leader, stopped."],
        why: ["Both followers lost their connections to it at once; reconnects were refused."],
        states: states("down", "follower 2", "follower 2"), until_next: ["36 ms without a leader"],
        writes_unavailable: true },
      { at: AT + 35_000, icon: "ask", member: "node2",
        text: ["node2 requested votes, and node1 agreed."], votes: [["node1", true]],
        states: states("down", "follower 3", "candidate 3"), writes_unavailable: true },
      { at: AT + 36_000, icon: "elected", member: "node2",
        text: ["node2 leads ", { t: "term 3", term: 3 }, "."],
        why: ["Two of three votes are a quorum."], states: states("down", "follower 3", "leader 3"),
        until_next: ["9.1 s with two of three nodes"] },
      { at: AT + 9_106_000, icon: "back", member: "node0",
        text: ["node0 came back and follows node2."],
        why: ["It was 130 entries behind and caught up in 4 ms."],
        states: states("follower 3", "follower 3", "leader 3") },
    ],
  }],
};
