// Searches the events that vizor has and this tab has not loaded. vizor finds the candidates by
// their needles, and the filter decides which of them match (filter.js).

import { Heartbeats } from "./causes.js";
import { needlesOf } from "./filter.js";
import { Journal } from "./journal.js";
import { fetchEvents, fetchJson } from "./source.js";

/** Candidates are fetched in aligned pages of this many events, and this many pages in one step. */
const PAGE = 256;
const PAGES_MAX = 8;
/** A page is fetched with this many events before it, which reveal the replies to heartbeats. */
const LEAD = 32;
/** vizor's events are in the order of their times, except for neighbors within this distance. */
const DISORDER = 1000;
const DAY_US = 86_400_000_000;
/** A search for a time of day covers at most this many of the most recent days. */
const DAYS_MAX = 60;
const COMMITS_MAX = 8;
const ENTRIES_MAX = 24;
const ELECTIONS_MAX = 12;
/** vizor scans a limited range per request. This limits the number of requests of findNewest(). */
const REQUESTS_MAX = 200;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/** @typedef {import("./filter.js").Filter} Filter */
/** @typedef {{from: number, to: number}} Range The ordinals in [from, to). */

/**
 * Searches a part of `range`, from its start (step 1) or its end (step -1). Returns that part,
 * which is never empty, and the matching rows of the pages that were fetched for it.
 * @param {Filter} filter
 * @param {Range} range
 * @param {1|-1} step
 */
export async function searchPart(filter, range, step) {
  const lists = needlesOf(filter.terms);
  const plans = await Promise.all(lists.map((needles) => planByNeedles(needles, range, step)));
  const first = Math.floor((step > 0 ? range.from : range.to - 1) / PAGE);
  const allPages = Array.from({ length: PAGES_MAX + 1 }, (_, i) => first + i * step);
  plans.push(plan(allPages, step > 0 ? range.to : range.from, range, step));
  // The term with the rarest needles gets furthest.
  const length = (/** @type {Range} */ { from, to }) => to - from;
  plans.sort((a, b) => length(b.part) - length(a.part) || a.pages.length - b.pages.length);
  const { part = range, pages = [] } = plans[0] ?? {};
  const rows = await Promise.all(pages.map((page) => fetchPage(page * PAGE)));
  return { part, rows: rows.flat().filter(filter.shows) };
}

/**
 * @param {string[]} needles
 * @param {Range} range
 * @param {1|-1} step
 */
async function planByNeedles(needles, range, step) {
  const start = step > 0 ? `from=${range.from}` : `before=${range.to}`;
  const answers = await Promise.all(
    needles.map((q) =>
      fetchJson(`search?n=${PAGE * PAGES_MAX}&${start}&q=${encodeURIComponent(q)}`),
    ),
  );
  // vizor may have evicted the start of the range.
  const stops = answers.map(({ next, first }) => (step < 0 && next <= first ? 0 : Number(next)));
  const pages = answers.flatMap(({ numbers }) => numbers).map((n) => Math.floor(n / PAGE));
  const sorted = [...new Set(pages)].sort((a, b) => (a - b) * step);
  return plan(sorted, step > 0 ? Math.min(...stops) : Math.max(...stops), range, step);
}

/**
 * Returns the pages to fetch in one step, and the part of `range` that they cover.
 * @param {number[]} candidates The pages that may hold matches, in the order of the search.
 * @param {number} stop The ordinal up to which the candidates are complete.
 * @param {Range} range
 * @param {1|-1} step
 */
function plan(candidates, stop, { from, to }, step) {
  const omitted = candidates[PAGES_MAX];
  const part =
    step > 0
      ? { from, to: Math.min(to, stop, (omitted ?? Infinity) * PAGE) }
      : { from: Math.max(from, stop, ((omitted ?? -1) + 1) * PAGE), to };
  const pages = candidates.filter((page) => page * PAGE < part.to && (page + 1) * PAGE > part.from);
  return { part, pages };
}

/**
 * Returns the rows of the page that starts at ordinal `from`.
 * @param {number} from
 */
async function fetchPage(from) {
  const [journal, heartbeats] = [new Journal(), new Heartbeats()];
  // vizor limits the size of a response, so large events take several requests.
  for (let next = Math.max(from - LEAD, 0); next < from + PAGE; next = journal.end) {
    const events = await fetchEvents(next, from + PAGE - next);
    if (events.length === 0) break;
    for (const event of events) journal.put(event, heartbeats.isRoutine(event));
  }
  return journal.rows.filter(({ n }) => n >= from && n < from + PAGE);
}

// ---- times and ordinals, which need no scan ----

/**
 * Returns the parts of `log` to which a term for a time or an ordinal confines the matches.
 * @param {Filter} filter
 * @param {Range} log
 * @returns {Promise<Range[]>} They may overlap.
 */
export async function confine({ terms }, log) {
  const term = terms.find(({ field, negate }) => !negate && ["n", "time"].includes(field));
  if (!term) return [log];
  if (term.field === "n") {
    return term.values.map(Number).map((n) => ({
      from: term.op.startsWith("<") ? log.from : n,
      to: term.op.startsWith(">") ? log.to : n + 1,
    }));
  }
  const times = timeRanges(term.values[0] ?? "", await timeAt(log.from), await timeAt(log.to - 1));
  return Promise.all(
    times.map(async ({ from, to }) => ({
      from: (await firstNotBefore(from, log)) - DISORDER,
      to: (await firstNotBefore(to, log)) + DISORDER,
    })),
  );
}

/** @param {number} n */
async function timeAt(n) {
  return (await fetchEvents(n, 1))[0]?.at ?? Infinity;
}

/**
 * Returns the first ordinal in the range whose time is at least `us`, or the end of the range.
 * @param {number} us
 * @param {Range} range
 */
async function firstNotBefore(us, { from, to }) {
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if ((await timeAt(middle)) < us) from = middle + 1;
    else to = middle;
  }
  return from;
}

/**
 * Returns the periods in [begin, end] whose displayed times start with `text`, all in µs.
 * @param {string} text
 * @param {number} begin
 * @param {number} end
 */
function timeRanges(text, begin, end) {
  if (!text.includes(":")) return [{ from: Number(text) * 1e6 - 50, to: Number(text) * 1e6 + 50 }];
  const timeOn = (/** @type {number} */ day, /** @type {string} */ padding) => {
    const padded = text + padding.slice(text.length);
    const [hours = 0, minutes = 0, seconds = 0] = padded.split(":").map(Number);
    return new Date(day / 1000).setHours(hours, minutes, 0, 0) * 1000 + seconds * 1e6;
  };
  return Array.from({ length: DAYS_MAX }, (_, back) => end - back * DAY_US)
    .map((day) => ({ from: timeOn(day, "00:00:00.0000"), to: timeOn(day, "00:00:59.999999") }))
    .filter(({ from, to }) => to >= begin && from <= end);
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
 * @param {string} type The type of the events, which lets vizor skip most of its log, or "".
 * @param {string} text
 * @param {number} count
 * @param {number} before
 */
export async function findNewest(type, text, count, before) {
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
