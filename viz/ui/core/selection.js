// The incident, step or time that the user has selected in the timeline.

/** @typedef {import("./timeline.js").Incident} Incident */

export class Selection {
  /** @param {import("./timeline.js").Timeline} timeline */
  constructor(timeline) {
    this.timeline = timeline;
    /** The ID of the incident that the user opened; empty for the default (see `open`). */
    this.selectedId = "";
    /** The index of the step that the user or a link selected, or -1. */
    this.requestedStep = -1;
    /** True while the steps are being played back. */
    this.playing = false;
    /** The time at the cursor of the advanced views in µs, or 0 for the present. */
    this.cursorAt = 0;
  }

  /**
   * The expanded incident: the selected one, else an ongoing invariant violation, else the newest.
   */
  get open() {
    const {
      selectedId,
      timeline: { incidents },
    } = this;
    return (
      incidents.find(({ id }) => id === selectedId) ??
      incidents.find(({ kind, to }) => kind === "invariant-violated" && to === null) ??
      incidents[0]
    );
  }

  /** The index of the selected step of the open incident, or -1 if the present is shown. */
  get stepIndex() {
    const { open, selectedId, requestedStep } = this;
    return open?.id === selectedId && requestedStep < open.steps.length ? requestedStep : -1;
  }

  /**
   * Opens an incident and optionally selects a step. The incident need not have been received yet.
   * @param {string} id
   * @param {number} [stepIndex]
   */
  select(id, stepIndex = -1) {
    Object.assign(this, { selectedId: id, requestedStep: stepIndex, cursorAt: 0 });
    this.timeline.onChange();
  }

  /** Deselects the step and returns to the present. An older incident stays open. */
  follow() {
    this.select(this.open === this.timeline.incidents[0] ? "" : this.selectedId);
  }

  /**
   * Makes the headline follow the cursor of the advanced views.
   * @param {number} at µs, or 0 for the present.
   */
  setCursor(at) {
    this.requestedStep = -1;
    this.cursorAt = at;
    this.timeline.onChange();
  }

  /**
   * Selects the step that was current at the cursor of the advanced views, when the user leaves
   * them.
   */
  adoptCursor() {
    const { cursorAt } = this;
    if (cursorAt === 0) return;
    const open = this.timeline.incidentAt(cursorAt);
    if (open) this.select(open.id, stepIndexAt(open, cursorAt));
    else this.select("");
  }

  /**
   * Selects the next or previous step of the open incident. Returns false if there is none.
   * @param {1|-1} direction
   */
  moveStep(direction) {
    const { open } = this;
    if (!open) return false;
    const index = this.stepIndex + direction;
    if (index < 0 || index >= open.steps.length) return false;
    this.select(open.id, index);
    return true;
  }

  /**
   * Opens the adjacent incident. Returns false if there is none.
   * @param {1|-1} direction 1 for older, -1 for newer.
   */
  moveIncident(direction) {
    const {
      open,
      timeline: { incidents },
    } = this;
    const next = open && incidents[incidents.indexOf(open) + direction];
    if (next) this.select(next.id);
    return Boolean(next);
  }

  /**
   * Selects the last step at or before a time, or the very first step if there is none.
   * @param {number} at µs
   */
  seek(at) {
    const { incidents } = this.timeline;
    const incident = incidents.find(({ from }) => from <= at) ?? incidents.at(-1);
    if (incident) this.select(incident.id, Math.max(stepIndexAt(incident, at), 0));
  }
}

/**
 * Returns the index of the last step at or before a time, or -1.
 * @param {Incident} incident
 * @param {number} at µs
 */
function stepIndexAt({ steps }, at) {
  return steps.filter((step) => step.at <= at).length - 1;
}
