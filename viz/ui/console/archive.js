// The bar that chooses the moment of an archive, and shows which moments it has. The URL holds
// the choice as a revision or a time in UTC, which mean the same later and in any time zone.

import { bdi, h, muted, useEffect, useLayoutEffect, useState } from "../core/html.js";
import { page } from "../core/page.js";
import { formatCount, localizeTimes } from "../core/time.js";
import { call, parseMoment, session } from "./api.js";
import { archiveHealth, healthReport } from "./archive_health.js";
import { failure, loaded, timeCell } from "./parts.js";
import { useRead } from "./reads.js";

/** @typedef {import("../core/html.js").Children} Children */
/**
 * @typedef {{from: string, to: string, first_revision: number, last_revision: number,
 *   bases: number, gap_reason?: string}} Span
 */

const SPANS_SHOWN = 5;
const HEALTH_POLL_MS = 15_000;
const PLACEHOLDER = "latest, 26h, 14:05 or a revision";

let openings = 0;

/** @param {string} text */
const parseChoice = (text) => (/^(latest)?$/i.test(text) ? {} : parseMoment(text));

/**
 * Lists the archive again, which may have grown.
 * @param {string} moment A revision, a time in UTC, or "" for the latest.
 */
export function chooseMoment(moment = page.field("moment")) {
  openings += 1;
  page.go({ fields: { moment } });
  page.changed();
}

/** @param {string} choice */
async function openArchive(choice) {
  const { path, spans, moment, problem } = await call("GET", "/vizor/archive", parseChoice(choice));
  return {
    choice,
    spans,
    problem,
    moment: moment && { ...moment, path, hasGaps: spans.length > 1 },
  };
}

/** @param {Span[]} spans */
function spanList(spans) {
  const hidden = spans.length - SPANS_SHOWN;
  const lines = spans.slice(-SPANS_SHOWN).map((span) => {
    const { from, to, first_revision: first, last_revision: last, gap_reason: gap } = span;
    const range = span.bases === 0 ? ": no base yet" : `: revisions ${first} to ${last}`;
    return [
      gap && h("p", { class: "gone" }, "Gap, because ", bdi(gap, 500), "."),
      h("p", { class: "muted" }, "From ", timeCell(from), " to ", timeCell(to), range),
    ];
  });
  const older = hidden > 0 && h("p", { class: "muted" }, `${formatCount(hidden)} older spans`);
  const zone = muted(`Time zone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}`);
  return h("div", { class: "spans" }, older, lines, zone);
}

/** @param {{choice: string, moment?: {revision: number, time: string, caveat: string}}} props */
function MomentForm({ choice, moment }) {
  const [typed, setTyped] = useState(/** @type {{text: string, error?: unknown}} */ ({ text: "" }));
  useLayoutEffect(() => setTyped({ text: localizeTimes(choice) }), [choice, openings]);
  const onSubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    try {
      const { revision, time } = parseChoice(typed.text.trim());
      chooseMoment(String(revision ?? time ?? ""));
    } catch (error) {
      setTyped({ ...typed, error });
    }
  };
  const onInput = (/** @type {any} */ event) => setTyped({ text: event.currentTarget.value });
  const shown = moment && [
    [h("b", {}, `Revision ${moment.revision}`), muted(" · "), timeCell(moment.time)],
    moment.caveat && h("small", { class: "gone" }, bdi(localizeTimes(moment.caveat), 500)),
  ];
  const form = h(
    "form",
    { class: "actions", onSubmit },
    h("label", { for: "moment" }, "Show the keys at"),
    h("input", { id: "moment", placeholder: PLACEHOLDER, value: typed.text, onInput }),
    h("button", {}, "Go"),
    h("span", { role: "status" }, shown),
  );
  return [form, Boolean(typed.error) && failure(typed.error)];
}

/**
 * Draws the bar, and below it the view, whose reads all use the chosen moment.
 * @param {{drawView: () => Children}} props
 */
export function Archive({ drawView }) {
  const choice = page.field("moment");
  const opened = useRead(() => openArchive(choice), [choice, openings], { isFixed: true });
  const data = opened.error || opened.data?.choice !== choice ? undefined : opened.data;
  session.moment = data?.moment ?? null;
  useEffect(() => {
    void archiveHealth.check();
    const timer = setInterval(() => document.hidden || archiveHealth.check(), HEALTH_POLL_MS);
    return () => clearInterval(timer);
  }, [openings]);
  // An archive that could not be opened is tried again when its health changes.
  useEffect(() => void (opened.error && chooseMoment()), [archiveHealth.verdict.name]);
  const form = h(MomentForm, { choice, moment: data?.moment });
  const spans = opened.data && spanList(opened.data.spans);
  return [
    h("section", { class: "archive", "aria-label": "archive" }, healthReport(), form, spans),
    loaded({ ...opened, data }, () =>
      data?.moment ? drawView() : failure(localizeTimes(data?.problem)),
    ),
  ];
}
