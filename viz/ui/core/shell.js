// What there is once on the page, whichever of its levels is in front: the story, the connection to
// vizor, and the keys.

import { createKeyDispatcher } from "./shortcuts.js";
import { login } from "./login.js";
import { createConnection } from "./net.js";
import { Timeline } from "./timeline.js";

/** @typedef {import("./net.js").Listener} Listener */

/** Keys are heard from the first moment on, and kept until something can act on them. */
export const keys = createKeyDispatcher();

export const timeline = new Timeline();

/** Who hears what vizor tells. @type {Listener[]} */
const listeners = [timeline, login];
/** The record of events, once an expert's view needs one: vizor goes on where it stands. */
const resumePoint = { run: () => "", after: () => -1 };

export const connection = createConnection(listeners, resumePoint);

/**
 * Hears from now on, and from as far back as vizor tells a new page.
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
 * Loads a style, once. A page that was saved as a file has them all inside.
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
