// The interactive Raft lessons of `graftd vizor lessons`, loaded on demand. Each lesson has an
// action on the simulated cluster, a list of effects to observe, and a quiz question.

import { delegateClick, el, icon, setAttribute, setText } from "../core/dom.js";

/** @typedef {{text: string, seen?: boolean}} Step */
/** @typedef {{text: string, why: string, right?: boolean}} Reply */
/**
 * @typedef {object} Lesson A lesson as vizor sends it.
 * @property {string} id
 * @property {string} title
 * @property {string} text
 * @property {string} do The label of the button that runs the lesson.
 * @property {Step[]} steps
 * @property {string} question
 * @property {Reply[]} replies
 */
/** @typedef {{lessons: Lesson[], nodes: string[], running?: string, prepares?: boolean}} Course */

const COMPLETED_KEY = "graftd-lessons";
/** The interval for polling the progress of a running lesson. */
const POLL_MS = 300;
const EXPERIMENTS = [["kill", "Stop"], ["start", "Start"], ["isolate", "Isolate"],
  ["clear", "Reconnect"], ["add", "Add a node"]];

/**
 * Returns the IDs of the lessons that were completed in this browser.
 * @returns {string[]}
 */
function loadCompleted() {
  try {
    const completed = JSON.parse(localStorage.getItem(COMPLETED_KEY) ?? "[]");
    return Array.isArray(completed) ? completed.map(String) : [];
  } catch {
    return [];
  }
}

/** @param {string[]} completed */
function saveCompleted(completed) {
  try {
    localStorage.setItem(COMPLETED_KEY, JSON.stringify(completed));
  } catch {
    // Without storage, progress is lost when the page is reloaded.
  }
}

/** Returns the lessons and their progress, or null if this vizor offers none. */
async function fetchCourse() {
  const response = await fetch("api/lessons", { cache: "no-store" });
  const course = /** @type {Course} */ (await response.json());
  return course.lessons.length > 0 ? course : null;
}

export class LessonsView extends HTMLElement {
  constructor() {
    super();
    /** @type {Course} */
    this.course = { lessons: [], nodes: [] };
    this.completed = loadCompleted();
    this.index = 0;
    this.timer = 0;
    this.listKey = "";
    this.list = el("ol", { class: "course" });
    this.heading = el("h3");
    this.text = el("p");
    this.runButton = el("button", { class: "deed", "data-lesson": "do" });
    this.steps = el("ol", { class: "steps" });
    this.wait = el("p", { class: "muted", role: "status" });
    this.question = el("h3");
    this.replies = el("ul", { class: "replies" });
    this.why = el("p", { role: "status" });
    this.next = el("button", { class: "deed", "data-lesson": "next" });
    this.quiz = el("section", {}, this.question, this.replies, this.why, this.next);
    this.node = el("select", { "aria-label": "node" });
    this.output = el("span", { role: "status", class: "muted" });
  }

  connectedCallback() {
    if (this.firstChild) return;
    this.append(el("div", { class: "lesson" },
      el("h2", { class: "part" }, "Learn Raft",
        el("span", {}, "on a simulated cluster, slow enough to watch")),
      this.list,
      el("div", { class: "halves" },
        el("section", {}, this.heading, this.text, this.runButton, this.wait, this.steps),
        this.quiz),
      el("p", { class: "free" }, "Or experiment: ", this.node,
        ...EXPERIMENTS.map(([action, text]) => el("button", { "data-free": action }, text)),
        this.output)));
    delegateClick(this, "data-lesson", (button) =>
      (button === "do" ? void this.#runLesson() : this.#showLesson(this.index + 1)));
    delegateClick(this, "data-go", (index) => this.#showLesson(Number(index)));
    delegateClick(this, "data-reply", (index) => this.#onReply(Number(index)));
    delegateClick(this, "data-free", (action) =>
      void this.#sendCommand({ action, node: this.node.value }, this.output));
  }

  disconnectedCallback() {
    clearTimeout(this.timer);
  }

  /** @returns {Lesson|undefined} */
  get lesson() {
    return this.course.lessons[this.index];
  }

  /**
   * Shows the first lesson that has not been completed.
   * @param {Course} course
   */
  open(course) {
    this.course = course;
    const next = course.lessons.findIndex(({ id }) => !this.completed.includes(id));
    this.#showLesson(Math.max(next, 0));
    this.#schedulePoll();
  }

  /** @param {number} index */
  #showLesson(index) {
    this.index = index;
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
    [...this.steps.children].forEach((item, i) => {
      const seen = lesson.steps[i]?.seen === true;
      if (item.classList.contains("seen") === seen) return;
      item.classList.toggle("seen", seen);
      item.firstElementChild?.replaceWith(icon(seen ? "check" : "dot"));
    });
    const finished = lesson.steps.every(({ seen }) => seen);
    const running = course.running === lesson.id;
    setText(this.runButton, finished || running ? "Run again" : lesson.do);
    setAttribute(this.runButton, "class", finished || running ? "deed again" : "deed");
    if (running) setText(this.wait, course.prepares ? "Restoring all nodes first." : "");
    this.quiz.hidden = !finished && !this.completed.includes(lesson.id);
    const names = course.nodes.join();
    if (this.node.dataset["names"] !== names) {
      this.node.dataset["names"] = names;
      this.node.replaceChildren(...course.nodes.map((name) => el("option", { value: name }, name)));
    }
  }

  /** Rebuilds the list only if it has changed, so that its buttons keep the focus. */
  #drawList() {
    const key = `${this.index} ${this.completed.join(" ")}`;
    if (this.listKey === key) return;
    this.listKey = key;
    this.list.replaceChildren(...this.course.lessons.map(({ id, title }, i) => {
      const done = this.completed.includes(id);
      const current = i === this.index ? "step" : null;
      return el("li", {}, el("button", { "data-go": i, "aria-current": current },
        done ? icon("check") : `${i + 1}`, ` ${title}`,
        done && el("span", { class: "unseen" }, " (completed)")));
    }));
  }

  async #runLesson() {
    const { lesson } = this;
    if (!lesson) return;
    await this.#sendCommand({ action: "lesson", lesson: lesson.id }, this.wait);
  }

  /** @param {number} index */
  #onReply(index) {
    const { lesson } = this;
    const reply = lesson?.replies[index];
    if (!lesson || !reply) return;
    [...this.replies.querySelectorAll("button")].forEach((button, other) => {
      setAttribute(button, "aria-pressed", other === index);
      setAttribute(button, "class", other === index ? (reply.right ? "right" : "wrong") : null);
    });
    setText(this.why, `${reply.right ? "Right." : "Not quite."} ${reply.why}`);
    if (!reply.right) return;
    if (!this.completed.includes(lesson.id)) this.completed.push(lesson.id);
    saveCompleted(this.completed);
    const next = this.course.lessons[this.index + 1];
    if (!next) setText(this.why, `Right. ${reply.why} That was the last lesson.`);
    this.next.hidden = !next;
    setText(this.next, next ? `Next: ${next.title}` : "");
    this.draw();
  }

  /**
   * @param {Record<string, string>} command
   * @param {HTMLElement} output The element that shows the result or the error.
   */
  async #sendCommand(command, output) {
    try {
      const response = await fetch("api/command",
        { method: "POST", body: JSON.stringify(command) });
      const body = await response.json();
      setText(output, response.ok ? String(body.output).trim() : String(body.error.message));
      if (response.ok) await this.#poll();
    } catch {
      setText(output, "vizor is not responding: is graftd vizor lessons still running?");
    }
  }

  async #poll() {
    this.course = await fetchCourse() ?? this.course;
    this.draw();
    this.#schedulePoll();
  }

  /** Schedules the next poll if a lesson is running. */
  #schedulePoll() {
    clearTimeout(this.timer);
    if (!this.course.running) return;
    this.timer = setTimeout(() => void this.#poll().catch(() => this.#schedulePoll()), POLL_MS);
  }
}

/**
 * Returns a new lessons element, or null if this vizor offers no lessons.
 * @returns {Promise<LessonsView|null>}
 */
export async function createLessonsView() {
  const course = await fetchCourse();
  if (!course) return null;
  if (!customElements.get("vizor-learn")) customElements.define("vizor-learn", LessonsView);
  const view = /** @type {LessonsView} */ (document.createElement("vizor-learn"));
  setAttribute(view, "class", "wrap");
  setAttribute(view, "role", "region");
  setAttribute(view, "aria-label", "lessons");
  view.open(course);
  return view;
}
