// Where vizor is closed: a way out, and back to the form when the login has ended.

import { byId, el } from "./dom.js";

/** @type {HTMLElement|null} */
let button = null;
let leaves = false;

function leave() {
  if (!leaves) location.reload();
  leaves = true;
}

async function logOut() {
  const answer = await fetch("logout", { method: "POST" }).catch(() => null);
  if (answer?.ok) leave();
}

/** A WebSocket does not tell why it was refused. */
async function leaveIfRefused() {
  const answer = await fetch("./", { method: "HEAD", cache: "no-store" }).catch(() => null);
  if (answer?.status === 401) leave();
}

/** @type {import("./net.js").Hearer} */
export const login = {
  receive(message) {
    if (button || message.type !== "welcome" || !message.logout) return;
    button = el("button", {}, "Log out");
    button.addEventListener("click", () => void logOut());
    byId("theme").before(button);
  },
  setPhase(phase) {
    if (button && phase.name === "lost") void leaveIfRefused();
  },
};
