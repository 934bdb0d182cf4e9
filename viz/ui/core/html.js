// Preact, and the elements that all views share. Strings become text nodes, so untrusted data
// cannot inject markup. It must never become the name of a tag or a property, or a whole URL.

import { h } from "../vendor/preact/index.js";
import { iconPath } from "./icons.js";
import { sanitize } from "./sanitize.js";

export { Fragment, h, render } from "../vendor/preact/index.js";
export { useEffect, useLayoutEffect, useMemo, useRef, useState } from "../vendor/preact/hooks.js";

/** @typedef {import("../vendor/preact/index.js").ComponentChildren} Children */

/** @param {...Children} children */
export function muted(...children) {
  return h("span", { class: "muted" }, ...children);
}

/**
 * Returns untrusted text, sanitized and isolated from the direction of the surrounding text.
 * @param {unknown} text
 * @param {number} [max]
 */
export function bdi(text, max) {
  return h("bdi", {}, sanitize(text, max));
}

/**
 * @param {string} name See icons.js.
 * @param {string} [classes]
 */
export function icon(name, classes = "") {
  const props = { class: `icon ${classes}`.trim(), viewBox: "0 0 16 16", "aria-hidden": true };
  return h("svg", props, h("path", { d: iconPath(name) }));
}

/**
 * @param {Children} text
 * @param {string} label The name for screen readers.
 * @param {() => void} onClick
 */
export function smallButton(text, label, onClick) {
  return h("button", { class: "small", "aria-label": label, onClick }, text);
}

/**
 * Returns the title bar of a panel.
 * @param {string} title
 * @param {...Children} rest
 */
export function panelHead(title, ...rest) {
  return h("div", { class: "panel-head" }, h("h2", {}, title), ...rest);
}

/**
 * Returns a scrollable region that can be reached with the keyboard.
 * @param {string} name The CSS class.
 * @param {string} label
 * @param {Children} content
 */
export function scrollBox(name, label, content) {
  return h("div", { class: name, tabIndex: 0, role: "region", "aria-label": label }, content);
}
