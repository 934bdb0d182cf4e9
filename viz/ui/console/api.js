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
 * @property {number} [size]
 * @property {string} [time]
 * @property {string} [not_before] In an archive: the change was made between this and `time`.
 * @property {string} [generation] In an archive.
 * @property {string} [user]
 * @property {string} [address]
 * @property {boolean} [lease_expired]
 */
/**
 * @typedef {{prefix: Bytes, keys: number, live_bytes: number, history_bytes: number,
 *   memory_bytes?: number, group?: boolean}} Usage
 */
/**
 * @typedef {object} Write A change to one key, which applies only if the key is as it was read.
 * @property {Bytes} key
 * @property {number} modRevision 0 if the key did not exist.
 * @property {Bytes|undefined} value Undefined to delete the key.
 * @property {string|undefined} lease
 */
/** @typedef {{key: Bytes, value?: Bytes, lease?: string, create_revision: number}} Stored */

/** A prefix of this length fits in a member's URL, even if every byte is percent-encoded. */
export const URL_PREFIX_MAX = 1200;

const BYTES_FIELD = /^(key|value|prefix|range_end)(_base64)?$/;

/** @type {Record<string, number>} */
const UNIT_MS = { s: 1e3, m: 60e3, h: 3600e3, d: 86400e3 };

/** The viewer's state. The cluster token is never stored, so it is gone after a reload. */
export const session = {
  token: "",
  user: "",
  /** True if signing in has created the token, which signing out then revokes. */
  ownsToken: false,
  /** The number of responses that no quorum has confirmed. */
  staleReads: 0,
  /**
   * The moment of the archive that all reads use; null for a cluster.
   * @type {{generation: string, revision: number, path: string, hasGaps: boolean}|null}
   */
  moment: null,
};

/** A failed request. `code` is the HTTP API's, or vizor's. */
export class ApiError extends Error {
  /**
   * @param {string} code
   * @param {string} message
   * @param {number} [status] The HTTP status, if there was a response.
   */
  constructor(code, message, status = 0) {
    super(message);
    this.code = code;
    /** True if the request has certainly had no effect. */
    this.isRefusal = (status >= 400 && status < 500) || status === 503 || status === 507;
    /** True if the viewer lacks access. Do not poll then, because the member audits each denial. */
    this.isDenial = /forbidden|unauth|certificate/.test(code);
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
 * @param {string} path Relative to /v1/, unless it begins with a slash.
 * @param {Record<string, Bytes|number|undefined>} [query]
 * @param {string} [body]
 * @param {string} [node] The member that must receive the request; by default, one with a quorum.
 * @param {string} [token]
 * @returns {Promise<any>}
 */
export async function call(method, path, query = {}, body = "", node = "", token = session.token) {
  const { generation, revision } = session.moment ?? {};
  const parameters = Object.entries({ ...query, at_generation: generation, at_revision: revision })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeBytes(String(value))}`);
  const search = parameters.length > 0 ? `?${parameters.join("&")}` : "";
  const target = `${path.startsWith("/") ? "" : "/v1/"}${path}${search}`;
  const request = { method, target, body, token, node };
  const response = await postJson("api/store", request).catch(() => {
    const isRead = method === "GET" || path === "/vizor/describe";
    const outcome = isRead ? "" : ", so the change may or may not have been made";
    throw new ApiError("no_response", `vizor did not respond${outcome}`);
  });
  const result = parseResponse((await response.text()).trim() || "{}");
  if (!response.ok) {
    throw new ApiError(result.error?.code ?? "", result.error?.message ?? "", response.status);
  }
  if (response.headers.has("X-Graftd-Stale")) session.staleReads += 1;
  return result;
}

/** @param {unknown} error */
export const isDenial = (error) => error instanceof ApiError && error.isDenial;

/**
 * Returns a page of the existing keys with `prefix`, and the `after` of the next page, if any.
 * @param {Bytes} prefix
 * @param {{limit: number, keys?: "", after?: Bytes}} query
 * @returns {Promise<{items: Stored[], next: {after: Bytes}|undefined}>}
 */
export async function readKeys(prefix, query) {
  // The prefix must fit in a URL, unlike `after`, so a longer one is applied here.
  const start = prefix.length > URL_PREFIX_MAX ? prefix.slice(0, -1) : undefined;
  const range = { prefix: prefix.slice(0, URL_PREFIX_MAX), after: start, timeout: "30s" };
  /** @type {{keys: Stored[], more?: boolean}} */
  const { keys, more } = await call("GET", "kv", { ...range, ...query });
  const after = keys.at(-1)?.key ?? "";
  const hasMore = more && (after < prefix || after.startsWith(prefix));
  const items = keys.filter(({ key }) => key.startsWith(prefix));
  return { items, next: hasMore ? { after } : undefined };
}

/**
 * Returns a page of changes, newest first, and the position of the next page, if any.
 * @param {Record<string, Bytes|number|undefined>} query
 * @returns {Promise<{items: Change[], next: object|undefined}>}
 */
export async function readChanges(query) {
  const { changes, next } = await call("GET", "history", { ...query, timeout: "30s" });
  return { items: changes, next };
}

/**
 * Reads pages until `wanted` items match, there are no more, or `pagesMax` have been read.
 * @template T
 * @param {(position: object) => Promise<{items: T[], next: object|undefined}>} readPage
 * @param {number} wanted
 * @param {(item: T) => boolean} [matches]
 */
export async function scan(readPage, wanted, matches = () => true, pagesMax = Infinity) {
  /** @type {T[]} */
  let found = [];
  /** @type {object|undefined} */
  let position = {};
  let searched = 0;
  for (let pages = 0; position && found.length < wanted && pages < pagesMax; pages += 1) {
    const { items, next } = await readPage(position);
    found = found.concat(items.filter(matches));
    searched += items.length;
    position = next;
  }
  const hasMore = Boolean(position) || found.length > wanted;
  return { found: found.slice(0, wanted), searched, hasMore };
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
 * Applies a write unless its key has changed.
 * @param {Write} write
 * @returns {Promise<boolean>} Whether it was applied.
 */
export async function compareAndSwap({ key, modRevision, value, lease }) {
  const body = JSON.stringify({
    if: [{ key_base64: btoa(key), mod_revision: modRevision }],
    then: [
      value === undefined
        ? { delete_base64: btoa(key) }
        : { put_base64: btoa(key), value_base64: btoa(value), lease },
    ],
  }).replace(/"lease":"(\d+)"/g, '"lease":$1');
  return (await call("POST", "txn", {}, body)).succeeded;
}

/**
 * Has vizor decode a value, or compare it with `before` (viz/keys/values/value.hpp).
 * @param {Bytes} key
 * @param {Bytes} value
 * @param {Bytes} [before]
 * @returns {Promise<{title: string, lines: string[], is_truncated: boolean, is_secret: boolean,
 *   is_being_deleted: boolean}>}
 */
export function describe(key, value, before) {
  const body = { key: btoa(key), value: btoa(value), before: before && btoa(before) };
  return call("POST", "/vizor/describe", {}, JSON.stringify(body));
}

/**
 * Parses a revision, a local time, or an age. Throws if `text` is none of them.
 * @param {string} text
 * @returns {{revision?: number, time?: string}}
 */
export function parseMoment(text) {
  const [, count, unit] = /^(\d+)([smhd]?)$/.exec(text) ?? [];
  if (unit === "" && Number(count) > 0) return { revision: Number(count) };
  // Date.parse() takes a date without a time as UTC.
  const local = text.replace(/^\d{4}-\d\d(-\d\d)?$/, "$&T00:00");
  const date = /^\d\d?:/.test(text) ? `${new Date().toDateString()} ${text}` : local;
  const time = unit ? Date.now() - Number(count) * (UNIT_MS[unit] ?? 0) : Date.parse(date);
  if (unit !== "" && time > 0 && time <= Date.now()) {
    // An archive's times have microseconds, which a Date drops.
    const fraction = /:\d\d(\.\d+)/.exec(text)?.[1];
    return { time: new Date(time).toISOString().replace(/\.\d+/, (ms) => fraction ?? ms) };
  }
  throw new Error("Enter a revision, a past time (14:05 or 2026-12-29 14:05), or an age (10m).");
}
