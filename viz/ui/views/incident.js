// What happened: the open incident as a journey, quiet stretches as one line, older incidents with
// their journey as a thumbnail.

import { el, icon, onData, setAttribute, setText, svg } from "../core/dom.js";
import { clockTime, dayTime, lasting, timeOf } from "../core/time.js";
import { copyText } from "./copy.js";
import { drawTrip, lanesOf, thumbnail } from "./incident_diagram.js";
import { addressOf, headline, plain, proved, reasons } from "./rich_text.js";

/** From here on a row's time stands beside its words. */
const WIDE = "(min-width: 621px)";
/** Where a row's station is, below its upper edge: beside its first line. */
const STATION_PX = { wide: 21, narrow: 30 };

/** @typedef {import("../core/timeline.js").Story} Story */
/** @typedef {import("../core/timeline.js").Incident} Incident */
/** @typedef {import("../core/timeline.js").Quiet} Quiet */
/** @typedef {import("../core/timeline.js").Row} Row */

/** @param {number} us */
const clockOf = (us) => clockTime(us / 1000);

/**
 * As people copy it, and as `graftd vizor explain` prints it: the words are vizor's. What it began
 * with is in the headline.
 * @param {Incident} incident
 */
export function textOf({ from, title, impact, cause, steps: rows }) {
  const later = [plain(impact), plain(cause), ...rows.slice(1).map((row) =>
    `${timeOf(row, rows[0]).padEnd(8)} ${[row.text, row.why].map(plain).join(" ")}`.trimEnd())];
  return [`${clockOf(from)} ${plain(title)}`, ...later.filter(Boolean)].join(`\n${" ".repeat(9)}`)
    .replaceAll("\u00a0", " ");
}

/** @param {Row} row @param {number} at @param {Row[]} rows */
function rowOf(row, at, rows) {
  const { text, why = [], likely, until_next: until = [], writes_unavailable } = row;
  const time = el("button", { "data-row": at, title: "go to this moment" },
    el("time", {}, timeOf(row, rows[0])));
  const line = el("li", { class: "stop" }, time, el("div", {}, el("p", {}, ...proved(text)),
    why.length > 0 && el("p", { class: "how" }, ...reasons(why, likely))));
  return until.length === 0 ? [line]
    : [line, el("li", { class: writes_unavailable ? "span none" : "span" }, ...proved(until))];
}

/**
 * Why it happened, where no row says so.
 * @param {Incident} incident
 */
function causeOf({ cause = [], likely, steps: rows }) {
  const text = plain(cause);
  if (text === "" || rows.some(({ why }) => plain(why) === text)) return "";
  return el("p", { class: "cost" }, ...reasons(cause, likely));
}

/** The incident that is open. */
class Journey {
  /**
   * @param {Incident} incident
   * @param {Story} story
   */
  constructor(incident, story) {
    this.incident = incident;
    this.names = story.members;
    this.ago = el("span");
    this.picture = svg("svg", { role: "img",
      "aria-label": "Each node has a lane. Time runs down. The thick line is the leader." });
    this.rows = el("ol", {}, ...incident.steps.flatMap(rowOf));
    this.trip = el("div", { class: "trip" }, this.picture, this.rows);
    const events = el("a", {}, icon("text"), "Show events");
    events.href = addressOf("events", incident.id);
    this.trip.classList.toggle("inferred", story.file?.inferred === true);
    const going = incident.to === null && story.live;
    this.play = el("button", { "aria-keyshortcuts": "p" }, icon("play"), el("span", {}, "Play"));
    this.element = el("article", { class: "open-incident", "data-incident": incident.id },
      el("div", { class: "when" }, going && el("span", { class: "live" }, "Ongoing"),
        el("time", {}, dayTime(incident.from, story.clock)), this.ago),
      el("h3", {}, ...headline([incident.title])),
      el("p", { class: "cost" }, ...proved(incident.impact)), causeOf(incident),
      incident.steps.length > 0 && this.trip,
      el("div", { class: "after" }, this.play, events,
        el("button", { "data-copy": "" }, icon("chain"), el("span", {}, "Copy as text"))));
    new ResizeObserver(() => this.draw()).observe(this.rows);
  }

  draw() {
    const wide = matchMedia(WIDE).matches;
    const lanes = lanesOf(this.incident, this.names, !wide);
    const { style } = this.trip;
    style.setProperty("--lanes", `${lanes.width + 6}px`);
    style.setProperty("--names", `${lanes.top + 4}px`);
    const rows = /** @type {HTMLElement[]} */ ([...this.rows.querySelectorAll(".stop")]);
    const ys = rows.map((row) => row.offsetTop + STATION_PX[wide ? "wide" : "narrow"]);
    drawTrip(this.picture, lanes, this.incident, this.names, ys, this.trip.offsetHeight);
  }

  /**
   * What changes without the incident.
   * @param {Story} story
   * @param {number} now µs
   */
  mark({ row, live, playing }, now) {
    const { from, to } = this.incident;
    const age = lasting(Math.max(now - from, 0));
    setText(this.ago, to === null || !live ? "" : `${age} ago`);
    this.rows.querySelectorAll("[data-row]").forEach((button, at) =>
      setAttribute(button, "aria-current", at === row ? "step" : null));
    if (this.play.lastChild) setText(this.play.lastChild, playing ? "Stop" : "Play");
  }
}

/**
 * @param {Incident} incident
 * @param {Story} story
 */
function olderOf(incident, { members: names, clock }) {
  const { id, from, title, impact = [] } = incident;
  return el("li", {}, el("button", { class: "older", "data-open": id }, thumbnail(incident, names),
    el("time", {}, dayTime(from, clock)), el("span", { class: "gist" }, el("b", {}, plain(title)),
      el("small", {}, plain(impact).split(/(?<=\.) /)[0])), icon("down")));
}

export class JourneyView extends HTMLElement {
  constructor() {
    super();
    /** What is drawn: vizor's news are new objects. @type {unknown[]} */
    this.shown = [];
    /** @type {WeakMap<Incident, HTMLElement>} */
    this.older = new WeakMap();
    this.heading = "What happened";
    this.stretch = el("span");
    this.list = el("div");
    /** @type {Journey|null} */
    this.journey = null;
    /** @type {(id: string, row: number) => void} */
    this.onChoose = () => {};
  }

  connectedCallback() {
    this.append(el("h2", { class: "part" }, this.heading, this.stretch), this.list);
    onData(this, "data-open", (id) => this.onChoose(id, -1));
    onData(this, "data-row", (row) => this.onChoose(this.journey?.incident.id ?? "", Number(row)));
    onData(this, "data-copy", (_, button) => {
      const { journey } = this;
      if (journey) void copyText(textOf(journey.incident), button.querySelector("span"));
    });
  }

  /**
   * @param {Story} story
   * @param {number} now µs
   */
  draw(story, now) {
    const { incidents, open, healthy_periods: quiet, members, live } = story;
    const shown = [incidents, open, quiet, members.join(), live];
    if (shown.some((one, at) => one !== this.shown[at])) {
      this.shown = shown;
      this.#fill(story);
    }
    this.journey?.mark(story, now);
  }

  /** @param {Story} story */
  #fill(story) {
    const { incidents, open } = story;
    // Before the first incident that is known, quiet has no end.
    const begin = incidents.at(-1)?.from ?? 0;
    const [newest, ...quiet] = story.healthy_periods.filter((one) => one.to > begin);
    const lasts = newest && newest.from >= (incidents[0]?.from ?? 0);
    setText(this.stretch, lasts ? plain(newest.text) : "");
    /** @type {(Incident|Quiet)[]} */
    const told = [...incidents, ...(lasts || !newest ? quiet : [newest, ...quiet])];
    const focus = this.contains(document.activeElement) ? document.activeElement : null;
    this.journey = open ? new Journey(open, story) : null;
    /** @type {HTMLElement[]} */
    const parts = [];
    // What was quiet since an incident comes after it, also when that took no time.
    const order = (/** @type {object} */ one) => ("id" in one ? 1 : 0);
    for (const one of told.sort((a, b) => b.from - a.from || order(a) - order(b))) {
      if (one === open && this.journey) {
        parts.push(this.journey.element);
        continue;
      }
      const last = parts.at(-1);
      const list = last?.matches("ul") ? last : el("ul", { class: "earlier" });
      if (list !== last) parts.push(list);
      list.append("id" in one ? this.#older(one, story)
        : el("li", { class: "quiet" }, plain(one.text)));
    }
    if (parts.length === 0) {
      parts.push(el("p", { class: "muted" }, "No incidents in the recorded events."));
    }
    this.list.replaceChildren(...parts);
    this.journey?.draw();
    this.#focusAgain(focus);
  }

  /**
   * @param {Incident} incident
   * @param {Story} story
   */
  #older(incident, story) {
    const line = this.older.get(incident) ?? olderOf(incident, story);
    this.older.set(incident, line);
    return line;
  }

  /**
   * What had the focus is there anew.
   * @param {Element|null} before
   */
  #focusAgain(before) {
    for (const name of ["data-row", "data-open", "aria-keyshortcuts", "data-copy"]) {
      const value = before?.getAttribute(name);
      if (value === null || value === undefined) continue;
      const again = this.querySelector(`[${name}="${CSS.escape(value)}"]`);
      if (again instanceof HTMLElement) again.focus({ preventScroll: true });
    }
  }
}
