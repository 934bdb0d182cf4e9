// The controls that act on the cluster: a client's requests, and the commands for faults.

import { actions } from "../../core/actions.js";
import { h } from "../../core/html.js";
import { draftInput } from "../stage/parts.js";

/**
 * Returns a text box for "key=value", with the buttons that write and read the key.
 * @param {string} node It receives the requests; if empty, any node with a quorum does.
 * @param {boolean} hasReads
 */
export function requestForm(node, hasReads) {
  const onSubmit = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const level = event.submitter?.dataset["read"];
    void (level ? actions.read(node, level) : actions.write(node));
  };
  const reads = [
    ["Read", "linearizable", "a linearizable read, which a quorum confirms"],
    ["Local read", "local", "this node’s own copy, which may be outdated"],
  ];
  return h(
    "form",
    { onSubmit },
    draftInput({ title: "a key and a value, such as x=1", pattern: "[^=]+(=.*)?" }),
    h("button", { class: "primary" }, "Write"),
    hasReads &&
      reads.map(([label, level, title]) => h("button", { "data-read": level, title }, label)),
  );
}

/**
 * Returns a button that runs a command. It ignores the second click of a double click, which would
 * repeat the command or, because the button turns into its opposite, undo it.
 * @param {import("../../core/actions.js").Command} command
 * @param {{class?: string, title?: string, disabled?: boolean}} props
 * @param {...import("../../core/html.js").Children} label
 */
export function commandButton(command, props, ...label) {
  const onClick = (/** @type {MouseEvent} */ { detail }) => detail < 2 && void actions.run(command);
  return h("button", { ...props, "data-do": command.action, onClick }, ...label);
}
