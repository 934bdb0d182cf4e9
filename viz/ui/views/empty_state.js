// The first visit: nothing has reported yet. Three ways to begin, and what it looks like then.

import { EXAMPLE } from "../core/example.js";
import { el } from "../core/dom.js";
import { Story } from "../core/timeline.js";
import { copyText } from "./copy.js";
import { legend } from "./incident_diagram.js";

export const LESSONS_COMMAND = "graftd vizor lessons";

/** @param {string} line */
export function copyable(line) {
  const button = el("button", { "aria-label": `copy ${line}` }, "Copy");
  button.addEventListener("click", () => void copyText(line, button));
  return el("div", { class: "copyable" }, el("code", {}, line), button);
}

/**
 * @param {string} title
 * @param {string} text
 * @param {...Node} rest
 */
function way(title, text, ...rest) {
  return el("section", {}, el("h2", {}, title), el("p", {}, text), ...rest);
}

export class FirstView extends HTMLElement {
  connectedCallback() {
    const story = new Story();
    const journey = document.createElement("vizor-journey");
    const example = /** @type {import("./incident.js").JourneyView} */ (journey);
    example.heading = "Example: a leader failover";
    story.begin(EXAMPLE, "an example");
    story.onChange = () => example.draw(story, 0);
    example.onChoose = (id, row) => story.choose(id, row);
    this.append(
      el("div", { class: "ways" },
        way("Analyze your logs",
          "From graftd, etcd, Consul, Nomad or Vault. Files are sent only to this vizor.",
          el("button", { class: "drop", "aria-keyshortcuts": "o" }, el("b", {}, "Drop files here"),
            "or choose them")),
        way("Watch your cluster",
          "Start each node with one more flag. It appears here within a second.",
          copyable(`graftd node -id node0 -vizor ${location.origin} ~/graftd/node0`)),
        way("See how Raft works",
          "Five short lessons on a simulated cluster. Stop the leader and see what " +
          "happens.", copyable(LESSONS_COMMAND))),
      el("div", { class: "columns" }, journey, el("aside", { "aria-label": "diagram legend" },
        el("h2", { class: "part" }, "Legend"), legend())));
    example.draw(story, 0);
  }
}
