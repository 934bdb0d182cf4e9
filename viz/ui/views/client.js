// The client of the stage: a write to the leader, and what the latest requests returned.

import { actions } from "../core/actions.js";
import { el, muted, panelHead, setText } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { store, timeline } from "../core/shell.js";
import { RequestForm } from "./request_form.js";

const REASON_MAX = 200;

/** Returns what the user can do, or how to get the controls that are missing. */
function hintText() {
  if (!timeline.live) return "Click the bar below to go back in time.";
  if (actions.mayWrite && store.commands) {
    const first = actions.requests.length === 0 ? "Write a key, and watch it reach the logs. " : "";
    return `${first}Click a node to send it a request, or to kill, pause or isolate it.`;
  }
  const flags = [
    !actions.mayWrite && "-allow-writes to write keys",
    !store.commands && "-allow-chaos to inject faults",
  ].filter(Boolean);
  return `Start vizor with ${flags.join(" and ")}, or run graftd demo.`;
}

export class ClientView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.form = new RequestForm(() => store.latest?.leader ?? "", false);
    this.head = panelHead("What the client saw", this.form.element);
    this.list = el("ol", { id: "requests", "aria-live": "polite" });
    this.hint = el("p", { class: "muted" });
  }

  connectedCallback() {
    this.append(this.head, this.list, this.hint);
  }

  draw() {
    this.form.draw();
    this.head.hidden = !actions.mayWrite;
    const isLater = (/** @type {number} */ at) => store.paused !== null && at > store.cursorAt;
    const requests = timeline.live ? actions.requests.filter(({ at }) => !isLater(at)) : [];
    this.hint.hidden = requests.length > 2;
    setText(this.hint, hintText());
    const key = JSON.stringify(requests);
    if (key === this.key) return;
    this.key = key;
    this.list.replaceChildren(
      ...requests.map(({ text, outcome }) =>
        el(
          "li",
          {},
          el("span", {}, text),
          " ",
          el(
            "span",
            {},
            el("b", { class: `level-${outcome.level}` }, sanitize(outcome.result, REASON_MAX)),
            " ",
            muted(sanitize(outcome.reason ?? "", REASON_MAX)),
          ),
        ),
      ),
    );
  }
}
