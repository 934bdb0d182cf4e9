// The dialog that puts keys back as they were. vizor plans and writes, with the code of
// `graftd client revert` (viz/keys/revert). An archive is read-only, so it gets that command
// instead.

import { bdi, el, muted } from "../core/dom.js";
import { formatCount } from "../core/time.js";
import { copyText } from "../views/copy.js";
import { field, openForm } from "./actions.js";
import { call, parseMoment, session } from "./api.js";
import { hexOf, keyText } from "./bytes.js";
import { button, callout, fill, keyLink, scrollList } from "./parts.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/**
 * @typedef {object} Scope The keys to revert.
 * @property {Bytes} operand A prefix, or with `exact` a key.
 * @property {boolean} [exact]
 * @property {Bytes} [namespace] Only this Kubernetes namespace below the prefix.
 */
/** @typedef {{revision: number, generation?: string|undefined}} Target */

/** The text for each flag of `graftd client revert`. A preview's notes refer to the flags. */
const CHOICES = {
  "-deleted": "Only bring back deleted keys",
  "-leased": "Also revert keys with a lease, which can give a lock two holders",
  "-destructive":
    "Also overwrite and delete live Kubernetes objects. This bypasses their " +
    "finalizers, and volumes can be lost",
};

const WRITING =
  "Reverting … Before it writes a Kubernetes object, vizor checks for 15 to 45 s that " +
  "kube-controller-manager has stopped.";

/** @param {keyof typeof CHOICES} flag */
function checkbox(flag) {
  const box = el("input", { type: "checkbox" });
  const text = el("span", {}, `${CHOICES[flag]} `, el("code", { class: "argument" }, `(${flag})`));
  return { box, label: el("label", { class: "choice" }, box, text) };
}

/** @param {Scope} scope */
function scopeTitle({ operand, exact, namespace }) {
  if (!namespace) return keyLink(exact ? "key" : "prefix", operand);
  return el(
    "p",
    {},
    "The namespace ",
    el("b", {}, bdi(keyText(namespace))),
    " and all objects in it",
  );
}

/**
 * Quotes a word for bash.
 * @param {Bytes} bytes
 */
function quote(bytes) {
  return /^[\w@%+=:,./-]+$/.test(bytes)
    ? bytes
    : `$'${bytes.replace(/[^ -~]|['\\!]/g, (byte) => `\\x${hexOf(byte)}`)}'`;
}

/**
 * @param {Scope} scope
 * @param {Target} target
 */
function showCommand(scope, { revision, generation }) {
  const { path = "", hasGaps, generation: current } = session.moment ?? {};
  const deleted = checkbox("-deleted");
  const destructive = checkbox("-destructive");
  const command = el("pre", { tabindex: 0 });
  const draw = () =>
    command.replaceChildren(
      el(
        "div",
        {},
        ...[
          "graftd client revert -from",
          quote(hasGaps ? `${path}/${generation ?? current}` : path),
          `-to ${revision}`,
          scope.exact && "-exact",
          deleted.box.checked && "-deleted",
          destructive.box.checked && "-destructive",
          scope.namespace && `-namespace=${quote(scope.namespace)}`,
          scope.operand.startsWith("-") && "--",
          quote(scope.operand),
        ]
          .filter(Boolean)
          .flatMap((word, i) => [i > 0 && " ", el("span", { class: "argument" }, word)]),
      ),
    );
  deleted.box.addEventListener("change", draw);
  destructive.box.addEventListener("change", draw);
  draw();
  const confirm = openForm(
    `Revert to revision ${revision}`,
    [
      scopeTitle(scope),
      ...(scope.exact ? [] : [deleted.label, destructive.label]),
      el("div", { class: "value" }, command),
      muted(
        "Run this with the cluster's connection flags, or with etcdctl's variables. It shows " +
          "what would change, and asks first.",
      ),
    ],
    "Copy the command",
    () => copyText(command.textContent ?? "", confirm).then(() => false),
  );
}

/** @param {{rows: {action: string, key: Bytes, reason: string}[]}} result */
function stepList({ rows }, total = rows.length) {
  return (
    rows.length > 0 &&
    scrollList(
      el(
        "ul",
        {},
        ...rows.map(({ action, key, reason }) =>
          el(
            "li",
            {},
            el("span", { class: `tag ${action}` }, action),
            el("code", {}, bdi(keyText(key))),
            reason && muted(bdi(`: ${reason}`)),
          ),
        ),
        total > rows.length && el("li", {}, `… ${formatCount(total - rows.length)} more`),
      ),
    )
  );
}

/** @param {string} note */
function noteBox(note) {
  return callout(note.startsWith("WARNING:") ? "bad" : "warn", bdi(note, 1000));
}

/**
 * @param {Scope} scope
 * @param {string} text
 * @returns {Promise<number>}
 */
async function findRevision({ operand }, text) {
  const { revision, time } = parseMoment(text);
  const found =
    revision ??
    (await call("GET", "kv", { prefix: operand, limit: 1, keys: "", at: time })).revision;
  if (time && found === 1) throw new Error("The store's first write was later.");
  return found;
}

/**
 * @param {Scope} scope
 * @param {Target|null} target
 */
function showPlanner(scope, target) {
  const input = el("input", { value: target?.revision, placeholder: "10m" });
  const deleted = checkbox("-deleted");
  const leased = checkbox("-leased");
  const destructive = checkbox("-destructive");
  const result = el("div", { class: "preview", role: "status" });
  /** The request that writes the previewed plan; empty if there is none. */
  let confirmed = "";
  let edits = 0;
  const setPlan = (request = "", writes = 0) => {
    confirmed = writes > 0 ? request : "";
    const noun = writes === 1 ? "key" : "keys";
    confirm.textContent = writes === 0 ? "Preview" : `Revert ${formatCount(writes)} ${noun}`;
  };
  const preview = () =>
    fill(result, async () => {
      const asked = edits;
      const request = {
        ...scope,
        operand: btoa(scope.operand),
        namespace: btoa(scope.namespace ?? ""),
        deleted: deleted.box.checked,
        leased: leased.box.checked,
        destructive: destructive.box.checked,
        revision: await findRevision(scope, input.value.trim()),
      };
      const plan = await call("POST", "/vizor/revert", {}, JSON.stringify(request));
      if (asked !== edits) return [];
      setPlan(JSON.stringify({ ...request, present_revision: plan.present_revision }), plan.writes);
      return [
        el("p", {}, `Back to revision ${request.revision}: ${plan.summary}.`),
        stepList(plan, plan.steps),
        ...plan.notes.map(noteBox),
      ];
    });
  const confirm = openForm(
    "Revert",
    [
      scopeTitle(scope),
      field("Back to a revision, a time, or an age such as 10m", input),
      !scope.exact && deleted.label,
      leased.label,
      destructive.label,
      result,
    ],
    "Preview",
    async () => {
      const request = confirmed;
      if (!request) return preview().then(() => false);
      setPlan();
      result.replaceChildren(muted(WRITING));
      const done = await call("POST", "/vizor/revert", {}, request).finally(() =>
        result.replaceChildren(),
      );
      result.append(
        el("p", {}, `Reverted ${formatCount(done.written)} of ${formatCount(done.writes)} keys.`),
        stepList(done, done.writes - done.written) || "",
      );
      return false;
    },
  );
  confirm.form?.addEventListener("input", () => {
    edits += 1;
    setPlan();
    result.replaceChildren();
  });
  if (target) void preview();
}

/**
 * Returns a button that opens the dialog, or null if the viewer can do nothing with it.
 * @param {string} text
 * @param {Scope} scope
 * @param {Target|null} target Null for the archive's moment, or to let the viewer choose.
 */
export function revertButton(text, scope, target) {
  const { moment, allowsWrites } = session;
  if (moment) return button(text, () => showCommand(scope, target ?? moment));
  if (allowsWrites) return button(text, () => showPlanner(scope, target));
  return null;
}
