// The dialogs that change the cluster. Each write requires the key to be as the viewer has seen it.

import { bdi, createDialog, el, muted } from "../core/dom.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount } from "../core/time.js";
import { ApiError, call, compareAndSwap, session } from "./api.js";
import { fromText, hexOf, keyText, leaseText, parseKey } from "./bytes.js";
import { button, failure, fill, keyLink, scrollList, shell, valueBox } from "./parts.js";
import { describeValue, plainText } from "./values.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./api.js").Change} Change */
/** @typedef {import("./api.js").Write} Write */
/** @typedef {import("../core/dom.js").Child} Child */

const CONFLICT = "The key has changed since you opened it, so nothing was written. Close this " +
  "dialog to see the new version.";
const BATCH_KEYS_MAX = 64;
const BATCH_BYTES_MAX = 512 << 10;
/** The browser holds the old and the current values of a prefix to compare them. */
const REVERT_BYTES_MAX = 128 << 20;
const REVERT_KEYS_MAX = 100_000;
const PREVIEW_KEYS_MAX = 500;
/** @type {Record<string, number>} */
const UNIT_MS = { s: 1e3, m: 60e3, h: 3600e3 };

/**
 * Opens a dialog with a form. The view is read again when it closes.
 * @param {string} title
 * @param {Child[]} content
 * @param {string} label The text of the button that runs `submit`.
 * @param {() => Promise<unknown>} submit The dialog stays open if it throws or returns false.
 */
function openForm(title, content, label, submit) {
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
      if (await submit() !== false) dialog.close();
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
function field(label, control) {
  Object.assign(control, { spellcheck: false, autocapitalize: "off" });
  return el("label", {}, label, control);
}

/** @param {Write} write */
async function writeKey(write) {
  if (await compareAndSwap([write])) return;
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
  openForm("Sign in to the cluster", [field("User (empty for a token)", user),
    field("Password or token", secret),
    muted("This tab keeps the token in memory, and vizor only passes it on.")], "Sign in",
  async () => {
    const credentials = JSON.stringify({ user: user.value, password: secret.value });
    session.token = user.value ? (await call("POST", "login", {}, credentials)).token
      : secret.value.trim();
    try {
      session.user = (await call("GET", "login")).name;
    } catch (error) {
      session.token = session.user = "";
      throw error;
    }
  });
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
 */
export function editKey({ key, revision, value = "", lease }) {
  const text = value.includes("\r") ? null : plainText(value);
  const area = el("textarea");
  area.value = text ?? value.replace(/[^]/g, (byte) => `${hexOf(byte)} `);
  const editor = field(text === null ? "Value, in hexadecimal" : "Value", area);
  const reveal = button("Show this Secret", () => reveal.replaceWith(editor));
  openForm("Edit key", [keyLink("key", key), describeValue(key, value).isSecret ? reveal : editor],
    "Save", () => writeKey({ key, modRevision: revision, lease,
      value: (text === null ? parseHex : fromText)(area.value) }));
}

/** @param {Change} current */
export function deleteKey({ key, revision }) {
  openForm("Delete key", [keyLink("key", key),
    muted("It can be restored until the history is compacted.")], "Delete",
  () => writeKey({ key, modRevision: revision, value: undefined, lease: undefined }));
}

/**
 * @param {Change} old
 * @param {Change} latest
 */
export async function restoreVersion({ key, revision, value = "", lease }, latest) {
  const modRevision = latest.type === "put" ? latest.revision : 0;
  const isGone = lease && await call("GET", `leases/${lease}`)
    .then(() => false, (error) => error.code === "not_found");
  openForm(`Restore revision ${revision}`, [keyLink("key", key), valueBox(key, value, latest.value),
    lease && muted(isGone
      ? `Its lease ${leaseText(lease)} is gone, so the restored key will not expire.`
      : `The key is attached to lease ${leaseText(lease)} again.`)],
  "Restore", () => writeKey({ key, modRevision, value, lease: isGone ? undefined : lease }));
}

/**
 * @param {string} lease
 * @param {number} keys
 */
export function revokeLease(lease, keys) {
  openForm("Revoke lease", [el("p", {},
    `This deletes all keys of lease ${leaseText(lease)}, currently ` +
    `${formatCount(keys)}. Its holder loses its locks, and may not notice at once.`)], "Revoke",
  () => call("DELETE", `leases/${lease}`));
}

/** @param {string[]} followers */
export function transferLeadership(followers) {
  const target = el("select", {},
    ...followers.map((name) => el("option", { value: name }, sanitize(name))));
  openForm("Transfer leadership", [field("New leader", target),
    muted("Writes pause briefly during the transfer.")], "Transfer",
  () => call("POST", "leader/transfer", { to: fromText(target.value) }));
}

// ---- reverting a prefix ----

/**
 * Returns all keys with `prefix`, as of one revision.
 * @param {Bytes} prefix
 * @param {Record<string, string|number>} when The parameters that select the revision.
 */
async function listKeys(prefix, when) {
  /** @type {Map<Bytes, {value: Bytes, mod_revision: number, lease?: string}>} */
  const keys = new Map();
  for (let after, bytes = 0; bytes < REVERT_BYTES_MAX && keys.size < REVERT_KEYS_MAX;) {
    const page = await call("GET", "kv", { prefix, limit: 5000, after, ...when });
    for (const item of page.keys) {
      keys.set(after = item.key, item);
      bytes += item.value.length;
    }
    when = { revision: page.revision };
    if (!page.more) return { keys, revision: page.revision };
  }
  throw new Error("This prefix is too large for the browser. Choose a longer one, or use " +
    "graftd client revert.");
}

/**
 * Returns the writes that put `prefix` back as it was, and the rows for the keys that it skips.
 * @param {Bytes} prefix
 * @param {string} target A revision, a time, or a duration that says how long ago.
 * @param {boolean} revertsLeased Whether to include the keys that have or had a lease.
 */
async function planRevert(prefix, target, revertsLeased) {
  const [, count, unit] = /^(\d+)([smh]?)$/.exec(target) ?? [];
  const date = /^\d\d?:/.test(target) ? `${new Date().toDateString()} ${target}` : target;
  const time = unit ? Date.now() - Number(count) * (UNIT_MS[unit] ?? 0) : Date.parse(date);
  const isRevision = unit === "" && Number(count) > 0;
  if (!isRevision && !(unit !== "" && time <= Date.now())) {
    throw new Error("Enter a revision, a past time (14:05 or 2026-12-29 14:05), or an age (10m).");
  }
  const past = await listKeys(prefix,
    isRevision ? { revision: target } : { at: new Date(time).toISOString() });
  if (!isRevision && past.revision === 1) throw new Error("The store's first write was later.");
  const present = await listKeys(prefix, {});
  /** @type {[string, Bytes, string][]} */
  const skipped = [];
  const writes = [...new Set([...past.keys.keys(), ...present.keys.keys()])].sort()
    .flatMap((key) => {
      const [old, now] = [past.keys.get(key), present.keys.get(key)];
      if (old?.value === now?.value && old?.lease === now?.lease) return [];
      if (!revertsLeased && (old?.lease || now?.lease)) {
        skipped.push(["skip", key, now?.lease ? "it has a lease" : "it had a lease"]);
        return [];
      }
      return [{ key, modRevision: now?.mod_revision ?? 0, value: old?.value, lease: old?.lease }];
    });
  return { writes, skipped, revision: past.revision };
}

/**
 * Applies `writes`. A batch that is too large or fails is split until the culprit stands alone.
 * @param {Write[]} writes
 * @param {(write: Write, reason: string) => void} onResult `reason` is empty after a success.
 */
async function writeAll(writes, onResult) {
  const bytes = writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
  let reason = "it has changed since the preview";
  if (writes.length === 1 || (writes.length <= BATCH_KEYS_MAX && bytes <= BATCH_BYTES_MAX)) {
    try {
      if (await compareAndSwap(writes)) reason = "";
    } catch (error) {
      const code = error instanceof ApiError ? error.code : "";
      if (!["not_found", "bad_request", "too_large"].includes(code)) throw error;
      reason = code === "not_found" ? "its lease is gone" : /** @type {Error} */ (error).message;
    }
  }
  if (reason === "" || writes.length === 1) return writes.forEach((one) => onResult(one, reason));
  await writeAll(writes.slice(0, writes.length >> 1), onResult);
  await writeAll(writes.slice(writes.length >> 1), onResult);
}

/** @param {Write} write */
function actionOf({ value, modRevision }) {
  return value === undefined ? "delete" : modRevision === 0 ? "restore" : "change";
}

/**
 * @param {[label: string, key: Bytes, note?: string][]} rows
 */
function keyList(rows) {
  return rows.length > 0 && scrollList(el("ul", {}, ...rows.slice(0, PREVIEW_KEYS_MAX).map(
    ([label, key, note]) => el("li", {}, el("span", { class: `tag ${label}` }, label),
      el("code", {}, bdi(keyText(key))), note && muted(bdi(`: ${note}`)))),
  rows.length > PREVIEW_KEYS_MAX && el("li", {}, `… ${rows.length - PREVIEW_KEYS_MAX} more`)));
}

/**
 * @param {Bytes} prefix
 * @param {string} target The initial content of the field; see planRevert().
 */
export function revertPrefix(prefix, target) {
  const input = el("input", { value: target, placeholder: "10m" });
  const leased = el("input", { type: "checkbox" });
  const result = el("div", { class: "preview", role: "status" });
  /** The previewed writes that remain. It is replaced when the target changes. @type {Write[]} */
  let plan = [];
  const setPlan = (/** @type {Write[]} */ writes) => {
    plan = writes;
    confirm.textContent = plan.length > 0 ? `Revert ${formatCount(plan.length)} keys` : "Preview";
  };
  const preview = () => fill(result, async () => {
    const [asked, revertsLeased] = [input.value, leased.checked];
    const { writes, skipped, revision } = await planRevert(prefix, asked.trim(), revertsLeased);
    if (asked !== input.value || revertsLeased !== leased.checked) return [];
    setPlan(writes);
    const counts = ["restore", "change", "delete"].map((action) =>
      `${formatCount(writes.filter((write) => actionOf(write) === action).length)} to ${action}`);
    counts.push(`${formatCount(skipped.length)} to skip`);
    return [el("p", {}, `Back to revision ${revision}: ${counts.join(", ")}.`),
      keyList(writes.map((write) => [actionOf(write), write.key])), keyList(skipped)];
  });
  const confirm = openForm("Revert prefix", [keyLink("prefix", prefix),
    field("Back to a revision, a time, or an age such as 10m", input),
    el("label", { class: "choice" }, leased,
      "Also revert keys with a lease, which can give a lock two holders"), result], "Preview",
  async () => {
    if (plan.length === 0) return preview().then(() => false);
    const remaining = new Set(plan);
    /** @type {[string, Bytes, string][]} */
    const skipped = [];
    try {
      await writeAll(plan, (write, reason) => {
        remaining.delete(write);
        if (reason) skipped.push(["skipped", write.key, reason]);
      });
    } finally {
      const done = formatCount(plan.length - remaining.size - skipped.length);
      result.replaceChildren(el("p", {}, `Reverted ${done} of ${formatCount(plan.length)} keys.`),
        keyList(skipped) || "");
      setPlan([...remaining]);
    }
    return false;
  });
  confirm.form?.addEventListener("input", () => {
    setPlan([]);
    result.replaceChildren();
  });
  if (target) void preview();
}

/**
 * Returns a button that opens one of these dialogs, or null unless vizor allows changes.
 * @param {string} text
 * @param {() => void} open
 */
export function writeButton(text, open) {
  return session.allowsWrites ? button(text, open) : null;
}
