// Helpers that create and update DOM elements, and the icon set. Strings become text nodes and
// attributes must be on an allow-list, so untrusted data cannot inject markup.

import { iconPath } from "./icons.js";
import { sanitize } from "./sanitize.js";

const ATTRIBUTES = new Set([
  "class",
  "id",
  "role",
  "type",
  "for",
  "title",
  "tabindex",
  "scope",
  "value",
  "viewBox",
  "width",
  "height",
  "d",
  "cx",
  "cy",
  "r",
  "x",
  "y",
  "x1",
  "y1",
  "x2",
  "y2",
  "text-anchor",
  "hidden",
  "transform",
  "patternUnits",
  "stroke-dasharray",
  "placeholder",
  "fill",
  "rx",
  "stroke",
  "stroke-linecap",
  "stroke-linejoin",
  "stroke-width",
  "list",
]);

/** @typedef {Node|string|number|null|undefined|false} Child */
/** @typedef {Record<string, string|number|boolean|null|undefined>} Attributes */

/**
 * Creates an HTML element. Skips attributes and children that are null, undefined or false. Throws
 * if an attribute is not on the allow-list.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function el(tag, attributes = {}, ...children) {
  const node = document.createElement(tag);
  return populate(node, attributes, children);
}

/**
 * Creates an SVG element, with the same rules as el().
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, attributes = {}, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  return populate(node, attributes, children);
}

/**
 * @template {Element} T
 * @param {T} node
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function populate(node, attributes, children) {
  applyAttributes(node, attributes);
  for (const child of children) {
    if (child instanceof Node) node.append(child);
    else if (child || child === 0) node.append(String(child));
  }
  return node;
}

/**
 * @param {Element} node
 * @param {Attributes} attributes
 */
function applyAttributes(node, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === null || value === undefined || value === false) continue;
    const allowed = ATTRIBUTES.has(name) || name.startsWith("data-") || name.startsWith("aria-");
    if (!allowed) throw new Error(`the attribute ${name} is not on the list`);
    node.setAttribute(name, value === true ? "" : String(value));
  }
}

/** @param {...Child} children */
export function muted(...children) {
  return el("span", { class: "muted" }, ...children);
}

/**
 * Returns an element for untrusted text, which is sanitized and isolated from the direction of the
 * surrounding text.
 * @param {unknown} text
 * @param {number} [max]
 */
export function bdi(text, max) {
  return el("bdi", {}, sanitize(text, max));
}

/**
 * @param {Child} text
 * @param {string} label The name for screen readers.
 * @param {() => void} action
 */
export function smallButton(text, label, action) {
  const element = el("button", { class: "small", "aria-label": label }, text);
  element.addEventListener("click", action);
  return element;
}

/**
 * Returns the title bar of a view.
 * @param {string} title
 * @param {...Child} rest
 */
export function panelHead(title, ...rest) {
  return el("div", { class: "panel-head" }, el("h2", {}, title), ...rest);
}

/**
 * Returns a scrollable region that can be reached with the keyboard.
 * @param {string} name The CSS class.
 * @param {string} label
 * @param {Child} content
 */
export function scrollBox(name, label, content) {
  return el("div", { class: name, tabindex: 0, role: "region", "aria-label": label }, content);
}

/**
 * Returns a dialog with a title and a Close button.
 * @param {string} title
 * @param {...Child} rest
 */
export function createDialog(title, ...rest) {
  const close = el("button", {}, "Close");
  const dialog = el(
    "dialog",
    { "aria-label": title },
    el("div", { class: "help-head" }, el("h2", {}, title), close),
    ...rest,
  );
  close.addEventListener("click", () => dialog.close());
  return dialog;
}

/** @param {HTMLDialogElement} dialog */
export function toggleDialog(dialog) {
  if (dialog.open) dialog.close();
  else dialog.showModal();
}

/**
 * @param {string} id
 * @returns {HTMLElement}
 */
export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/**
 * Sets the text of `node` if it differs. Reuses the existing text node, because a new one forces
 * style and layout work. If the first child is an element, all children are replaced.
 * @param {Node} node
 * @param {string} text
 */
export function setText(node, text) {
  const { firstChild } = node;
  const target = firstChild instanceof Element ? node : (firstChild ?? node);
  if (target.textContent !== text) target.textContent = text;
}

/**
 * Sets an allow-listed attribute if its value differs, or removes it if `value` is null.
 * @param {Element} node
 * @param {string} name
 * @param {string|number|boolean|null} value
 */
export function setAttribute(node, name, value) {
  if (value === null) node.removeAttribute(name);
  else if (node.getAttribute(name) !== String(value)) {
    applyAttributes(node, { [name]: String(value) });
  }
}

/**
 * Listens for clicks inside `element`. Calls `action` with the value of the attribute `name` on the
 * closest ancestor of the target that has it, and with that ancestor.
 * @param {Element|Document} element
 * @param {string} name
 * @param {(value: string, element: Element) => void} action
 */
export function delegateClick(element, name, action) {
  element.addEventListener("click", ({ target }) => {
    const found = target instanceof Element ? target.closest(`[${name}]`) : null;
    if (found) action(found.getAttribute(name) ?? "", found);
  });
}

// ---- icons ----

/** @param {string} name */
export function icon(name) {
  const path = svg("path", { d: iconPath(name) });
  return svg("svg", { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" }, path);
}

/**
 * Changes the shape of an element that icon() created.
 * @param {Element} element
 * @param {string} name
 */
export function setIcon(element, name) {
  const path = element.firstElementChild;
  if (path) setAttribute(path, "d", iconPath(name));
}

export { iconPath };

/**
 * Registers a custom element and returns its instance in the document, or a new instance.
 * @template {HTMLElement} T
 * @param {string} tag
 * @param {new () => T} view
 * @param {string} [label] If given, the element becomes an ARIA region with this name.
 * @returns {T}
 */
export function defineView(tag, view, label) {
  customElements.define(tag, view);
  const element = /** @type {T} */ (document.querySelector(tag) ?? document.createElement(tag));
  if (label) {
    setAttribute(element, "role", "region");
    setAttribute(element, "aria-label", label);
  }
  return element;
}
