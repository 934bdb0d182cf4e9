// Requests to the cluster's HTTP API (docs/reference/http-api.md), which vizor passes to a member
// with the viewer's credentials (viz/server/store_proxy.hpp).

import { postJson } from "../core/startup_token.js";
import { encodeBytes, fromText } from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */

/**
 * @typedef {object} Change An element of GET /v1/history.
 * @property {Bytes} key
 * @property {number} revision
 * @property {"put"|"delete"} type
 * @property {Bytes} [value]
 * @property {string} [lease]
 * @property {number} [version]
 * @property {string} [time]
 * @property {string} [user]
 * @property {string} [address]
 * @property {boolean} [lease_expired]
 */
/**
 * @typedef {{prefix: Bytes, keys: number, live_bytes: number, history_bytes: number,
 *   group?: boolean}} Usage
 */
/**
 * @typedef {object} Write A change to one key, which applies only if the key is as it was read.
 * @property {Bytes} key
 * @property {number} modRevision 0 if the key did not exist.
 * @property {Bytes|undefined} value Undefined to delete the key.
 * @property {string|undefined} lease
 */

const BYTES_FIELD = /^(key|value|prefix|range_end)(_base64)?$/;

/** The viewer's state. The cluster token is never stored, so it is gone after a reload. */
export const session = { token: "", user: "", allowsWrites: false, isStale: false };

/** A failed request. `code` is the HTTP API's, or vizor's. */
export class ApiError extends Error {
  /**
   * @param {string} code
   * @param {string} message
   */
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}

/**
 * Parses a response. Keys and values become Bytes, whichever form they had, and lease IDs become
 * strings, because a JavaScript number has only 53 bits.
 * @param {string} text
 */
export function parseResponse(text) {
  return JSON.parse(text.replace(/([{,]"lease":)(\d+)/g, '$1"$2"'), (_, item) => {
    for (const name of item?.constructor === Object ? Object.keys(item) : []) {
      const [, field, encoded] = BYTES_FIELD.exec(name) ?? [];
      if (field && typeof item[name] === "string") {
        item[field] = encoded ? atob(item[name]) : fromText(item[name]);
      }
    }
    return item;
  });
}

/**
 * Sends a request once and returns its parsed response. Throws an ApiError.
 * @param {string} method
 * @param {string} path
 * @param {Record<string, Bytes|number|undefined>} [query]
 * @param {string} [body]
 * @returns {Promise<any>}
 */
export async function call(method, path, query = {}, body = "") {
  const parameters = Object.entries(query).filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeBytes(String(value))}`);
  const target = `/v1/${path}${parameters.length > 0 ? "?" : ""}${parameters.join("&")}`;
  const token = method === "POST" && path === "login" ? "" : session.token;
  const response = await postJson("api/store", { method, target, body, token }).catch(() => {
    throw new ApiError("no_response", "vizor did not respond" +
      (method === "GET" ? "" : ", so the change may or may not have been made"));
  });
  const result = parseResponse((await response.text()).trim() || "{}");
  if (!response.ok) throw new ApiError(result.error?.code ?? "", result.error?.message ?? "");
  session.isStale ||= response.headers.has("X-Graftd-Stale");
  return result;
}

/**
 * Returns the usage of `prefix` and its segments: the largest, or with `skip` a page in key order.
 * @param {Bytes} prefix
 * @param {number} limit
 * @param {number} [skip]
 * @returns {Promise<Usage & {segments: Usage[], segment_count: number}>}
 */
export function readUsage(prefix, limit, skip) {
  return call("GET", "usage", { prefix, limit, skip, timeout: "30s" });
}

/**
 * Applies all `writes` in one transaction, or none if one of the keys has changed.
 * @param {Write[]} writes
 * @returns {Promise<boolean>} Whether they were applied.
 */
export async function compareAndSwap(writes) {
  const body = JSON.stringify({
    if: writes.map((write) => ({ key_base64: btoa(write.key), mod_revision: write.modRevision })),
    then: writes.map(({ key, value, lease }) => (value === undefined ? { delete_base64: btoa(key) }
      : { put_base64: btoa(key), value_base64: btoa(value), lease })),
  }).replace(/"lease":"(\d+)"/g, '"lease":$1');
  return (await call("POST", "txn", {}, body)).succeeded;
}
