// The result of the invariant checks in the header, and the dialog that lists each of them.

import { openDialog } from "../core/dialogs.js";
import { h, icon, muted } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";

/** @type {Record<string, string>} */
const VERDICTS = {
  holds: "holds",
  violated: "is broken",
  "not checked": "has not been put to the test",
  unknown: "cannot be decided from this history",
};

const EXPLANATION =
  "An invariant is a rule that must always hold. After each step, these are checked against all " +
  "that has happened, except for local reads and for logs that a script has made up.";

/** @param {import("./session.js").Session} session */
export function invariantsButton(session) {
  const broken = session.replay?.broken;
  const onClick = () =>
    openDialog("Invariants", () => [
      h("p", {}, EXPLANATION),
      h("ul", {}, session.replay?.checks.map(describeCheck)),
    ]);
  return h(
    "button",
    { id: "invariants", class: broken ? "level-bad" : "level-ok", onClick },
    icon(broken ? "warn" : "check"),
    broken ? `${broken.title} is broken` : "No invariant is broken",
  );
}

/** @param {import("./types.js").Check} check */
function describeCheck({ title, verdict, violation }) {
  const parts = [h("b", {}, title), ` ${VERDICTS[verdict]}. `, muted(sanitize(violation, 300))];
  return h("li", { class: verdict === "violated" ? "level-bad" : "" }, parts);
}
