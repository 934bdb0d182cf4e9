// The token that vizor prints at startup. vizor uses its own cluster credentials for a request that
// carries it, and a demo beyond loopback requires it for every change. It arrives in the URL
// fragment, which is never sent, and is kept only for this tab.

const STORAGE_KEY = "graftd-startup-token";

/** The token of this page load, which works even if the browser forbids storage. */
let adopted = "";

/** Moves a token from the URL fragment to the tab's storage. */
export function adoptStartupToken() {
  const token = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (!token) return;
  history.replaceState(null, "", location.pathname);
  adopted = token;
  try {
    sessionStorage.setItem(STORAGE_KEY, token);
  } catch {
    // The token is then lost at a reload.
  }
}

/** Returns the token, or an empty string. */
export function startupToken() {
  try {
    return sessionStorage.getItem(STORAGE_KEY) ?? adopted;
  } catch {
    return adopted; // The browser forbids storage.
  }
}

/**
 * Posts `body` as JSON to vizor, with the startup token if this tab has it.
 * @param {string} path
 * @param {unknown} body
 */
export function postJson(path, body) {
  return fetch(path, {
    method: "POST",
    body: JSON.stringify(body),
    headers: { "Content-Type": "application/json", "X-Graftd-Startup-Token": startupToken() },
  });
}
