// The list of incidents. The open incident shows its steps next to a diagram, other incidents are
// collapsed to one row with a thumbnail, and each healthy period takes one line.

import { h, icon, useLayoutEffect, useMemo, useRef, useState } from "../../core/html.js";
import { page } from "../../core/page.js";
import { useSize } from "../../core/paint.js";
import { clockTime, dayTime, formatDuration, formatStepTime } from "../../core/time.js";
import { CopyButton } from "../copy.js";
import { plainText, renderHeadline, renderText } from "../rich_text.js";
import { currentStepAt } from "./as_of.js";
import { diagram, thumbnail } from "./diagram.js";
import { lanesOf } from "./lanes.js";

/** Matches if a step's time is above its text instead of beside it. Must agree with health.css. */
const NARROW = "(max-width: 620px)";
/** The distance from the top of a step's row to its marker in the diagram. */
const MARKER_PX = { wide: 21, narrow: 30 };

/** @typedef {import("../../core/timeline.js").Incident} Incident */
/**
 * @typedef {object} Props
 * @property {string} heading
 * @property {import("../../core/timeline.js").Timeline} timeline
 * @property {number} at The shown moment in µs, or 0 for now.
 * @property {Incident|undefined} open
 * @property {(incident: Incident, at: number) => void} onStep
 * @property {(incident: Incident) => void} [onOpen]
 * @property {(incident: Incident) => void} [onRead] Called when the user may begin a selection.
 */

/**
 * Returns the incident as plain text. Omits the first step, which the title already describes.
 * @param {Incident} incident
 */
function incidentText({ from, title, impact, explanation, steps }) {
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
  return [`${clockTime(from / 1000)} ${plainText(title)}`, ...later.filter(Boolean)]
    .join(`\n${" ".repeat(9)}`)
    .replaceAll("\u00a0", " ");
}

/** @param {Props & {incident: Incident}} props */
function Steps({ incident, timeline: { members }, at, onStep }) {
  const list = useRef(/** @type {HTMLOListElement|null} */ (null));
  const size = useSize(list);
  const narrow = matchMedia(NARROW).matches;
  const lanes = useMemo(() => lanesOf(incident, members, narrow), [incident, members, narrow]);
  // The diagram follows the rows, whose heights depend on how their text wraps.
  const [ys, setYs] = useState(/** @type {number[]} */ ([]));
  useLayoutEffect(() => {
    const rows = [...(list.current?.querySelectorAll("li") ?? [])];
    const markers = rows.map((row) => row.offsetTop + MARKER_PX[narrow ? "narrow" : "wide"]);
    setYs([...markers, list.current?.parentElement?.offsetHeight ?? 0]);
  }, [lanes, size]);
  const picture = useMemo(() => diagram(incident, members, lanes, ys), [lanes, ys]);
  const { steps } = incident;
  const current = currentStepAt(incident, at);
  const rows = steps.map((step, index) => {
    const time = h(
      "button",
      {
        "data-row": index,
        title: "go to this moment",
        "aria-current": step.at === current ? "step" : undefined,
        onClick: () => onStep(incident, step.at),
      },
      h("time", {}, formatStepTime(step, steps[0])),
    );
    const why = step.why?.length ? h("p", { class: "how" }, renderText(step.why)) : null;
    const twins = steps.slice(0, index).filter((other) => other.at === step.at).length;
    return h(
      "li",
      { key: `${step.at} ${twins}`, class: at > 0 && step.at > at ? "stop muted" : "stop" },
      time,
      h("div", {}, h("p", {}, renderText(step.text)), why),
    );
  });
  const style = { "--lanes": `${lanes.width + 6}px`, "--names": `${lanes.top + 4}px` };
  return h("div", { class: "trip", style }, picture, h("ol", { ref: list }, rows));
}

/**
 * Returns how the incident relates to the shown moment.
 * @param {Incident} incident
 * @param {Props} props
 */
function relationOf({ from, to }, { at, timeline: { live, clock } }) {
  if (at === 0 && !live) return null;
  const moment = at || clock;
  if (at > 0 && at < from) return h("span", {}, "after this moment");
  if (to === null || (at > 0 && at < to)) {
    return h("span", { class: "live" }, at > 0 ? "Ongoing at this moment" : "Ongoing");
  }
  const age = formatDuration(Math.max(moment - from, 0));
  return h("span", {}, at > 0 ? `${age} before this moment` : `${age} ago`);
}

/** @param {Props & {incident: Incident}} props */
function Expanded(props) {
  const { incident, timeline, onRead } = props;
  const { id, from, title, impact, explanation = [], steps } = incident;
  const events = page.href({ view: "events", event: { id, n: -1 } });
  const cost = (/** @type {typeof impact} */ text) => h("p", { class: "cost" }, renderText(text));
  const time = h("time", {}, dayTime(from, timeline.clock));
  return h(
    "article",
    { class: "open-incident", "data-incident": id, tabIndex: -1 },
    h("div", { class: "when" }, time, relationOf(incident, props)),
    h(
      "div",
      { onPointerDown: () => onRead?.(incident) },
      h("h3", {}, renderHeadline([title])),
      cost(impact),
      explanation.length > 0 && cost(explanation),
    ),
    steps.length > 0 && h(Steps, props),
    h(
      "div",
      { class: "after" },
      h("a", { href: events }, icon("text"), "Show events"),
      h(CopyButton, { text: () => incidentText(incident), label: "Copy as text", "data-copy": "" }),
    ),
  );
}

/** @param {Props & {incident: Incident}} props */
function Collapsed({ incident, timeline: { members, clock }, onOpen }) {
  const { id, from, title, impact } = incident;
  // There can be hundreds of rows, and they rarely change.
  const contents = useMemo(() => {
    const summary = h("small", {}, plainText(impact).split(/(?<=\.) /)[0]);
    return [
      thumbnail(incident, members),
      h("time", {}, dayTime(from, clock)),
      h("span", { class: "gist" }, h("b", {}, plainText(title)), summary),
      icon("down"),
    ];
  }, [incident, members.join(), new Date(clock / 1000).getDate()]);
  const onClick = () => onOpen?.(incident);
  return h("button", { class: "older", "data-open": id, onClick }, contents);
}

/** @param {Props} props */
export function Incidents(props) {
  const { heading, timeline, at, open } = props;
  const { incidents } = timeline;
  // Omit the healthy periods that precede the oldest known incident.
  const healthy = timeline.healthy_periods.filter(({ to }) => to > (incidents.at(-1)?.from ?? 0));
  const [newest] = healthy;
  const lasts = newest !== undefined && newest.from >= (incidents[0]?.from ?? 0);
  // The sort is stable, so a healthy period is newer than an incident that starts at the same time.
  const items = [...healthy.slice(lasts ? 1 : 0), ...incidents].sort((a, b) => b.from - a.from);
  const rows = items.map((item) => {
    if (!("id" in item)) return h("li", { key: item.from, class: "quiet" }, plainText(item.text));
    const row = h(item === open ? Expanded : Collapsed, { ...props, incident: item });
    return h("li", { key: item.id }, row);
  });
  return h(
    "vizor-journey",
    { role: "region", "aria-label": heading.toLowerCase() },
    h("h2", { class: "part" }, heading, h("span", {}, lasts && at === 0 && plainText(newest.text))),
    rows.length > 0
      ? h("ul", { class: "earlier" }, rows)
      : h("p", { class: "muted" }, "No incidents in the recorded events."),
  );
}
