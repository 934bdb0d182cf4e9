// The header, with the links to all views and the source of the data, and the banner below it.

import { archiveHealth } from "../../console/archive_health.js";
import { signOut } from "../../console/sign_in.js";
import { h, icon, useLayoutEffect, useState } from "../../core/html.js";
import { login, logOut } from "../../core/login.js";
import { page } from "../../core/page.js";
import { sanitize } from "../../core/sanitize.js";
import { connection, isConnected, notify, shownAt, store, timeline } from "../../core/shell.js";
import { cycleTheme, themeName } from "../../core/theme.js";
import { clockTime, formatDuration, timeOfDay } from "../../core/time.js";
import { ChecksMark } from "../checks/checks.js";
import { CopyButton } from "../copy.js";
import { pageLink, runAction } from "./commands.js";
import { chooseRecording, isExport, openExport } from "./files.js";
import { ARCHIVE_VIEWS, showsArchive } from "./views.js";

const TABS = ["overview", "events", "checks", "health"];
const MENU_VIEWS = ["keys", "clients", "space", "leases", "metrics"];
const NOTICE_MAX = 300;
/** The election timeout of `-preset slow-motion`. */
const SLOW_MOTION_MS = 5000;
const PHASE_LABELS = {
  live: "live",
  connecting: "connecting",
  lost: "not connected",
  refused: "not connected",
  file: "a file",
};

/** @param {string} view */
function titleOf(view) {
  return view.charAt(0).toUpperCase() + view.slice(1);
}

/**
 * @param {string[]} views
 * @param {string} current
 */
function viewLinks(views, current) {
  return views
    .filter((view) => !showsArchive() || ARCHIVE_VIEWS.includes(view))
    .map((view) => {
      const props = { key: view, href: page.href({ view }), "data-view": view };
      return h(
        "a",
        { ...props, "aria-current": view === current ? "page" : undefined },
        titleOf(view),
        view === "checks" && h(ChecksMark, {}),
      );
    });
}

/**
 * @param {string} id
 * @param {string} label
 * @param {() => unknown} onClick
 */
function tool(id, label, onClick) {
  return h("button", { id, "data-action": id, onClick }, label);
}

function changeTheme() {
  cycleTheme();
  page.changed();
}

/**
 * The rare views and the tools. Any click elsewhere or Escape closes the menu.
 * @param {{view: string}} props
 */
function Menu({ view }) {
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => {
    // Copy link and Theme show their result in their own text.
    const close = (/** @type {Event} */ { target }) => {
      if (!(target instanceof Element && target.closest("#menu, #link, #theme"))) setOpen(false);
    };
    addEventListener("click", close);
    addEventListener("keydown", ({ key }) => key === "Escape" && setOpen(false));
  }, []);
  const isCurrent = MENU_VIEWS.includes(view);
  const button = { id: "menu", class: isCurrent ? "current" : "", "aria-expanded": isOpen };
  return [
    h(
      "button",
      { ...button, onClick: () => setOpen(!isOpen) },
      h("span", { id: "menu-text" }, isCurrent ? titleOf(view) : "More"),
      icon("down"),
    ),
    h(
      "div",
      { class: "menu" },
      viewLinks(MENU_VIEWS, view),
      h("hr", {}),
      h(CopyButton, {
        id: "link",
        "data-action": "copy-link",
        class: "",
        text: pageLink,
        label: "Copy link",
      }),
      !showsArchive() && tool("export", "Export", openExport),
      tool("open", "Open a recording", chooseRecording),
      login.hasSession && h("button", { onClick: () => signOut().then(logOut) }, "Log out"),
      tool("theme", `Theme: ${themeName()}`, changeTheme),
      tool("help", "Help", () => runAction("help")),
    ),
  ];
}

/** Names what the page shows: a live cluster, a recording, a file or an archive. */
function Source() {
  const { source, vizor, phase, live } = timeline;
  let name = source || (vizor.isRecording && isConnected() ? "a recording" : "");
  let kind = "still";
  if (showsArchive() && isConnected()) {
    const { level } = archiveHealth.verdict;
    name = archiveHealth.verdict.name;
    kind = level === "ok" ? "live" : `level-${level}`;
  } else if (live && isConnected()) kind = "live";
  if (kind === "live" && store.isPast) [kind, name] = ["past", timeOfDay(shownAt() || NaN)];
  const text = h("span", {}, sanitize(name || PHASE_LABELS[phase.name], 80));
  return h("div", { id: "source", class: `source ${kind}` }, h("i", {}), text);
}

function openLessons() {
  if (isExport) notify("An exported file has no lessons. Run graftd vizor lessons.");
  else location.assign("lessons.html");
}

/** @param {{view: string}} props */
export function Header({ view }) {
  const timeoutMs = timeline.now?.election_timeout_ms ?? 0;
  const pace = {
    id: "pace",
    title: `The election timeout is ${formatDuration(timeoutMs * 1000)}.`,
  };
  // This link reloads the UI without a fragment, which closes the opened file.
  const close = { class: "close", href: location.pathname, title: "back to the cluster" };
  return h(
    "header",
    { class: "top" },
    h("div", { class: "brand" }, h("b", {}, "graftd"), " ", h("span", {}, "vizor")),
    h("nav", { id: "tabs", "aria-label": "views" }, viewLinks(TABS, view), h(Menu, { view })),
    h(Source, {}),
    timeline.file && h("a", close, "Close"),
    h(
      "nav",
      { class: "tools", "aria-label": "page" },
      h("span", { ...pace, hidden: timeoutMs < SLOW_MOTION_MS }, "slow motion"),
      h("button", { id: "learn", onClick: openLessons }, "Learn Raft"),
    ),
  );
}

function bannerText() {
  const { phase, pullError, source } = timeline;
  if (phase.name === "refused") return phase.why;
  if (phase.name === "lost") return `Not connected since ${clockTime(phase.since)}. Retrying.`;
  if (page.notice !== "" || pullError === "" || source !== "") return page.notice;
  return `vizor cannot read the events of any member: ${pullError}`;
}

/** Shows connection problems and notices. */
export function Banner() {
  const text = sanitize(bannerText(), NOTICE_MAX);
  const retry = { id: "retry", onClick: () => connection.retryNow() };
  return h(
    "div",
    { id: "banner", class: "wrap", role: "status", hidden: text === "" },
    h("span", { id: "banner-text" }, text),
    timeline.phase.name === "lost" && h("button", retry, "Retry"),
  );
}
