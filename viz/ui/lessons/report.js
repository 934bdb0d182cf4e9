// The box below the ring: the sentences of the shown round, and the results of the clients.

import { el, muted, setText, smallButton } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";

/** The simulated time for which Play keeps the sentences of the previous round. */
const RECENT_US = 250_000;
/** @type {Record<string, string>} */
const RESULT_LEVELS = { "": "wait", refused: "bad", unknown: "warn" };

/** @param {import("./types.js").Call} call */
function describeCall({ request, node, result, reason, is_stale: isStale }) {
  const level = isStale ? "warn" : (RESULT_LEVELS[result] ?? "ok");
  return el(
    "li",
    {},
    el("span", {}, `Client at ${node}: ${sanitize(request, 40)}`),
    " ",
    el(
      "span",
      {},
      el("b", { class: `level-${level}` }, sanitize(result, 40) || "waiting"),
      " ",
      muted(isStale ? "stale" : sanitize(reason, 400)),
    ),
  );
}

export class Report {
  /** @param {import("./session.js").Session} session */
  constructor(session) {
    this.session = session;
    const { rounds } = session;
    /** @type {import("./types.js").State|null} */
    this.shown = null;
    this.title = el("h2", { id: "round" });
    this.earlier = smallButton("‹", "previous round", () => rounds.goTo(rounds.round - 1));
    this.later = smallButton("›", "next round", () => rounds.next());
    this.skip = smallButton("»", "last round", () => rounds.goTo(rounds.last));
    this.pager = el("span", { class: "tail" }, this.earlier, this.later, this.skip);
    this.sentences = el("ol", { id: "sentences" });
    this.calls = el("ol", { id: "requests" });
    this.element = el(
      "div",
      { class: "report" },
      el("div", { class: "panel-head" }, this.title, this.pager),
      el("div", { class: "scrolls", tabindex: 0, "aria-live": "polite" }, this.sentences),
      el("div", { class: "scrolls calls", tabindex: 0 }, this.calls),
    );
  }

  draw() {
    const { rounds, isPlaying } = this.session;
    if (!rounds.moment) return;
    const { round, state } = rounds.moment;
    setText(this.title, this.#titleOf(round, state));
    this.pager.hidden = rounds.last === 0 || isPlaying;
    this.earlier.disabled = rounds.round === 0;
    this.later.disabled = rounds.isAtEnd;
    this.skip.disabled = rounds.isAtEnd;
    if (state === this.shown) return;
    this.shown = state;
    // During Play, heartbeats soon follow a round, whose sentences must stay until they are read.
    const previous = isPlaying ? rounds.replay?.earlier_states.at(-1) : undefined;
    const isRecent = previous && state.time_us - previous.time_us < RECENT_US;
    const before = isRecent ? previous.sentences : [];
    this.sentences.replaceChildren(
      ...before.map((text) => el("li", { class: "muted" }, sanitize(text, 300))),
      ...state.sentences.map((text) => el("li", {}, sanitize(text, 300))),
    );
    this.calls.replaceChildren(...state.calls.map(describeCall));
    for (const { parentElement: box } of [this.sentences, this.calls]) {
      box?.scrollTo(0, box.scrollHeight);
    }
  }

  /**
   * @param {number} round
   * @param {import("./types.js").State} state
   */
  #titleOf(round, { sentences }) {
    const { rounds, isPlaying } = this.session;
    if (isPlaying) return "Time passes";
    if (rounds.last === 0) return sentences.length > 0 ? "In this step" : "The starting point";
    return rounds.round === 0 ? "Before round 1" : `Round ${round || 1} of ${rounds.last}`;
  }
}
