// The user's requests and fault commands, with their outcomes. A request is sent once, to one node,
// as by a client. vizor runs each fault as a `graftd chaos` command.

import { ApiError, call } from "../console/api.js";
import { fromText, toText } from "../console/bytes.js";
import { sanitize } from "./sanitize.js";
import { store, timeline } from "./shell.js";
import { postJson } from "./startup_token.js";

const TIMEOUT_S = 3;
const REQUESTS_SHOWN = 3;
const TEXT_MAX = 24;
/** The errors of an experiment. Their own messages give advice for an operator. */
const REASONS = new Map([
  ["outcome_unknown", "The client cannot tell if it took effect."],
  ["not_leader", "The node knows no leader."],
  ["no_quorum", "The node reaches no quorum."],
]);

/**
 * @typedef {object} Outcome
 * @property {"ok"|"warn"|"bad"|"wait"} level
 * @property {string} result
 * @property {string} [reason]
 */
/** @typedef {{at: number, text: string, outcome: Outcome}} Request `at` is in µs. */

class Actions {
  /** The text that the next request is made from. */
  draft = "x=1";
  /** The latest requests, oldest first. @type {Request[]} */
  requests = [];
  /** The outcome of the latest fault command. @type {Outcome|null} */
  command = null;

  get mayWrite() {
    return timeline.live && timeline.vizor.allowsWrites;
  }

  /** @param {string} text */
  setDraft(text) {
    this.draft = text;
    store.changed();
  }

  /**
   * Writes the draft, and increments its value, so that the next write differs.
   * @param {string} node Empty for a node with a quorum.
   */
  write(node) {
    const [key = "", ...rest] = this.draft.split("=");
    const value = rest.join("=");
    if (/^\d{1,9}$/.test(value)) this.draft = `${key}=${Number(value) + 1}`;
    return this.#record(
      `Write ${sanitize(`${key}=${value}`, TEXT_MAX)}`,
      node,
      writeKey(node, key, value),
    );
  }

  /**
   * Reads the key of the draft.
   * @param {string} node
   * @param {"linearizable"|"local"} level
   */
  read(node, level) {
    const [key = ""] = this.draft.split("=");
    const text = `${level === "local" ? "Local read" : "Read"} of ${sanitize(key, TEXT_MAX)}`;
    return this.#record(text, node, readKey(node, key, level));
  }

  /** @param {Record<string, unknown>} command The body of POST /api/command. */
  async run(command) {
    /** @type {Outcome} */
    const outcome = { level: "wait", result: "Running …" };
    this.command = outcome;
    store.follow();
    Object.assign(outcome, await sendCommand(command));
    store.changed();
  }

  /**
   * @param {string} text
   * @param {string} node
   * @param {Promise<Outcome>} response
   */
  async #record(text, node, response) {
    /** @type {Request} */
    const request = {
      at: store.journal.timeAt(store.journal.end - 1),
      text: node === "" ? text : `${text} at ${sanitize(node, 14)}`,
      outcome: { level: "wait", result: "Waiting …" },
    };
    this.requests = [...this.requests, request].slice(-REQUESTS_SHOWN);
    store.follow();
    request.outcome = await response;
    store.changed();
  }
}

export const actions = new Actions();

/**
 * @param {Record<string, unknown>} command
 * @returns {Promise<Outcome>}
 */
async function sendCommand(command) {
  try {
    const body = await (await postJson("api/command", command)).json();
    if (body.error) return { level: "bad", result: body.error.message };
    const output = body.output.trim().split("\n").join("; ");
    if (body.exit !== 0) return { level: "bad", result: output };
    return { level: "ok", result: `$ ${body.command}` };
  } catch {
    return { level: "bad", result: "vizor did not respond. Check that it is still running." };
  }
}

/** @param {unknown} error */
function reasonOf(error) {
  const code = error instanceof ApiError ? error.code : "";
  let { message } = /** @type {Error} */ (error);
  // The ring already shows which nodes run, which is what the advice says to check.
  if (code === "unavailable") message = message.replace(/;.*/, "");
  return REASONS.get(code) ?? `${message.charAt(0).toUpperCase()}${message.slice(1)}.`;
}

/**
 * The status code says whether a failed write can still take effect.
 * @param {string} node
 * @param {string} key
 * @param {string} value
 * @returns {Promise<Outcome>}
 */
async function writeKey(node, key, value) {
  try {
    const body = JSON.stringify({ [key]: value });
    await call("POST", "/key", { timeout: `${TIMEOUT_S}s` }, body, node);
    return { level: "ok", result: "Committed.", reason: "A quorum has stored it." };
  } catch (error) {
    return error instanceof ApiError && error.isRefusal
      ? { level: "bad", result: "Refused.", reason: reasonOf(error) }
      : { level: "warn", result: "Outcome unknown.", reason: reasonOf(error) };
  }
}

/**
 * Only a local read can return an outdated value.
 * @param {string} node Not empty, because vizor would fall back to a local read without a quorum.
 * @param {string} key
 * @param {"linearizable"|"local"} level
 * @returns {Promise<Outcome>}
 */
async function readKey(node, key, level) {
  const prefix = fromText(key);
  try {
    const query = { prefix, limit: 1, level, timeout: `${TIMEOUT_S}s` };
    const [first] = (await call("GET", "kv", query, "", node)).keys;
    const result =
      first?.key === prefix
        ? `${sanitize(key, TEXT_MAX)}=${sanitize(toText(first.value) ?? "(binary)", TEXT_MAX)},`
        : "No such key,";
    return level === "local"
      ? { level: "warn", result, reason: "not confirmed by a quorum." }
      : { level: "ok", result, reason: "confirmed by a quorum." };
  } catch (error) {
    const isRefusal = error instanceof ApiError && error.isRefusal;
    return { level: "bad", result: isRefusal ? "Refused." : "No answer.", reason: reasonOf(error) };
  }
}
