// The text "key=value" from which the overview and the lessons make their next request.

export const draft = { text: "x=1" };

export function draftKey() {
  return draft.text.split("=", 1)[0] ?? "";
}

/**
 * Returns the key and the value to write. A number in the draft is incremented, so that a later
 * read shows which write it has seen.
 */
export function takeDraft() {
  const key = draftKey();
  const value = draft.text.slice(key.length + 1);
  if (/^\d{1,9}$/.test(value)) draft.text = `${key}=${Number(value) + 1}`;
  return { key, value };
}
