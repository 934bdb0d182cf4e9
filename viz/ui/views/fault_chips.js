// The labels of the active injected faults, which Health and the advanced views show.

import { bdi, el, icon } from "../core/dom.js";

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

export class FaultChips {
  /**
   * @param {string} id
   * @param {number} max The number of labels beyond which faults are only counted.
   */
  constructor(id, max) {
    this.max = max;
    this.element = el("span", { class: "chip-group", id });
    this.key = "";
  }

  /** @param {Fault[]} [faults] */
  draw(faults = []) {
    const key = JSON.stringify(faults);
    if (key === this.key) return;
    this.key = key;
    const labels = faultLabels(faults);
    const more = labels.splice(this.max);
    if (more.length > 0) labels.push(`${more.length} more`);
    this.element.replaceChildren(
      ...labels.map((label) =>
        el(
          "span",
          { class: "chip chip-warn", title: "an injected fault" },
          icon("bolt"),
          bdi(label, 80),
        ),
      ),
    );
  }
}
