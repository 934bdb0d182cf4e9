// How the console's components read from the cluster, and when they read again.

import { useLayoutEffect, useState } from "../core/html.js";
import { page } from "../core/page.js";
import { isConnected } from "../core/shell.js";
import { isDenial, session } from "./api.js";

/**
 * @template T
 * @typedef {object} Read The latest data, and the error if a later attempt has failed.
 * @property {T} [data]
 * @property {number} [at] When the data was requested, in ms.
 * @property {boolean} [isStale] No quorum has confirmed the data.
 * @property {unknown} [error]
 */

/** The pause after a poll is at least this many times its duration. */
const POLL_BACKOFF = 10;

/** The reads whose data is on the page. @type {Set<Read<unknown>>} */
export const shownReads = new Set();
export let refreshes = 0;

/** Reads everything that is shown again. */
export function refresh() {
  refreshes += 1;
  page.changed();
}

/**
 * Calls `read` now, when one of `inputs` changes, after refresh(), and when the connection returns.
 * The old data stays until the new data arrives, so a component that moves on to another subject
 * needs another key. A denial removes the data, and ends the polling.
 * @template T
 * @param {() => Promise<T>} read
 * @param {unknown[]} inputs
 * @param {{pollMs?: number, isFixed?: boolean}} [options] A fixed result depends only on `inputs`.
 * @returns {Read<T>}
 */
export function useRead(read, inputs, { pollMs = 0, isFixed = false } = {}) {
  const [result, setResult] = useState(/** @type {Read<T>} */ ({}));
  useLayoutEffect(() => {
    let [timer, isCurrent] = [0, true];
    const poll = () => (document.hidden ? (timer = setTimeout(poll, pollMs)) : void run());
    async function run() {
      const [at, { staleReads }] = [Date.now(), session];
      /** @type {Read<T>} */
      const next = await read().then(
        (data) => ({ data, at, isStale: session.staleReads > staleReads }),
        (error) => ({ error }),
      );
      if (!isCurrent) return;
      const isDenied = isDenial(next.error);
      setResult((old) => (next.error && !isDenied ? { ...old, ...next } : next));
      const pause = Math.max(pollMs, POLL_BACKOFF * (Date.now() - at));
      if (pollMs > 0 && !isDenied) timer = setTimeout(poll, pause);
    }
    if (isConnected()) void run();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [...inputs, isConnected(), isFixed || refreshes, isFixed || session.moment]);
  useLayoutEffect(() => {
    if (result.at && !isFixed) shownReads.add(result);
    page.changed();
    return () => void shownReads.delete(result);
  }, [result]);
  return result;
}
