// The bar above the ring: the faults that concern the whole network, and those that are active.

import { actions } from "../core/actions.js";
import { delegateClick, el, icon, setAttribute, setText } from "../core/dom.js";
import { nodeNames } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { store, timeline } from "../core/shell.js";
import { FaultChips } from "./fault_chips.js";

const OUTPUT_MAX = 400;
const FAULTS_SHOWN = 2;

/** Returns the smaller side of a split: the leader and its next neighbors in the ring. */
function minority() {
  const names = nodeNames(store.latest);
  const first = Math.max(names.indexOf(store.latest?.leader ?? ""), 0);
  return [...names, ...names].slice(first, first + Math.max(Math.floor((names.length - 1) / 2), 1));
}

export class FaultBarView extends HTMLElement {
  constructor() {
    super();
    this.split = el(
      "button",
      { "data-do": "split", title: "cut the leader off from the majority" },
      icon("bolt"),
      "Split the network",
    );
    this.heal = el(
      "button",
      { "data-do": "heal", class: "undo", title: "end all partitions, delays and pauses" },
      "Heal",
    );
    this.chips = new FaultChips("faults", FAULTS_SHOWN);
    this.outcome = el("p", { id: "outcome", role: "status" });
  }

  connectedCallback() {
    this.append(this.split, this.heal, this.chips.element, this.outcome);
    delegateClick(
      this,
      "data-do",
      (action) => void actions.run({ action, nodes: action === "split" ? minority() : undefined }),
    );
  }

  draw() {
    const faults = store.latest?.faults ?? [];
    const mayInject = store.commands;
    const hadFocus = [this.split, this.heal].some((button) => button === document.activeElement);
    this.split.hidden =
      !mayInject || nodeNames(store.latest).length < 2 || faults.some(({ cut }) => cut);
    this.heal.hidden = !mayInject || faults.every(({ kind }) => kind === "kill");
    if (hadFocus && this.split.hidden !== this.heal.hidden) {
      (this.split.hidden ? this.heal : this.split).focus();
    }
    this.chips.draw(store.shownState?.faults);
    setText(this.outcome, sanitize(timeline.live ? actions.command?.result : "", OUTPUT_MAX));
    setAttribute(this.outcome, "class", `level-${actions.command?.level ?? "ok"}`);
  }
}
