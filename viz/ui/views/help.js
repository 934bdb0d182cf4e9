// The help dialog of the advanced views, which lists the shortcuts and the filter syntax.

import { createDialog, el, toggleDialog } from "../core/dom.js";
import { BINDINGS, keyLabel } from "../core/shortcuts.js";

const FILTERS = `node:n2,n3|events from these nodes
type:vote,role|by type; msg means msg.send, msg.recv, …
mod:raft  msg:AppendEntries|by module or message kind; append* matches a prefix
T3  term>=3  idx:15  n<1000|by term, log index or event number
lvl>=warn|trace, debug, info, warn, error
key:k1|events for this key
word  "two words"|in the event text, ignoring case
hb  late  gap|heartbeats and stats; late or lost events
-hb  -node:n1|a minus excludes matches`;

export class HelpView extends HTMLElement {
  constructor() {
    super();
    this.dialog = createDialog("Shortcuts",
      el("dl", {}, ...BINDINGS.flatMap((binding) => [
        el("dt", {}, ...binding.keys.map((key) => el("kbd", {}, keyLabel(key)))),
        el("dd", {}, binding.text)])),
      el("h2", {}, "Filter"),
      el("dl", {}, ...FILTERS.split("\n").flatMap((line) => {
        const [syntax, text] = line.split("|");
        return [el("dt", {}, el("code", {}, syntax)), el("dd", {}, text)];
      })),
      el("p", {}, "Color and number show the term; shape and label show the role. " +
        "A red row marks lost or collapsed events."));
  }

  connectedCallback() {
    this.append(this.dialog);
  }

  toggle() {
    toggleDialog(this.dialog);
  }
}
