// Works out where the injected faults lie in the pictures: on which links, and between which nodes.

/** @typedef {import("./types.js").Fault} Fault */

/**
 * Returns false for a fault of a process, a disk or the clients' connections, which has no peer
 * either, but leaves the messages between the nodes alone.
 * @param {Fault} fault
 */
export function isLinkFault({ kind }) {
  return !["kill", "pause", "disk-full", "clients"].includes(kind);
}

/**
 * Returns true if `fault` affects the link between two nodes.
 * @param {Fault} fault
 * @param {string} a
 * @param {string} b
 */
export function affectsLink(fault, a, b) {
  const { nodes: [node] = [], peer } = fault;
  if (!isLinkFault(fault)) return false;
  return (node === a && (!peer || peer === b)) || (node === b && (!peer || peer === a));
}

/**
 * Returns the groups of nodes between which all links are cut. Without a partition, there is one
 * group. The groups and their nodes keep the order of `names`.
 * @param {string[]} names
 * @param {Fault[]} faults
 */
export function sidesOf(names, faults) {
  const cuts = faults.filter(({ cut }) => cut);
  /** @type {string[][]} */
  const sides = [];
  for (const name of names) {
    if (sides.some((side) => side.includes(name))) continue;
    const reached = new Set([name]);
    for (const from of reached) {
      names
        .filter((to) => !cuts.some((fault) => affectsLink(fault, from, to)))
        .forEach((to) => reached.add(to));
    }
    sides.push(names.filter((other) => reached.has(other)));
  }
  return sides;
}

/**
 * Returns the positions in `sides.flat()` before which a partition lies.
 * @param {string[][]} sides
 */
export function boundariesOf(sides) {
  return sides.slice(1).map((_, i) => sides.slice(0, i + 1).flat().length);
}
