// The labels of the active injected faults, which Health and the Overview show.

import { bdi, h, icon } from "../core/html.js";

/** @typedef {import("../core/types.js").Fault} Fault */

/**
 * Returns one text for each fault. The nodes report a split as one fault for each end of each link,
 * so those share a text.
 * @param {Fault[]} faults
 */
export function faultLabels(faults) {
  const cuts = faults.filter(({ kind, peer }) => kind === "partition" && peer && peer !== "*");
  const cutFrom = (/** @type {string|undefined} */ name) =>
    [...new Set(cuts.filter(({ nodes = [] }) => nodes[0] === name).map(({ peer }) => peer))].sort();
  return [
    ...new Set(
      faults.map((fault) => {
        const { kind, nodes = [], text } = fault;
        // A killed node has lost its faults.
        const far = cutFrom(nodes[0]);
        const near = far.map(cutFrom).find((names) => names.length > 0) ?? [];
        const isSplit =
          cuts.includes(fault) &&
          near.includes(nodes[0]) &&
          near.every((name) => ["", far.join()].includes(cutFrom(name).join()));
        if (isSplit) return `split: ${[near.join(", "), far.join(", ")].sort().join(" | ")}`;
        return text || [kind, ...nodes].join(" ");
      }),
    ),
  ];
}

/** @param {{id: string, faults?: Fault[], max: number}} props Faults beyond `max` are counted. */
export function FaultChips({ id, faults = [], max }) {
  const labels = faultLabels(faults);
  const more = labels.splice(max);
  if (more.length > 0) labels.push(`${more.length} more`);
  const props = { class: "chip chip-warn", title: "an injected fault" };
  const chips = labels.map((key) => h("span", { key, ...props }, icon("bolt"), bdi(key, 80)));
  return h("span", { class: "chip-group", id }, chips);
}
