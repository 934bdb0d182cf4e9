// Helpers that create and update DOM elements, and the icon set. Strings become text nodes and
// attributes must be on an allow-list, so untrusted data cannot inject markup.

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

/**
 * SVG path data on a 16 × 16 grid. Unlike fonts and emoji, paths look the same on every machine.
 * @type {Record<string, string>}
 */
const PATHS = {
  crown: "M3 12.6h10M2.9 10.4 2 4.6l3.5 2.5L8 3l2.5 4.1L14 4.6l-.9 5.8z",
  ballot: "M3 2.5h10v11H3zM5.5 8l2 2 3.5-4.5",
  out: "M2 8h11M9 4l4 4-4 4",
  in: "M14 8H3M7 4 3 8l4 4",
  cross: "M3.5 3.5l9 9M12.5 3.5l-9 9",
  minus: "M3 8h10",
  plus: "M8 3v10M3 8h10",
  scissors: "M5 10.5 13 3M5 5.5 13 13M4 2a2 2 0 1 1-.1 0zM4 10a2 2 0 1 1-.1 0z",
  disk: "M2.5 2.5h8l3 3v8h-11zM5 2.5v4h5v-4",
  check: "M2.5 8.5 6.5 12.5 13.5 4",
  gear: "M8 5.5a2.5 2.5 0 1 1-.1 0zM8 1.5v3M8 11.5v3M1.5 8h3M11.5 8h3",
  person: "M8 2.5a2.5 2.5 0 1 1-.1 0zM2.5 14c.5-4 2.5-5 5.5-5s5 1 5.5 5",
  people: "M5 3a2.5 2.5 0 1 1-.1 0zM11 3a2.5 2.5 0 1 1-.1 0zM2.5 14c.5-4 2.5-5 5.5-5s5 1 5.5 5",
  bolt: "M9 1.5 3.5 9H8l-1 5.5L12.5 7H8z",
  power: "M8 1.5V8M4.5 4a5.5 5.5 0 1 0 7 0",
  stop: "M3.5 3.5h9v9h-9z",
  clock: "M8 2a6 6 0 1 1-.1 0zM8 4.5V8l2.5 1.5",
  text: "M2.5 4h11M2.5 8h11M2.5 12h7",
  torn: "M2 7l3 2 3-2 3 2 3-2",
  hash: "M6 3 5 13M11 3 10 13M2.5 6h11M2 10h11",
  link: "M6 5.5a2.5 2.5 0 1 1-.1 0zM10 5.5a2.5 2.5 0 1 1-.1 0z",
  pulse: "M1.5 8h3l2-4.5 3 9 2-4.5h3",
  camera: "M2 5h3l1-2h4l1 2h3v8H2zM8 6.5a2.5 2.5 0 1 1-.1 0z",
  dot: "M8 6.5a1.5 1.5 0 1 1-.1 0z",
  warn: "M8 2 1.5 13.5h13zM8 6.5v3.5M8 12v.4",
  question: "M5 6a3 3 0 1 1 3 3v2M8 13v.4",
  chain:
    "M6.5 9.5l3-3M7 4.5l1.7-1.7a3 3 0 0 1 4.3 4.3L11.5 9M9 11.5l-1.7 1.7a3 3 0 0 1-4.3-4.3L4.7 7",
  half: "M8 2a6 6 0 1 0 .1 0zM8 2v12",
  down: "M3.5 6 8 10.5 12.5 6",
  play: "M4.5 2.5l8 5.5-8 5.5z",
  pause: "M5.5 3v10M10.5 3v10",
  ArrowLeft: "M10.5 3 5 8l5.5 5",
  ArrowRight: "M5.5 3 11 8l-5.5 5",
};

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

/**
 * @param {string} name
 * @returns {string} The icon's SVG path data; a dot if the name is unknown.
 */
export function iconPath(name) {
  return PATHS[name] ?? PATHS["dot"] ?? "";
}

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
