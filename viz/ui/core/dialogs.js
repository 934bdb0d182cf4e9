// The page has at most one dialog, which no view contains, so that no view can hide it.

import { h, useLayoutEffect, useRef } from "./html.js";
import { page } from "./page.js";

/** @typedef {import("./html.js").Children} Children */

/** @type {{key: number, title: string, draw: () => Children, className: string}|null} */
let current = null;
let opened = 0;

/**
 * Opens a modal dialog in place of any other.
 * @param {string} title
 * @param {() => Children} draw Returns its contents, whenever the page is drawn.
 * @param {string} [className]
 */
export function openDialog(title, draw, className = "") {
  opened += 1;
  current = { key: opened, title, draw, className };
  page.changed();
}

/** @param {string} [title] Without it, any dialog counts. */
export function isDialogOpen(title) {
  return current !== null && (title ?? current.title) === current.title;
}

export function closeDialog() {
  current = null;
  page.changed();
}

/** @param {{title: string, className: string, children?: Children}} props */
function Dialog({ title, className, children }) {
  const ref = useRef(/** @type {HTMLDialogElement|null} */ (null));
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    return () => dialog?.close(); // This returns the focus to where it was.
  }, []);
  const close = h("button", { onClick: closeDialog }, "Close");
  return h(
    "dialog",
    { ref, class: className, "aria-label": title, onCancel: closeDialog },
    h("div", { class: "help-head" }, h("h2", {}, title), close),
    children,
  );
}

/** Draws the open dialog, if any. */
export function Dialogs() {
  return current && h(Dialog, current, current.draw());
}
