// Every key of the page, once: for the handler and for the help.

import { el } from "./dom.js";

/** More keys than these are not kept. */
const EARLY_MAX = 20;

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
 * @typedef {object} Press the parts of a KeyboardEvent that matter
 * @property {string} key
 * @property {boolean} ctrlKey
 * @property {boolean} metaKey
 * @property {boolean} altKey
 * @property {boolean} [shiftKey]
 */

/**
 * @param {Press} press
 * @param {"text"|"control"|"page"} focus what has the focus: a text box, a button or link, neither
 * @returns {string} the key, empty for none that acts
 */
export function keyOf(press, focus) {
  if (press.ctrlKey || press.metaKey || press.altKey) return "";
  if (focus === "text" && press.key !== "Escape") return "";
  if (focus === "control" && (press.key === " " || press.key === "Enter")) return "";
  const name = press.key === " " ? "Space" : press.key;
  return press.shiftKey && name.startsWith("Arrow") ? `Shift+${name}` : name;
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
export function printed(key) {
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
export function keysFromNow() {
  /** @type {KeyboardEvent[]} */
  const early = [];
  /** @type {((key: string) => boolean)|null} */
  let act = null;
  const hear = (/** @type {KeyboardEvent} */ press) => {
    if (!act) return void (early.length < EARLY_MAX && early.push(press));
    if (document.querySelector("dialog[open]") && press.key !== "?") return;
    if (act(keyOf(press, focusKind(press.target)))) press.preventDefault();
  };
  document.addEventListener("keydown", hear);
  return {
    /** As if it were pressed. */
    press: (/** @type {string} */ key) => act?.(key),
    /**
     * @param {((key: string) => boolean)|null} next tells whether a key did something; null: nobody
     *   can act for now
     */
    give(next) {
      act = next;
      if (act) early.splice(0).forEach(hear);
    },
  };
}

/**
 * Does what the key does: whoever hears the page's clicks goes by the attribute.
 * @param {string} key
 * @param {Element|string} sign
 */
export function keyButton(key, sign) {
  const label = `${bindingOf(key)?.text}: ${printed(key)}`;
  return el("button", { "aria-label": label, title: label, "aria-keyshortcuts": key }, sign);
}
