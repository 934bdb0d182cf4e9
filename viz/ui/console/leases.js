// The leases view: the locks and elections with their holders and waiters, and the leases.

import { bdi, h, muted, useMemo, useState } from "../core/html.js";
import { formatCount, formatDuration } from "../core/time.js";
import { revokeLease } from "./actions.js";
import { call, isDenial, readChanges, readKeys } from "./api.js";
import { keyText, leaseText } from "./bytes.js";
import { writeButton } from "./form.js";
import { authorCell, button, callout, keyLink, loaded, section, timeCell } from "./parts.js";
import { refreshes, useRead } from "./reads.js";
import { table } from "./table.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{lease: string, ttl_ms: number, left_ms: number, keys: number}} Lease */

const POLL_MS = 5000;
const PAGE = 100;
/** The keys of a larger lease are not listed. It is not a session, so it holds no lock. */
const LEASE_KEYS_MAX = 100;
/** Each lease that is searched for locks costs a request. */
const SEARCHED_LEASES_MAX = 1000;
const CONCURRENT_REQUESTS = 4;
const KEYS_SHOWN = 3;
const QUEUE_MAX = 1000;
const WAITERS_SHOWN = 10;
const DENIED = "You do not have the permission to read all keys, so locks may be missing here.";

/**
 * Returns NAME/ if `key` is a leased key NAME/ID in the queue of a lock or election, and else "".
 * For etcd's clients, ID is the lease ID in hexadecimal. `graftd client lock` takes a random 64-bit
 * decimal, which resembles a timestamp, so its value HOST:PID must match too if it is given.
 * @param {{key: Bytes, lease?: string, value?: Bytes}} stored
 */
export function lockPrefixOf({ key, lease, value }) {
  const [, prefix = "", id = ""] = /^([^]+\/)([0-9a-f]+)$/.exec(key) ?? [];
  const isOwner = value === undefined || /^(?![\d.]+:)[\w.-]+:\d+$/.test(value);
  const isQueued =
    lease && ((/^\d{14,20}$/.test(id) && isOwner) || id === BigInt(lease).toString(16));
  return isQueued ? prefix : "";
}

/**
 * Returns the first places in the queue of one lock. Its oldest key is the holder's.
 * @param {Bytes} prefix
 */
async function readQueue(prefix) {
  const { items: queue, next: isCut } = await readKeys(prefix, { limit: QUEUE_MAX });
  if (!queue.some((stored) => lockPrefixOf(stored) === prefix)) return [];
  queue.sort((a, b) => a.create_revision - b.create_revision);
  const places = [];
  for (const [position, stored] of queue.slice(0, WAITERS_SHOWN + 1).entries()) {
    const [change] = (await readChanges({ key: stored.key, limit: 1, keys: "" })).items;
    let place = `waiter ${position}`;
    if (isCut) place = "in the queue";
    else if (position === 0) place = "holder";
    else if (position === WAITERS_SHOWN) place += ` of ${queue.length - 1}`;
    places.push({ ...stored, prefix, place, change });
  }
  return places;
}

/**
 * @param {number} shown The number of leases to list.
 * @param {Set<string>} denied What the viewer may not read. The member audits each denial, so a
 *   poll does not ask for it again.
 */
async function readLeases(shown, denied) {
  let isIncomplete = false;
  /** @type {<T>(name: string, read: () => Promise<T[]>) => Promise<T[]>} */
  const ifPermitted = async (name, read) => {
    try {
      if (!denied.has(name)) return await read();
    } catch (error) {
      if (/** @type {import("./api.js").ApiError} */ (error).code === "not_found") return [];
      if (!isDenial(error)) throw error;
    }
    denied.add(name);
    isIncomplete = true;
    return [];
  };
  const withNames = async (/** @type {Lease} */ status) => {
    const { lease, keys } = status;
    /** @type {() => Promise<{key: Bytes}[]>} */
    const read = async () => (await call("GET", `leases/${lease}`)).keys;
    const listed = keys > 0 && keys <= LEASE_KEYS_MAX ? await ifPermitted(lease, read) : [];
    return { ...status, names: listed.map(({ key }) => key) };
  };
  /** @type {Lease[]} */
  const all = (await call("GET", "leases")).leases;
  // Sessions, which hold the locks, have keys and short TTLs.
  all.sort((a, b) => Math.sign(b.keys) - Math.sign(a.keys) || a.ttl_ms - b.ttl_ms);
  const leases = [];
  while (leases.length < Math.min(all.length, Math.max(shown, SEARCHED_LEASES_MAX))) {
    /** @type {Lease[]} */
    const batch = all.slice(leases.length, leases.length + CONCURRENT_REQUESTS);
    leases.push(...(await Promise.all(batch.map(withNames))));
  }
  const prefixes = leases.flatMap(({ lease, names }) =>
    names.map((key) => lockPrefixOf({ key, lease })),
  );
  const places = [];
  for (const prefix of new Set(prefixes.filter(Boolean).sort())) {
    places.push(...(await ifPermitted(prefix, () => readQueue(prefix))));
  }
  return { all, leases, places, isIncomplete };
}

/** @param {Awaited<ReturnType<typeof readQueue>>[number]} place */
function placeRow({ key, value, lease, prefix, place, change }) {
  return [
    key,
    keyLink("key", key, prefix.slice(0, -1)),
    h("span", { class: place === "holder" ? "tag holder" : "tag" }, place),
    [authorCell(change ?? {}), value && h("small", {}, bdi(keyText(value), 80))],
    timeCell(change?.time),
    h("code", {}, lease && leaseText(lease)),
  ];
}

/** @param {Lease & {names: Bytes[]}} status */
function leaseRow({ lease, ttl_ms: ttl, left_ms: left, keys: count, names }) {
  const links = names.slice(0, KEYS_SHOWN).map((key) => keyLink("key", key));
  const rest = count - links.length;
  const others = `${formatCount(rest)} ${links.length > 0 ? "more" : "keys"}`;
  const revoke = writeButton("Revoke", () => revokeLease(lease, count));
  return [
    lease,
    h("code", {}, leaseText(lease)),
    h("div", { class: "lines" }, links, (rest > 0 || count === 0) && muted(others)),
    formatDuration(ttl * 1000),
    h("span", { class: "actions" }, formatDuration(left * 1000), revoke),
  ];
}

export function Leases() {
  const [shown, setShown] = useState(PAGE);
  const denied = useMemo(() => new Set(), [refreshes]);
  const read = useRead(() => readLeases(shown, denied), [shown], { pollMs: POLL_MS });
  return loaded(read, ({ all, leases, places, isIncomplete }) => {
    const isPartial = (all[leases.length]?.keys ?? 0) > 0;
    const none = isPartial ? "These leases hold no lock." : "No lock is held.";
    const empty = all.filter(({ keys }) => keys === 0).length;
    const rows = leases.slice(0, shown).map(leaseRow);
    const titles = ["Name", "Place", "Client", "Since", "Lease"];
    return [
      section(
        "Locks and elections",
        isPartial && `of the ${formatCount(leases.length)} leases with the shortest TTLs`,
        isIncomplete && callout("warn", DENIED),
        table(titles, places.map(placeRow), isIncomplete ? "" : none),
      ),
      section(
        "Leases",
        `${formatCount(all.length)}, of which ${formatCount(empty)} without keys`,
        table(["Lease", "Keys", "#TTL", "#Remaining"], rows, "There are no leases."),
        all.length > shown && button("Show more", () => setShown(shown + PAGE)),
      ),
    ];
  });
}
