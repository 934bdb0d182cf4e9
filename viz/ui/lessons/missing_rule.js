// The label that names the rule which the servers lack, and the dialog that states the rule.

import { openDialog } from "../core/dialogs.js";
import { h, icon } from "../core/html.js";

/** @param {import("./types.js").Rule} rule */
export function missingRuleLabel({ title, paper, source, ours }) {
  const heading = `Raft without ${title}`;
  const onClick = () =>
    openDialog(heading, () => [
      h("p", {}, `These servers lack a rule of the Raft paper (${source}):`),
      h("blockquote", {}, `“${paper}”`),
      h("p", {}, `In our words: ${ours}`),
    ]);
  const contents = [icon("warn"), h("span", {}, heading), h("u", {}, "Read the rule")];
  return h("button", { id: "missing-rule", onClick }, contents);
}
