// Lists the advanced views, and decides whether a URL selects one of them or the home view.

/** The view titles in shortcut order: the first nine have the keys 1 to 9, and the last has 0. */
export const VIEW_TITLES = Object.freeze({ overview: "Overview", events: "Events",
  time: "Space–time", forks: "Log forks", kv: "Keys", checks: "Checks", metrics: "Metrics",
  log: "Log", faults: "Faults", ring: "Ring" });

export const VIEWS = Object.keys(VIEW_TITLES);

/** @param {string} view */
export function titleOf(view) {
  return /** @type {Record<string, string>} */ (VIEW_TITLES)[view] ?? "";
}

/**
 * Returns true if the URL fragment selects an advanced view.
 * @param {string} hash
 */
export function isAdvanced(hash) {
  return /^#(?!story\b)./.test(hash);
}
