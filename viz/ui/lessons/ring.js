// The servers of a lesson in a ring, with a button for each message in flight.

import { h, useRef } from "../core/html.js";
import { sidesOf } from "../core/links.js";
import { stageZoom, useSize } from "../core/paint.js";
import { classes } from "../views/stage/parts.js";
import { RingLayout } from "../views/stage/ring_layout.js";
import { drawLines, linkLines } from "../views/stage/ring_links.js";
import { describeVotes, RingNode } from "../views/stage/ring_node.js";
import { Messages, MESSAGES_SHOWN } from "./messages.js";

/** The ring is laid out for at most this width at zoom 1, so that no label is beside a server. */
const WIDTH_PX_MAX = 490;
/** The sizes for RingLayout. A label has two lines, and a phone's ring is low. */
const SIZES = {
  high: { radius: 30, labelHeight: 44, margin: 34, stretch: 1.25 },
  low: { radius: 20, labelHeight: 42, margin: 44, stretch: 2 },
};
const LOW_PX = 300;
/**
 * The part of its arc that a timer keeps until it fires. A script can let time pass without running
 * the timers, but the picture must not show one that has run out without an effect.
 */
const TIMER_LEFT_MIN = 0.1;

/** @typedef {import("./types.js").State} State */
/** @typedef {import("./types.js").Server} Server */
/** @typedef {import("../views/stage/ring_links.js").Line} Line */
/** @typedef {import("./stage.js").Choice} Choice */
/**
 * @typedef {object} Props
 * @property {import("./rounds.js").Moment} moment
 * @property {Choice|null} choice
 * @property {(choice: Choice) => void} choose
 * @property {number[]} due The digests of the messages that the next step delivers.
 * @property {number} latencyUs
 * @property {boolean} emerges True if a new message comes out of its sender.
 */

/** @param {Props} props */
export function Ring(props) {
  const { moment, choice, choose } = props;
  const { servers, messages, damage } = moment.state;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  const size = useSize(ref);
  const names = servers.map(({ name }) => name);
  const state = toClusterState(moment.state);
  const sizes = size.height < LOW_PX ? SIZES.low : SIZES.high;
  const layout = new RingLayout(names, sidesOf(names, state.faults), size, stageZoom(), sizes);
  const voters = servers.filter((server) => hasOpenVote(server, servers));
  /** @type {(style: string, from: string, to: string) => Line} */
  const line = (style, from, to) => ({ style, from: layout.placeOf(from), to: layout.placeOf(to) });
  const lines = [
    ...messages.slice(0, MESSAGES_SHOWN).map(({ from, to }) => line("route", from, to)),
    ...linkLines(state, layout),
    ...voters.map(({ name, vote }) => line("ballot", name, vote)),
  ];
  const nodes = servers.map((server) => {
    const { name, timer_us: timerUs = 0, timer_elapsed_us: elapsedUs = 0 } = server;
    const trouble = state.nodes[name]?.state ?? "";
    return h(RingNode, {
      key: name,
      name,
      node: { ...server, state: trouble },
      layout,
      remark: remarkOf(server, trouble),
      timerLeft: isVoter(server) && timerUs ? Math.max(1 - elapsedUs / timerUs, TIMER_LEFT_MIN) : 0,
      marks: {
        voted: voters.includes(server),
        "is-removed": server.is_removed,
        damaged: damage?.servers.includes(name) ?? false,
      },
      isChosen: choice?.kind === "server" && choice.name === name,
      onClick: () => choose({ kind: "server", name }),
    });
  });
  const marks = classes({ crowded: layout.isCrowded, many: names.length > 5 }, "ring");
  const style = { maxWidth: `calc(${WIDTH_PX_MAX} * var(--unit))` };
  return h(
    "div",
    { ref, class: marks, style, role: "group", "aria-label": "cluster" },
    size.width > 0 && [
      h("svg", { class: "links", "aria-hidden": true }, drawLines(lines, layout)),
      nodes,
      h(Messages, { ...props, layout }),
    ],
  );
}

/** @param {Server} server */
export function isVoter({ role }) {
  return role !== "learner" && role !== "no member";
}

/**
 * Returns the state in the shape that the views of a live cluster take.
 * @param {State} state
 * @returns {import("../core/types.js").ClusterState}
 */
function toClusterState({ servers, cuts }) {
  const nodes = Object.fromEntries(
    servers.map((server) => {
      const cutCount = cuts.filter((cut) => cut.includes(server.name)).length;
      let state = cutCount > 0 && cutCount === servers.length - 1 ? "cut off" : "";
      if (server.role === "down") state = "down";
      return [server.name, { ...server, state, leader: server.is_removed ? "" : server.leader }];
    }),
  );
  const faults = cuts.map(([a, b]) => ({ kind: "partition", cut: true, nodes: [a], peer: b }));
  return /** @type {any} */ ({ nodes, faults });
}

/**
 * Returns the line below a server's name.
 * @param {Server} server
 * @param {string} trouble
 */
function remarkOf({ name, role, vote, votes = 0, quorum = 0, is_removed: isRemoved }, trouble) {
  if (isRemoved) return "removed";
  if (role === "down") return "";
  if (role.endsWith("candidate")) return describeVotes(role, votes, quorum);
  if (trouble !== "" || vote === "" || role === "leader") return trouble;
  return `voted for ${vote === name ? "itself" : vote}`;
}

/**
 * Returns true if a server has voted in an election that is still open.
 * @param {Server} server
 * @param {Server[]} servers
 */
function hasOpenVote({ vote, term }, servers) {
  return servers.some(
    (each) => each.name === vote && each.term === term && each.role === "candidate",
  );
}
