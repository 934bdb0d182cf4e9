// The menu of a node in the ring: its state, the requests of a client, and the faults to inject.

import { actions } from "../core/actions.js";
import { bdi, delegateClick, el, muted, setAttribute, setText } from "../core/dom.js";
import { isHalted } from "../core/roles.js";
import { sanitize } from "../core/sanitize.js";
import { store, timeline } from "../core/shell.js";
import { formatCount } from "../core/time.js";
import { RequestForm } from "./request_form.js";

/** @typedef {import("../core/types.js").NodeState} NodeState */

export class NodeMenu {
  constructor() {
    this.name = "";
    this.title = el("b");
    this.facts = muted();
    this.form = new RequestForm(() => this.name, true);
    this.kill = el("button");
    this.pause = el("button");
    this.isolate = el("button");
    this.delay = el("button", { "data-time": "10s" });
    this.faults = el("div", { class: "buttons" }, this.kill, this.pause, this.isolate, this.delay);
    this.element = el(
      "div",
      { class: "node-menu", role: "group" },
      el("p", {}, this.title, " ", this.facts),
      this.form.element,
      this.faults,
    );
    delegateClick(
      this.faults,
      "data-do",
      (action, button) =>
        void actions.run({
          action,
          node: this.name,
          time: button.getAttribute("data-time") ?? undefined,
        }),
    );
  }

  /**
   * @param {string} name
   * @param {import("../core/types.js").ClusterState} state
   */
  draw(name, state) {
    if (name !== this.name) this.title.replaceChildren(bdi(name, 24));
    this.name = name;
    setAttribute(this.element, "aria-label", sanitize(name, 24));
    const node = state.nodes[name];
    setText(this.facts, node ? describe(name, node) : "");
    this.form.draw();
    this.faults.hidden = !store.commands;
    this.#drawFaults();
  }

  /** The buttons act on the present, even while the views show the past. */
  #drawFaults() {
    const { nodes = {}, faults = [] } = store.latest ?? {};
    const node = nodes[this.name] ?? { role: "unknown", state: "" };
    const own = faults.filter((fault) => fault.nodes?.includes(this.name));
    const isDown = node.state === "down";
    const canRestart = timeline.vizor.isDemo;
    toggle(this.kill, isDown && canRestart, ["kill", "Kill"], ["restart", "Restart"]);
    toggle(this.pause, node.state === "paused", ["pause", "Pause"], ["resume", "Resume"]);
    toggle(
      this.isolate,
      own.some(({ cut, peer }) => cut && !peer),
      ["isolate", "Isolate"],
      ["clear", "Reconnect"],
    );
    toggle(
      this.delay,
      own.some(({ kind }) => kind === "delay"),
      ["delay", "Delay 10 s"],
      ["clear", "End delay"],
    );
    this.kill.disabled = isDown && !canRestart;
    this.pause.disabled = isDown;
    this.isolate.disabled = isHalted(node);
    this.delay.disabled = isHalted(node);
  }
}

/**
 * Makes a button inject a fault or, while that is active, end it.
 * @param {HTMLButtonElement} button
 * @param {boolean} isActive
 * @param {[string, string]} inject The action and the label.
 * @param {[string, string]} end
 */
function toggle(button, isActive, inject, end) {
  const [action, label] = isActive ? end : inject;
  setText(button, label);
  setAttribute(button, "data-do", action);
  setAttribute(button, "class", isActive ? "undo" : null);
}

/**
 * @param {string} name
 * @param {NodeState} node
 */
function describe(name, { vote, commit }) {
  const choice = vote === name ? "itself" : sanitize(vote, 14);
  return `${vote ? `voted for ${choice} · ` : ""}commit index ${formatCount(commit)}`;
}
