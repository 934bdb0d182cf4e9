// The box below the ring: the sentences of the shown round, and the results of the clients.

import { h, useLayoutEffect, useMemo, useRef } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { classes, pagerButton, requestRow } from "../views/stage/parts.js";

/** The simulated time for which Play keeps the sentences of the previous round. */
const RECENT_US = 250_000;
/** The engine begins a sentence with this if it tells what a missing rule would have done. */
const RULE_PREFIX = "With the rule, ";
/** @type {Record<string, string>} */
const RESULT_LEVELS = { "": "wait", refused: "bad", unknown: "warn" };

/** @typedef {import("./session.js").Session} Session */
/** @typedef {import("./rounds.js").Moment} Moment */

/** @param {{session: Session, moment: Moment, hidden: boolean}} props */
export function Report({ session, moment, hidden }) {
  const { rounds, isPlaying } = session;
  const { state } = moment;
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  useLayoutEffect(() => {
    for (const box of ref.current?.querySelectorAll(".scrolls") ?? [])
      box.scrollTo(0, box.scrollHeight);
  }, [state]);
  // During Play, heartbeats soon follow a round, whose sentences must stay until they are read.
  const before = useMemo(() => {
    const previous = isPlaying ? rounds.replay?.earlier_states.at(-1) : undefined;
    return previous && state.time_us - previous.time_us < RECENT_US ? previous.sentences : [];
  }, [state]);
  const sentences = [
    before.map((text) => h("li", { class: "muted" }, sanitize(text, 300))),
    state.sentences.map((text) => {
      const marks = {
        "with-rule": text.startsWith(RULE_PREFIX),
        damage: text === state.damage?.text,
      };
      return h("li", { class: classes(marks) }, sanitize(text, 300));
    }),
  ];
  const calls = h("ol", { id: "requests" }, state.calls.map(describeCall));
  const pager = h(
    "span",
    { class: "tail", hidden: rounds.last === 0 || isPlaying },
    pagerButton("‹", "previous round", rounds.round > 0, () => rounds.goTo(rounds.round - 1)),
    pagerButton("›", "next round", !rounds.isAtEnd, () => rounds.next()),
    pagerButton("»", "last round", !rounds.isAtEnd, () => rounds.goTo(rounds.last)),
  );
  const box = { class: "scrolls", tabIndex: 0 };
  return h(
    "div",
    { ref, class: "report", hidden },
    h("div", { class: "panel-head" }, h("h2", { id: "round" }, titleOf(session, moment)), pager),
    h("div", { ...box, "aria-live": "polite" }, h("ol", { id: "sentences" }, sentences)),
    h("div", { ...box, class: "scrolls calls" }, calls),
  );
}

/**
 * @param {import("./types.js").Call} call
 * @param {number} position
 */
function describeCall(
  { request, node, result, reason, is_stale: isStale, is_lost: isLost },
  position,
) {
  const outcome = {
    level: isStale ? "warn" : (RESULT_LEVELS[result] ?? "ok"),
    result: sanitize(result, 40) || "waiting",
    reason: isStale ? "stale" : reason,
  };
  if (isLost) Object.assign(outcome, { level: "bad", result: `${result}, but lost`, reason: "" });
  return requestRow(`Client at ${node}: ${sanitize(request, 40)}`, outcome, position);
}

/**
 * @param {Session} session
 * @param {Moment} moment
 */
function titleOf({ rounds, isPlaying }, { round, state }) {
  if (isPlaying) return "Time passes";
  if (rounds.last === 0) return state.sentences.length > 0 ? "In this step" : "The starting point";
  return rounds.round === 0 ? "Before round 1" : `Round ${round || 1} of ${rounds.last}`;
}
