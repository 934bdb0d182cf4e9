// The middle of the lessons: the ring, and below it what has happened or the card of the chosen
// server or message.

import { h, useRef } from "../core/html.js";
import { countOf } from "../core/time.js";
import { classes, useDocumentEvent } from "../views/stage/parts.js";
import { Card } from "./cards.js";
import { missingRuleLabel } from "./missing_rule.js";
import { Report } from "./report.js";
import { Ring } from "./ring.js";
import { useStateOf } from "./state.js";

/** @typedef {{kind: "server"|"message", name: string}} Choice */
/** @typedef {{replay: import("./types.js").Replay, moment: import("./rounds.js").Moment}} Shown */

/** @param {Shown & {session: import("./session.js").Session}} props */
export function Stage({ session, replay, moment }) {
  const { rounds, isPlaying } = session;
  const { state } = moment;
  const { choice, choose, close, run } = useChoice(session, state);
  const { length } = state.messages;
  // A student who clicks quickly need not wait for the last round's messages.
  const disabled = replay.messages.length === 0 || rounds.round < rounds.last;
  const clock = `${Math.floor(state.time_us / 1000).toLocaleString("en")} ms`;
  const due = (rounds.isAtEnd && session.missing) || [];
  const card = { state, isPresent: rounds.isAtEnd, run, close };
  return h(
    "section",
    { class: classes({ playing: isPlaying }, "stage-nodes"), "aria-label": "servers" },
    replay.missing_rule && missingRuleLabel(replay.missing_rule),
    h(
      "div",
      { class: "panel-head" },
      h("span", {}, `${length > 0 ? countOf(length, "message") : "No messages"} in flight`),
      h("button", { disabled, onClick: () => void session.run("deliver *>*") }, "Deliver all"),
      h("span", { id: "clock", class: "tail muted" }, clock),
    ),
    h(Ring, { moment, choice, choose, due, latencyUs: replay.latency_us, emerges: !isPlaying }),
    h(
      "div",
      { class: "dock" },
      h(Report, { session, moment, hidden: choice !== null }),
      choice && h(Card, { key: `${choice.kind} ${choice.name}`, choice, ...card }),
    ),
  );
}

/**
 * Returns the chosen server or message, and the functions that open its card, close it, and run
 * one of its commands.
 * @param {import("./session.js").Session} session
 * @param {import("./types.js").State} state The choice ends with this state.
 */
function useChoice(session, state) {
  const { rounds } = session;
  const chosen = useStateOf(state, /** @type {Choice|null} */ (null));
  /** True if the choice has interrupted Play, which continues after the card's command. */
  const resumesPlay = useRef(false);

  /** @param {Choice} choice */
  async function choose(choice) {
    if (!chosen.value) resumesPlay.current = session.isPlaying;
    if (session.isPlaying) await session.pause();
    // A student who has just acted wants to act again, but one who watches wants to look closer.
    const isActing = rounds.isRunning && session.commands.length > 0 && choice.kind === "server";
    if (!rounds.isAtEnd) rounds.goTo(isActing ? rounds.last : (rounds.moment?.round ?? 0));
    if (chosen.value?.kind === choice.kind && chosen.value.name === choice.name) close();
    else chosen.set(choice);
  }

  function close() {
    document.querySelector(/** @type {"button"} */ ('.ring [aria-expanded="true"]'))?.focus();
    chosen.set(null);
  }

  /** @param {string} command */
  async function run(command) {
    close();
    await session.run(command);
    if (resumesPlay.current && session.error === "") await session.play();
  }

  useDocumentEvent("keydown", ({ key }) => key === "Escape" && close());
  return { choice: chosen.value, choose, close, run };
}
