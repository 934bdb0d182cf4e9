// The card of the chosen message or server. Each of its buttons runs one command.

import { draftKey, takeDraft } from "../core/draft.js";
import { h, muted, smallButton, useLayoutEffect, useRef } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { draftInput } from "../views/stage/parts.js";
import { isVoter } from "./ring.js";

/** @typedef {import("../core/html.js").Children} Children */
/** @typedef {import("./types.js").State} State */
/** @typedef {(command: string) => void} Run */
/**
 * @typedef {object} Contents
 * @property {string} title
 * @property {string} details
 * @property {(string|number)[][]} fields
 * @property {string} [summary]
 * @property {Children} buttons
 */
/**
 * @typedef {object} Props
 * @property {State} state
 * @property {import("./stage.js").Choice} choice
 * @property {boolean} isPresent False for an earlier round, on which no command can act.
 * @property {Run} run
 * @property {() => void} close
 */

/** @param {Props} props */
export function Card({ state, choice, isPresent, run, close }) {
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  useLayoutEffect(() => {
    const first = /** @type {"button"} */ (isPresent ? ".buttons button" : "button");
    ref.current?.querySelector(first)?.focus();
  }, []);
  const contents = (choice.kind === "server" ? serverCard : messageCard)(choice.name, state, run);
  if (!contents) return null;
  const { title, details, fields, summary, buttons } = contents;
  const list = fields.map(([name, value]) =>
    h("div", {}, h("dt", {}, name), h("dd", {}, sanitize(value, 120))),
  );
  const head = [h("h2", {}, title), muted(details), smallButton("×", "close", close)];
  return h(
    "div",
    { ref, class: "card", role: "group", "aria-label": "card" },
    h("div", { class: "card-head" }, head),
    h("dl", {}, list),
    summary !== undefined && h("p", {}, summary),
    isPresent ? buttons : h("p", { class: "muted" }, "To act, go to the last round of this step."),
  );
}

/**
 * @param {Run} run
 * @param {string} label
 * @param {string} command
 * @param {{class?: string, "aria-label"?: string}} [props]
 */
function button(run, label, command, props) {
  return h("button", { ...props, onClick: () => run(command) }, label);
}

/** @param {...Children} children */
function row(...children) {
  return h("div", { class: "buttons" }, ...children);
}

/** @type {(name: string, state: State, run: Run) => Contents|null} */
function messageCard(name, { messages }, run) {
  const message = messages.find((each) => each.name === name);
  if (!message) return null;
  const buttons = row(
    button(run, "Deliver", `deliver ${name}`, { class: "primary" }),
    button(run, "Drop", `drop ${name}`),
    button(run, "Duplicate", `duplicate ${name}`),
  );
  return { ...message, details: `${message.from} → ${message.to} · ${name}`, buttons };
}

/** @type {(name: string, state: State, run: Run) => Contents|null} */
function serverCard(name, state, run) {
  const server = state.servers.find((each) => each.name === name);
  if (!server) return null;
  const { role, term, vote, commit = 0, store = [] } = server;
  const fields = [
    ["currentTerm", term],
    ["votedFor", vote || "nobody"],
  ];
  const links = linkRow(name, state, run);
  if (role === "down") {
    const buttons = [row(button(run, "Restart", `start ${name}`)), links];
    return { title: name, details: "down; this is on its disk", fields, buttons };
  }
  fields.push(["commitIndex", commit], ["applied", store.join(" ") || "no keys"]);
  const timer = role === "leader" ? "Fire heartbeat timer" : "Fire election timer";
  const own = row(
    isVoter(server) && button(run, timer, `timeout ${name}`),
    button(run, "Crash", `crash ${name}`),
  );
  return { title: name, details: role, fields, buttons: [own, links, requestRow(name, run)] };
}

/** @type {(name: string, state: State, run: Run) => Children} */
function linkRow(name, { servers, cuts }, run) {
  const peers = servers.map((each) => each.name).filter((peer) => peer !== name);
  const isCut = (/** @type {string} */ peer) =>
    cuts.some((cut) => cut.includes(name) && cut.includes(peer));
  const toggles = peers.map((peer) => {
    const verb = isCut(peer) ? "heal" : "cut";
    const props = {
      class: isCut(peer) ? "is-cut" : "",
      "aria-label": `${verb} the link to ${peer}`,
    };
    return button(run, peer, `${verb} ${name} ${peer}`, props);
  });
  return row(
    muted("Links"),
    toggles,
    !peers.every(isCut) && button(run, "Cut off", `cut ${name}`),
    peers.some(isCut) && button(run, "Reconnect", `heal ${name}`),
  );
}

/**
 * The row is no form, because the frame of a course site may forbid forms.
 * @type {(name: string, run: Run) => Children}
 */
function requestRow(name, run) {
  const request = (/** @type {string} */ verb) => () => {
    if (!document.querySelector(/** @type {"input"} */ (".card input"))?.reportValidity()) return;
    if (verb !== "put") return run(`${verb} ${name} ${draftKey()}`);
    const { key, value } = takeDraft();
    run(`put ${name} ${key}=${value}`);
  };
  const onKeyDown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter") return;
    event.preventDefault(); // The key would press the server's button, which gets the focus.
    request("put")();
  };
  const title = "a key and a value without spaces, such as x=1";
  return h(
    "div",
    { class: "buttons request" },
    draftInput({ title, pattern: "[^=\\s]+(=\\S*)?", onKeyDown }),
    h("button", { onClick: request("put") }, "Write"),
    h("button", { onClick: request("get"), title: "a linearizable read" }, "Read"),
    h("button", { onClick: request("local_get"), title: "this server’s own copy" }, "Local read"),
  );
}
