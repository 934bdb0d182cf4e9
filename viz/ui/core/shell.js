// The singletons that the home view and the advanced views share: the timeline, the connection to
// vizor and the keyboard dispatcher.

import { createKeyDispatcher } from "./shortcuts.js";
import { login } from "./login.js";
import { createConnection } from "./net.js";
import { Timeline } from "./timeline.js";

/** @typedef {import("./net.js").Listener} Listener */

/** Created first, so that keys pressed during startup are queued instead of lost. */
export const keys = createKeyDispatcher();

export const timeline = new Timeline();

/** The receivers of vizor's messages. @type {Listener[]} */
const listeners = [timeline, login];
/** The position at which vizor resumes the stream. It is empty until a store is attached. */
const resumePoint = { run: () => "", after: () => -1 };

export const connection = createConnection(listeners, resumePoint);

/**
 * Subscribes the store to the stream. Reconnects, so that vizor sends a keyframe and recent events.
 * @param {Listener & {run: string, position: number}} store
 */
export function attachStore(store) {
  listeners.push(store);
  Object.assign(resumePoint, { run: () => store.run, after: () => store.position - 1 });
  store.setPhase(timeline.phase);
  connection.reconnect();
}

/** @type {Map<string, Promise<unknown>>} */
const styles = new Map();

/**
 * Loads a style sheet once. Does nothing in an HTML export, which has its styles inline.
 * @param {string} name
 */
export function loadStylesheet(name) {
  const cached = styles.get(name);
  if (cached || document.getElementById("record")) return cached ?? Promise.resolve();
  const link = document.createElement("link");
  const done = new Promise((resolve, reject) => {
    Object.assign(link, { rel: "stylesheet", href: name, onload: resolve,
      onerror: () => reject(new Error(`could not load ${name} from vizor`)) });
  });
  done.catch(() => styles.delete(name));
  styles.set(name, done);
  document.head.append(link);
  return done;
}
