// The singletons that the views share: their data, and the connection to vizor that updates it.

import { login } from "./login.js";
import { createConnection } from "./net.js";
import { page } from "./page.js";
import { Player } from "./player.js";
import { Store } from "./store.js";
import { Timeline } from "./timeline.js";

export const timeline = new Timeline();
export const store = new Store(timeline);
export const player = new Player(store);
export const connection = createConnection([timeline, store, login], store);

export function isConnected() {
  return timeline.phase.name === "live";
}

/** Returns true if the page was following vizor, and cannot reach it any more. */
export function isLost() {
  return timeline.phase.name === "lost" || timeline.phase.name === "refused";
}

/**
 * Returns the time that the page shows in µs, or 0 for the present or the end of a file. Without
 * the connection there is no present, and the last known time takes its place.
 */
export function shownAt() {
  if (store.isPast) return store.cursorAt;
  return isLost() ? store.endAt : 0;
}

/** Returns true if the user can inject faults. */
export function mayCommand() {
  return isConnected() && timeline.live && store.commands;
}

/** Returns true if the user can change keys. */
export function mayWrite() {
  return isConnected() && timeline.live && timeline.vizor.allowsWrites;
}

/**
 * Shows a notice in the banner, until the user opens another view.
 * @param {string} text An empty text removes the notice.
 */
export function notify(text) {
  page.notify(text);
}
