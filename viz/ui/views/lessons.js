// Five lessons with the small cluster of `graftd vizor lessons`. Each has something to do, what
// follows from it, and a question about that. It is loaded when somebody wants to learn.

import { el, icon, onData, setAttribute, setText } from "../core/dom.js";

/** @typedef {{text: string, seen?: boolean}} Step */
/** @typedef {{text: string, why: string, right?: boolean}} Reply */
/**
 * @typedef {object} Lesson as vizor tells it
 * @property {string} id
 * @property {string} title
 * @property {string} text
 * @property {string} do what the learner does, on a button
 * @property {Step[]} steps
 * @property {string} question
 * @property {Reply[]} replies
 */
/** @typedef {{lessons: Lesson[], nodes: string[], running?: string, prepares?: boolean}} Course */

const KNOWN_KEY = "graftd-lessons";
/** While something is going on: as often a step may be ticked off. */
const LOOK_EVERY_MS = 300;
const FREE = [["kill", "Stop"], ["start", "Start"], ["isolate", "Isolate"], ["clear", "Reconnect"],
  ["add", "Add a node"]];

/** Which lessons were understood in this browser. @returns {string[]} */
function recall() {
  try {
    const known = JSON.parse(localStorage.getItem(KNOWN_KEY) ?? "[]");
    return Array.isArray(known) ? known.map(String) : [];
  } catch {
    return [];
  }
}

/** @param {string[]} known */
function keep(known) {
  try {
    localStorage.setItem(KNOWN_KEY, JSON.stringify(known));
  } catch {
    // A browser that keeps nothing begins anew next time.
  }
}

/** What this vizor has to teach; null when it was not started for that. */
async function ask() {
  const answer = await fetch("api/lessons", { cache: "no-store" });
  const course = /** @type {Course} */ (await answer.json());
  return course.lessons.length > 0 ? course : null;
}

export class LessonsView extends HTMLElement {
  constructor() {
    super();
    /** @type {Course} */
    this.course = { lessons: [], nodes: [] };
    this.known = recall();
    this.at = 0;
    this.timer = 0;
    this.drawn = "";
    this.list = el("ol", { class: "course" });
    this.heading = el("h3");
    this.text = el("p");
    this.deed = el("button", { class: "deed", "data-lesson": "do" });
    this.steps = el("ol", { class: "steps" });
    this.wait = el("p", { class: "muted", role: "status" });
    this.question = el("h3");
    this.replies = el("ul", { class: "replies" });
    this.why = el("p", { role: "status" });
    this.next = el("button", { class: "deed", "data-lesson": "next" });
    this.quiz = el("section", {}, this.question, this.replies, this.why, this.next);
    this.node = el("select", { "aria-label": "node" });
    this.said = el("span", { role: "status", class: "muted" });
  }

  connectedCallback() {
    if (this.firstChild) return;
    this.append(el("div", { class: "lesson" },
      el("h2", { class: "part" }, "Learn Raft",
        el("span", {}, "on a simulated cluster, slow enough to watch")),
      this.list,
      el("div", { class: "halves" },
        el("section", {}, this.heading, this.text, this.deed, this.wait, this.steps), this.quiz),
      el("p", { class: "free" }, "Or experiment: ", this.node,
        ...FREE.map(([verb, text]) => el("button", { "data-free": verb }, text)), this.said)));
    onData(this, "data-lesson", (what) =>
      (what === "do" ? void this.#begin() : this.#go(this.at + 1)));
    onData(this, "data-go", (at) => this.#go(Number(at)));
    onData(this, "data-reply", (at) => this.#answer(Number(at)));
    onData(this, "data-free", (verb) =>
      void this.#order({ action: verb, node: this.node.value }, this.said));
  }

  disconnectedCallback() {
    clearTimeout(this.timer);
  }

  /** @returns {Lesson|undefined} */
  get lesson() {
    return this.course.lessons[this.at];
  }

  /** @param {Course} course */
  open(course) {
    this.course = course;
    const next = course.lessons.findIndex(({ id }) => !this.known.includes(id));
    this.#go(Math.max(next, 0));
    this.#watch();
  }

  /** @param {number} at */
  #go(at) {
    this.at = at;
    const { lesson } = this;
    if (!lesson) return;
    this.steps.replaceChildren(...lesson.steps.map(({ text }) => el("li", {}, icon("dot"), text)));
    this.replies.replaceChildren(...lesson.replies.map(({ text }, reply) =>
      el("li", {}, el("button", { "data-reply": reply, "aria-pressed": "false" }, text))));
    setText(this.heading, lesson.title);
    setText(this.text, lesson.text);
    setText(this.question, lesson.question);
    setText(this.why, "");
    this.next.hidden = true;
    this.draw();
  }

  draw() {
    const { course, lesson } = this;
    if (!lesson) return;
    this.#drawList();
    [...this.steps.children].forEach((item, at) => {
      const seen = lesson.steps[at]?.seen === true;
      if (item.classList.contains("seen") === seen) return;
      item.classList.toggle("seen", seen);
      item.firstElementChild?.replaceWith(icon(seen ? "check" : "dot"));
    });
    const all = lesson.steps.every(({ seen }) => seen);
    const runs = course.running === lesson.id;
    setText(this.deed, all || runs ? "Run again" : lesson.do);
    setAttribute(this.deed, "class", all || runs ? "deed again" : "deed");
    if (runs) setText(this.wait, course.prepares ? "Restoring all nodes first." : "");
    this.quiz.hidden = !all && !this.known.includes(lesson.id);
    const names = course.nodes.join();
    if (this.node.dataset["names"] !== names) {
      this.node.dataset["names"] = names;
      this.node.replaceChildren(...course.nodes.map((name) => el("option", { value: name }, name)));
    }
  }

  /** Made anew only when it changes: a button that is in use stays. */
  #drawList() {
    const key = `${this.at} ${this.known.join(" ")}`;
    if (this.drawn === key) return;
    this.drawn = key;
    this.list.replaceChildren(...this.course.lessons.map(({ id, title }, at) => {
      const done = this.known.includes(id);
      const current = at === this.at ? "step" : null;
      return el("li", {}, el("button", { "data-go": at, "aria-current": current },
        done ? icon("check") : `${at + 1}`, ` ${title}`,
        done && el("span", { class: "unseen" }, " (completed)")));
    }));
  }

  async #begin() {
    const { lesson } = this;
    if (!lesson) return;
    await this.#order({ action: "lesson", lesson: lesson.id }, this.wait);
  }

  /** @param {number} at */
  #answer(at) {
    const { lesson } = this;
    const reply = lesson?.replies[at];
    if (!lesson || !reply) return;
    [...this.replies.querySelectorAll("button")].forEach((button, other) => {
      setAttribute(button, "aria-pressed", other === at);
      setAttribute(button, "class", other === at ? (reply.right ? "right" : "wrong") : null);
    });
    setText(this.why, `${reply.right ? "Right." : "Not quite."} ${reply.why}`);
    if (!reply.right) return;
    if (!this.known.includes(lesson.id)) this.known.push(lesson.id);
    keep(this.known);
    const next = this.course.lessons[this.at + 1];
    if (!next) setText(this.why, `Right. ${reply.why} That was the last lesson.`);
    this.next.hidden = !next;
    setText(this.next, next ? `Next: ${next.title}` : "");
    this.draw();
  }

  /**
   * @param {Record<string, string>} wish
   * @param {HTMLElement} said where the answer goes
   */
  async #order(wish, said) {
    try {
      const answer = await fetch("api/command", { method: "POST", body: JSON.stringify(wish) });
      const told = await answer.json();
      setText(said, answer.ok ? String(told.output).trim() : String(told.error.message));
      if (answer.ok) await this.#look();
    } catch {
      setText(said, "vizor is not responding: is graftd vizor lessons still running?");
    }
  }

  async #look() {
    this.course = await ask() ?? this.course;
    this.draw();
    this.#watch();
  }

  /** As long as a lesson is going on. */
  #watch() {
    clearTimeout(this.timer);
    if (!this.course.running) return;
    this.timer = setTimeout(() => void this.#look().catch(() => this.#watch()), LOOK_EVERY_MS);
  }
}

/**
 * The lessons in an element of their own; null when this vizor has none.
 * @returns {Promise<LessonsView|null>}
 */
export async function lessonsView() {
  const course = await ask();
  if (!course) return null;
  if (!customElements.get("vizor-learn")) customElements.define("vizor-learn", LessonsView);
  const view = /** @type {LessonsView} */ (document.createElement("vizor-learn"));
  setAttribute(view, "class", "wrap");
  setAttribute(view, "role", "region");
  setAttribute(view, "aria-label", "lessons");
  view.open(course);
  return view;
}
