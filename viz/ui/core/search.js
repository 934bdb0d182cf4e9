// Searches the entire event log, including events that are not loaded. A query is a text, a Raft
// term ("T3") or a time of day ("14:56", "14:56:25.70"). vizor matches against the events' JSON.

import { fetchEvents, fetchJson, source } from "./source.js";
import { timeOfDay } from "./time.js";

const TIME = /^(\d\d):(\d\d)(?::(\d\d)(\.\d{1,4})?)?$/;
const DAY_US = 86_400_000_000;
/** A search for a time of day covers at most this many of the most recent days. */
const DAYS_MAX = 60;
const COMMITS_MAX = 8;
const ENTRIES_MAX = 24;
const ELECTIONS_MAX = 12;
/** vizor scans a limited range per request. This limits the number of requests of one search. */
const REQUESTS_MAX = 200;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {1|-1} Step */

/**
 * Returns the strings to search for in vizor's ASCII-only JSON: the text as a JSON fragment and as
 * the content of a JSON string.
 * @param {string} text
 */
export function searchPatterns(text) {
  const term = /^T(\d+)$/.exec(text);
  if (term) return [`"term":${term[1]},`];
  const patterns = [text, JSON.stringify(text).slice(1, -1)].map((pattern) =>
    pattern.replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );
  return [...new Set(patterns)];
}

/**
 * Returns the ordinal of the nearest matching event in the direction `step`, or -1. Ignores case.
 * @param {string} text
 * @param {number} from The ordinal to start from, exclusive.
 * @param {Step} step
 */
export async function findNearest(text, from, step) {
  if (TIME.test(text)) return findNearestTime(text, from, step);
  if (source.local) return findNearestLocal(source.local, text, from, step);
  const found = await Promise.all(
    searchPatterns(text).map((pattern) => findNearestRemote(fetchJson, pattern, from, step)),
  );
  const hits = found.filter((n) => n >= 0);
  if (hits.length === 0) return -1;
  return step > 0 ? Math.min(...hits) : Math.max(...hits);
}

/**
 * @param {ClusterEvent[]} events
 * @param {string} text
 * @param {number} from
 * @param {Step} step
 */
function findNearestLocal(events, text, from, step) {
  const patterns = [...searchPatterns(text), ...(/^T\d+$/.test(text) ? [] : [text])].map(
    (pattern) => pattern.toLowerCase(),
  );
  const matches = (/** @type {ClusterEvent} */ event) => {
    if ((event.n - from) * step <= 0) return false;
    const json = JSON.stringify(event).toLowerCase();
    // Times from a clock without a date are displayed as seconds, so match that form too.
    return (
      patterns.some((pattern) => json.includes(pattern)) || timeOfDay(event.at).startsWith(text)
    );
  };
  return (step > 0 ? events : events.slice().reverse()).find(matches)?.n ?? -1;
}

/**
 * Searches on the server. Each request scans a limited range and returns where to continue.
 * @param {(path: string) => Promise<any>} request
 * @param {string} text
 * @param {number} from
 * @param {Step} step
 */
export async function findNearestRemote(request, text, from, step) {
  const [parameter, limit] = step > 0 ? ["from", "end"] : ["before", "first"];
  let at = Math.max(step > 0 ? from + 1 : from, 0);
  for (;;) {
    const found = await request(`search?n=1&${parameter}=${at}&q=${encodeURIComponent(text)}`);
    if (found.numbers.length > 0) return Number(found.numbers[0]);
    if (found.next === at || found.next === found[limit]) return -1;
    at = found.next;
  }
}

// ---- searching by time ----

/** Returns the first ordinal of the event log and one past the last. */
async function logBounds() {
  const { local } = source;
  if (local) return { first: local[0]?.n ?? 0, end: (local.at(-1)?.n ?? -1) + 1 };
  const { first, end } = await fetchJson("search?n=1&q=%22");
  return { first: Number(first), end: Number(end) };
}

/** @param {number} n */
async function timeAt(n) {
  return (await fetchEvents(n, 1))[0]?.at ?? Infinity;
}

/**
 * Returns the first ordinal in [low, high) whose time is at least `us`, or `high`. Uses binary
 * search, because events are almost exactly in time order.
 * @param {number} us
 * @param {number} low
 * @param {number} high
 */
async function firstNotBefore(us, low, high) {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = (from + to) >> 1;
    if ((await timeAt(middle)) < us) from = middle + 1;
    else to = middle;
  }
  return from;
}

/**
 * Returns the occurrences of a local time of day between `begin` and `end`, in µs, oldest first.
 * @param {string} text
 * @param {number} begin µs
 * @param {number} end µs
 */
export function matchingTimes(text, begin, end) {
  const [, hours, minutes, seconds = "0", part = ""] = TIME.exec(text) ?? [];
  const times = [];
  for (let back = 0; back < DAYS_MAX && end - back * DAY_US > begin - DAY_US; back += 1) {
    const day = new Date((end - back * DAY_US) / 1000);
    day.setHours(Number(hours), Number(minutes), Number(seconds), 0);
    const us = day.getTime() * 1000 + Math.round(Number(`0${part}`) * 1e6);
    if (us >= begin - 60e6 && us <= end) times.unshift(us);
  }
  return times;
}

/**
 * Returns the nearest event at that time of day or, if there is none, the first event after it.
 * @param {string} text
 * @param {number} from
 * @param {Step} step
 */
async function findNearestTime(text, from, step) {
  const { first, end } = await logBounds();
  if (first >= end) return -1;
  const times = matchingTimes(text, await timeAt(first), await timeAt(end - 1));
  for (const us of step > 0 ? times : times.reverse()) {
    const begin = await firstNotBefore(us, first, end);
    const next = step > 0 ? Math.max(begin, from + 1) : begin;
    if (next >= end || (step < 0 && begin >= from)) continue;
    if (next === begin || timeOfDay(await timeAt(next)).startsWith(text)) return next;
  }
  return -1;
}

// ---- fetching earlier events for the log views ----

/**
 * Fetches the last elections and the last commits before ordinal `before`. The terms of older log
 * entries can be inferred from them (terms.js).
 * @param {number} before
 * @returns {Promise<ClusterEvent[]>} In log order.
 */
export async function fetchTermEvents(before) {
  const commits = await findNewest("commit", '"to":', COMMITS_MAX, before);
  const elections = await findNewest("role.change", '"to":"leader"', ELECTIONS_MAX, before);
  return fetchByOrdinals([...commits, ...elections]);
}

/**
 * Fetches the events that say what the last log entries before ordinal `before` hold.
 * @param {number} before
 * @returns {Promise<ClusterEvent[]>} In log order.
 */
export async function fetchEntryEvents(before) {
  const appends = await findNewest("log.append", '"src":"propose"', ENTRIES_MAX, before);
  const results = await findNewest("txn.apply", '"keys":', ENTRIES_MAX, before);
  const changes = await findNewest("config.change", '"phase":"appended"', ENTRIES_MAX, before);
  return fetchByOrdinals([...appends, ...results, ...changes]);
}

/**
 * Returns the ordinals of about `count` of the newest events before `before` that contain `text`.
 * @param {string} type The type of the events, which lets vizor skip most of its log.
 * @param {string} text
 * @param {number} count
 * @param {number} before
 */
async function findNewest(type, text, count, before) {
  /** @type {number[]} */
  const numbers = [];
  let at = before;
  for (let requests = 0; requests < REQUESTS_MAX && numbers.length < count; requests += 1) {
    const found = await fetchJson(
      `search?n=${count}&before=${at}&type=${type}&q=${encodeURIComponent(text)}`,
    );
    numbers.push(...found.numbers.map(Number));
    if (found.next === at || found.next === found.first) break;
    at = found.next;
  }
  return numbers;
}

/** @param {number[]} numbers */
async function fetchByOrdinals(numbers) {
  const events = await Promise.all(numbers.map((n) => fetchEvents(n, 1)));
  return events.flat().sort((a, b) => a.n - b.n);
}
