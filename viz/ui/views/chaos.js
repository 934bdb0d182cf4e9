// Controls for injecting faults and writing keys, shown if vizor runs with -allow-chaos. vizor
// executes each action as a `graftd chaos` or `graftd client` command and returns the output.

import { delegateClick, el, setText } from "../core/dom.js";
import { nodeNames } from "../core/roles.js";
import { sanitize, sanitizeBlock } from "../core/sanitize.js";

const OUTPUT_MAX = 4000;

/** @typedef {import("../core/store.js").Store} Store */

/** @param {string} action */
function button(action) {
  return el("button", { "data-do": action }, action);
}

/**
 * @param {string} label
 * @param {string} value
 */
function textInput(label, value) {
  return el("input", { "aria-label": label, placeholder: label, value });
}

export class ChaosView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.node = el("select", { "aria-label": "node" });
    this.peer = el("select", { "aria-label": "peer" });
    this.time = textInput("delay", "200ms");
    this.name = textInput("key", "");
    this.value = textInput("value", "");
    this.output = el("pre", { "aria-live": "polite" });
  }

  connectedCallback() {
    const line = (/** @type {Node[]} */ ...parts) => el("p", { class: "chips" }, ...parts);
    this.append(line(this.node, ...["kill", "pause", "resume", "isolate", "clear"].map(button)),
      line(this.peer, button("cut"), this.time, button("delay")),
      line(this.name, this.value, button("put")), this.output);
    delegateClick(this, "data-do", (action) => void this.#sendCommand(action));
  }

  /** @param {Store} store */
  draw(store) {
    this.hidden = !store.commands;
    const names = nodeNames(store.state);
    const key = JSON.stringify(names);
    if (key === this.key) return;
    this.key = key;
    for (const select of [this.node, this.peer]) {
      const { value } = select;
      select.replaceChildren(...names.map((name) => el("option", { value: name },
        sanitize(name, 24))));
      if (names.includes(value)) select.value = value;
    }
  }

  /** @param {string} action */
  async #sendCommand(action) {
    setText(this.output, "…");
    const command = { action, node: this.node.value, peer: this.peer.value,
      time: this.time.value, key: this.name.value, value: this.value.value };
    let text;
    try {
      const response = await fetch("api/command",
        { method: "POST", body: JSON.stringify(command) });
      const body = await response.json();
      text = response.ok ? `$ ${body.command}\n${body.output}` : body.error.message;
    } catch (error) {
      text = String(error);
    }
    setText(this.output, sanitizeBlock(text, OUTPUT_MAX));
  }
}
