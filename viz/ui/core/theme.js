// Light, dark, or as the system has it: kept by the browser, where it lets us.

const THEMES = ["auto", "light", "dark"];
const THEME_KEY = "graftd-theme";
const root = document.documentElement;

export function initTheme() {
  let theme = null;
  try {
    theme = localStorage.getItem(THEME_KEY);
  } catch {
    // As on the first visit.
  }
  root.dataset["theme"] = theme ?? "auto";
}

export function themeName() {
  return root.dataset["theme"] ?? "auto";
}

export function cycleTheme() {
  const next = THEMES[(THEMES.indexOf(themeName()) + 1) % THEMES.length] ?? "auto";
  root.dataset["theme"] = next;
  try {
    localStorage.setItem(THEME_KEY, next);
  } catch {
    // A browser that keeps nothing still changes the theme for this page.
  }
}
