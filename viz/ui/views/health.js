// Is it well, and who leads: two sentences, and the nodes in their places. The crown is above the
// one that leads, and moves when leadership does.

import { el, icon, iconPath, setAttribute, setIcon, setText, svg } from "../core/dom.js";
import { termColour } from "../core/roles.js";
import { visible } from "../core/sanitize.js";
import { shortened } from "./incident_diagram.js";
import { headline, plain, reasons } from "./rich_text.js";

/** With more members, those that only follow are one disc, and of those that are not well many. */
const SEATS_MAX = 9;
const FEW = 5;
/** Letters that have room below a disc, where there are few, and many. */
const LETTERS = [13, 7];
const LONG = 64;
/** @type {Record<string, string>} */
const SIGNS = { ok: "check", warn: "warn", bad: "cross" };
/** @type {Record<string, string>} */
const WORDS = { leader: "leader", follower: "follower", learner: "learner", candidate: "candidate",
  down: "down", unknown: "unknown" };

/** @typedef {import("../core/timeline.js").Moment} Moment */
/** @typedef {import("../core/timeline.js").MemberState} MemberState */
/** @typedef {{name: string, short: string, state: MemberState, word: string, more: number}} Seat */

/** @param {MemberState} state */
function wordOf({ role, partitioned, paused }) {
  return partitioned ? "partitioned" : paused ? "paused" : WORDS[role] ?? "";
}

/**
 * One disc for several that are not well.
 * @param {Seat[]} seats
 * @returns {Seat}
 */
function together(seats) {
  const [word = "", ...others] = new Set(seats.map((seat) => seat.word));
  return { name: "", short: `${seats.length} others`, state: { role: "unknown" },
    word: others.length > 0 ? "unhealthy" : word, more: seats.length };
}

/**
 * Who has a disc. Who is no member at that moment has none.
 * @param {Moment} moment
 * @param {string} leader
 * @returns {Seat[]}
 */
function seatsOf({ members, states }, leader) {
  const all = members
    .map((name, at) => ({ name, state: states[at] ?? { role: "absent" }, more: 0 }))
    .filter(({ state }) => state.role !== "absent");
  const letters = LETTERS[all.length > FEW ? 1 : 0] ?? 0;
  const names = all.map(({ name }) => name);
  const short = names.every((name) => name.length <= letters) ? names : shortened(names);
  const seats = all.map((seat, at) =>
    ({ ...seat, short: visible(short[at], 2 * letters), word: wordOf(seat.state) }));
  if (seats.length <= SEATS_MAX) return seats;
  const [leads, others] = parted(seats, ({ name }) => name === leader);
  const [plainly, unwell] = parted(others, ({ state }) =>
    ["follower", "learner"].includes(state.role) && !state.partitioned && !state.paused);
  const [one] = plainly;
  const more = plainly.length;
  const follow = one ? [{ ...one, name: "", short: `${more} follow`, word: "", more }] : [];
  const room = SEATS_MAX - leads.length - follow.length;
  const folded = unwell.length > room ? unwell.slice(room - 1) : [];
  return [...seats.filter((seat) => !plainly.includes(seat) && !folded.includes(seat)),
    ...(folded.length > 0 ? [together(folded)] : []), ...follow];
}

/**
 * Those that are so, and those that are not.
 * @template T
 * @param {T[]} all
 * @param {(one: T) => boolean} isSo
 * @returns {[T[], T[]]}
 */
function parted(all, isSo) {
  return [all.filter(isSo), all.filter((one) => !isSo(one))];
}

/**
 * Who leads: of two that believe it, the one in the later term.
 * @param {Moment} moment
 */
export function leaderOf({ members, states }) {
  const leads = states.map(({ role, term = 0 }) => (role === "leader" ? term : -1));
  const top = Math.max(...leads);
  return top < 0 ? "" : members[leads.indexOf(top)] ?? "";
}

class SeatView {
  constructor() {
    this.number = el("i");
    this.name = el("b");
    this.word = el("small");
    this.stale = svg("svg", { class: "stale", viewBox: "0 0 16 16", "aria-hidden": "true" },
      svg("path", { d: iconPath("crown") }));
    this.disc = el("span", { class: "disc" }, this.number, this.stale);
    this.element = el("li", {}, this.disc, this.name, this.word);
  }

  /**
   * @param {Seat} seat
   * @param {string} leader
   */
  draw({ name, short, state, word, more }, leader) {
    const { role, term = 0, partitioned, paused } = state;
    const isStale = role === "leader" && name !== leader;
    const off = role === "down" || role === "unknown";
    const look = ["seat", `t${termColour(term)}`, role === "leader" && !isStale && "is-leader",
      role === "candidate" && "asks", off && "off", partitioned && "is-cut", paused && "still"];
    setAttribute(this.element, "class", look.filter(Boolean).join(" "));
    setAttribute(this.element, "title", name && name !== short ? visible(name) : null);
    setAttribute(this.element, "data-member", visible(name));
    this.stale.classList.toggle("shown", isStale);
    const known = role !== "unknown" && term > 0;
    if (role === "down") this.number.replaceChildren(icon("cross"));
    else setText(this.number, more > 0 ? `+${more}` : known ? String(term) : "?");
    setText(this.name, short);
    setText(this.word, word);
  }

  /** Where the middle of the disc is, px. */
  get centre() {
    return this.element.offsetLeft + this.element.offsetWidth / 2;
  }
}

export class NowView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    this.sign = icon("clock");
    this.head = el("h1", { id: "headline" });
    this.facts = el("p", { class: "facts" });
    this.seats = el("ul", { class: "seats", "aria-label": "the nodes" });
    this.crown = svg("svg", { class: "crown", viewBox: "0 0 16 16" },
      svg("path", { d: iconPath("crown") }));
    this.over = el("div", { class: "over", "aria-hidden": "true" });
    /** @type {SeatView[]} */
    this.pool = [];
  }

  connectedCallback() {
    const stage = el("div", { class: "stage" }, this.seats, this.over);
    this.replaceChildren(el("div", {}, this.head, this.facts), stage);
    new ResizeObserver(() => this.#place()).observe(this.seats);
  }

  /**
   * @param {Moment|null} moment
   * @param {string} waiting what is said while nothing is known
   */
  draw(moment, waiting) {
    const key = JSON.stringify([moment, waiting]);
    if (key === this.key) return;
    this.key = key;
    const leader = moment ? leaderOf(moment) : "";
    const texts = moment?.title ?? [[waiting]];
    setAttribute(this.head, "data-leader", leader ? visible(leader) : null);
    setAttribute(this.head, "class", texts.map(plain).join(" ").length > LONG ? "long" : null);
    const level = moment?.level ?? "";
    setIcon(this.sign, SIGNS[level] ?? "clock");
    setAttribute(this.sign, "class", `icon sign level-${SIGNS[level] ? level : "wait"}`);
    this.head.replaceChildren(level ? this.sign : "", ...headline(texts));
    this.facts.replaceChildren(...reasons(moment?.facts, moment?.likely));
    this.#seat(moment, leader);
  }

  /**
   * @param {Moment|null} moment
   * @param {string} leader
   */
  #seat(moment, leader) {
    const seats = moment ? seatsOf(moment, leader) : [];
    while (this.pool.length < seats.length) this.pool.push(new SeatView());
    const shown = this.pool.slice(0, seats.length);
    shown.forEach((view, at) => view.draw(/** @type {Seat} */ (seats[at]), leader));
    if (this.seats.childElementCount !== seats.length) {
      this.seats.replaceChildren(...shown.map((view) => view.element));
    }
    this.seats.classList.toggle("many", seats.length > FEW);
    this.seats.style.setProperty("--n", String(seats.length));
    this.moment = moment;
    // Nobody is found at a disc that stands for several.
    this.names = seats.map(({ name, more }) => (more > 0 ? null : name));
    this.leader = this.names.indexOf(leader);
    this.#place();
  }

  /** The crown to its place, and what is on its way between the nodes. */
  #place() {
    const { moment, leader = -1, pool, names = [] } = this;
    const seat = leader < 0 ? undefined : pool[leader];
    // Where there was none, it appears; from one that led it moves.
    const moves = this.crown.classList.contains("shown");
    this.crown.classList.toggle("shown", seat !== undefined);
    this.crown.classList.toggle("moves", moves);
    if (!this.over.contains(this.crown)) this.over.append(this.crown);
    const flying = [];
    if (seat && moment) {
      const { offsetTop } = seat.element;
      this.crown.style.transform = `translate(${seat.centre}px, ${offsetTop}px)`;
      flying.push(...pool.slice(0, names.length).filter(({ element }) =>
        element !== seat.element && element.offsetTop === offsetTop &&
        !element.matches(".off, .is-cut")).map((other) => ball("pulse", seat, other)));
    }
    const asker = moment ? pool[names.indexOf(moment.member)] : undefined;
    for (const [name, yes] of moment?.votes ?? []) {
      const voter = pool[names.indexOf(name)];
      if (asker && voter && voter.element.offsetTop === asker.element.offsetTop) {
        flying.push(ball(yes ? "ballot" : "ballot refused", asker, voter));
      }
    }
    while (this.over.lastChild !== this.crown) this.over.lastChild?.remove();
    this.over.append(...flying);
  }
}

/**
 * @param {string} look
 * @param {SeatView} from
 * @param {SeatView} to
 */
function ball(look, from, to) {
  const one = el("i", { class: look });
  one.style.setProperty("left", `${from.centre}px`);
  one.style.setProperty("top", `${from.element.offsetTop}px`);
  one.style.setProperty("--way", `${to.centre - from.centre}px`);
  return one;
}
