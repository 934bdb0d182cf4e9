// The client of the stage: a write to the leader, and what the latest requests had returned at the
// shown moment.

import { actions } from "../../core/actions.js";
import { h, panelHead } from "../../core/html.js";
import { isConnected, mayCommand, mayWrite, shownAt, store, timeline } from "../../core/shell.js";
import { requestRow } from "../stage/parts.js";
import { requestForm } from "./controls.js";

const REQUESTS_SHOWN = 3;

/** Returns what the user can do, or how to get the controls that are missing. */
function hintText() {
  if (!timeline.live || !isConnected()) return "Click the bar below to go back in time.";
  if (mayWrite() && mayCommand()) {
    const first = actions.requests.length === 0 ? "Write a key, and watch it reach the logs. " : "";
    return `${first}Click a node to send it a request, or to kill, pause or isolate it.`;
  }
  const flags = [
    !mayWrite() && "-allow-writes to write keys",
    !mayCommand() && "-allow-chaos to inject faults",
  ].filter(Boolean);
  return `Start vizor with ${flags.join(" and ")}, or run graftd demo.`;
}

export function Client() {
  const requests = actions.requestsAt(shownAt() || Infinity);
  const rows = requests.map(({ text, outcome }, i) => requestRow(text, outcome, i));
  const form = mayWrite() && requestForm(store.latest?.leader ?? "", false);
  return h(
    "vizor-client",
    {},
    (form || rows.length > 0) && panelHead("What the client saw", form),
    h("ol", { id: "requests", "aria-live": "polite" }, rows.slice(-REQUESTS_SHOWN)),
    rows.length < REQUESTS_SHOWN && h("p", { class: "muted" }, hintText()),
  );
}
