// Puts the first screen together: is it well, who leads, what happened last. The expert's views are
// loaded when one is opened.

import { byId, el, onData, setAttribute, setText, toggleDialog } from "./core/dom.js";
import { isExpert, VIEWS } from "./core/view_registry.js";
import { openLogs } from "./core/log_upload.js";
import { connection, keys, story, styled } from "./core/shell.js";
import { INCIDENTS_MAX } from "./core/timeline.js";
import { nextTheme, startTheme } from "./core/theme.js";
import { CloserView } from "./views/detail_links.js";
import { copyText } from "./views/copy.js";
import { FirstView } from "./views/empty_state.js";
import { guide, lessons } from "./views/guide.js";
import { JourneyView } from "./views/incident.js";
import { NowView } from "./views/health.js";
import { ReignView } from "./views/leader_timeline.js";
import { Top } from "./views/status_bar.js";
import { plain } from "./views/rich_text.js";

/** Ages are drawn again this often, also when nothing comes. */
const TICK_MS = 1000;
const ANNOUNCE_EVERY_MS = 1000;
const ROW_PLAYED_MS = 1800;
const ADDRESS_AFTER_MS = 200;
const KNOWN_KEY = "graftd-story";
const KNOWN_MAX = 200_000;
const NOTHING = { at: 0, level: "", title: [["Nothing has happened here yet."]], likely: false,
  facts: ["vizor shows what happens in a Raft cluster: which node is leader, since when, and " +
    "why. Three ways to start:"], members: [], states: [], votes: [], member: "" };

/** What stands in the headline's place, where there is none. @type {Record<string, string>} */
const WAITING = { refused: "Incompatible vizor version",
  file: "No cluster found in these logs" };

/**
 * @template {HTMLElement} T
 * @param {string} tag
 * @param {new () => T} view
 * @param {string} [label] of those that are a region of the page
 * @returns {T}
 */
function make(tag, view, label) {
  customElements.define(tag, view);
  const made = /** @type {T} */ (document.querySelector(tag) ?? document.createElement(tag));
  setAttribute(made, "role", label ? "region" : null);
  setAttribute(made, "aria-label", label ?? null);
  return made;
}

startTheme();
const inside = document.getElementById("record");
const top = new Top();
const now = make("vizor-now", NowView);
const reign = make("vizor-reign", ReignView, "leader history");
const journey = make("vizor-journey", JourneyView, "what happened");
const closer = make("vizor-closer", CloserView, "details");
const first = make("vizor-first", FirstView);
const columns = el("div", { class: "columns wrap" }, journey, closer);
const chooser = el("input", { type: "file", hidden: true, "aria-label": "logs to open" });
chooser.multiple = true;
reign.className = "wrap";
closer.className = "closer";
first.className = "first wrap";
byId("story").append(reign, columns, chooser);

// ---- drawing ----

let [announced, announcedAt, wanted, taught] = ["", 0, false, false];

/** Tells a screen reader how it is now, when that has changed. */
function announce() {
  const text = (story.moment?.title ?? []).map(plain).join(" ");
  if (text === announced || Date.now() - announcedAt < ANNOUNCE_EVERY_MS) return;
  [announced, announcedAt] = [text, Date.now()];
  setText(byId("announcer"), text);
}

function draw() {
  wanted = false;
  if (story.teaches && !taught) void learn();
  taught ||= story.teaches;
  const { moment, phase } = story;
  const nothing = moment === null && story.told && phase.name === "live";
  // Where there is nothing, the expert's views have nothing either.
  const level = isExpert(location.hash) && !nothing ? "expert" : "story";
  setAttribute(document.body, "data-level", level);
  now.draw(nothing ? NOTHING : moment, WAITING[phase.name] ?? "Waiting for vizor");
  top.draw(story);
  if (level !== "story") return;
  if (nothing && !first.isConnected) byId("story").append(first);
  first.hidden = !nothing;
  columns.hidden = moment === null;
  reign.draw(story);
  if (moment) {
    journey.draw(story, story.clock);
    closer.draw(story);
  }
  announce();
  const head = moment ? `${moment.title.map(plain).join(" ")} · ` : "";
  if (document.title !== `${head}graftd vizor`) document.title = `${head}graftd vizor`;
}

story.onChange = () => {
  if (!wanted) requestAnimationFrame(draw);
  wanted = true;
};

// ---- what the reader can do ----

let addressTimer = 0;

/** The address has what is chosen, so that it can be sent to somebody. */
function writeAddress() {
  clearTimeout(addressTimer);
  const { chosen, row } = story;
  const fields = new URLSearchParams({ story: chosen, ...(row >= 0 && { row: String(row) }) });
  const hash = chosen === "" ? "" : `#${fields.toString().replaceAll("%2F", "/")}`;
  if (isExpert(location.hash) || hash === location.hash) return;
  history.replaceState(null, "", hash || location.pathname);
}

/** Not at once: a browser takes only so many addresses. */
function remember() {
  clearTimeout(addressTimer);
  addressTimer = setTimeout(writeAddress, ADDRESS_AFTER_MS);
}

/** @param {boolean} moved whether it leads to an incident that may be out of view */
function chosen(moved) {
  remember();
  if (!moved) return true;
  draw();
  const open = document.querySelector(".open-incident");
  const { top: upper = 0 } = open?.getBoundingClientRect() ?? {};
  if (upper < 0 || upper > innerHeight / 2) open?.scrollIntoView();
  return true;
}

let timer = 0;

function stop() {
  clearTimeout(timer);
  story.playing = false;
}

/** Goes through the open incident, row by row. */
function play() {
  const goOn = () => {
    story.playing = story.step(1);
    if (story.playing) timer = setTimeout(goOn, ROW_PLAYED_MS);
    story.onChange();
    remember();
  };
  const { playing, open } = story;
  stop();
  if (playing || !open) return story.onChange();
  if (story.row >= open.steps.length - 1) story.choose(open.id);
  goOn();
}

/** @param {() => HTMLDialogElement} made */
function dialog(made) {
  const open = /** @type {HTMLDialogElement|null} */ (document.querySelector("dialog[open]"));
  if (open) return open.close();
  const one = made();
  one.addEventListener("close", () => one.remove());
  document.body.append(one);
  toggleDialog(one);
}

/** Opens the lessons above the story, or closes them. */
async function learn() {
  const open = document.querySelector("vizor-learn");
  const hidden = isExpert(location.hash);
  if (hidden) location.hash = "story";
  if (open) return hidden || open.remove();
  await styled("lessons.css");
  const { lessonsView } = await import("./views/lessons.js");
  byId("story").prepend(await lessonsView() ?? "");
}

/** @param {File[]} files */
async function openFiles(files) {
  if (files.length === 0) return;
  story.notice = "Reading …";
  story.onChange();
  try {
    const opened = await openLogs(files);
    connection.stop();
    Object.assign(story, { notice: "", file: opened });
    story.setPhase({ name: "file", since: Date.now(), retryAt: 0, why: opened.name });
    story.begin(opened.story ?? {}, opened.name);
    story.choose("");
    if (!opened.story) location.hash = "view=overview";
    if (isExpert(location.hash)) (await expert()).showFile();
  } catch (error) {
    story.notice = /** @type {Error} */ (error).message;
  }
  story.onChange();
}

/** What both levels have. @type {Record<string, () => void>} */
const COMMON = {
  o: () => chooser.click(),
  L: () => (story.teaches ? void learn() : dialog(lessons)),
  t: () => {
    nextTheme();
    story.onChange();
  },
};

/** @type {Record<string, () => unknown>} */
const ACTIONS = {
  "[": () => story.turn(1) && chosen(true),
  "]": () => story.turn(-1) && chosen(true),
  ArrowRight: () => story.step(1) && chosen(false),
  ArrowLeft: () => story.step(-1) && chosen(false),
  l: () => {
    story.notice = "";
    story.follow();
    remember();
  },
  p: play,
  y: () => {
    writeAddress();
    void copyText(location.href, document.querySelector("[data-copy] span"));
  },
  "?": () => dialog(guide),
};

/** @param {string} key */
function act(key) {
  const view = /^\d$/.test(key) && VIEWS.at(Number(key) - 1);
  if (view) location.hash = `view=${view}`;
  if (key !== "p") stop();
  const action = COMMON[key] ?? ACTIONS[key === "Escape" ? "l" : key];
  action?.();
  return Boolean(action || view);
}

onData(document, "aria-keyshortcuts", (key) => void keys.press(key));
byId("retry").addEventListener("click", () => connection.retryNow());
journey.onChoose = (/** @type {string} */ id, /** @type {number} */ row) => {
  stop();
  story.choose(id, row);
  chosen(row < 0);
};
reign.onChoose = (/** @type {number} */ at) => {
  stop();
  story.go(at);
  chosen(false);
};
chooser.addEventListener("change", () => void openFiles([...(chooser.files ?? [])]));
addEventListener("dragover", (drag) => drag.preventDefault());
addEventListener("drop", (drop) => {
  drop.preventDefault();
  void openFiles([...(drop.dataTransfer?.files ?? [])]);
});

// ---- the two levels ----

async function expert() {
  void styled("advanced.css");
  return import("./advanced.js");
}

async function route() {
  const { hash } = location;
  stop();
  if (!isExpert(hash)) {
    story.settle();
    const link = new URLSearchParams(hash.slice(1));
    const id = link.get("story");
    if (id) story.choose(id, Number(link.get("row") ?? -1));
    else remember();
    keys.give(act);
    return story.onChange();
  }
  keys.give(null);
  try {
    const views = await expert();
    if (!isExpert(location.hash)) return;
    views.enter();
    keys.give((key) => (COMMON[key] ? act(key) : views.act(key)));
  } catch (error) {
    story.notice = `The views could not be loaded: ${/** @type {Error} */ (error).message}. ` +
      "Reload the page when vizor is back.";
    keys.give(act);
  }
  story.onChange();
}

// ---- the story as it is known ----

/** What this browser remembers is there before vizor answers. */
function recall() {
  try {
    const known = localStorage.getItem(KNOWN_KEY);
    if (known) story.begin(JSON.parse(known));
  } catch {
    // As on the first visit.
  }
  story.told = false;
}

function keep() {
  const { members, now: last, leaders: all, incidents, healthy_periods, source, told } = story;
  const text = JSON.stringify({ members, now: last, leaders: all, incidents, healthy_periods });
  if (source !== "" || !told || text.length > KNOWN_MAX) return;
  try {
    localStorage.setItem(KNOWN_KEY, text);
  } catch {
    // A browser that keeps nothing waits for vizor.
  }
}

async function ask() {
  try {
    const answer = await fetch(`api/story?n=${INCIDENTS_MAX}`, { cache: "no-store" });
    if (answer.ok && story.source === "") story.hear(await answer.json());
  } catch {
    // The connection tells that vizor is gone.
  }
}

if (inside) {
  const { link, story: told } = inside.dataset;
  story.setPhase({ name: "file", since: Date.now(), retryAt: 0, why: "" });
  story.begin(JSON.parse(decodeURIComponent(told ?? "%7B%7D")), "this file");
  if (!location.hash) history.replaceState(null, "", link || location.href);
} else {
  recall();
  story.onAnew = () => void ask();
  connection.connect();
  void ask();
  addEventListener("pagehide", keep);
  addEventListener("online", () => connection.retryNow());
}
addEventListener("hashchange", () => void route());
setInterval(() => story.onChange(), TICK_MS);
void route();
