// Copy link, Save and Open. A frame on a course site may forbid the clipboard and downloads, so
// each of them also works with text in a dialog.

import { byId, createDialog, el, setText } from "../core/dom.js";
import { readText } from "../core/text_file.js";
import { copyText } from "../views/copy.js";

/** @typedef {import("./session.js").Session} Session */

/** More than an engine accepts, so a file that is cut off here is refused. */
const FILE_BYTES_MAX = 1 << 20;

/** @param {Session} session */
export function initSharing(session) {
  const showText = makeTextDialog();
  byId("link").addEventListener("click", async () => {
    const link = addressOfPage() + session.fragment(true);
    const isCopied = await copyText(link, byId("link"));
    if (!isCopied) showText("This page may not use the clipboard. Copy the link from here.", link);
  });
  byId("save").addEventListener("click", () => {
    const name = `${session.lesson?.id || "experiment"}.scenario`;
    download(name, session.script());
    // A frame or another sandbox, which has no origin, cannot find out if it may download.
    const isSandboxed = window.origin === "null" && location.protocol !== "file:";
    if (window === top && !isSandboxed) return;
    showText(`If ${name} was not downloaded, copy its text from here.`, session.script());
  });
  initOpen(session);
}

/** Leaves out what may be private: the folder on a disk, and a course site's signed query. */
function addressOfPage() {
  const { protocol, host, pathname } = location;
  return protocol.startsWith("http") ? `${protocol}//${host}${pathname}` : "graftd-lessons.html";
}

/**
 * @param {string} name
 * @param {string} text
 */
function download(name, text) {
  const url = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
  Object.assign(el("a"), { href: url, download: name }).click();
  URL.revokeObjectURL(url);
}

/** Returns a function that shows a selected text below a sentence. */
function makeTextDialog() {
  const sentence = el("p");
  const box = el("textarea", { "aria-label": "text to copy" });
  box.readOnly = true;
  const dialog = createDialog("Copy", sentence, box);
  document.body.append(dialog);
  return (/** @type {string} */ explanation, /** @type {string} */ text) => {
    setText(sentence, `${explanation} Open takes it back.`);
    box.value = text;
    dialog.showModal();
    box.focus();
    box.select();
  };
}

/**
 * Returns the fragment of a pasted link, if the text is one. The rest is not read, so the link may
 * be from any copy of the course. A mail program may have wrapped it, or put it in brackets.
 * @param {string} text
 */
function findFragment(text) {
  const [beforeSignature = ""] = text.split(/\n\s*\n/);
  return /^[^#]*(#(?:lesson|script)=[^>")]*)/.exec(beforeSignature.replace(/\s/g, ""))?.[1];
}

/** @param {Session} session */
function initOpen(session) {
  const file = el("input", { id: "file", type: "file", hidden: true });
  const choose = el("button", {}, "Choose a file");
  const box = el("textarea", { "aria-label": "link or script" });
  const accept = el("button", { class: "primary" }, "Open this text");
  const problem = el("p", { class: "error", role: "alert" });
  const dialog = createDialog(
    "Open",
    el("p", {}, "Paste a link or a script, or choose a file."),
    box,
    problem,
    el("div", { class: "buttons" }, accept, choose),
    file,
  );
  document.body.append(dialog);

  function openText() {
    const text = box.value.trim();
    const fragment = findFragment(text);
    if (!fragment && !/\n|^\w+ /.test(text)) {
      return setText(
        problem,
        "This is neither a script nor a link from Copy link, which has " +
          "#lesson= or #script= in it. Paste all of it.",
      );
    }
    dialog.close();
    void (fragment ? session.load(fragment) : session.open({ id: "", text }));
  }

  byId("open").addEventListener("click", () => {
    box.value = "";
    setText(problem, "");
    dialog.showModal();
    box.focus();
  });
  accept.addEventListener("click", openText);
  choose.addEventListener("click", () => file.click());
  file.addEventListener("change", async () => {
    const [chosen] = file.files ?? [];
    if (!chosen) return;
    const text = await readText(chosen, FILE_BYTES_MAX).catch((error) =>
      setText(problem, error.message),
    );
    file.value = "";
    if (typeof text !== "string") return;
    dialog.close();
    await session.open({ id: "", text });
  });
}
