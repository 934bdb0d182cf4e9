// Copies text to the clipboard.

import { el } from "../core/dom.js";

const FEEDBACK_MS = 1500;

/**
 * Copies the text and briefly shows the outcome on `button`, if there is one. Returns true if it
 * was copied.
 * @param {string} text
 * @param {HTMLElement|null} button
 */
export async function copyText(text, button) {
  const copied = await writeClipboard(text);
  if (!button || button.dataset["said"]) return copied;
  const before = button.textContent ?? "";
  button.dataset["said"] = "yes";
  button.textContent = copied ? "Copied" : "Copy failed";
  setTimeout(() => {
    button.textContent = before;
    delete button.dataset["said"];
  }, FEEDBACK_MS);
  return copied;
}

/** @param {string} text */
async function writeClipboard(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyViaSelection(text);
  }
}

/**
 * Copies through a temporary selection. The Clipboard API is unavailable on insecure origins.
 * @param {string} text
 */
function copyViaSelection(text) {
  const box = el("textarea", { class: "unseen", "aria-hidden": "true", tabindex: -1 });
  box.value = text;
  document.body.append(box);
  box.select();
  const copied = document.execCommand("copy");
  box.remove();
  return copied;
}
