// The list of incidents. The open incident shows its steps next to a diagram, other incidents are
// collapsed to one row with a thumbnail, and each healthy period takes one line.

import { delegateClick, el, icon, setAttribute, setText, svg } from "../core/dom.js";
import { clockTime, dayTime, formatDuration, formatStepTime } from "../core/time.js";
import { copyText } from "./copy.js";
import { drawDiagram, lanesOf, thumbnail } from "./incident_diagram.js";
import { plainText, renderHeadline, renderText, viewLink } from "./rich_text.js";

/**
 * Matches if a step's time is shown beside its text instead of above. Must agree with style.css.
 */
const WIDE = "(min-width: 621px)";
/** The distance from the top of a step's row to its marker in the diagram. */
const MARKER_PX = { wide: 21, narrow: 30 };

/** @typedef {import("../core/timeline.js").Timeline} Timeline */
/** @typedef {import("../core/timeline.js").Incident} Incident */
/** @typedef {import("../core/timeline.js").HealthyPeriod} HealthyPeriod */
/** @typedef {import("../core/timeline.js").Step} Step */

/** @param {number} us */
const clockOf = (us) => clockTime(us / 1000);

/**
 * Returns the incident as plain text. Omits the first step, which the title already describes.
 * @param {Incident} incident
 */
export function incidentText({ from, title, impact, explanation, steps }) {
  const later = [
    plainText(impact),
    plainText(explanation),
    ...steps
      .slice(1)
      .map((step) =>
        [formatStepTime(step, steps[0]).padEnd(8), plainText(step.text), plainText(step.why)]
          .join(" ")
          .trimEnd(),
      ),
  ];
  return [`${clockOf(from)} ${plainText(title)}`, ...later.filter(Boolean)]
    .join(`\n${" ".repeat(9)}`)
    .replaceAll("\u00a0", " ");
}

/**
 * @param {Step} step
 * @param {number} index
 * @param {Step[]} steps
 */
function renderStep(step, index, steps) {
  const { text, why = [] } = step;
  const time = el(
    "button",
    { "data-row": index, title: "go to this moment" },
    el("time", {}, formatStepTime(step, steps[0])),
  );
  return el(
    "li",
    { class: "stop" },
    time,
    el(
      "div",
      {},
      el("p", {}, ...renderText(text)),
      why.length > 0 && el("p", { class: "how" }, ...renderText(why)),
    ),
  );
}

/**
 * Returns a paragraph with the incident's cause, or "" if none is known.
 * @param {Incident} incident
 */
function renderCause({ explanation = [] }) {
  return explanation.length > 0 ? el("p", { class: "cost" }, ...renderText(explanation)) : "";
}

/** The expanded incident. */
class OpenIncident {
  /**
   * @param {Incident} incident
   * @param {Timeline} timeline
   */
  constructor(incident, timeline) {
    this.incident = incident;
    this.names = timeline.members;
    this.ago = el("span");
    this.picture = svg("svg", {
      role: "img",
      "aria-label": "Each node has a lane. Time runs down. The thick line is the leader.",
    });
    this.rows = el("ol", {}, ...incident.steps.map(renderStep));
    this.diagram = el("div", { class: "trip" }, this.picture, this.rows);
    const events = el("a", {}, icon("text"), "Show events");
    events.href = viewLink("events", incident.id);
    const ongoing = incident.to === null && timeline.live;
    this.play = el("button", { "data-action": "play" }, icon("play"), el("span", {}, "Play"));
    this.element = el(
      "article",
      { class: "open-incident", "data-incident": incident.id },
      el(
        "div",
        { class: "when" },
        ongoing && el("span", { class: "live" }, "Ongoing"),
        el("time", {}, dayTime(incident.from, timeline.clock)),
        this.ago,
      ),
      el("h3", {}, ...renderHeadline([incident.title])),
      el("p", { class: "cost" }, ...renderText(incident.impact)),
      renderCause(incident),
      incident.steps.length > 0 && this.diagram,
      el(
        "div",
        { class: "after" },
        this.play,
        events,
        el("button", { "data-copy": "" }, icon("chain"), el("span", {}, "Copy as text")),
      ),
    );
    new ResizeObserver(() => this.draw()).observe(this.rows);
  }

  draw() {
    const wide = matchMedia(WIDE).matches;
    const lanes = lanesOf(this.incident, this.names, !wide);
    const { style } = this.diagram;
    style.setProperty("--lanes", `${lanes.width + 6}px`);
    style.setProperty("--names", `${lanes.top + 4}px`);
    const rows = /** @type {HTMLElement[]} */ ([...this.rows.querySelectorAll(".stop")]);
    const ys = rows.map((row) => row.offsetTop + MARKER_PX[wide ? "wide" : "narrow"]);
    drawDiagram(this.picture, lanes, this.incident, this.names, ys, this.diagram.offsetHeight);
  }

  /**
   * Updates the parts that change independently of the incident: its age, the selected step and the
   * Play button.
   * @param {Timeline} story
   * @param {number} now µs
   */
  update({ live, selection: { stepIndex, playing } }, now) {
    const { from, to } = this.incident;
    const age = formatDuration(Math.max(now - from, 0));
    setText(this.ago, to === null || !live ? "" : `${age} ago`);
    this.rows
      .querySelectorAll("[data-row]")
      .forEach((button, i) =>
        setAttribute(button, "aria-current", i === stepIndex ? "step" : null),
      );
    if (this.play.lastChild) setText(this.play.lastChild, playing ? "Stop" : "Play");
  }
}

/**
 * @param {Incident} incident
 * @param {Timeline} story
 */
function renderCollapsed(incident, { members: names, clock }) {
  const { id, from, title, impact = [] } = incident;
  return el(
    "li",
    {},
    el(
      "button",
      { class: "older", "data-open": id },
      thumbnail(incident, names),
      el("time", {}, dayTime(from, clock)),
      el(
        "span",
        { class: "gist" },
        el("b", {}, plainText(title)),
        el("small", {}, plainText(impact).split(/(?<=\.) /)[0]),
      ),
      icon("down"),
    ),
  );
}

export class IncidentsView extends HTMLElement {
  constructor() {
    super();
    /**
     * The inputs of the last draw. They are compared by identity, because updates create new
     * objects.
     * @type {unknown[]}
     */
    this.shown = [];
    /** @type {WeakMap<Incident, HTMLElement>} */
    this.collapsedRows = new WeakMap();
    this.heading = "What happened";
    this.healthyNote = el("span");
    this.list = el("div");
    /** @type {OpenIncident|null} */
    this.openIncident = null;
    /** @type {(id: string, row: number) => void} */
    this.onSelect = () => {};
  }

  connectedCallback() {
    this.append(el("h2", { class: "part" }, this.heading, this.healthyNote), this.list);
    delegateClick(this, "data-open", (id) => this.onSelect(id, -1));
    delegateClick(this, "data-row", (row) =>
      this.onSelect(this.openIncident?.incident.id ?? "", Number(row)),
    );
    delegateClick(this, "data-copy", (_, button) => {
      const { openIncident } = this;
      if (openIncident) {
        void copyText(incidentText(openIncident.incident), button.querySelector("span"));
      }
    });
  }

  /**
   * @param {Timeline} timeline
   * @param {number} now µs
   */
  draw(timeline, now) {
    const {
      incidents,
      healthy_periods: healthy,
      members,
      live,
      selection: { open },
    } = timeline;
    const shown = [incidents, open, healthy, members.join(), live];
    if (shown.some((item, i) => item !== this.shown[i])) {
      this.shown = shown;
      this.#fill(timeline);
    }
    this.openIncident?.update(timeline, now);
  }

  /** @param {Timeline} timeline */
  #fill(timeline) {
    const {
      incidents,
      selection: { open },
    } = timeline;
    // Omit the healthy periods that precede the oldest known incident.
    const begin = incidents.at(-1)?.from ?? 0;
    const [newest, ...healthy] = timeline.healthy_periods.filter((item) => item.to > begin);
    const isCurrent = newest && newest.from >= (incidents[0]?.from ?? 0);
    setText(this.healthyNote, isCurrent ? plainText(newest.text) : "");
    /** @type {(Incident|HealthyPeriod)[]} */
    const items = [...incidents, ...(isCurrent || !newest ? healthy : [newest, ...healthy])];
    const focus = this.contains(document.activeElement) ? document.activeElement : null;
    this.openIncident = open ? new OpenIncident(open, timeline) : null;
    /** @type {HTMLElement[]} */
    const parts = [];
    // A healthy period that starts at the same time as an incident is the newer of the two.
    const order = (/** @type {object} */ item) => ("id" in item ? 1 : 0);
    for (const item of items.sort((a, b) => b.from - a.from || order(a) - order(b))) {
      if (item === open && this.openIncident) {
        parts.push(this.openIncident.element);
        continue;
      }
      const last = parts.at(-1);
      const list = last?.matches("ul") ? last : el("ul", { class: "earlier" });
      if (list !== last) parts.push(list);
      list.append(
        "id" in item
          ? this.#collapsedRow(item, timeline)
          : el("li", { class: "quiet" }, plainText(item.text)),
      );
    }
    if (parts.length === 0) {
      parts.push(el("p", { class: "muted" }, "No incidents in the recorded events."));
    }
    this.list.replaceChildren(...parts);
    this.openIncident?.draw();
    this.#restoreFocus(focus);
  }

  /**
   * @param {Incident} incident
   * @param {Timeline} timeline
   */
  #collapsedRow(incident, timeline) {
    const line = this.collapsedRows.get(incident) ?? renderCollapsed(incident, timeline);
    this.collapsedRows.set(incident, line);
    return line;
  }

  /**
   * Focuses the new element that replaces `before`, after the list was rebuilt.
   * @param {Element|null} before
   */
  #restoreFocus(before) {
    for (const name of ["data-row", "data-open", "data-action", "data-copy"]) {
      const value = before?.getAttribute(name);
      if (value === null || value === undefined) continue;
      const replacement = this.querySelector(`[${name}="${CSS.escape(value)}"]`);
      if (replacement instanceof HTMLElement) replacement.focus({ preventScroll: true });
    }
  }
}
