// The home view's help dialog, with the diagram legend and the shortcuts.

import { createDialog, el } from "../core/dom.js";
import { legend } from "./incident_diagram.js";

const KEYS = `
[ older incident
] newer incident
← → previous or next row
p play the open incident
l back to now
y copy a link to this view
1 – 4 views of Raft
o open a recording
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
