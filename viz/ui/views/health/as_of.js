// Derives what Health shows at one moment. Times are in µs, and 0 means now or the end of a file.

import { isTroubled, nodeNames } from "../../core/roles.js";

/** @typedef {import("../../core/timeline.js").Finding} Finding */
/** @typedef {import("../../core/timeline.js").Incident} Incident */
/** @typedef {import("../../core/timeline.js").Timeline} Timeline */

/**
 * Returns the findings that had begun by a time, each with the period and the state that it had
 * then. The number of samples is known only for the present, so it is 0 for the past. vizor keeps
 * only the text of the latest sample, so `textAt` is the time of that sample if it came later.
 * @param {Finding[]} findings
 * @param {number} at
 * @returns {Finding[]}
 */
export function findingsAt(findings, at) {
  if (at === 0) return findings;
  const begun = findings.filter(({ from }) => (from ?? 0) <= at);
  return begun.map((finding) => {
    const { episodes = [], from, to } = finding;
    // vizor keeps only the latest episodes. What happened before them is unknown.
    const [since, end] = episodes.findLast(([start]) => start <= at) ?? [
      from,
      episodes[0] ? from : to,
    ];
    const isLatest = episodes.every(([start]) => start <= at);
    const ongoing = (isLatest && finding.ongoing) || at <= (end ?? 0);
    return { ...finding, ongoing, since, to: end, count: 0, textAt: at < (to ?? 0) ? to : null };
  });
}

/**
 * Returns each member's name and its role or, if it has trouble, vizor's verdict on it.
 * @param {import("../../core/types.js").ClusterState|null} state The events' account of a time.
 * @param {import("../../core/timeline.js").Moment} [verdict] vizor's account of the same time.
 */
export function rolesOf(state, verdict) {
  const states = new Map(Object.entries(verdict?.states ?? {}));
  const leader = verdict?.leader ?? "";
  const names = new Set([...nodeNames(state), ...states.keys(), leader]);
  return [...names].filter(Boolean).map((id) => {
    const role = id === leader ? "leader" : (state?.nodes[id]?.role ?? "unknown");
    const node = { role, state: states.get(id) };
    return { id, role: isTroubled(node) || role === "unknown" ? (node.state ?? role) : role };
  });
}

/**
 * Returns true if a time lies within the incident, or is that of one of its steps.
 * @param {Incident} incident
 * @param {number} at
 */
export function covers({ from, to, steps }, at) {
  return (from <= at && at <= (to ?? Infinity)) || steps.some((step) => step.at === at);
}

/**
 * Returns the incident to expand. In the past, that is the one in progress or else the one before.
 * At present, it is the chosen one, else an ongoing invariant violation, else the newest.
 * @param {Timeline} timeline
 * @param {number} at
 * @param {string} chosenId The incident that the user has opened, or "".
 */
export function openIncident(timeline, at, chosenId) {
  const { incidents } = timeline;
  const chosen = incidents.find(({ id }) => id === chosenId);
  if (at === 0) {
    const violation = incidents.find(({ kind, to }) => kind === "invariant-violated" && !to);
    return chosen ?? violation ?? incidents[0];
  }
  const current = [chosen, ...incidents].find((incident) => incident && covers(incident, at));
  return current ?? timeline.incidentBefore(at) ?? incidents.at(-1);
}

/**
 * Returns the move that opens an incident at a time. It names the incident only if another one
 * would be open otherwise, so that a new incident still opens by itself after a return to now.
 * @param {Timeline} timeline
 * @param {Incident} incident
 * @param {number} at
 */
export function moveTo(timeline, incident, at) {
  const isDefault = [at, 0].every((time) => openIncident(timeline, time, "") === incident);
  return { view: "health", at, fields: { incident: isDefault ? "" : incident.id } };
}

/**
 * Returns the time of the incident's current step, or 0 if it has none at that time.
 * @param {Incident} incident
 * @param {number} at
 */
export function currentStepAt(incident, at) {
  return covers(incident, at) ? (incident.steps.findLast((step) => step.at <= at)?.at ?? 0) : 0;
}
