// Tests where partitions lie (core/links.js), and the geometry of the ring.

import assert from "node:assert/strict";
import { test } from "node:test";
import { affectsLink, boundariesOf, sidesOf } from "../../../../viz/ui/core/links.js";
import { along, RingLayout } from "../../../../viz/ui/views/stage/ring_layout.js";
import { linkLines } from "../../../../viz/ui/views/stage/ring_links.js";

/** Each link is a node and its peer, or only a node for all of its links. */
const cuts = (...links) => links.map(([node, peer = ""]) => ({ nodes: [node], peer, cut: true }));
const sides = (faults) =>
  sidesOf([..."abcd"], faults)
    .map((side) => side.join(""))
    .join("|");
const SIZES = [
  { width: 288, height: 400 },
  { width: 620, height: 380 },
];

test("a fault affects its link in both directions, or all links of its node", () => {
  const affected = (fault) => ["ab", "ba", "ac", "bc"].filter(([a, b]) => affectsLink(fault, a, b));
  assert.deepEqual([...cuts("ab", "a"), {}].map(affected), [["ab", "ba"], ["ab", "ba", "ac"], []]);
});

test("a fault of a process, a disk or the clients affects no link, although it has no peer", () => {
  for (const kind of ["kill", "pause", "disk-full", "clients"]) {
    assert.equal(affectsLink({ kind, nodes: ["a"], peer: "" }, "a", "b"), false, kind);
  }
});

test("a cut link has a line unless a partition's line crosses it", () => {
  const names = [..."abcde"];
  const faults = cuts("ab", "e");
  const layout = new RingLayout(names, sidesOf(names, faults), SIZES[1], 1);
  assert.deepEqual(linkLines({ nodes: {}, faults }, layout), [
    { style: "cut", from: layout.placeOf("a"), to: layout.placeOf("b") },
  ]);
});

test("nodes are on different sides only if no path of links connects them", () => {
  assert.equal(sides([]), "abcd");
  assert.equal(sides([{ nodes: ["b"], kind: "delay" }]), "abcd");
  assert.equal(sides(cuts("ab", "ac")), "abcd");
  assert.equal(sides(cuts("b")), "acd|b");
  assert.equal(sides(cuts("ab", "ad", "cb", "cd")), "ac|bd");
  assert.equal(sides(cuts("a", "d")), "a|bc|d");
  assert.deepEqual(boundariesOf([["a"], ["b", "c"], ["d"]]), [1, 3]);
  assert.deepEqual(boundariesOf([["a", "b"]]), []);
});

test("up to nine nodes lie inside the box and apart, and a menu never covers its node", () => {
  for (const size of SIZES) {
    for (let count = 1; count <= 9; count += 1) {
      const names = [..."abcdefghi"].slice(0, count);
      const layout = new RingLayout(names, [names], size, 1);
      const { places, radius } = layout;
      for (const [name, { x, y }] of places) {
        const where = `${name} of ${count} at ${size.width} px`;
        assert.ok(Math.min(x, y, size.width - x, size.height - y) >= radius, where);
        const near = [...places.values()].filter(
          (to) => Math.hypot(to.x - x, to.y - y) < 2 * radius,
        );
        assert.equal(near.length, 1, where);
        const menu = layout.placeBeside(name, { width: 280, height: 120 });
        assert.ok(x < menu.x || x > menu.x + 280 || y < menu.y || y > menu.y + 120, where);
      }
    }
  }
});

test("one line separates any two sides, and a lost message ends on it", () => {
  for (const names of ["ab", "abc", "abcd", "abcde"].map((text) => [...text])) {
    for (let mask = 1; mask < 2 ** names.length - 1; mask += 1) {
      const [near, far] = [0, 1].map((bit) => names.filter((_, i) => ((mask >> i) & 1) === bit));
      const layout = new RingLayout(names, [near, far], SIZES[1], 1);
      assert.equal(layout.partitions.length, 1);
      const [[a, b]] = layout.partitions;
      const offset = ({ x, y }) => (b.x - a.x) * (y - a.y) - (b.y - a.y) * (x - a.x);
      for (const from of near.map((name) => layout.places.get(name))) {
        for (const to of far.map((name) => layout.places.get(name))) {
          assert.ok(offset(from) * offset(to) < 0, `${near} | ${far}`);
          assert.ok(Math.abs(offset(along(from, to, layout.crossing(from, to)))) < 1e-6);
        }
      }
    }
  }
});

test("the nodes keep their places unless the sides of a partition alternate", () => {
  const order = (...groups) =>
    new RingLayout(
      [..."abcde"],
      groups.map((group) => [...group]),
      SIZES[1],
      1,
    ).order.join("");
  assert.equal(order("ae", "bcd"), "abcde");
  assert.equal(order("ac", "bde"), "acbde");
});
