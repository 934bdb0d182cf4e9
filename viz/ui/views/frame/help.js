// The help dialog: what the current view needs explained, and the keys.

import { openDialog } from "../../core/dialogs.js";
import { h } from "../../core/html.js";
import { SHORTCUTS } from "../../core/shortcuts.js";

/** @type {Record<string, string>} */
const GLYPHS = { ArrowLeft: "←", ArrowRight: "→" };

/** @param {import("./views.js").View} view */
export function openHelp({ module }) {
  const keys = SHORTCUTS.map(([key, , text]) => [
    h("dt", {}, h("kbd", {}, GLYPHS[key] ?? key)),
    h("dd", {}, text),
  ]);
  openDialog("Help", () => [
    module.help(),
    h("h2", { class: "part" }, "Shortcuts"),
    h("dl", {}, keys),
  ]);
}
