// The session with a vizor that requires authentication. When the session has ended, the page is
// reloaded to show the login form.

let reloading = false;

function reloadOnce() {
  if (!reloading) location.reload();
  reloading = true;
}

export async function logOut() {
  const response = await fetch("logout", { method: "POST" }).catch(() => null);
  if (response?.ok) reloadOnce();
}

/** Checks the session over HTTP, because a WebSocket does not expose why it was rejected. */
async function reloadIfUnauthorized() {
  const response = await fetch("./", { method: "HEAD", cache: "no-store" }).catch(() => null);
  if (response?.status === 401) reloadOnce();
}

/** @type {import("./net.js").Listener & {hasSession: boolean}} */
export const login = {
  hasSession: false,
  receive(message) {
    if (message.type === "welcome" && message.logout) login.hasSession = true;
  },
  setPhase(phase) {
    if (login.hasSession && phase.name === "lost") void reloadIfUnauthorized();
  },
};
