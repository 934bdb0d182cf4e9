// The actions of the keys (core/shortcuts.js) and of the frame's buttons.

import { idOf } from "../../core/causes.js";
import { closeDialog, isDialogOpen } from "../../core/dialogs.js";
import { page } from "../../core/page.js";
import { ELECTION, PRESENT, REPEATED, ROUTINE } from "../../core/schema.js";
import { isConnected, notify, player, store, timeline } from "../../core/shell.js";
import { copyText } from "../copy.js";
import { openHelp } from "./help.js";
import { electionMarks } from "./marks.js";
import { shownView } from "./views.js";

/** Returns true if the page's moment advances by itself. */
export function isMoving() {
  return player.isPlaying || (!store.isPast && timeline.live && isConnected());
}

/** Freezes the present, or starts or stops playing the past. */
function play() {
  if (player.isPlaying) player.stop();
  else if (isMoving()) store.freeze();
  else if (store.isFrozen && timeline.live) page.go({ at: 0 });
  else player.play();
}

/**
 * Moves to the next or previous event that is not routine.
 * @param {1|-1} direction
 */
function step(direction) {
  if (store.status !== "ready") return;
  const from = direction < 0 && store.selected < 0 ? store.cursorEnd : store.cursor;
  const n = store.journal.find(from, direction, ({ flags }) => !(flags & (ROUTINE | REPEATED)));
  if (store.journal.flags(n) & PRESENT) store.select(n, { replace: store.isPast });
}

/** @param {1|-1} direction */
function stepToElection(direction) {
  const at = store.isPast ? store.cursorAt : Infinity;
  const times = electionMarks(store).map((mark) => mark.at);
  const next = direction > 0 ? times.find((t) => t > at) : times.findLast((t) => t < at);
  if (next === undefined) return;
  // Many events share the time of the mark. The election itself is selected if it is loaded.
  const event = store.journal.event(store.journal.nearest(store.eventAt(next) + 1, -1, ELECTION));
  const isOwn = event && event.at > (times.findLast((t) => t < next) ?? 0);
  if (isOwn) page.go({ at: next, event: { id: idOf(event), n: event.n } });
  else store.seek(next);
}

/** Leaves a text box, or else clears the selection. */
function escape() {
  const { activeElement } = document;
  if (activeElement instanceof HTMLInputElement) activeElement.blur();
  else store.select(-1);
}

/** Returns the address of what the page shows. Live panels change too fast for that to be "now". */
export function pageLink() {
  const isPinned = shownView().kind === "panels" && isMoving() && !store.isPast;
  return location.href.replace(/#.*/, "") + page.href(isPinned ? { at: store.endAt } : {});
}

async function copyLink() {
  if (!(await copyText(pageLink()))) notify("The link could not be copied.");
}

/** @type {Record<string, () => unknown>} */
const PAGE_ACTIONS = {
  escape,
  live: () => page.go({ at: 0 }),
  "copy-link": copyLink,
  help: () => (isDialogOpen("Help") ? closeDialog() : isDialogOpen() || openHelp(shownView())),
};

/** The actions of the views that have the time bar. @type {Record<string, () => unknown>} */
const TIME_ACTIONS = {
  play,
  previous: () => step(-1),
  next: () => step(1),
  "previous-election": () => stepToElection(-1),
  "next-election": () => stepToElection(1),
  filter() {
    page.go({ view: "events" });
    requestAnimationFrame(() => shownView().module.keyActions["filter"]?.());
  },
};

/**
 * Runs an action in the current view. Returns false if neither that view nor the frame has it.
 * @param {string} name
 */
export function runAction(name) {
  const { module, kind } = shownView();
  const own = module.keyActions[name];
  if (own && own() !== false) return true;
  const action = PAGE_ACTIONS[name] ?? (kind === "console" ? undefined : TIME_ACTIONS[name]);
  action?.();
  return Boolean(action);
}
