// The Health view: the findings, the members and the incidents at the shown moment.
//
// The URL's field `incident` names the incident that the user has opened. A step needs no state of
// its own, because choosing one moves the page to its time.

import { namedFindings } from "../../console/named_findings.js";
import { h, useLayoutEffect, useRef } from "../../core/html.js";
import { keepInExport } from "../../core/kept.js";
import { page } from "../../core/page.js";
import { shownAt, timeline } from "../../core/shell.js";
import { isEmpty } from "../frame/views.js";
import { findingsAt, moveTo, openIncident } from "./as_of.js";
import { DetailLinks } from "./detail_links.js";
import { legend } from "./diagram.js";
import { EmptyState } from "./empty_state.js";
import { Findings } from "./findings.js";
import { Incidents } from "./incidents.js";
import { Members } from "./members.js";

/** Members report once per second, so a problem seen this late in a recording had not ended. */
const LAST_REPORT_US = 1.5e6;

/** @typedef {import("../../core/timeline.js").Incident} Incident */

const wasRecording = keepInExport("isRecording", () => timeline.vizor.isRecording);

function shownIncident() {
  return openIncident(timeline, page.at, page.field("incident"));
}

/**
 * Opens an incident. In the past the open incident follows the moment, so that moves to its start.
 * @param {Incident} incident
 */
function open(incident) {
  page.go(moveTo(timeline, incident, page.at === 0 ? 0 : incident.from));
  // This frame follows the one that draws the incident.
  requestAnimationFrame(() => requestAnimationFrame(revealOpenIncident));
}

function revealOpenIncident() {
  const article = /** @type {HTMLElement|null} */ (document.querySelector(".open-incident"));
  const top = article?.getBoundingClientRect().top ?? 0;
  if (top < 0 || top > innerHeight / 2) article?.scrollIntoView();
  article?.focus({ preventScroll: true });
}

/** @param {boolean} isRecording */
function shownFindings(isRecording) {
  const { findings, problem } = namedFindings(timeline);
  const at = shownAt();
  if (at > 0 || !isRecording) return { findings: findingsAt(findings, at), problem };
  // vizor reports every finding of a recording as ended.
  const lastedToEnd = (/** @type {number|null} */ to) =>
    timeline.clock - (to ?? 0) < LAST_REPORT_US;
  return {
    findings: findings.map((each) => ({ ...each, ongoing: lastedToEnd(each.to) })),
    problem,
  };
}

export function Health() {
  // A link to an incident scrolls to it, as soon as vizor has sent it.
  const linked = useRef(page.field("incident"));
  useLayoutEffect(() => {
    if (linked.current === "" || shownIncident()?.id !== linked.current) return;
    linked.current = "";
    revealOpenIncident();
  });
  if (isEmpty() && !timeline.vizor.isAttached) return h(EmptyState, {});
  const isRecording = timeline.vizor.isRecording || wasRecording === true;
  const { findings, problem } = shownFindings(isRecording);
  // Without events, vizor cannot say that there were no incidents.
  const hasHistory = timeline.incidents.length > 0 || timeline.leaders.some(({ leader }) => leader);
  const incidents = h(Incidents, {
    heading: "What happened",
    timeline,
    at: shownAt(),
    open: shownIncident(),
    onOpen: open,
    onStep: (incident, at) => page.go(moveTo(timeline, incident, at)),
    // A new incident must not replace the one in which the user is selecting text.
    onRead: ({ id }) => page.go({ fields: { incident: id } }, { replace: true }),
  });
  return [
    h(Findings, { findings, problem, isRecording }),
    h(Members, { findings }),
    hasHistory && h("div", { class: "columns wrap" }, incidents, h(DetailLinks, {})),
  ];
}

/**
 * Moves to the adjacent step of the open incident. Returns false if there is none.
 * @param {1|-1} direction
 */
function moveStep(direction) {
  const incident = shownIncident();
  const step =
    direction > 0
      ? incident?.steps.find(({ at }) => at > page.at)
      : incident?.steps.findLast(({ at }) => at < (page.at || Infinity));
  if (incident && step) page.go(moveTo(timeline, incident, step.at));
  return Boolean(step);
}

/** @param {1|-1} direction 1 opens the next newer incident. */
function moveIncident(direction) {
  const incident = shownIncident();
  const next = incident && timeline.incidents[timeline.incidents.indexOf(incident) - direction];
  if (next) open(next);
}

/** @type {Record<string, () => boolean|void>} */
export const keyActions = {
  previous: () => moveStep(-1),
  next: () => moveStep(1),
  "previous-election": () => moveIncident(-1),
  "next-election": () => moveIncident(1),
};

export function help() {
  return legend();
}
