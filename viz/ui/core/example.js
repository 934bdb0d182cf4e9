// A recorded leader failover, shown as an example while no cluster has reported.

const AT = 1_764_019_545_469_000;
const states = (/** @type {string[]} */ ...specs) =>
  specs.map((spec) => {
    const [role = "", term] = spec.split(" ");
    return { role, term: Number(term ?? 0), state: role === "down" ? role : "" };
  });

/** @type {Partial<import("./timeline.js").Timeline>} */
export const EXAMPLE = {
  members: ["node0", "node1", "node2"],
  incidents: [
    {
      id: "example",
      from: AT,
      to: AT + 9_106_000,
      kind: "leader-stopped",
      level: "warn",
      title: ["node0 stopped. node2 took over after 36 ms."],
      impact: ["Writes were unavailable for at least ", { t: "36 ms", strong: true }, "."],
      explanation: ["The host of node0 refused connections."],
      before: states("leader 2", "follower 2", "follower 2"),
      steps: [
        {
          at: AT,
          icon: "stop",
          member: "node0",
          text: ["node0 stopped."],
          states: states("down", "follower 2", "follower 2"),
          writes_unavailable: true,
        },
        {
          at: AT + 35_000,
          icon: "ask",
          member: "node2",
          votes: [["node1", true]],
          text: ["node2 requested votes for ", { t: "term 3", term: 3 }, "."],
          states: states("down", "follower 3", "candidate 3"),
          writes_unavailable: true,
        },
        {
          at: AT + 36_000,
          icon: "elected",
          member: "node2",
          text: ["node2 won ", { t: "term 3", term: 3 }, " with two of three votes."],
          states: states("down", "follower 3", "leader 3"),
        },
        {
          at: AT + 9_106_000,
          icon: "back",
          member: "node0",
          text: ["node0 came back."],
          states: states("follower 3", "follower 3", "leader 3"),
        },
      ],
    },
  ],
};
