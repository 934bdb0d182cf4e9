// The whole page: the header, the headline, the current view, the time bar and the dialogs.

import { Dialogs } from "../../core/dialogs.js";
import { h } from "../../core/html.js";
import { page } from "../../core/page.js";
import { isLost, shownAt, store } from "../../core/shell.js";
import { timeOfDay } from "../../core/time.js";
import { Violations } from "../checks/checks.js";
import { RecordingInput } from "./files.js";
import { Banner, Header } from "./header.js";
import { Announcer, Headline, isAfterLastEvent, shownSummary, titleText } from "./headline.js";
import { BackToNow, TimeBar } from "./time_bar.js";
import { shownView } from "./views.js";

/** @typedef {import("./views.js").View} View */

function isSampled() {
  const nodes = [...store.model.nodes.values()];
  return nodes.length > 0 && nodes.every((node) => node.sampled);
}

function SampledNote() {
  return h(
    "p",
    { id: "sampled" },
    "vizor samples each member once a second. For messages, log entries and all checks, restart ",
    "the members with the environment ",
    h("code", {}, `GRAFTD_VIZOR=${location.origin} GRAFTD_TRACE=full`),
    ". They must reach that address, and will send keys and values to it.",
  );
}

/** Says why the events of the page's moment are not shown. */
function MomentNote() {
  let text = "vizor has no events of this moment.";
  if (store.status === "loading") text = "Loading the events of this moment …";
  else if (isLost()) text = "The events of this moment cannot be loaded without the connection.";
  return h("p", { id: "moment-note", class: "wrap", role: "status" }, text);
}

function PresentOnlyNote() {
  const text = `This view shows only the present. The others are at ${timeOfDay(shownAt())}.`;
  return h("p", { id: "present-only", class: "wrap" }, h("span", {}, text), h(BackToNow, {}));
}

/** @param {View} view */
function contents({ name, kind, Component }) {
  const view = h(Component, {});
  if (kind === "console") return [store.isPast && h(PresentOnlyNote, {}), view];
  // A link can name an event whose time is not known yet.
  if (store.isPast && (shownAt() === 0 || isAfterLastEvent())) return null;
  if (kind === "document") return h("div", { id: "story" }, view);
  const lacksEvents = store.status !== "ready" && ["overview", "events"].includes(name);
  return h(
    "div",
    { class: "expert" },
    h(Violations, {}),
    isSampled() && ["overview", "checks"].includes(name) && h(SampledNote, {}),
    lacksEvents && h(MomentNote, {}),
    h("div", { class: "views" }, !(lacksEvents && name === "overview") && view),
  );
}

export function Frame() {
  const view = shownView();
  const { name, kind } = view;
  const summary = shownSummary();
  // The views measure themselves in their own effects, which run before those of the frame.
  const { body } = document;
  if (body.dataset["view"] !== name) body.dataset["view"] = name;
  body.classList.toggle("fitted", kind === "panels");
  body.classList.toggle("at-event", page.event !== null);
  body.classList.toggle("sampled", kind === "panels" && isSampled());
  const hint = "To view a recording of graftd events, drop it on this page.";
  return [
    h(Header, { view: name }),
    h(Banner, {}),
    h(Announcer, { text: titleText(summary) }),
    h(
      "main",
      { id: "main" },
      kind !== "console" && h(Headline, { summary, view: name }),
      contents(view),
    ),
    kind === "document" && h("footer", { class: "foot wrap" }, h("span", {}, hint)),
    kind !== "console" && store.startAt < store.endAt && h(TimeBar, {}),
    h(RecordingInput, {}),
    h(Dialogs, {}),
  ];
}
