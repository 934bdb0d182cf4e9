// The dialog that puts keys back as they were. vizor plans and writes, with the code of
// `graftd client revert` (viz/keys/revert). An archive is read-only, so it gets that command
// instead.

import { bdi, h, muted, scrollBox, useEffect, useMemo, useRef, useState } from "../core/html.js";
import { notify } from "../core/shell.js";
import { formatCount } from "../core/time.js";
import { CopyButton } from "../views/copy.js";
import { call, parseMoment, session, URL_PREFIX_MAX } from "./api.js";
import { fromText, hexOf, keyText } from "./bytes.js";
import { Form, openConsoleDialog, VERBATIM, writeButton } from "./form.js";
import { button, callout, keyLink, loaded, tag } from "./parts.js";
import { useRead } from "./reads.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/**
 * @typedef {object} Scope The keys to revert.
 * @property {Bytes} operand A prefix, or with `exact` a key.
 * @property {boolean} [exact]
 * @property {Bytes} [namespace] Only this Kubernetes namespace below the prefix.
 */
/** @typedef {{revision: number, generation?: string|undefined}} Target */
/** @typedef {Partial<Record<keyof typeof CHOICES, boolean>>} Flags */

/** The text for each flag of `graftd client revert`. A preview's notes refer to the flags. */
const CHOICES = {
  deleted: "Only bring back deleted keys",
  leased: "Also revert keys with a lease, which can give a lock two holders",
  destructive:
    "Also overwrite and delete live Kubernetes objects. This bypasses their " +
    "finalizers, and volumes can be lost",
};
const WRITING =
  "Reverting … Before it writes a Kubernetes object, vizor checks for 15 to 45 s that " +
  "kube-controller-manager has stopped.";
const RUNNING =
  "Run this with the cluster's connection flags, or with etcdctl's variables. It shows " +
  "what would change, and asks first.";
const HAS_NUL =
  "A command line cannot contain the NUL byte in this name. Revert a prefix that ends before " +
  "it, or download the value.";
/** A preview lists every deletion and change, but at first only this many other keys. */
const HARMLESS_AT_FIRST = 1000;

/**
 * @param {keyof typeof CHOICES} name
 * @param {Flags} flags
 * @param {(flags: Flags) => void} setFlags
 */
function choice(name, flags, setFlags) {
  const onChange = () => setFlags({ ...flags, [name]: !flags[name] });
  const text = h("span", {}, `${CHOICES[name]} `, h("code", { class: "argument" }, `(-${name})`));
  return h("label", { class: "choice" }, h("input", { type: "checkbox", onChange }), text);
}

/** @param {Scope} scope */
function scopeTitle({ operand, exact, namespace }) {
  if (!namespace) return keyLink(exact ? "key" : "prefix", operand);
  const name = h("b", {}, bdi(keyText(namespace)));
  return h("p", {}, "The namespace ", name, " and all objects in it");
}

/** @param {Bytes} bytes A word for bash. */
function quote(bytes) {
  if (/^[\w@%+=:,./-]+$/.test(bytes)) return bytes;
  return `$'${bytes.replace(/[^ -~]|['\\!]/g, (byte) => `\\x${hexOf(byte)}`)}'`;
}

/** @param {{scope: Scope, target: Target}} props */
function Command({ scope, target: { revision, generation } }) {
  const [flags, setFlags] = useState(/** @type {Flags} */ ({}));
  const { operand, exact, namespace = "" } = scope;
  if (`${operand}${namespace}`.includes("\0")) return [scopeTitle(scope), callout("warn", HAS_NUL)];
  const { path = "", hasGaps, generation: current } = session.moment ?? {};
  const words = [
    "graftd client revert -from",
    quote(fromText(hasGaps ? `${path}/${generation ?? current}` : path)),
    `-to ${revision}`,
    exact && "-exact",
    flags.deleted && "-deleted",
    flags.destructive && "-destructive",
    namespace && `-namespace=${quote(namespace)}`,
    operand.startsWith("-") && "--",
    quote(operand),
  ].filter(Boolean);
  const line = words.map((word, i) => [i > 0 && " ", h("span", { class: "argument" }, word)]);
  return [
    scopeTitle(scope),
    !exact && [choice("deleted", flags, setFlags), choice("destructive", flags, setFlags)],
    h("div", { class: "value" }, h("pre", { tabIndex: 0 }, h("div", {}, line))),
    muted(RUNNING),
    h(CopyButton, { text: words.join(" "), label: "Copy the command", class: "primary" }),
  ];
}

/** @param {{rows: {action: string, key: Bytes, reason: string}[]}} props Deletions come first. */
function Steps({ rows }) {
  const [limit, setLimit] = useState(HARMLESS_AT_FIRST);
  return useMemo(() => {
    const end = rows.findLastIndex(({ action }) => /delete|change/.test(action)) + 1 + limit;
    const items = rows.slice(0, end).map(({ action, key, reason }) => {
      const name = h("code", {}, bdi(keyText(key), 2000));
      return h("li", {}, tag(action), name, reason && muted(bdi(`: ${reason}`)));
    });
    const rest = `Show the other ${formatCount(rows.length - end)} keys to restore or skip`;
    const more = end < rows.length && button(rest, () => setLimit(Infinity));
    return rows.length > 0 && scrollBox("scroll-list", "changes", [h("ul", {}, items), more]);
  }, [rows, limit]);
}

/**
 * @param {Scope} scope
 * @param {string} text What the viewer has typed.
 * @param {Flags} flags
 */
async function readPlan({ operand, exact, namespace = "" }, text, flags) {
  const { revision: typed, time } = parseMoment(text.trim());
  const query = { prefix: operand.slice(0, URL_PREFIX_MAX), limit: 1, keys: "", at: time };
  const revision = typed ?? (await call("GET", "kv", query)).revision;
  if (time && revision === 1) throw new Error("The store's first write was later.");
  const request = { ...flags, exact, operand: btoa(operand), namespace: btoa(namespace), revision };
  const plan = await call("POST", "/vizor/revert", {}, JSON.stringify(request));
  return { ...plan, request: { ...request, present_revision: plan.present_revision } };
}

/** @param {{written: number, writes: number}} done */
function outcomeText({ written, writes }) {
  return `Reverted ${formatCount(written)} of ${formatCount(writes)} keys.`;
}

/**
 * Shows a plan with the only button that writes it, and then the outcome.
 * @param {{scope: Scope, text: string, flags: Flags, setWriting: (on: boolean) => void}} props
 */
function Preview({ scope, text, flags, setWriting }) {
  const plan = useRead(() => readPlan(scope, text, flags), [], { isFixed: true });
  const [done, setDone] = useState(/** @type {any} */ (null));
  const isShown = useRef(true);
  useEffect(() => () => void (isShown.current = false), []);
  if (done) return [h("p", { role: "status" }, outcomeText(done)), h(Steps, { rows: done.rows })];
  return loaded(plan, ({ request, summary, rows, notes, writes }) => {
    const label = `Revert ${formatCount(writes)} ${writes === 1 ? "key" : "keys"}`;
    const submit = async () => {
      setWriting(true);
      const writing = call("POST", "/vizor/revert", {}, JSON.stringify(request));
      const outcome = await writing.finally(() => setWriting(false));
      if (isShown.current) setDone(outcome);
      else notify(outcomeText(outcome));
      return false;
    };
    return [
      h("p", { role: "status" }, `Back to revision ${request.revision}: ${summary}.`),
      h(Steps, { rows }),
      notes.map((/** @type {string} */ note) =>
        callout(note.startsWith("WARNING:") ? "bad" : "warn", bdi(note, 1000)),
      ),
      writes > 0 && h(Form, { label, submit, busyText: WRITING }),
    ];
  });
}

/** @param {{scope: Scope, target: Target|null}} props */
function Planner({ scope, target }) {
  const [text, setText] = useState(String(target?.revision ?? ""));
  const [flags, setFlags] = useState(/** @type {Flags} */ ({}));
  /** Counts the previews of the form as it is now. */
  const [previews, setPreviews] = useState(target ? 1 : 0);
  const [isWriting, setWriting] = useState(false);
  const onSubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    setPreviews(previews + 1);
  };
  const onInput = (/** @type {any} */ event) => setText(event.currentTarget.value);
  const input = h("input", {
    ...VERBATIM,
    value: text,
    onInput,
    placeholder: "10m",
    autofocus: true,
  });
  return [
    h(
      "form",
      { onSubmit, onInput: () => setPreviews(0), inert: isWriting },
      scopeTitle(scope),
      h("label", {}, "Back to a revision, a time, or an age such as 10m", input),
      !scope.exact && choice("deleted", flags, setFlags),
      choice("leased", flags, setFlags),
      choice("destructive", flags, setFlags),
      h("button", {}, "Preview"),
    ),
    previews > 0 && h(Preview, { key: previews, scope, text, flags, setWriting }),
  ];
}

/**
 * Returns a button that opens the dialog, unless the viewer can do nothing with it.
 * @param {string} text
 * @param {Scope} scope
 * @param {Target|null} target Null for the archive's moment, or to let the viewer choose.
 */
export function revertButton(text, scope, target) {
  const { moment } = session;
  if (!moment) {
    return writeButton(text, () =>
      openConsoleDialog("Revert", () => h(Planner, { scope, target })),
    );
  }
  const props = { scope, target: target ?? moment };
  const title = `Revert to revision ${props.target.revision}`;
  return button(text, () => openConsoleDialog(title, () => h(Command, props)));
}
