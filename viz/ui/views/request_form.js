// A text box for "key=value", with the buttons that write and read the key.

import { actions } from "../core/actions.js";
import { delegateClick, el } from "../core/dom.js";

export class RequestForm {
  /**
   * @param {() => string} target Returns the node that receives the requests.
   * @param {boolean} hasReads
   */
  constructor(target, hasReads) {
    this.input = el("input", {
      "aria-label": "key=value",
      title: "a key and a value, such as x=1",
    });
    Object.assign(this.input, {
      required: true,
      pattern: "[^=]+(=.*)?",
      spellcheck: false,
      autocapitalize: "off",
    });
    this.write = el("button", { class: "primary" }, "Write");
    const reads = hasReads
      ? [
          el(
            "button",
            {
              type: "button",
              "data-read": "linearizable",
              title: "a linearizable read, which a quorum confirms",
            },
            "Read",
          ),
          el(
            "button",
            {
              type: "button",
              "data-read": "local",
              title: "this node’s own copy, which may be outdated",
            },
            "Local read",
          ),
        ]
      : [];
    this.element = el("form", {}, this.input, this.write, ...reads);
    this.input.addEventListener("input", () => actions.setDraft(this.input.value));
    this.element.addEventListener("submit", (event) => {
      event.preventDefault();
      void actions.write(target());
    });
    delegateClick(this.element, "data-read", (level) => {
      if (!this.element.reportValidity()) return;
      void actions.read(target(), level === "local" ? "local" : "linearizable");
    });
  }

  draw() {
    if (this.input.value !== actions.draft) this.input.value = actions.draft;
    this.element.hidden = !actions.mayWrite;
  }
}
