// The bar that chooses the moment of an archive, and shows which moments it has.

import { bdi, el, muted } from "../core/dom.js";
import { formatCount } from "../core/time.js";
import { ApiError, call, parseMoment, session } from "./api.js";
import { button, shell, timeCell } from "./parts.js";

/** @typedef {import("../core/dom.js").Child} Child */
/**
 * @typedef {{from: string, to: string, first_revision: number, last_revision: number,
 *   bases: number, gap_reason?: string}} Span
 */

const SPANS_SHOWN = 5;

const input = el("input", { id: "moment", placeholder: "latest, 26h, 14:05 or a revision" });
const shown = el("span", { role: "status" });
const spanList = el("div", { class: "spans" });
const form = el("form", { class: "actions" }, el("label", { for: "moment" }, "Show the keys at"),
  input, el("button", {}, "Go"), shown);
form.addEventListener("submit", (event) => {
  event.preventDefault();
  shell.refresh();
});

export const archiveBar = el("section", { class: "archive", "aria-label": "archive" },
  form, spanList);

/**
 * @param {Child} text
 * @param {string} moment The text for the input field.
 */
export function momentButton(text, moment) {
  return button(text, () => {
    input.value = moment;
    shell.refresh();
  });
}

/** @param {Span} span */
function spanLines(span) {
  return [
    span.gap_reason && el("p", { class: "gone" }, "Gap, because ", bdi(span.gap_reason, 500), "."),
    el("p", { class: "muted" }, "From ", timeCell(span.from), " to ", timeCell(span.to),
      span.bases === 0 ? ": no base yet"
        : `: revisions ${span.first_revision} to ${span.last_revision}`)];
}

/** Lists the archive again, and pins the chosen moment for all reads. Throws if there is none. */
export async function openArchive() {
  const text = input.value.trim();
  session.moment = null;
  shown.replaceChildren();
  const { path, spans, moment, problem } =
    await call("GET", "/vizor/archive", text ? parseMoment(text) : {});
  const hidden = spans.length - SPANS_SHOWN;
  spanList.replaceChildren(...el("div", {},
    hidden > 0 && el("p", { class: "muted" }, `${formatCount(hidden)} older spans`),
    ...spans.slice(-SPANS_SHOWN).flatMap(spanLines)).childNodes);
  if (!moment) throw new ApiError("not_in_archive", problem);
  session.moment = { ...moment, path, hasGaps: spans.length > 1 };
  shown.append(el("b", {}, `Revision ${moment.revision}`), muted(" · "), timeCell(moment.time),
    moment.caveat && el("small", { class: "gone" }, bdi(moment.caveat, 500)));
}
