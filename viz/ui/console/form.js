// The forms in the console's dialogs.

import { closeDialog, openDialog } from "../core/dialogs.js";
import { h, muted, useLayoutEffect, useRef, useState } from "../core/html.js";
import { isConnected, mayWrite, notify } from "../core/shell.js";
import { button, failure } from "./parts.js";
import { refresh } from "./reads.js";

/** @typedef {import("../core/html.js").Children} Children */
/**
 * @typedef {object} FormProps
 * @property {string} label The text of the button that submits the form.
 * @property {(textOf: (field: string) => string) => Promise<unknown>} submit The dialog stays open
 *   if this throws or returns false. The view is read again in any case.
 * @property {string} [busyText] What the form says until `submit` has finished.
 * @property {Children} [children]
 */

/** The properties of a control into which names and values are typed. */
export const VERBATIM = { spellcheck: false, autocapitalize: /** @type {const} */ ("off") };

/** @param {FormProps} props */
export function Form({ label, submit, busyText = "", children }) {
  const ref = useRef(/** @type {HTMLFormElement|null} */ (null));
  const [state, setState] = useState(/** @type {{isBusy?: boolean, error?: unknown}} */ ({}));
  useLayoutEffect(() => {
    const first = ref.current?.querySelector("input, textarea, select");
    if (first instanceof HTMLElement) Object.assign(first, { autofocus: true }).focus();
  }, []);
  const onSubmit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    const form = /** @type {HTMLFormElement} */ (ref.current);
    setState({ isBusy: true });
    try {
      const isDone = (await submit((name) => form[name].value)) !== false;
      if (isDone && form.isConnected) closeDialog();
      else setState({});
    } catch (error) {
      if (form.isConnected) setState({ error });
      else notify(`${label}: ${/** @type {Error} */ (error).message}`);
    }
    refresh();
  };
  // The second click of a double click on the button that opened the dialog must not confirm it.
  const onClick = (/** @type {MouseEvent} */ click) => click.detail > 1 && click.preventDefault();
  const disabled = state.isBusy || !isConnected();
  return h(
    "form",
    { ref, onSubmit },
    children,
    Boolean(state.error) && failure(state.error),
    state.isBusy && busyText && muted(busyText),
    !isConnected() && failure("vizor is not connected, so nothing can be changed."),
    h("button", { class: "primary", disabled, onClick }, label),
  );
}

/**
 * @param {string} title
 * @param {() => Children} draw
 */
export function openConsoleDialog(title, draw) {
  openDialog(title, draw, "console");
}

/**
 * Opens a dialog that has one form.
 * @param {string} title
 * @param {Children[]} content
 * @param {string} label
 * @param {FormProps["submit"]} submit
 */
export function openForm(title, content, label, submit) {
  openConsoleDialog(title, () => h(Form, { label, submit }, ...content));
}

/**
 * Returns a labeled control, whose text the form's `submit` gets by `name`.
 * @param {string} label
 * @param {"input"|"textarea"} control
 * @param {{name: string, defaultValue?: string, type?: string, placeholder?: string}} props
 */
export function field(label, control, props) {
  return h("label", {}, label, h(/** @type {string} */ (control), { ...VERBATIM, ...props }));
}

/**
 * Returns a button that opens a dialog for a change, unless the viewer can make none.
 * @param {string} text
 * @param {() => void} open
 */
export function writeButton(text, open) {
  return mayWrite() && button(text, open);
}
