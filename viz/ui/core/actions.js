// The user's requests and fault commands, with their outcomes. A request is sent once, to one node,
// as by a client. vizor runs each fault as a `graftd chaos` command.

import { ApiError, call } from "../console/api.js";
import { fromText, toText } from "../console/bytes.js";
import { draftKey, takeDraft } from "./draft.js";
import { keepInExport } from "./kept.js";
import { page } from "./page.js";
import { sanitize } from "./sanitize.js";
import { timeline } from "./shell.js";
import { fetchJson } from "./source.js";
import { postJson } from "./startup_token.js";

const TIMEOUT_S = 3;
const REQUESTS_MAX = 200;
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
/**
 * @typedef {object} Request Its times are in µs on vizor's clock, like those of the events.
 * @property {string} text
 * @property {number} sentAt
 * @property {Outcome} outcome
 * @property {number} [endedAt] When the outcome came.
 */
/**
 * The body of POST /api/command.
 * @typedef {{action: string, node?: string, nodes?: string[], id?: string, time?: string}} Command
 */

/** @type {Outcome} */
const WAITING = { level: "wait", result: "Waiting …" };

class Actions {
  /** Oldest first. @type {Request[]} */
  requests = keepInExport("requests", () => this.requestsAt(Infinity)) ?? [];
  /** The outcome of the latest fault command. @type {Outcome|null} */
  command = null;
  /** The bodies of the commands that are running. @type {Set<string>} */
  #running = new Set();

  /**
   * Returns the requests as the client knew them at a time.
   * @param {number} at µs
   * @returns {Request[]}
   */
  requestsAt(at) {
    return this.requests
      .filter(({ sentAt }) => sentAt <= at)
      .map((each) => (at < (each.endedAt ?? Infinity) ? { ...each, outcome: WAITING } : each));
  }

  /** @param {string} node Empty for a node with a quorum. */
  write(node) {
    const { key, value } = takeDraft();
    const text = `Write ${sanitize(`${key}=${value}`, TEXT_MAX)}`;
    return this.#record(text, node, writeKey(node, key, value));
  }

  /**
   * @param {string} node
   * @param {string} level "linearizable" or "local".
   */
  read(node, level) {
    const key = draftKey();
    const text = `${level === "local" ? "Local read" : "Read"} of ${sanitize(key, TEXT_MAX)}`;
    return this.#record(text, node, readKey(node, key, level));
  }

  /**
   * Runs a command, unless the same one is still running.
   * @param {Command} command
   */
  async run(command) {
    const body = JSON.stringify(command);
    if (this.#running.has(body)) return;
    this.#running.add(body);
    /** @type {Outcome} */
    const outcome = { level: "wait", result: "Running …" };
    this.command = outcome;
    showPresent();
    Object.assign(outcome, await sendCommand(command));
    this.#running.delete(body);
    page.changed();
  }

  /**
   * @param {string} text
   * @param {string} node
   * @param {Promise<Outcome>} response
   */
  async #record(text, node, response) {
    /** @type {Request} */
    const request = {
      text: node === "" ? text : `${text} at ${sanitize(node, 14)}`,
      sentAt: timeline.clock,
      outcome: WAITING,
    };
    this.requests = [...this.requests, request].slice(-REQUESTS_MAX);
    showPresent();
    request.outcome = await response;
    page.changed();
    // timeline.clock can lag by more than a write takes, and would then date an outcome before the
    // commit. The time at which vizor answers a further request is never too early.
    request.endedAt = await fetchJson("story?n=0").then(
      ({ now }) => now.at,
      () => timeline.clock,
    );
    page.changed(true);
  }
}

export const actions = new Actions();

function showPresent() {
  page.go({ at: 0 });
  page.changed();
}

/**
 * @param {Command} command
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
 * @param {string} level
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
