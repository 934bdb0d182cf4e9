// Copy link, Save and Open. A frame on a course site may forbid the clipboard and downloads, so
// each of them also works with text in a dialog.

import { closeDialog, openDialog } from "../core/dialogs.js";
import { h, useEffect, useState } from "../core/html.js";
import { page } from "../core/page.js";
import { readText } from "../core/text_file.js";
import { CopyButton, saveFile } from "../views/copy.js";
import { findLink, LinkError, writeLink } from "./link.js";

/** @typedef {import("./session.js").Session} Session */
/** @typedef {{currentTarget: HTMLTextAreaElement}} BoxEvent */

/** More than an engine accepts, so a file that is cut off here is refused. */
const FILE_BYTES_MAX = 1 << 20;

const NOTICE_MS = 10_000;

const NO_SCRIPT = "This is neither a script nor a link from Copy link. Paste all of it.";
const MUST_BE_PASTED =
  "This course is on your own computer, so a click on the link will not work elsewhere. " +
  "Its recipient pastes it into “Open” in any copy of the course.";
const HAS_OWN_ANSWER = "This hands in your own answer, and not the explanation.";
const LACKS_SOLUTION =
  "This has only the exercise. To hand in your solution, first press “Restore your solution”.";

/** The text in the dialog Open, and why it or the chosen file was refused. */
const opening = { text: "", problem: "" };

/** @param {{session: Session}} props */
export function Sharing({ session }) {
  const [notice, setNotice] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setNotice(""), NOTICE_MS);
    return () => clearTimeout(timer);
  }, [notice]);
  const link = () => addressOfPage() + writeLink(session.ownAnswer ?? session.position);
  const onCopied = () => {
    const remarks = [answerRemark(session), isOnThisComputer() && MUST_BE_PASTED];
    setNotice(remarks.filter(Boolean).join(" "));
  };
  const onSave = () => {
    setNotice(answerRemark(session));
    save(session);
  };
  const disabled = !session.lesson;
  const onFailure = () =>
    showText("This page may not use the clipboard. Copy the link from here.", link());
  const onChange = (/** @type {{currentTarget: HTMLInputElement}} */ { currentTarget }) =>
    void openFile(session, currentTarget);
  return [
    h(CopyButton, {
      id: "link",
      class: "",
      label: "Copy link",
      text: link,
      disabled,
      onCopied,
      onFailure,
    }),
    h("button", { id: "save", disabled, onClick: onSave }, "Save"),
    h("button", { id: "open", onClick: () => askForScript(session) }, "Open"),
    h("input", { id: "file", type: "file", hidden: true, onChange }),
    h("p", { id: "notice", role: "status" }, notice),
  ];
}

/**
 * Returns what the student must know about a link or a file of the present position, or "".
 * @param {Session} session
 */
function answerRemark(session) {
  const { lesson, step, commands, ownAnswer } = session;
  if (ownAnswer) return HAS_OWN_ANSWER;
  return lesson && step === 1 && commands.length === 0 && session.solutionOf(lesson)
    ? LACKS_SOLUTION
    : "";
}

/** @param {Session} session */
function save(session) {
  const name = `${session.lesson?.id || "experiment"}.scenario`;
  saveFile(name, "text/plain", session.savedScript());
  // A frame or another sandbox, which has no origin, cannot find out if it may download.
  const isSandboxed = window.origin === "null" && location.protocol !== "file:";
  if (window === top && !isSandboxed) return;
  showText(`If ${name} was not downloaded, copy its text from here.`, session.savedScript());
}

function isOnThisComputer() {
  const { protocol, hostname } = location;
  return !protocol.startsWith("http") || /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname);
}

/** Leaves out what may be private: the folder on a disk, and a course site's signed query. */
function addressOfPage() {
  const { protocol, host, pathname } = location;
  return protocol.startsWith("http") ? `${protocol}//${host}${pathname}` : "graftd-lessons.html";
}

/**
 * Shows a selected text below a sentence.
 * @param {string} explanation
 * @param {string} value
 */
function showText(explanation, value) {
  const box = { "aria-label": "text to copy", value, readOnly: true, autofocus: true };
  const onFocus = (/** @type {BoxEvent} */ { currentTarget }) => currentTarget.select();
  openDialog("Copy", () => [
    h("p", {}, `${explanation} Open takes it back.`),
    h("textarea", { ...box, onFocus }),
  ]);
}

/** @param {Session} session */
function askForScript(session) {
  Object.assign(opening, { text: "", problem: "" });
  const box = { "aria-label": "link or script", autofocus: true };
  const onInput = (/** @type {BoxEvent} */ event) => (opening.text = event.currentTarget.value);
  openDialog("Open", () => [
    h("p", {}, "Paste a link or a script, or choose a file."),
    h("textarea", { ...box, onInput }),
    h("p", { class: "error", role: "alert" }, opening.problem),
    h(
      "div",
      { class: "buttons" },
      h("button", { class: "primary", onClick: () => openText(session) }, "Open this text"),
      h("button", { onClick: () => document.getElementById("file")?.click() }, "Choose a file"),
    ),
  ]);
}

/** @param {string} problem */
function refuse(problem) {
  opening.problem = problem;
  page.changed();
}

/** @param {Session} session */
function openText(session) {
  const text = opening.text.trim();
  let fragment;
  try {
    fragment = findLink(text);
  } catch (error) {
    if (!(error instanceof LinkError)) throw error;
    return refuse(error.message);
  }
  if (!fragment && !/\n|^\w+ /.test(text)) return refuse(NO_SCRIPT);
  closeDialog();
  void (fragment ? session.load(fragment) : session.open({ id: "", text }));
}

/**
 * @param {Session} session
 * @param {HTMLInputElement} input
 */
async function openFile(session, input) {
  const [file] = input.files ?? [];
  if (!file) return;
  const text = await readText(file, FILE_BYTES_MAX).catch((error) => refuse(error.message));
  input.value = "";
  if (typeof text !== "string") return;
  closeDialog();
  await session.open({ id: "", text });
}
