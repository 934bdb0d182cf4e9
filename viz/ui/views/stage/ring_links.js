// The lines between the nodes of the ring: the leader's links, partitions and delays.

import { h } from "../../core/html.js";
import { affectsLink, sidesOf } from "../../core/links.js";
import { isHalted } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { formatDuration } from "../../core/time.js";
import { along } from "./ring_layout.js";

/** @typedef {import("../../core/types.js").ClusterState} ClusterState */
/** @typedef {import("./ring_layout.js").RingLayout} RingLayout */
/** @typedef {import("./ring_layout.js").Point} Point */
/** @typedef {{style: string, from: Point, to: Point, text?: string}} Line */

/**
 * Returns a line from each leader to its followers, and one for each faulty link that no partition
 * line crosses.
 * @param {ClusterState} state
 * @param {RingLayout} layout
 * @returns {Line[]}
 */
export function linkLines({ nodes, faults }, { places }) {
  const follows = (/** @type {string} */ name, /** @type {string} */ leader) =>
    nodes[name]?.leader === leader &&
    nodes[leader]?.role === "leader" &&
    nodes[name].term === nodes[leader].term &&
    !isHalted(nodes[name]) &&
    !isHalted(nodes[leader]);
  const all = [...places];
  const sides = sidesOf([...places.keys()], faults);
  const labeled = new Set();
  return all.flatMap(([a, from], i) =>
    all.slice(i + 1).flatMap(([b, to]) => {
      const affecting = faults.filter((each) => affectsLink(each, a, b));
      const fault = affecting.find(({ cut }) => cut) ?? affecting[0];
      if (!fault) return follows(a, b) || follows(b, a) ? [{ style: "orbit", from, to }] : [];
      if (fault.cut) {
        const isWithinSide = sides.some((side) => side.includes(a) && side.includes(b));
        return isWithinSide ? [{ style: "cut", from, to }] : [];
      }
      const label = fault.delay_us
        ? `${formatDuration(fault.delay_us)} late`
        : sanitize(fault.kind, 12);
      const text = labeled.has(fault) ? "" : label;
      labeled.add(fault);
      return [{ style: "slow", from, to, text }];
    }),
  );
}

/**
 * Returns the shapes of the lines, and those of the partitions above them.
 * @param {Line[]} lines
 * @param {RingLayout} layout
 */
export function drawLines(lines, { partitions }) {
  const dividers = partitions.flatMap(([from, to]) =>
    ["partition-band", "partition"].map((style) => ({ style, from, to })),
  );
  return [...lines, ...dividers].map((/** @type {Line} */ { style, from, to, text }) => [
    h("line", { class: style, x1: from.x, y1: from.y, x2: to.x, y2: to.y }),
    style === "lost" &&
      h("path", { class: "loss", d: `M${to.x - 5} ${to.y - 5}l10 10m0-10-10 10` }),
    text ? h("text", { ...along(from, to, 0.5), "text-anchor": "middle" }, text) : null,
  ]);
}
