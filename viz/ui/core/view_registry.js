// The page has two levels: the story, and the expert's views. The address says which is in front.

/** What each is called, in the order of their keys: the first nine have 1 to 9, the last one 0. */
export const VIEW_TITLES = Object.freeze({ overview: "Overview", events: "Events",
  time: "Space–time", forks: "Log forks", kv: "Keys", checks: "Checks", metrics: "Metrics",
  compare: "Compare", log: "Log", faults: "Faults", ring: "Ring" });

export const VIEWS = Object.keys(VIEW_TITLES);

/** @param {string} view */
export function titleOf(view) {
  return /** @type {Record<string, string>} */ (VIEW_TITLES)[view] ?? "";
}

/**
 * Whether an address opens one of the expert's views.
 * @param {string} hash
 */
export function isAdvanced(hash) {
  return /^#(?!story\b)./.test(hash);
}
