// The bar that chooses the moment of an archive, and shows which moments it has. The URL holds
// the choice as a revision or a time in UTC, which mean the same later and in any time zone.

import { bdi, byId, el, muted } from "../core/dom.js";
import { formatCount, localizeTimes } from "../core/time.js";
import { ApiError, call, parseMoment, session } from "./api.js";
import { archiveHealth } from "./archive_health.js";
import { button, chosenMoment, failure, shell, timeCell, withMoment } from "./parts.js";

/** @typedef {import("../core/dom.js").Child} Child */
/**
 * @typedef {{from: string, to: string, first_revision: number, last_revision: number,
 *   bases: number, gap_reason?: string}} Span
 */

const SPANS_SHOWN = 5;

const input = el("input", { id: "moment", placeholder: "latest, 26h, 14:05 or a revision" });
const shown = el("span", { role: "status" });
const inputError = el("div");
const spanList = el("div", { class: "spans" });
const form = el(
  "form",
  { class: "actions" },
  el("label", { for: "moment" }, "Show the keys at"),
  input,
  el("button", {}, "Go"),
  shown,
);
form.addEventListener("submit", (event) => {
  event.preventDefault();
  try {
    const { revision, time } = parseChoice(input.value.trim());
    choose(String(revision ?? time ?? ""));
  } catch (error) {
    inputError.replaceChildren(failure(error));
  }
});

export const archiveBar = el(
  "section",
  { class: "archive", "aria-label": "archive" },
  archiveHealth.element,
  form,
  inputError,
  spanList,
);

/** @param {string} text */
function parseChoice(text) {
  return /^(latest)?$/i.test(text) ? {} : parseMoment(text);
}

/** @param {string} moment See chosenMoment(). */
function choose(moment) {
  if (moment === chosenMoment()) shell.refresh();
  else location.hash = withMoment(location.hash, moment);
}

/**
 * @param {Child} text
 * @param {string} moment See chosenMoment().
 */
export function momentButton(text, moment) {
  return button(text, () => choose(moment));
}

/** @param {Span} span */
function spanLines(span) {
  return [
    span.gap_reason && el("p", { class: "gone" }, "Gap, because ", bdi(span.gap_reason, 500), "."),
    el(
      "p",
      { class: "muted" },
      "From ",
      timeCell(span.from),
      " to ",
      timeCell(span.to),
      span.bases === 0
        ? ": no base yet"
        : `: revisions ${span.first_revision} to ${span.last_revision}`,
    ),
  ];
}

/** Lists the archive again, and pins the chosen moment for all reads. Throws if there is none. */
export async function openArchive() {
  const text = chosenMoment();
  input.value = localizeTimes(text);
  inputError.replaceChildren();
  for (const tab of byId("tabs").querySelectorAll("a")) tab.href = withMoment(tab.hash);
  session.moment = null;
  shown.replaceChildren();
  const { path, spans, moment, problem } = await call("GET", "/vizor/archive", parseChoice(text));
  const hidden = spans.length - SPANS_SHOWN;
  spanList.replaceChildren(
    ...el(
      "div",
      {},
      hidden > 0 && el("p", { class: "muted" }, `${formatCount(hidden)} older spans`),
      ...spans.slice(-SPANS_SHOWN).flatMap(spanLines),
      muted(`Time zone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}`),
    ).childNodes,
  );
  if (!moment) throw new ApiError("not_in_archive", localizeTimes(problem));
  session.moment = { ...moment, path, hasGaps: spans.length > 1 };
  shown.append(
    el("b", {}, `Revision ${moment.revision}`),
    muted(" · "),
    timeCell(moment.time),
    moment.caveat && el("small", { class: "gone" }, bdi(localizeTimes(moment.caveat), 500)),
  );
}
