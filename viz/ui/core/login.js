// Where vizor is closed: a way out, and back to the form when the login has ended.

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

/** A WebSocket does not tell why it was refused. */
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
