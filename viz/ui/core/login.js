// Adds a logout button if vizor requires authentication, and reloads the page to show the login
// form when the session has ended.

import { byId, el } from "./dom.js";

/** @type {HTMLElement|null} */
let button = null;
let reloading = false;

function reloadOnce() {
  if (!reloading) location.reload();
  reloading = true;
}

async function logOut() {
  const response = await fetch("logout", { method: "POST" }).catch(() => null);
  if (response?.ok) reloadOnce();
}

/** Checks the session over HTTP, because a WebSocket does not expose why it was rejected. */
async function reloadIfUnauthorized() {
  const response = await fetch("./", { method: "HEAD", cache: "no-store" }).catch(() => null);
  if (response?.status === 401) reloadOnce();
}

/** @type {import("./net.js").Listener} */
export const login = {
  receive(message) {
    if (button || message.type !== "welcome" || !message.logout) return;
    button = el("button", {}, "Log out");
    button.addEventListener("click", () => void logOut());
    byId("theme").before(button);
  },
  setPhase(phase) {
    if (button && phase.name === "lost") void reloadIfUnauthorized();
  },
};
