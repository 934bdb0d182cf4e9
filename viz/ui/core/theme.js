// Selects the light, dark or system theme, and saves the choice in localStorage.

const THEMES = ["auto", "light", "dark"];
const THEME_KEY = "graftd-theme";
const root = document.documentElement;

export function initTheme() {
  let theme = null;
  try {
    theme = localStorage.getItem(THEME_KEY);
  } catch {
    // Storage is unavailable: use the system theme.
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
    // Without storage, the theme applies until the page is reloaded.
  }
}
