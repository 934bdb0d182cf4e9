// The result of the invariant checks in the header, and the dialog that lists each of them.

import { createDialog, el, icon, muted, setAttribute } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";

/** @type {Record<string, string>} */
const VERDICTS = {
  holds: "holds",
  violated: "is broken",
  "not checked": "has not been put to the test",
  unknown: "cannot be decided from this history",
};

export class Invariants {
  /** @param {HTMLElement} button */
  constructor(button) {
    this.button = button;
    this.list = el("ul");
    const dialog = createDialog(
      "Invariants",
      el(
        "p",
        {},
        "An invariant is a rule that must always hold. After each step, these are checked " +
          "against all that has happened, except for local reads and for logs that a script " +
          "has made up.",
      ),
      this.list,
    );
    document.body.append(dialog);
    button.addEventListener("click", () => dialog.showModal());
  }

  /** @param {import("./types.js").Replay|null} replay */
  draw(replay) {
    const { checks = [] } = replay ?? {};
    const broken = checks.find(({ verdict }) => verdict === "violated");
    this.button.hidden = !replay;
    setAttribute(this.button, "class", broken ? "level-bad" : "level-ok");
    this.button.replaceChildren(
      icon(broken ? "warn" : "check"),
      broken ? `${broken.title} is broken` : "No invariant is broken",
    );
    this.list.replaceChildren(
      ...checks.map(({ title, verdict, violation }) =>
        el(
          "li",
          { class: verdict === "violated" ? "level-bad" : null },
          el("b", {}, title),
          ` ${VERDICTS[verdict]}. `,
          muted(sanitize(violation, 300)),
        ),
      ),
    );
  }
}
