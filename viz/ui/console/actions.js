// The dialogs that change the cluster. Each write requires the key to be as the viewer has seen it.

import { createDialog, el, muted } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount } from "../core/time.js";
import { call, compareAndSwap, session } from "./api.js";
import { fromText, hexOf, keyText, leaseText, parseKey, toText } from "./bytes.js";
import { button, failure, keyLink, shell } from "./parts.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./api.js").Change} Change */
/** @typedef {import("./api.js").Write} Write */
/** @typedef {import("../core/dom.js").Child} Child */

const CONFLICT =
  "The key has changed since you opened it, so nothing was written. Close this " +
  "dialog to see the new version.";

/**
 * Opens a dialog with a form. The view is read again when it closes.
 * @param {string} title
 * @param {Child[]} content
 * @param {string} label The text of the button that runs `submit`.
 * @param {() => Promise<unknown>} submit The dialog stays open if it throws or returns false.
 */
export function openForm(title, content, label, submit) {
  const problem = el("div");
  const confirm = el("button", { class: "primary" }, label);
  const form = el("form", {}, ...content, problem, confirm);
  const dialog = createDialog(title, form);
  dialog.className = "console";
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    confirm.disabled = true;
    problem.replaceChildren();
    try {
      if ((await submit()) !== false) dialog.close();
    } catch (error) {
      problem.append(failure(error));
    }
    confirm.disabled = false;
  });
  dialog.addEventListener("close", () => {
    dialog.remove();
    shell.refresh();
  });
  document.body.append(dialog);
  dialog.showModal();
  /** @type {HTMLElement|null} */ (form.querySelector("input, textarea, select"))?.focus();
  return confirm;
}

/**
 * @param {string} label
 * @param {HTMLElement} control
 */
export function field(label, control) {
  Object.assign(control, { spellcheck: false, autocapitalize: "off" });
  return el("label", {}, label, control);
}

/** @param {Write} write */
async function writeKey(write) {
  if (await compareAndSwap(write)) return;
  throw new Error(write.modRevision === 0 ? "The key exists, so nothing was written." : CONFLICT);
}

/** @param {string} text */
function parseHex(text) {
  const digits = text.replace(/\s/g, "");
  if (/[^0-9a-f]/i.test(digits) || digits.length % 2 !== 0) {
    throw new Error("The value must consist of pairs of hexadecimal digits.");
  }
  return digits.replace(/../g, (hex) => String.fromCharCode(parseInt(hex, 16)));
}

export function signIn() {
  const user = el("input");
  const secret = el("input", { type: "password" });
  openForm(
    "Sign in to the cluster",
    [
      field("User (empty for a token)", user),
      field("Password or token", secret),
      muted("This tab keeps the token in memory, and vizor only passes it on."),
    ],
    "Sign in",
    async () => {
      const credentials = JSON.stringify({ user: user.value, password: secret.value });
      session.token = user.value
        ? (await call("POST", "login", {}, credentials)).token
        : secret.value.trim();
      try {
        session.user = (await call("GET", "login")).name;
      } catch (error) {
        session.token = "";
        session.user = "";
        throw error;
      }
    },
  );
}

/** @param {Bytes} prefix */
export function createKey(prefix) {
  const shown = keyText(prefix);
  const name = el("input", { value: shown });
  const text = el("textarea");
  openForm("New key", [field("Key", name), field("Value", text)], "Create", async () => {
    // The prefix itself may contain text that looks like an escape.
    const rest = name.value.startsWith(shown) ? name.value.slice(shown.length) : null;
    const key = rest === null ? parseKey(name.value) : prefix + parseKey(rest);
    await writeKey({ key, modRevision: 0, value: fromText(text.value), lease: undefined });
    location.hash = keyLink("key", key).hash;
  });
}

/**
 * A text area would change carriage returns, so such a value is edited as bytes too.
 * @param {Change} current
 * @param {boolean} isSecret
 */
export function editKey({ key, revision, value = "", lease }, isSecret) {
  const text = /[\0-\x08\x0b-\x1f]/.test(value) ? null : toText(value);
  const area = el("textarea");
  area.value = text ?? value.replace(/[^]/g, (byte) => `${hexOf(byte)} `);
  const editor = field(text === null ? "Value, in hexadecimal" : "Value", area);
  const reveal = button("Show this Secret", () => reveal.replaceWith(editor));
  openForm("Edit key", [keyLink("key", key), isSecret ? reveal : editor], "Save", () =>
    writeKey({
      key,
      modRevision: revision,
      lease,
      value: (text === null ? parseHex : fromText)(area.value),
    }),
  );
}

/** @param {Change} current */
export function deleteKey({ key, revision }) {
  openForm(
    "Delete key",
    [
      keyLink("key", key),
      muted(
        "It can be restored until the history is compacted. Delete a Kubernetes object with " +
          "kubectl: deleting it here bypasses its finalizers, and volumes can be lost.",
      ),
    ],
    "Delete",
    () => writeKey({ key, modRevision: revision, value: undefined, lease: undefined }),
  );
}

/**
 * @param {string} lease
 * @param {number} keys
 */
export function revokeLease(lease, keys) {
  openForm(
    "Revoke lease",
    [
      el(
        "p",
        {},
        `This deletes all keys of lease ${leaseText(lease)}, currently ` +
          `${formatCount(keys)}. Its holder loses its locks, and may not notice at once.`,
      ),
    ],
    "Revoke",
    () => call("DELETE", `leases/${lease}`),
  );
}

/** @param {string[]} followers */
export function transferLeadership(followers) {
  const target = el(
    "select",
    {},
    ...followers.map((name) => el("option", { value: name }, sanitize(name))),
  );
  openForm(
    "Transfer leadership",
    [field("New leader", target), muted("Writes pause briefly during the transfer.")],
    "Transfer",
    () => call("POST", "leader/transfer", { to: fromText(target.value) }),
  );
}

/**
 * Returns a button that opens one of these dialogs, or null unless vizor allows changes.
 * @param {string} text
 * @param {() => void} open
 */
export function writeButton(text, open) {
  return session.allowsWrites ? button(text, open) : null;
}
