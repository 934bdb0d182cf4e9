// Copies text to the clipboard, and saves it as a file.

import { h, useEffect, useState } from "../core/html.js";

const FEEDBACK_MS = 1500;
/** The browser must have begun a download within this time. */
const DOWNLOAD_MS = 10_000;

/**
 * Returns true if the text was copied.
 * @param {string} text
 */
export async function copyText(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // The Clipboard API is unavailable on insecure origins. A modal dialog makes the rest inert.
    const box = Object.assign(document.createElement("textarea"), { className: "unseen" });
    box.value = text;
    (document.querySelector("dialog[open]") ?? document.body).append(box);
    box.select();
    const copied = document.execCommand("copy");
    box.remove();
    return copied;
  }
}

/**
 * A button that copies a text, and briefly shows the outcome. Other properties go to the element.
 * @param {{text: string|(() => string), label: string, onCopied?: () => void,
 *   onFailure?: () => void, [name: string]: unknown}} props
 */
export function CopyButton({ text, label, onCopied, onFailure, ...rest }) {
  const [outcome, setOutcome] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setOutcome(""), FEEDBACK_MS);
    return () => clearTimeout(timer);
  }, [outcome]);
  const onClick = async () => {
    const copied = await copyText(typeof text === "string" ? text : text());
    setOutcome(copied ? "Copied" : "Copy failed");
    if (copied) onCopied?.();
    else onFailure?.();
  };
  return h("button", { type: "button", class: "small", ...rest, onClick }, outcome || label);
}

/**
 * Makes the browser download a file.
 * @param {string} name
 * @param {string} type
 * @param {BlobPart} contents
 */
export function saveFile(name, type, contents) {
  const href = URL.createObjectURL(new Blob([contents], { type }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}
