// The interval that the message diagram shows "By time". The URL holds it in two fields: `span` is
// its length, and `from` has the start to which the user has moved it, and the cursor at that time.

import { page } from "../../core/page.js";
import { store } from "../../core/shell.js";
import { clamp } from "../../core/time.js";

const SPAN_FIRST_US = 700_000;
const SPAN_MIN_US = 500;
const SPAN_MAX_US = 600e6;

export function isByTime() {
  return page.field("span") !== "";
}

export function toggleByTime() {
  const span = isByTime() ? "" : String(SPAN_FIRST_US);
  page.go({ fields: { span, from: "" } }, { replace: true });
}

/** Returns the interval in µs. In the past, it moves only when the cursor leaves it. */
export function timeWindow() {
  const span = clamp(Number(page.field("span")) || SPAN_FIRST_US, SPAN_MIN_US, SPAN_MAX_US);
  const at = store.cursorAt;
  const [from = NaN, movedAt] = page.field("from").split("_").map(Number);
  const isKept = movedAt === Math.round(at) || (from <= at && at <= from + span);
  if (store.isPast && isKept && Number.isFinite(from)) return { start: from, span };
  if (store.selected < 0) return { start: at - 0.97 * span, span };
  // The starts are multiples of a page, so that a link shows the same interval as the steps to it.
  const pageUs = 0.6 * span;
  return { start: Math.floor((at - 0.3 * span) / pageUs) * pageUs, span };
}

/**
 * Multiplies the length of the interval by `factor`. The cursor keeps its place if it is in view.
 * @param {number} factor
 */
export function zoom(factor) {
  const { start, span } = timeWindow();
  const place = (store.cursorAt - start) / span;
  const next = clamp(span * factor, SPAN_MIN_US, SPAN_MAX_US);
  moveTo(start + (span - next) * (place >= 0 && place <= 1 ? place : 0.5), next);
}

/** @param {number} fraction The distance as a fraction of the interval. */
export function pan(fraction) {
  const { start, span } = timeWindow();
  if (isByTime()) moveTo(start + fraction * span, span);
}

/**
 * @param {number} start
 * @param {number} span
 */
function moveTo(start, span) {
  const from = store.isPast ? [start, store.cursorAt].map(Math.round).join("_") : "";
  page.go({ fields: { span: String(Math.round(span)), from } }, { replace: true });
}
