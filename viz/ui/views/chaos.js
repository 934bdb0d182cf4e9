// Controls for injecting faults, shown if vizor runs with -allow-chaos. vizor executes each action
// as a `graftd chaos` command and returns the output.

import { delegateClick, el, setText } from "../core/dom.js";
import { nodeNames } from "../core/roles.js";
import { sanitize, sanitizeBlock } from "../core/sanitize.js";
import { postJson } from "../core/startup_token.js";

const OUTPUT_MAX = 4000;

/** @typedef {import("../core/store.js").Store} Store */

/**
 * @param {string} action
 * @param {string} text
 */
function button(action, text) {
  return el("button", { "data-do": action }, text);
}

/**
 * @param {string} title
 * @param {...Node} controls
 */
function group(title, ...controls) {
  return el("fieldset", {}, el("legend", {}, title), ...controls);
}

export class ChaosView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.node = el("select", { "aria-label": "node" });
    this.peer = el("select", { "aria-label": "peer" });
    this.time = el("input", { "aria-label": "delay", value: "200ms" });
    this.output = el("pre", { "aria-live": "polite" });
  }

  connectedCallback() {
    this.append(group("On the node", this.node),
      group("Its process", button("kill", "Kill"), button("pause", "Pause"),
        button("resume", "Resume")),
      group("Its network", button("isolate", "Isolate from all"), button("cut", "Cut link to"),
        this.peer, button("delay", "Delay by"), this.time, button("clear", "End all faults")),
      this.output);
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
    const command = { action, node: this.node.value, peer: this.peer.value, time: this.time.value };
    let text;
    try {
      const response = await postJson("api/command", command);
      const body = await response.json();
      text = response.ok ? `$ ${body.command}\n${body.output}` : body.error.message;
    } catch (error) {
      text = String(error);
    }
    setText(this.output, sanitizeBlock(text, OUTPUT_MAX));
  }
}
