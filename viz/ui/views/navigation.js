// The links to all views, which index.html lists. In a narrow window they form a menu.

import { byId, setAttribute, setText } from "../core/dom.js";

/** Makes the menu open on its button, and close on any other click or on Escape. */
export function initNavigation() {
  const button = byId("menu");
  document.addEventListener("click", ({ target }) => setAttribute(button, "aria-expanded",
    target instanceof Node && button.contains(target) && button.ariaExpanded !== "true"));
  document.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") setAttribute(button, "aria-expanded", false);
  });
}

/**
 * Marks `view` as the current one.
 * @param {string} view
 */
export function showCurrentView(view) {
  setAttribute(document.body, "data-view", view);
  for (const link of byId("tabs").querySelectorAll("a")) {
    const isCurrent = link.dataset["view"] === view;
    setAttribute(link, "aria-current", isCurrent ? "page" : null);
    if (isCurrent) setText(byId("menu-text"), link.text);
  }
}
