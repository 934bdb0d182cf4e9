// The entry point of the store console: the views Keys, Clients, Space and Leases. See app.js for
// an overview of the web UI.
//
// The console does not use events. Its views read the cluster's HTTP API with the viewer's own
// credentials (console/api.js), so the members decide what a viewer may see and change.
// With an archive, vizor answers the same requests at one moment (console/archive.js).

import { bdi, byId, el, muted, setText } from "./core/dom.js";
import { startupToken } from "./core/startup_token.js";
import { signIn } from "./console/actions.js";
import { ApiError, session } from "./console/api.js";
import { archiveBar, openArchive } from "./console/archive.js";
import { archiveHealth } from "./console/archive_health.js";
import { clientsView } from "./console/clients.js";
import { KeysView } from "./console/keys.js";
import { leasesView } from "./console/leases.js";
import { button, chosenMoment, failure, fill, shell } from "./console/parts.js";
import { spaceView } from "./console/space.js";

/** @typedef {import("./core/dom.js").Child} Child */

const TICK_MS = 500;
/** The pause after a read is at least this many times its duration. */
const POLL_BACKOFF = 10;

/** @type {Record<string, {title: string, build?: () => Promise<Child[]>, pollMs?: number}>} */
const PAGES = {
  keys: { title: "Keys" },
  clients: { title: "Clients", build: clientsView, pollMs: 3000 },
  space: { title: "Space", build: spaceView },
  leases: { title: "Leases and locks", build: leasesView, pollMs: 5000 },
};

const heading = el("h1");
const identity = el("span", { class: "actions" });
const staleNote = el("p", { class: "level-warn", role: "status" });
const content = el("div");
byId("main").append(
  el(
    "div",
    { id: "console", class: "console wrap" },
    el("div", { class: "console-head" }, heading, identity),
    archiveBar,
    staleNote,
    content,
  ),
);

let keysView = new KeysView();
let [view, hasStore, pollAt, reads] = ["", true, Infinity, 0];
let [hasArchive, isDemo, isOpening] = [false, false, false];
let [shownKey, shownHash] = ["", ""];

function signOut() {
  session.token = "";
  session.user = "";
  keysView = new KeysView();
  content.replaceChildren();
  shell.refresh();
}

function identityLabel() {
  if (session.token) return bdi(session.user);
  return startupToken() && !isDemo ? "vizor’s credentials" : "";
}

function drawIdentity() {
  if (hasArchive) return identity.replaceChildren(button("Refresh", shell.refresh));
  identity.replaceChildren(
    muted(
      identityLabel(),
      !session.allowsWrites &&
        el(
          "span",
          { class: "tag", title: "Start vizor with -allow-writes to make changes here." },
          "read-only",
        ),
    ),
    session.token ? button("Sign out", signOut) : button("Sign in", signIn),
    button("Refresh", shell.refresh),
  );
}

/** Reads and shows a view other than Keys. */
async function read() {
  const { build, pollMs = Infinity } = PAGES[view] ?? {};
  const started = Date.now();
  reads += 1;
  const number = reads;
  [pollAt, session.isStale] = [Infinity, false];
  const error = build && (await fill(/** @type {HTMLElement} */ (content.firstChild), build));
  const isDenied = error instanceof ApiError && error.isDenial;
  if (number === reads && !isDenied) {
    pollAt = Date.now() + Math.max(pollMs, POLL_BACKOFF * (Date.now() - started));
  }
}

/** Reads everything again. An archive may have grown, or the viewer has chosen another moment. */
async function reload() {
  if (!hasArchive || view === "") return draw(true);
  reads += 1;
  const number = reads;
  isOpening = true;
  drawIdentity();
  content.replaceChildren(el("p", { class: "muted none" }, "Loading …"));
  const error = await openArchive().catch((thrown) => thrown);
  if (number !== reads) return;
  isOpening = Boolean(error);
  void archiveHealth.check();
  content.replaceChildren(...(error ? [failure(error)] : []));
  draw(true);
}

/** Checks the archive. One that could not be opened is tried again once its health changes. */
async function pollArchive() {
  if ((await archiveHealth.check()) && isOpening) await reload();
}

/** @param {boolean} reloads False if only the selection within the view has changed. */
function draw(reloads) {
  drawIdentity();
  if (isOpening) return;
  if (!hasStore) {
    content.replaceChildren(failure(new ApiError("no_store", "A file has events, but no keys.")));
  } else if (view === "keys") {
    session.isStale &&= !reloads;
    if (!content.firstChild) content.append(keysView.element);
    keysView.show(reloads);
  } else if (view !== "") {
    if (!content.firstChild) content.append(el("div"));
    void read();
  }
}

/**
 * Shows the view `name`, with the selection in the URL, or stops reading if `name` is empty. Does
 * nothing if none of its inputs has changed, so it may be called for every frame.
 * @param {string} name
 * @param {import("./core/timeline.js").Timeline} timeline
 */
export function show(name, { source, vizor }) {
  const { allowsWrites, hasArchive: isArchive } = vizor;
  const key = JSON.stringify([
    name,
    source,
    allowsWrites,
    isArchive,
    startupToken(),
    chosenMoment(),
  ]);
  if (key === shownKey && (name === "" || location.hash === shownHash)) return;
  const reloads = key !== shownKey;
  [shownKey, shownHash, view, hasStore] = [key, location.hash, name, source === ""];
  Object.assign(session, { allowsWrites });
  setText(heading, PAGES[name]?.title ?? "");
  hasArchive = isArchive;
  isDemo = vizor.isDemo;
  archiveBar.hidden = !hasArchive;
  if (!reloads) return draw(false);
  content.replaceChildren();
  void reload();
}

Object.assign(shell, { refresh: () => void reload(), signIn });
setInterval(() => {
  setText(staleNote, session.isStale ? "No quorum confirmed this data, so it may be stale." : "");
  // Replacing the tables would take away the focus or the text that the viewer has selected.
  const isInUse =
    content.contains(document.activeElement) ||
    !getSelection()?.isCollapsed ||
    document.querySelector("dialog[open]");
  if (PAGES[view]?.pollMs && Date.now() >= pollAt && !document.hidden && !isInUse) void read();
  if (hasArchive && Date.now() >= archiveHealth.checkAt && !document.hidden) void pollArchive();
}, TICK_MS);
