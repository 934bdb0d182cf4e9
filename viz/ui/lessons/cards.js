// The card of the chosen message or server. Each of its buttons runs one command.

import { delegateClick, el, muted, smallButton } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { isVoter } from "./ring.js";

/** @typedef {import("./types.js").State} State */
/** @typedef {import("./types.js").Server} Server */

/**
 * @param {string} label
 * @param {string} command
 * @param {Record<string, string|boolean>} [attributes]
 */
function commandButton(label, command, attributes = {}) {
  return el("button", { type: "button", "data-command": command, ...attributes }, label);
}

/** @param {(string|number)[][]} fields */
function fieldList(fields) {
  return el(
    "dl",
    {},
    ...fields.map(([name, value]) =>
      el("div", {}, el("dt", {}, name), el("dd", {}, sanitize(value, 120))),
    ),
  );
}

export class Cards {
  /**
   * @param {(command: string) => void} onCommand
   * @param {() => void} onClose
   */
  constructor(onCommand, onClose) {
    this.onCommand = onCommand;
    /** @type {import("./stage.js").Choice|null} */
    this.shown = null;
    this.close = smallButton("×", "close", onClose);
    this.draft = el("input", {
      "aria-label": "key=value",
      title: "a key and a value without spaces, such as x=1",
    });
    Object.assign(this.draft, {
      value: "x=1",
      required: true,
      pattern: "[^=\\s]+(=\\S*)?",
      spellcheck: false,
      autocapitalize: "off",
    });
    this.element = el("div", { class: "card", role: "group", "aria-label": "card", hidden: true });
    delegateClick(this.element, "data-command", onCommand);
  }

  focus() {
    (this.element.querySelector(/** @type {"button"} */ ("[data-command]")) ?? this.close).focus();
  }

  /**
   * @param {State} state
   * @param {import("./stage.js").Choice|null} chosen
   * @param {boolean} isPresent False for an earlier round, on which no command can act.
   */
  draw(state, chosen, isPresent) {
    if (chosen === this.shown) return;
    this.shown = chosen;
    const isChosen = (/** @type {{name: string}} */ { name }) => name === chosen?.name;
    const message = chosen?.kind === "message" ? state.messages.find(isChosen) : undefined;
    const server = chosen?.kind === "server" ? state.servers.find(isChosen) : undefined;
    this.element.hidden = !chosen;
    this.element.replaceChildren(
      ...(message ? this.#describeMessage(message) : []),
      ...(server ? this.#describeServer(server, state) : []),
    );
    if (isPresent) return;
    for (const buttons of this.element.querySelectorAll(".buttons")) buttons.remove();
    this.element.append(el("p", { class: "muted" }, "To act, go to the last round of this step."));
  }

  /**
   * @param {string} title
   * @param {string} details
   */
  #head(title, details) {
    return el("div", { class: "card-head" }, el("h2", {}, title), muted(details), this.close);
  }

  /** @param {import("./types.js").Message} message */
  #describeMessage({ name, from, to, title, fields, summary }) {
    return [
      this.#head(title, `${from} → ${to} · ${name}`),
      fieldList(fields),
      el("p", {}, summary),
      el(
        "div",
        { class: "buttons" },
        commandButton("Deliver", `deliver ${name}`, { class: "primary" }),
        commandButton("Drop", `drop ${name}`),
        commandButton("Duplicate", `duplicate ${name}`),
      ),
    ];
  }

  /**
   * @param {Server} server
   * @param {State} state
   */
  #describeServer(server, { servers, cuts }) {
    const { name, role, term, vote, commit = 0, store = [] } = server;
    const fields = [
      ["currentTerm", term],
      ["votedFor", vote || "nobody"],
    ];
    const peers = servers.map((each) => each.name).filter((peer) => peer !== name);
    const isCut = (/** @type {string} */ peer) =>
      cuts.some((cut) => cut.includes(name) && cut.includes(peer));
    const links = el(
      "div",
      { class: "buttons" },
      muted("Links"),
      ...peers.map((peer) =>
        commandButton(peer, `${isCut(peer) ? "heal" : "cut"} ${name} ${peer}`, {
          class: isCut(peer) ? "is-cut" : "",
          "aria-label": `${isCut(peer) ? "heal" : "cut"} the link to ${peer}`,
        }),
      ),
      !peers.every(isCut) && commandButton("Cut off", `cut ${name}`),
      peers.some(isCut) && commandButton("Reconnect", `heal ${name}`),
    );
    if (role === "down") {
      return [
        this.#head(name, "down; this is on its disk"),
        fieldList(fields),
        el("div", { class: "buttons" }, commandButton("Restart", `start ${name}`)),
        links,
      ];
    }
    fields.push(["commitIndex", commit], ["applied", store.join(" ") || "no keys"]);
    const timer = role === "leader" ? "Fire heartbeat timer" : "Fire election timer";
    return [
      this.#head(name, role),
      fieldList(fields),
      el(
        "div",
        { class: "buttons" },
        isVoter(server) && commandButton(timer, `timeout ${name}`),
        commandButton("Crash", `crash ${name}`),
      ),
      links,
      this.#makeRequestRow(name),
    ];
  }

  /** @param {string} name */
  #makeRequestRow(name) {
    const row = el(
      "div",
      { class: "buttons request" },
      this.draft,
      el("button", { "data-verb": "put" }, "Write"),
      el("button", { "data-verb": "get", title: "a linearizable read" }, "Read"),
      el("button", { "data-verb": "local_get", title: "this server’s own copy" }, "Local read"),
    );
    delegateClick(row, "data-verb", (verb) => this.#request(verb, name));
    row.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || event.target !== this.draft) return;
      event.preventDefault(); // The key would press the server's button, which gets the focus.
      this.#request("put", name);
    });
    return row;
  }

  /**
   * @param {string} verb
   * @param {string} name
   */
  #request(verb, name) {
    if (!this.draft.reportValidity()) return;
    const [key = "", ...rest] = this.draft.value.split("=");
    const value = rest.join("=");
    if (verb !== "put") return this.onCommand(`${verb} ${name} ${key}`);
    // The next write differs, so that a read shows which one it has seen.
    if (/^\d{1,9}$/.test(value)) this.draft.value = `${key}=${Number(value) + 1}`;
    this.onCommand(`put ${name} ${key}=${value}`);
  }
}
