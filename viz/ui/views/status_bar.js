// The top line says what is shown: a live cluster, files, or a moment of the past and the way back.
// Below it, only when there is a reason: vizor is gone, or something could not be done.

import { byId, el, setAttribute, setText } from "../core/dom.js";
import { visible } from "../core/sanitize.js";
import { clockTime } from "../core/time.js";
import { themeName } from "../core/theme.js";

/** @typedef {import("../core/timeline.js").Story} Story */
/** @typedef {import("../core/types.js").Phase} Phase */

const NOTICE_MAX = 300;
/** @type {Record<Phase["name"], string>} */
const WORDS = { live: "live", connecting: "connecting", lost: "not connected",
  refused: "not connected", file: "a file" };

/**
 * "21:25:45.50"
 * @param {number} us
 */
function momentText(us) {
  return `${clockTime(us / 1000)}.${String(Math.floor((us % 1e6) / 10_000)).padStart(2, "0")}`;
}

/** @param {Story} story */
function bannerText({ phase, notice }) {
  if (phase.name === "refused") return phase.why;
  if (phase.name === "lost") return `Not connected since ${clockTime(phase.since)}. Retrying.`;
  return notice;
}

/** The top line and the one below it. */
export class Top {
  constructor() {
    this.text = el("span");
    this.time = el("time");
    this.back = el("button", { "aria-keyshortcuts": "l" });
    const words = el("span", { class: "words" }, "Viewing ");
    this.past = el("span", { role: "status" }, words, this.time);
    // Leads to the page without what was chosen on it: it is loaded anew.
    this.close = el("a", { class: "close", hidden: true, title: "back to the cluster" }, "Close");
    this.close.href = location.pathname;
    byId("source").append(el("i"), this.text);
    byId("source").after(this.close);
  }

  /** @param {Story} story */
  draw(story) {
    const { phase, moment, live } = story;
    const source = story.source || (story.recorded ? "a recording" : "");
    const at = moment?.at ?? 0;
    const place = byId("source");
    setText(this.text, source === "" ? WORDS[phase.name] : visible(source, 80));
    setText(this.time, at > 0 ? momentText(at) : "");
    setText(this.back, live ? "Back to now" : "To the end");
    const kind = at > 0 ? "past" : live && phase.name === "live" ? "live" : "still";
    if (place.className !== `source ${kind}`) {
      place.className = `source ${kind}`;
      place.replaceChildren(...(at > 0 ? [this.past, this.back] : [el("i"), this.text]));
    }
    this.close.hidden = story.file === null;
    const text = visible(bannerText(story), NOTICE_MAX);
    byId("banner").hidden = text === "";
    setText(byId("banner-text"), text);
    byId("retry").hidden = phase.name !== "lost";
    setAttribute(byId("theme"), "aria-label", `theme: ${themeName()}`);
  }
}
