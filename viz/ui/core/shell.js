// What there is once on the page, whichever of its levels is in front: the story, the connection to
// vizor, and the keys.

import { keysFromNow } from "./shortcuts.js";
import { login } from "./login.js";
import { connectionOf } from "./net.js";
import { Story } from "./timeline.js";

/** @typedef {import("./net.js").Hearer} Hearer */

/** Keys are heard from the first moment on, and kept until something can act on them. */
export const keys = keysFromNow();

export const story = new Story();

/** Who hears what vizor tells. @type {Hearer[]} */
const hearers = [story, login];
/** The record of events, once an expert's view needs one: vizor goes on where it stands. */
const record = { run: () => "", after: () => -1 };

export const connection = connectionOf(hearers, record);

/**
 * Hears from now on, and from as far back as vizor tells a new page.
 * @param {Hearer & {run: string, position: number}} store
 */
export function join(store) {
  hearers.push(store);
  Object.assign(record, { run: () => store.run, after: () => store.position - 1 });
  store.setPhase(story.phase);
  connection.again();
}

/** @type {Map<string, Promise<unknown>>} */
const styles = new Map();

/**
 * Loads a style, once. A page that was saved as a file has them all inside.
 * @param {string} name
 */
export function styled(name) {
  const known = styles.get(name);
  if (known || document.getElementById("record")) return known ?? Promise.resolve();
  const link = document.createElement("link");
  const done = new Promise((loaded, failed) => {
    Object.assign(link, { rel: "stylesheet", href: name, onload: loaded,
      onerror: () => failed(new Error(`could not load ${name} from vizor`)) });
  });
  done.catch(() => styles.delete(name));
  styles.set(name, done);
  document.head.append(link);
  return done;
}
