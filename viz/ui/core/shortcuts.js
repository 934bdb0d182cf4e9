// The keyboard shortcuts. A key names an action, as the `data-action` attribute of a button does.

/** The key, its action and its help text. @type {[string, string, string][]} */
export const SHORTCUTS = [
  ["Space", "play", "freeze the views, or play from this moment"],
  ["ArrowLeft", "previous", "previous event"],
  ["ArrowRight", "next", "next event"],
  ["[", "previous-election", "previous election or incident"],
  ["]", "next-election", "next election or incident"],
  ["l", "live", "back to now"],
  ["/", "filter", "filter the events"],
  ["y", "copy-link", "copy a link to this moment"],
  ["Escape", "escape", "close a menu, or clear the selection"],
  ["?", "help", "this help"],
];

/** The keys that any table has. Their actions have the same names. */
const TABLE_KEYS = ["ArrowUp", "ArrowDown", "PageUp", "PageDown", "Home", "End", "Enter"];

/**
 * @typedef {object} KeyPress The relevant fields of a KeyboardEvent.
 * @property {string} key
 * @property {boolean} ctrlKey
 * @property {boolean} metaKey
 * @property {boolean} altKey
 */

/**
 * @param {KeyPress} event
 * @param {"text"|"control"|"page"} focus The focused element: a text box, a button or link, or
 *   neither.
 * @returns {string} The action, or "" if the browser should handle the key.
 */
export function actionOf(event, focus) {
  if (event.ctrlKey || event.metaKey || event.altKey) return "";
  if (focus === "text" && event.key !== "Escape") return "";
  if (focus === "control" && (event.key === " " || event.key === "Enter")) return "";
  const name = event.key === " " ? "Space" : event.key;
  return TABLE_KEYS.includes(name) ? name : (SHORTCUTS.find(([key]) => key === name)?.[1] ?? "");
}

/**
 * @param {any} target The target of a keyboard event.
 * @returns {"text"|"control"|"page"}
 */
function focusKind(target) {
  if (target?.matches?.("input, textarea, select")) return "text";
  return target?.matches?.("button, a, summary, pre") ? "control" : "page";
}

/**
 * Listens for key presses and passes their actions to `handler`.
 * @param {(action: string) => boolean} handler Returns true if it ran the action.
 */
export function listenForKeys(handler) {
  document.addEventListener("keydown", (event) => {
    if (document.querySelector("dialog[open]") && event.key !== "?") return;
    if (handler(actionOf(event, focusKind(event.target)))) event.preventDefault();
  });
}
