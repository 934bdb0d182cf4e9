// Fetches events from their source: vizor, or a file that the user opened.

/** The maximum number of events that one request to api/events may return. */
export const FETCH_MAX = 5000;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {{n: number, state: import("./types.js").ClusterState}} Keyframe Precedes event n. */

/**
 * `local` holds the events of an opened file in ordinal order, or null if vizor is the source.
 * @type {{local: ClusterEvent[]|null}}
 */
export const source = { local: null };

/**
 * Returns the parsed response to a GET request. Rejects on network and HTTP errors.
 * @param {string} path Relative to api/.
 */
export async function fetchJson(path) {
  return (await fetchOk(`api/${path}`, { cache: "no-store" })).json();
}

/**
 * Like fetch(), but also rejects if the HTTP status is not 2xx.
 * @param {string} path
 * @param {RequestInit} [options]
 */
export async function fetchOk(path, options) {
  const response = await fetch(path, options);
  if (!response.ok) throw new Error(`vizor returned HTTP ${response.status} for ${path}`);
  return response;
}

/**
 * Returns the cluster states that vizor has saved among the events in [from, to).
 * @param {number} from
 * @param {number} to At most FETCH_MAX more.
 * @returns {Promise<Keyframe[]>}
 */
export async function fetchKeyframes(from, to) {
  const all = source.local ? [] : await fetchJson(`keyframes?from=${from}`);
  return all.filter((/** @type {Keyframe} */ { n }) => n < to);
}

/**
 * Returns up to `count` events starting at ordinal `from`, from the opened file or from vizor.
 * @param {number} from
 * @param {number} count
 * @returns {Promise<ClusterEvent[]>}
 */
export async function fetchEvents(from, count) {
  if (source.local) return source.local.filter(({ n }) => n >= from && n < from + count);
  return fetchJson(`events?from=${Math.max(from, 0)}&n=${Math.min(count, FETCH_MAX)}`);
}
