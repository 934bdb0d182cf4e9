// The keyboard shortcuts of the advanced views, and the key dispatcher of the whole UI.

import { el } from "./dom.js";

/** @typedef {{keys: string[], text: string}} Binding Its first key identifies it. */

/** Each line has the keys of a shortcut and its help text. @type {Binding[]} */
export const BINDINGS = `
Space freeze or unfreeze the views
l follow live: go to the latest event
ArrowLeft previous event
ArrowRight next event
Shift+ArrowLeft previous notable event: role, vote, commit by quorum, fault, client
Shift+ArrowRight next notable event
[ previous election
] next election
{ previous fault, start or stop
} next fault, start or stop
! next invariant violation
c go to the event's cause
C highlight the causal chain
e go to the event's effect
, previous event on the same node
. next event on the same node
p play from the cursor, or stop
j|ArrowDown next row
k|ArrowUp previous row
PageDown next page
PageUp previous page
Home first row; press again to load earlier events
End last row
Enter open or close the event's details
/ filter events
F search all events
n next match
N previous match
h show or hide heartbeats
1|2|3|4 switch view
v events by node, or flat
w messages: zoom in
s messages: zoom out
a messages: earlier
d messages: later
f messages: fit, back to the cursor
g messages: the latest write or election, or all by time
y copy a link to this moment
Y copy the event as JSON
x export the loaded events
o open a recording
t theme: auto, light, dark
P presenter mode: larger text, less detail
? this help
Escape leave the filter, clear the selection
`.trim().split("\n").map((line) => {
  const [keys = "", ...words] = line.split(" ");
  return { keys: keys.split("|"), text: words.join(" ") };
});

/**
 * @typedef {object} KeyPress The relevant fields of a KeyboardEvent.
 * @property {string} key
 * @property {boolean} ctrlKey
 * @property {boolean} metaKey
 * @property {boolean} altKey
 * @property {boolean} [shiftKey]
 */

/**
 * @param {KeyPress} event
 * @param {"text"|"control"|"page"} focus The focused element: a text box, a button or link, or
 *   neither.
 * @returns {string} The shortcut's key name, or "" if the browser should handle the key.
 */
export function keyOf(event, focus) {
  if (event.ctrlKey || event.metaKey || event.altKey) return "";
  if (focus === "text" && event.key !== "Escape") return "";
  if (focus === "control" && (event.key === " " || event.key === "Enter")) return "";
  const name = event.key === " " ? "Space" : event.key;
  return event.shiftKey && name.startsWith("Arrow") ? `Shift+${name}` : name;
}

/** @param {string} key */
export function bindingOf(key) {
  return BINDINGS.find((binding) => binding.keys.includes(key));
}

/** @type {Record<string, string>} */
const GLYPHS = { Left: "←", Right: "→", Up: "↑", Down: "↓" };

/**
 * Returns the key as it is printed on a keyboard.
 * @param {string} key
 */
export function keyLabel(key) {
  if (/^[A-Z]$/.test(key)) return `Shift+${key}`;
  return key.replace(/Arrow(\w+)/, (_, side) => GLYPHS[side] ?? "");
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
 * Listens for key presses and passes them to `handler`.
 * @param {(key: string) => boolean} handler Returns true if it handled the key.
 */
export function listenForKeys(handler) {
  document.addEventListener("keydown", (event) => {
    if (document.querySelector("dialog[open]") && event.key !== "?") return;
    if (handler(keyOf(event, focusKind(event.target)))) event.preventDefault();
  });
}

/**
 * Returns a button that triggers a shortcut. app.js dispatches clicks by `aria-keyshortcuts`.
 * @param {string} key
 * @param {Element|string} content
 */
export function keyButton(key, content) {
  const label = `${bindingOf(key)?.text}: ${keyLabel(key)}`;
  return el("button", { "aria-label": label, title: label, "aria-keyshortcuts": key }, content);
}
