// The links to all views, which index.html lists. The rare ones and the tools are in a menu.

import { byId, setAttribute, setText } from "../core/dom.js";

/** Makes the menu open on its button, and close on any other click or on Escape. */
export function initNavigation() {
  const button = byId("menu");
  document.addEventListener("click", ({ target }) => {
    // These items show their result in their own text.
    if (target instanceof Element && target.closest("#link, #theme")) return;
    setAttribute(
      button,
      "aria-expanded",
      target instanceof Node && button.contains(target) && button.ariaExpanded !== "true",
    );
  });
  document.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") setAttribute(button, "aria-expanded", false);
  });
}

/**
 * Marks `view` as the current one. The menu's button names it if it is in the menu.
 * @param {string} view
 */
export function showCurrentView(view) {
  setAttribute(document.body, "data-view", view);
  let title = "";
  for (const link of byId("tabs").querySelectorAll("a")) {
    const isCurrent = link.dataset["view"] === view;
    setAttribute(link, "aria-current", isCurrent ? "page" : null);
    if (isCurrent && link.closest(".menu")) title = link.text;
  }
  setText(byId("menu-text"), title || "More");
  byId("menu").classList.toggle("current", title !== "");
}
