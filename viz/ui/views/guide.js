// The home view's dialogs: the help with the diagram legend and shortcuts, and the instructions for
// starting the lessons.

import { createDialog, el } from "../core/dom.js";
import { copyable, LESSONS_COMMAND } from "./empty_state.js";
import { legend } from "./incident_diagram.js";

const KEYS = `
[ older incident
] newer incident
← → previous or next row
p play the open incident
l back to now
y copy a link to this view
1 – 7 views of Raft
o open logs
t theme: auto, light, dark
? this help
`.trim().split("\n");

export function legendDialog() {
  const rows = KEYS.flatMap((line) => {
    const [, keys = "", text = ""] = /^(. [–→] ?.?|.) (.+)$/.exec(line) ?? [];
    return [el("dt", {}, ...keys.trim().split(" ").map((key) =>
      (key === "–" ? "to " : el("kbd", {}, key)))), el("dd", {}, text)];
  });
  return createDialog("Legend", legend(), el("h2", { class: "part" }, "Shortcuts"),
    el("dl", {}, ...rows));
}

export function lessonsDialog() {
  return createDialog("Learn Raft",
    el("p", {}, "Five short lessons on a simulated cluster: stop the leader and " +
      "see what happens. They need no network and no other program. Start them in a terminal:"),
    copyable(LESSONS_COMMAND));
}
