// The view that is shown while no node has reported: two ways to start, and an example incident.

import { EXAMPLE } from "../core/example.js";
import { el } from "../core/dom.js";
import { Timeline } from "../core/timeline.js";
import { copyText } from "./copy.js";
import { legend } from "./incident_diagram.js";

/**
 * Returns a command line with a Copy button.
 * @param {string} line
 */
function copyable(line) {
  const button = el("button", { "aria-label": `copy ${line}` }, "Copy");
  button.addEventListener("click", () => void copyText(line, button));
  return el("div", { class: "copyable" }, el("code", {}, line), button);
}

/**
 * @param {string} title
 * @param {string} text
 * @param {...Node} rest
 */
function startOption(title, text, ...rest) {
  return el("section", {}, el("h2", {}, title), el("p", {}, text), ...rest);
}

export class EmptyStateView extends HTMLElement {
  connectedCallback() {
    const timeline = new Timeline();
    const element = document.createElement("vizor-journey");
    const example = /** @type {import("./incident.js").IncidentsView} */ (element);
    example.heading = "Example: a leader failover";
    timeline.replace(EXAMPLE, "an example");
    timeline.onChange = () => example.draw(timeline, 0);
    example.onSelect = (id, stepIndex) => timeline.selection.select(id, stepIndex);
    this.append(
      el(
        "div",
        { class: "ways" },
        startOption(
          "Watch your cluster",
          "Start vizor with the address of any member. It also accepts etcdctl’s flags.",
          copyable("graftd vizor serve -nodes 127.0.0.1:11000"),
        ),
        startOption(
          "See how Raft works",
          "A course on the Raft paper, in which you deliver or drop each message " + "yourself.",
          el(
            "button",
            { class: "open-lessons", "data-action": "lessons" },
            el("b", {}, "Open the lessons"),
          ),
        ),
      ),
      el(
        "div",
        { class: "columns" },
        element,
        el(
          "aside",
          { "aria-label": "diagram legend" },
          el("h2", { class: "part" }, "Legend"),
          legend(),
        ),
      ),
    );
    example.draw(timeline, 0);
  }
}
