// The small parts that the overview and the lessons share.

import { draft } from "../../core/draft.js";
import { h, muted, useLayoutEffect, useRef } from "../../core/html.js";
import { page } from "../../core/page.js";
import { sanitize } from "../../core/sanitize.js";

const OUTCOME_MAX = 400;

/**
 * Returns the CSS classes `always`, and those of `marks` that apply.
 * @param {Record<string, unknown>} marks
 * @param {string} [always]
 */
export function classes(marks, always = "") {
  return [always, ...Object.keys(marks).filter((name) => marks[name])].join(" ").trim();
}

/**
 * @param {string} text
 * @param {string} label The name for screen readers.
 * @param {boolean} isEnabled
 * @param {() => void} onClick
 */
export function pagerButton(text, label, isEnabled, onClick) {
  return h("button", { class: "small", "aria-label": label, disabled: !isEnabled, onClick }, text);
}

/**
 * Returns the text box for the "key=value" of the next request.
 * @param {{title: string, pattern: string, onKeyDown?: (event: KeyboardEvent) => void}} props
 */
export function draftInput(props) {
  const onInput = (/** @type {{currentTarget: HTMLInputElement}} */ { currentTarget }) => {
    draft.text = currentTarget.value;
    page.changed();
  };
  const plain = /** @type {const} */ ({ required: true, spellcheck: false, autocapitalize: "off" });
  return h("input", { ...props, ...plain, "aria-label": "key=value", value: draft.text, onInput });
}

/**
 * Returns a row of the list of a client's requests.
 * @param {string} text
 * @param {{level: string, result: string, reason?: string}} outcome
 * @param {number} key
 */
export function requestRow(text, { level, result, reason }, key) {
  const verdict = h("b", { class: `level-${level}` }, sanitize(result, OUTCOME_MAX));
  const outcome = h("span", {}, verdict, " ", muted(sanitize(reason, OUTCOME_MAX)));
  return h("li", { key }, h("span", {}, text), " ", outcome);
}

/**
 * Listens to the document while the component is mounted.
 * @template {keyof DocumentEventMap} T
 * @param {T} type
 * @param {(event: DocumentEventMap[T]) => void} handler
 */
export function useDocumentEvent(type, handler) {
  const latest = useRef(handler);
  latest.current = handler;
  useLayoutEffect(() => {
    const listener = (/** @type {DocumentEventMap[T]} */ event) => latest.current(event);
    document.addEventListener(type, listener);
    return () => document.removeEventListener(type, listener);
  }, [type]);
}
