// The help dialog: the shortcuts, and what the current view needs explained.

import { createDialog, el } from "../core/dom.js";
import { SHORTCUTS } from "../core/shortcuts.js";
import { legend } from "./incident_diagram.js";

const FILTERS = `node:n2,n3|events from these nodes
type:vote,role|by type; msg means msg.send, msg.recv, …
mod:raft  msg:AppendEntries|by module or message kind; append* matches a prefix
T3  term>=3  idx:15  n<1000|by term, log index or event number
lvl>=warn|trace, debug, info, warn, error
key:k1|events for this key
word  "two words"|in the event text, ignoring case
hb  late  gap|heartbeats and stats; late or lost events
-hb  -node:n1|a minus excludes matches`;
const STAGE =
  "A node’s color and number show its term. The crown marks a leader, a dashed " +
  "outline a candidate, and the arc the time until its election timeout. The message diagram " +
  "shows the latest write, election or catch-up in causal order, and is not to scale.";
/** @type {Record<string, string>} */
const GLYPHS = { ArrowLeft: "←", ArrowRight: "→" };

function filterHelp() {
  return [
    el("h2", { class: "part" }, "Filter"),
    el(
      "dl",
      {},
      ...FILTERS.split("\n").flatMap((line) => {
        const [syntax, text] = line.split("|");
        return [el("dt", {}, el("code", {}, syntax)), el("dd", {}, text)];
      }),
    ),
  ];
}

/** @param {string|undefined} view */
export function helpDialog(view) {
  return createDialog(
    "Help",
    view === "story" && legend(),
    view === "overview" && el("p", {}, STAGE),
    el("h2", { class: "part" }, "Shortcuts"),
    el(
      "dl",
      {},
      ...SHORTCUTS.flatMap(([key, , text]) => [
        el("dt", {}, el("kbd", {}, GLYPHS[key] ?? key)),
        el("dd", {}, text),
      ]),
    ),
    ...(view === "events" ? filterHelp() : []),
  );
}
