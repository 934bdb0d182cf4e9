// The token that vizor prints at startup, for whose holder it uses its own cluster credentials. The
// token arrives in the URL fragment, which is never sent, and is kept only for this browser tab.

const STORAGE_KEY = "graftd-startup-token";

/** Moves a token from the URL fragment to the tab's storage. */
export function adoptStartupToken() {
  const token = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (!token) return;
  history.replaceState(null, "", location.pathname);
  sessionStorage.setItem(STORAGE_KEY, token);
}

/** Returns the token, or an empty string. */
export function startupToken() {
  try {
    return sessionStorage.getItem(STORAGE_KEY) ?? "";
  } catch {
    return "";  // The browser forbids storage.
  }
}

/**
 * Posts `body` as JSON to vizor, with the startup token if this tab has it.
 * @param {string} path
 * @param {unknown} body
 */
export function postJson(path, body) {
  return fetch(path, { method: "POST", body: JSON.stringify(body),
    headers: { "Content-Type": "application/json", "X-Graftd-Startup-Token": startupToken() } });
}
