// The leases view: the locks and elections with their holders and waiters, and the leases.

import { bdi, el, muted } from "../core/dom.js";
import { formatCount, formatDuration } from "../core/time.js";
import { revokeLease, writeButton } from "./actions.js";
import { call } from "./api.js";
import { keyText, leaseText } from "./bytes.js";
import { authorCell, button, keyLink, section, shell, table, timeCell } from "./parts.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{lease: string, ttl_ms: number, left_ms: number, keys: number}} Lease */

const PAGE = 100;
/** The keys of a larger lease are not listed. It is not a session, so it holds no lock. */
const LEASE_KEYS_MAX = 100;
/** Each lease that is searched for locks costs a request. */
const SEARCHED_LEASES_MAX = 1000;
const CONCURRENT_REQUESTS = 4;
const KEYS_SHOWN = 3;
const QUEUE_MAX = 1000;
const WAITERS_SHOWN = 10;

let shownLeases = PAGE;

/**
 * Returns NAME/ if `key` is a leased key NAME/ID in the queue of a lock or election, and else "".
 * ID is the lease ID in hexadecimal (etcd), or a random 64-bit decimal (`graftd client`).
 * @param {Bytes} key
 * @param {string} lease
 */
export function lockPrefixOf(key, lease) {
  const [, prefix = "", id = ""] = /^([^]+\/)([0-9a-f]+)$/.exec(key) ?? [];
  return /^\d{14,20}$/.test(id) || id === BigInt(lease).toString(16) ? prefix : "";
}

/**
 * Returns the rows of one lock. Its oldest key is the holder's.
 * @param {Bytes} prefix
 */
async function lockRows(prefix) {
  const { keys, more } = await call("GET", "kv", { prefix, limit: QUEUE_MAX });
  /** @type {{key: Bytes, value: Bytes, lease?: string, create_revision: number}[]} */
  const queue = keys.sort(
    (/** @type {any} */ a, /** @type {any} */ b) => a.create_revision - b.create_revision,
  );
  const rows = [];
  for (const [position, { key, value, lease }] of queue.slice(0, WAITERS_SHOWN + 1).entries()) {
    const [change = {}] = (await call("GET", "history", { key, limit: 1, keys: "" })).changes;
    const isLast = position === WAITERS_SHOWN && queue.length > position + 1;
    let place = `waiter ${position}`;
    if (more) place = "in the queue";
    else if (position === 0) place = "holder";
    else if (isLast) place += ` of ${queue.length - 1}`;
    rows.push([
      keyLink("key", key, prefix.slice(0, -1)),
      el("span", { class: position === 0 && !more ? "tag holder" : "tag" }, place),
      el("span", {}, authorCell(change), value && el("small", {}, bdi(keyText(value), 80))),
      timeCell(change.time),
      el("code", {}, lease && leaseText(lease)),
    ]);
  }
  return rows;
}

/**
 * Returns the keys of `lease`, unless there are many or the viewer may not see them.
 * @param {Lease} lease
 * @returns {Promise<Bytes[]>}
 */
async function keysOf({ lease, keys }) {
  const listed =
    keys > 0 && keys <= LEASE_KEYS_MAX && (await call("GET", `leases/${lease}`).catch(() => null));
  return listed ? listed.keys.map((/** @type {{key: Bytes}} */ { key }) => key) : [];
}

export async function leasesView() {
  /** @type {Lease[]} */
  const all = (await call("GET", "leases")).leases;
  // Sessions, which hold the locks, have keys and short TTLs.
  all.sort((a, b) => Math.sign(b.keys) - Math.sign(a.keys) || a.ttl_ms - b.ttl_ms);
  const searched = all.slice(0, Math.max(shownLeases, SEARCHED_LEASES_MAX));
  /** @type {Bytes[][]} */
  const keyLists = [];
  for (let i = 0; i < searched.length; i += CONCURRENT_REQUESTS) {
    keyLists.push(...(await Promise.all(searched.slice(i, i + CONCURRENT_REQUESTS).map(keysOf))));
  }
  const rows = [];
  const prefixes = new Set([""]);
  for (const [i, { lease, ttl_ms: ttl, left_ms: left, keys: count }] of searched.entries()) {
    const keys = keyLists[i] ?? [];
    keys.forEach((key) => prefixes.add(lockPrefixOf(key, lease)));
    if (i >= shownLeases) continue;
    const rest = count - Math.min(keys.length, KEYS_SHOWN);
    rows.push([
      el("code", {}, leaseText(lease)),
      el(
        "div",
        { class: "lines" },
        ...keys.slice(0, KEYS_SHOWN).map((key) => keyLink("key", key)),
        (rest > 0 || count === 0) &&
          muted(`${formatCount(rest)}${keys.length ? " more" : " keys"}`),
      ),
      formatDuration(ttl * 1000),
      el(
        "span",
        { class: "actions" },
        formatDuration(left * 1000),
        writeButton("Revoke", () => revokeLease(lease, count)),
      ),
    ]);
  }
  const locks = [];
  for (const prefix of [...prefixes].sort().slice(1)) {
    locks.push(...(await lockRows(prefix).catch(() => [])));
  }
  const isPartial = (all[searched.length]?.keys ?? 0) > 0;
  const empty = all.filter(({ keys }) => keys === 0).length;
  return [
    section(
      "Locks and elections",
      isPartial && `of the ${formatCount(searched.length)} leases with the shortest TTLs`,
      table(
        ["Name", "Place", "Client", "Since", "Lease"],
        locks,
        isPartial ? "These leases hold no lock." : "No lock is held.",
      ),
    ),
    section(
      "Leases",
      `${formatCount(all.length)}, of which ${formatCount(empty)} without keys`,
      table(["Lease", "Keys", "#TTL", "#Remaining"], rows, "There are no leases."),
      all.length > shownLeases &&
        button("Show more", () => {
          shownLeases += PAGE;
          shell.refresh();
        }),
    ),
  ];
}
