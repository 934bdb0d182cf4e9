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
  let start = "view=overview";
  if (story !== undefined) start = story ? `view=health&incident=${story}` : "view=health";
  else if (view === "nodes") start = "view=events";
  else if (view === "flat") start = "view=events&layout=flat";
  const [, , span = 0, from = 0, isByTime, index] = (valueOf("z") ?? "").split("_").map(Number);
  if (start === "view=overview" && isByTime) start += `&span=${span}&from=${from}`;
  if (start.startsWith("view=overview") && index) start += `&index=${index}`;
  return `#${[start, ...parts.filter((part) => !/^(view|story|z)\b/.test(part))].join("&")}`;
}
