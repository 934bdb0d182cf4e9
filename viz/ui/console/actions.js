// The dialogs that change the cluster. Each write requires the key to be as the viewer has seen it.

import { h, muted, useMemo, useState } from "../core/html.js";
import { page } from "../core/page.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount } from "../core/time.js";
import { call, compareAndSwap, describe } from "./api.js";
import {
  fromHex,
  fromText,
  keyText,
  leaseText,
  plainText,
  restoreLineEnds,
  toHex,
} from "./bytes.js";
import { field, Form, openConsoleDialog, openForm } from "./form.js";
import { button, keyLink, loaded, moveTo } from "./parts.js";
import { useRead } from "./reads.js";

/** @typedef {import("./api.js").Change} Change */

const CONFLICT =
  "The key has changed since you opened it, so nothing was written. Close this " +
  "dialog to see the new version.";
const DELETING =
  "It can be restored until the history is compacted. Delete a Kubernetes object with " +
  "kubectl: deleting it here bypasses its finalizers, and volumes can be lost.";

/** @param {import("./api.js").Write} write */
async function writeKey(write) {
  if (await compareAndSwap(write)) return;
  throw new Error(write.modRevision === 0 ? "The key exists, so nothing was written." : CONFLICT);
}

/** @param {import("./bytes.js").Bytes} prefix */
export function createKey(prefix) {
  const shown = sanitize(keyText(prefix), Infinity);
  const fields = [
    field("Key", "input", { name: "key", defaultValue: shown }),
    field("Value", "textarea", { name: "text" }),
  ];
  openForm("New key", fields, "Create", async (textOf) => {
    const name = textOf("key");
    // The prefix may have bytes that cannot be typed, so its text stands for it.
    const key = name.startsWith(shown)
      ? prefix + fromText(name.slice(shown.length))
      : fromText(name);
    await writeKey({ key, modRevision: 0, value: fromText(textOf("text")), lease: undefined });
    page.go(moveTo("key", key));
  });
}

/** @param {{current: Change}} props */
function Editor({ current: { key, revision, value = "", lease } }) {
  const [isRevealed, setRevealed] = useState(false);
  const description = useRead(() => describe(key, value), [], { isFixed: true });
  // A text area would turn a lone carriage return into a line end.
  const text = useMemo(() => (/\r(?!\n)/.test(value) ? null : plainText(value)), []);
  const defaultValue = useMemo(() => text ?? toHex(value), []);
  /** @type {import("./form.js").FormProps["submit"]} */
  const submit = (textOf) => {
    const edited = textOf("text");
    const bytes = text === null ? fromHex(edited) : fromText(restoreLineEnds(edited, text));
    return writeKey({ key, modRevision: revision, lease, value: bytes });
  };
  return loaded(description, ({ is_secret: isSecret }) => {
    if (isSecret && !isRevealed) return button("Show this Secret", () => setRevealed(true));
    const label = text === null ? "Value, in hexadecimal" : "Value";
    const area = field(label, "textarea", { name: "text", defaultValue });
    return h(Form, { label: "Save", submit }, keyLink("key", key), area);
  });
}

/** @param {Change} current */
export function editKey(current) {
  openConsoleDialog("Edit key", () => h(Editor, { current }));
}

/** @param {Change} current */
export function deleteKey({ key, revision }) {
  openForm("Delete key", [keyLink("key", key), muted(DELETING)], "Delete", () =>
    writeKey({ key, modRevision: revision, value: undefined, lease: undefined }),
  );
}

/**
 * @param {string} lease
 * @param {number} keys
 */
export function revokeLease(lease, keys) {
  const text =
    `This deletes all keys of lease ${leaseText(lease)}, currently ${formatCount(keys)}. ` +
    "Its holder loses its locks, and may not notice at once.";
  openForm("Revoke lease", [h("p", {}, text)], "Revoke", () => call("DELETE", `leases/${lease}`));
}

/** @param {string[]} followers */
export function transferLeadership(followers) {
  const options = followers.map((name) => h("option", { value: name }, sanitize(name)));
  const content = [
    h("label", {}, "New leader", h("select", { name: "to" }, options)),
    muted("Writes pause briefly during the transfer."),
  ];
  openForm("Transfer leadership", content, "Transfer", (textOf) =>
    call("POST", "leader/transfer", { to: fromText(textOf("to")) }),
  );
}
