// The interactive Raft lessons of `graftd vizor lessons`, shown beside the ring, the log and the
// messages. vizor runs a lesson without waiting, and reports when each step ended. The student
// plays the recorded events back one captioned step at a time, and then answers a question.

import { delegateClick, el, icon, setAttribute, setText } from "../core/dom.js";
import { postJson } from "../core/startup_token.js";
import { clamp } from "../core/time.js";

/** @typedef {import("../core/store.js").Store} Store */
/** @typedef {{text: string, why: string, right?: boolean}} Reply */
/**
 * @typedef {object} Lesson A lesson as vizor sends it.
 * @property {string} id
 * @property {string} title
 * @property {string} text
 * @property {string} do The label of the button that runs the lesson.
 * @property {string[]} steps The captions.
 * @property {number[]} times The start of the latest run and the end of each step so far, in µs.
 * @property {string} question
 * @property {Reply[]} replies
 */
/** @typedef {{lessons: Lesson[], running?: string, prepares?: boolean}} Course */

const COMPLETED_KEY = "graftd-lessons";
/** The interval for polling the progress of a running lesson. */
const POLL_MS = 200;
/** A step is played slower or faster than it happened if it would take less or more time. */
const [STEP_US_MIN, STEP_US_MAX] = [800_000, 4_000_000];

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

export class LessonsView extends HTMLElement {
  constructor() {
    super();
    /** @type {Course} */
    this.course = { lessons: [] };
    this.completed = loadCompleted();
    this.index = 0;
    /** The step that is shown, counted from 1, or 0 before the lesson is run. */
    this.step = 0;
    /** True if that step is not played yet, because it has not ended in the simulation. */
    this.isWaiting = false;
    this.isLoaded = false;
    this.timer = 0;
    this.listKey = "";
    /** @type {(start: number, end: number) => void} */
    this.play = () => {};
    this.follow = () => {};
    this.redraw = () => {};
    this.list = el("ol", { class: "course" });
    this.heading = el("h2");
    this.text = el("p");
    this.progress = el("b");
    this.caption = el("span");
    this.captionBox = el("p", { class: "caption", role: "status" }, this.progress, this.caption);
    this.back = el("button", { "data-step": -1 }, "Back");
    this.replay = el("button", { "data-step": 0 }, "Replay");
    this.forward = el("button", { class: "deed", "data-step": 1 });
    this.question = el("h3");
    this.replies = el("ul", { class: "replies" });
    this.why = el("p", { role: "status" });
    this.next = el("button", { class: "deed" });
    this.quiz = el("section", {}, this.question, this.replies, this.why, this.next);
    this.output = el("p", { role: "status", class: "muted" });
  }

  /**
   * @param {Store} store
   * @param {import("../core/cursor.js").Player} player
   */
  attach(store, player) {
    this.play = (start, end) => player.playBetween(start, end,
      (end - start + 1) / clamp(end - start, STEP_US_MIN, STEP_US_MAX));
    this.follow = () => store.follow();
    this.redraw = () => store.changed();
    delegateClick(this, "data-step", (change) => void this.#move(Number(change)));
    delegateClick(this, "data-go", (index) => this.#showLesson(Number(index)));
    delegateClick(this, "data-reply", (index) => this.#onReply(Number(index)));
    this.next.addEventListener("click", () => this.#showLesson(this.index + 1));
  }

  /** @returns {Lesson|undefined} */
  get lesson() {
    return this.course.lessons[this.index];
  }

  /** Shows the first lesson that has not been completed. */
  async #load() {
    this.isLoaded = true;
    await this.#poll();
    if (!this.lesson) return this.append("Start the lessons with: graftd vizor lessons");
    this.append(this.list, this.heading, this.text, this.captionBox,
      el("div", { class: "lesson-buttons" }, this.forward, this.back, this.replay), this.quiz,
      this.output);
    const next = this.course.lessons.findIndex(({ id }) => !this.completed.includes(id));
    this.#showLesson(Math.max(next, 0));
  }

  /** @param {number} index */
  #showLesson(index) {
    Object.assign(this, { index, step: 0, isWaiting: false });
    const { lesson } = this;
    if (!lesson) return;
    this.replies.replaceChildren(...lesson.replies.map(({ text }, reply) =>
      el("li", {}, el("button", { "data-reply": reply, "aria-pressed": "false" }, text))));
    setText(this.heading, lesson.title);
    setText(this.text, lesson.text);
    setText(this.question, lesson.question);
    setText(this.why, "");
    this.next.hidden = true;
    this.follow();
  }

  /**
   * Runs the lesson, or plays another of its steps.
   * @param {number} change 1 for the next step, -1 for the previous one, or 0 for the same.
   */
  async #move(change) {
    const { lesson } = this;
    if (!lesson) return;
    const runs = this.step === 0;
    this.step += change;
    this.isWaiting = this.step > 0;
    if (this.step === 0) this.follow();
    if (runs) {
      lesson.times = [];
      await this.#sendCommand({ action: "lesson", lesson: lesson.id });
    }
    this.redraw();
  }

  /** @param {Store} store */
  draw(store) {
    if (store.view !== "lesson") return;
    if (!this.isLoaded) void this.#load();
    const { course, lesson, step } = this;
    if (!lesson) return;
    const [start = 0, end = Infinity] = lesson.times.slice(step - 1);
    if (this.isWaiting && store.journal.timeAt(store.journal.end - 1) >= end) {
      this.isWaiting = false;
      this.play(start, end);
    }
    const isLast = step === lesson.steps.length;
    let status = "paused";
    if (course.prepares) status = "restoring all nodes first";
    else if (this.isWaiting) status = "simulating";
    else if (store.playing) status = "playing";
    this.#drawList();
    setText(this.progress, `Step ${step} of ${lesson.steps.length} · ${status}`);
    setText(this.caption, lesson.steps[step - 1] ?? "");
    setText(this.forward, step === 0 ? lesson.do : "Next step");
    for (const element of [this.captionBox, this.back, this.replay]) element.hidden = step === 0;
    this.text.hidden = step > 0;
    this.classList.toggle("started", step > 0);
    this.forward.hidden = isLast;
    this.quiz.hidden = !isLast || this.isWaiting || store.playing;
  }

  /** Rebuilds the list only if it has changed, so that its buttons keep the focus. */
  #drawList() {
    const key = `${this.index} ${this.completed.join(" ")}`;
    if (this.listKey === key) return;
    this.listKey = key;
    this.list.replaceChildren(...this.course.lessons.map(({ id, title }, i) => {
      const done = this.completed.includes(id);
      const current = i === this.index ? "step" : null;
      return el("li", {}, el("button", { "data-go": i, "aria-current": current, title,
        "aria-label": `${i + 1} ${title}${done ? " (completed)" : ""}` }, i + 1,
      done && icon("check")));
    }));
  }

  /** @param {number} index */
  #onReply(index) {
    const { lesson } = this;
    const reply = lesson?.replies[index];
    if (!lesson || !reply) return;
    const verdict = reply.right ? "right" : "wrong";
    [...this.replies.querySelectorAll("button")].forEach((button, other) => {
      setAttribute(button, "aria-pressed", other === index);
      setAttribute(button, "class", other === index ? verdict : null);
    });
    setText(this.why, `${reply.right ? "Right." : "Not quite."} ${reply.why}`);
    if (!reply.right) return;
    if (!this.completed.includes(lesson.id)) this.completed.push(lesson.id);
    saveCompleted(this.completed);
    const next = this.course.lessons[this.index + 1];
    if (!next) setText(this.why, `Right. ${reply.why} That was the last lesson.`);
    this.next.hidden = !next;
    setText(this.next, next ? `Next: ${next.title}` : "");
    this.#drawList();
  }

  /** @param {Record<string, string>} command */
  async #sendCommand(command) {
    try {
      const body = await (await postJson("api/command", command)).json();
      setText(this.output, body.error?.message ?? "");
      await this.#poll();
    } catch {
      setText(this.output, "vizor is not responding: is it still running?");
    }
  }

  /** Reads the progress of the lessons, and keeps doing so while one is running. */
  async #poll() {
    this.course = await fetch("api/lessons", { cache: "no-store" })
      .then((response) => (response.ok ? response.json() : this.course), () => this.course);
    clearTimeout(this.timer);
    if (this.course.running) this.timer = setTimeout(() => void this.#poll(), POLL_MS);
    this.redraw();
  }
}
