// Every key of the page, once: for the handler and for the help.

import { el } from "./dom.js";

/** More keys than these are not kept. */
const QUEUED_KEYS_MAX = 20;

/** @typedef {{keys: string[], text: string}} Binding the first key names it */

/** @type {Binding[]} keys, and what the help says of them */
export const BINDINGS = `
Space pause or resume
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
1|2|3|4|5|6|7|8|9|0 switch view
v events by node, or flat
w space–time: zoom in
s space–time: zoom out
a space–time: earlier
d space–time: later
f space–time: fit, back to the cursor
g space–time: by time, or in equal steps
y copy a link to this moment
Y copy the event as JSON
x export the loaded events
o open logs or recorded events
t theme: auto, light, dark
P presenter mode: larger text, less detail
? this help
Escape leave the filter, clear the selection
`.trim().split("\n").map((line) => {
  const [keys = "", ...words] = line.split(" ");
  return { keys: keys.split("|"), text: words.join(" ") };
});

/**
 * @typedef {object} KeyPress the parts of a KeyboardEvent that matter
 * @property {string} key
 * @property {boolean} ctrlKey
 * @property {boolean} metaKey
 * @property {boolean} altKey
 * @property {boolean} [shiftKey]
 */

/**
 * @param {KeyPress} event
 * @param {"text"|"control"|"page"} focus what has the focus: a text box, a button or link, neither
 * @returns {string} the key, empty for none that acts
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

const GLYPHS = "Left← Right→ Up↑ Down↓";

/**
 * A key as it is printed on the keyboard.
 * @param {string} key
 */
export function keyLabel(key) {
  if (/^[A-Z]$/.test(key)) return `Shift+${key}`;
  return key.replace(/Arrow(\w+)/, (_, side) => GLYPHS.split(side)[1]?.[0] ?? "");
}

/**
 * @param {any} target of a key: what has the focus
 * @returns {"text"|"control"|"page"}
 */
function focusKind(target) {
  if (target?.matches?.("input, textarea, select")) return "text";
  return target?.matches?.("button, a, summary, pre") ? "control" : "page";
}

/**
 * Hears the keys of the page. They are kept while nobody can act on them: what was pressed then is
 * done as soon as somebody can.
 */
export function createKeyDispatcher() {
  /** @type {KeyboardEvent[]} */
  const queued = [];
  /** @type {((key: string) => boolean)|null} */
  let handler = null;
  const onKeyDown = (/** @type {KeyboardEvent} */ event) => {
    if (!handler) return void (queued.length < QUEUED_KEYS_MAX && queued.push(event));
    if (document.querySelector("dialog[open]") && event.key !== "?") return;
    if (handler(keyOf(event, focusKind(event.target)))) event.preventDefault();
  };
  document.addEventListener("keydown", onKeyDown);
  return {
    /** As if it were pressed. */
    press: (/** @type {string} */ key) => handler?.(key),
    /**
     * @param {((key: string) => boolean)|null} next tells whether a key did something; null: nobody
     *   can act for now
     */
    setHandler(next) {
      handler = next;
      if (handler) queued.splice(0).forEach(onKeyDown);
    },
  };
}

/**
 * Does what the key does: whoever hears the page's clicks goes by the attribute.
 * @param {string} key
 * @param {Element|string} content
 */
export function keyButton(key, content) {
  const label = `${bindingOf(key)?.text}: ${keyLabel(key)}`;
  return el("button", { "aria-label": label, title: label, "aria-keyshortcuts": key }, content);
}
