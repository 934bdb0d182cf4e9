// Translates the links of graftd 0.3.0, which had three kinds of URL fragment.

import { VIEWS } from "./page.js";

/**
 * Returns the fragment in today's form. The field `row` of a link to an incident's step remains,
 * because only the incident knows the time of that step.
 * @param {string} hash Not empty.
 */
export function translateLink(hash) {
  // The values stay encoded, because the console's keys need not be UTF-8.
  const parts = hash.replace(/^#/, "").split("&");
  const valueOf = (/** @type {string} */ name) =>
    parts.find((part) => part.split("=")[0] === name)?.slice(name.length + 1);
  const [view = "", story] = [valueOf("view"), valueOf("story")];
  if (VIEWS.includes(view)) return hash;
  const rest = parts.filter((part) => !/^(view|story|z|f)\b/.test(part));
  const [isOpen, , span, from, isByTime, index] = (valueOf("z") ?? "").split("_").map(Number);
  /** @type {Record<string, unknown>} */
  let fields = { view: "overview", ...(isByTime && { span, from }), index };
  if (story !== undefined) fields = { view: "health", incident: story };
  if (view === "nodes" || view === "flat") {
    // The word "-hb" in the filter hid the heartbeats.
    const words = (valueOf("f") ?? "-hb").split(/\+|%20/);
    const f = words.filter((word) => word !== "-hb").join("+");
    const hb = words.includes("-hb") ? 0 : 1;
    fields = { view: "events", layout: view === "flat" && view, f, hb, open: isOpen };
  }
  const given = Object.entries(fields).filter(([, value]) => value);
  return `#${[...given.map((field) => field.join("=")), ...rest].join("&")}`;
}
