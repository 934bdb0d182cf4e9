// The state of a view that lasts only as long as its subject, such as the step that is shown.

import { useRef } from "../core/html.js";
import { page } from "../core/page.js";

/**
 * Returns a value that is `initial` again whenever `subject` changes. The object is the same in
 * each render, so a handler reads the present value even after it has moved the session.
 * @template T
 * @param {unknown} subject
 * @param {T} initial
 */
export function useStateOf(subject, initial) {
  const { current: state } = useRef({
    subject,
    value: initial,
    set(/** @type {T} */ value) {
      this.value = value;
      page.changed();
    },
  });
  if (state.subject !== subject) Object.assign(state, { subject, value: initial });
  return state;
}
