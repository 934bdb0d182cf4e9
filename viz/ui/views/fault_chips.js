// The labels of the active injected faults, which Health and the advanced views show.

import { bdi, el, icon } from "../core/dom.js";

const FAULTS_SHOWN = 3;

/** @typedef {import("../core/types.js").Fault} Fault */

/**
 * Returns one text for each fault. The nodes report a split as one fault for each end of each link,
 * so those share a text.
 * @param {Fault[]} faults
 */
export function faultLabels(faults) {
  const cuts = faults.filter(({ kind, peer }) => kind === "partition" && peer && peer !== "*");
  const cutFrom = (/** @type {string|undefined} */ name) => [...new Set(
    cuts.filter(({ nodes = [] }) => nodes[0] === name).map(({ peer }) => peer))].sort();
  return [...new Set(faults.map((fault) => {
    const { kind, nodes = [], peer, text } = fault;
    const [near, far] = [cutFrom(peer), cutFrom(nodes[0])];
    const isSplit = cuts.includes(fault) && near.includes(nodes[0]) &&
      near.every((name) => cutFrom(name).join() === far.join());
    if (isSplit) return `split: ${[near.join(", "), far.join(", ")].sort().join(" | ")}`;
    return text || [kind, ...nodes].join(" ");
  }))];
}

export class FaultChips {
  /** @param {string} id */
  constructor(id) {
    this.element = el("span", { class: "chip-group", id });
    this.key = "";
  }

  /** @param {Fault[]} [faults] */
  draw(faults = []) {
    const key = JSON.stringify(faults);
    if (key === this.key) return;
    this.key = key;
    const labels = faultLabels(faults);
    const more = labels.splice(FAULTS_SHOWN);
    if (more.length > 0) labels.push(`${more.length} more`);
    this.element.replaceChildren(...labels.map((label) =>
      el("span", { class: "chip chip-warn", title: "an injected fault" }, icon("bolt"),
        bdi(label, 80))));
  }
}
