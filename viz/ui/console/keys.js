// The keys view: the tree, and beside it the selected key with its versions, or the selected prefix
// with its recent changes.

import { el, muted, setAttribute } from "../core/dom.js";
import { formatCount, formatDuration } from "../core/time.js";
import { createKey, deleteKey, editKey, writeButton } from "./actions.js";
import { ApiError, call, describe, session } from "./api.js";
import { momentButton } from "./archive.js";
import { fragmentField, keyText, leaseText, parseKey } from "./bytes.js";
import {
  authorCell,
  breadcrumbs,
  button,
  changeTime,
  fill,
  keyLink,
  section,
  table,
  valueBox,
} from "./parts.js";
import { revertButton } from "./revert.js";
import { KeyTree } from "./tree.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./api.js").Change} Change */

const VERSIONS_PAGE = 20;
const CHANGES_SHOWN = 30;
const CHANGES_PAGE = 5000;
/** A search reads at most this many pages of changes before it asks whether to continue. */
const SEARCH_PAGES_MAX = 20;
const TYPING_MS = 250;

/**
 * Calls `action` when the user has paused typing in `input`.
 * @param {HTMLInputElement} input
 * @param {() => void} action
 */
function onTyped(input, action) {
  let timer = 0;
  Object.assign(input, { spellcheck: false, autocapitalize: "off", autocomplete: "off" });
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(action, TYPING_MS);
  });
}

/** Reads the changes to a key or a prefix page by page, newest first. */
class ChangeReader {
  /** @param {Record<string, Bytes|number>} query */
  constructor(query) {
    this.query = query;
    /** The position of the next page; undefined after the last. @type {object|undefined} */
    this.next = {};
  }

  /** @returns {Promise<Change[]>} */
  async read() {
    const { changes, next } = await call("GET", "history", { ...this.query, ...this.next });
    this.next = next;
    return changes;
  }
}

/**
 * Returns the last revision at which a key still had the version `changes[index]`.
 * @param {Change[]} changes Newest first.
 * @param {number} index
 */
function lastMomentOf(changes, index) {
  const { revision, generation } = /** @type {Change} */ (changes[index]);
  const next = changes[index - 1];
  const isReplaced = next && next.generation === generation;
  return { revision: isReplaced ? Math.max(revision, next.revision - 1) : revision, generation };
}

/**
 * @param {Change} change
 * @param {number} index
 * @param {Change[]} changes
 */
function versionItem(change, index, changes) {
  const { key, type, value = "", version } = change;
  const previous = changes[index + 1];
  let label = "changed";
  if (type === "delete") label = "deleted";
  else if (version === 1) label = "created";
  const item = el(
    "details",
    {},
    el(
      "summary",
      {},
      el("span", { class: `tag ${label}` }, label),
      changeTime(change),
      authorCell(change),
      muted(`revision ${change.revision}`),
    ),
  );
  item.addEventListener(
    "toggle",
    () => {
      const restored = type === "put" ? index : index + 1;
      item.append(
        el(
          "div",
          {},
          type === "put"
            ? valueBox(key, value, previous?.value)
            : previous && valueBox(key, previous.value ?? ""),
          changes[restored] &&
            (restored > 0 || session.moment) &&
            revertButton(
              type === "put" ? "Restore this version" : "Restore the deleted version",
              { operand: key, exact: true },
              lastMomentOf(changes, restored),
            ),
        ),
      );
    },
    { once: true },
  );
  return item;
}

/**
 * Returns the buttons that bring a deleted key back. Kubernetes first marks an object as being
 * deleted, so they go back to the version before that.
 * @param {Bytes} key
 * @param {Change[]} changes
 */
async function restoreButtons(key, changes) {
  for (const [index, { type, value = "" }] of changes.entries()) {
    if (type === "delete" || (await describe(key, value)).is_being_deleted) continue;
    const target = lastMomentOf(changes, index);
    const [, root = "", namespace] = /^(.*\/)namespaces\/([^/]+)$/.exec(key) ?? [];
    return [
      revertButton("Restore", { operand: key, exact: true }, target),
      namespace && revertButton("Restore with its objects", { operand: root, namespace }, target),
    ];
  }
  return [];
}

/** @param {string} lease */
async function describeLease(lease) {
  const status = await call("GET", `leases/${lease}`).catch(() => null);
  return el(
    "p",
    {},
    `Lease ${leaseText(lease)}`,
    status && muted(` · expires in ${formatDuration(status.left_ms * 1000)} unless it is renewed`),
  );
}

/** @param {Bytes} key */
async function keyDetails(key) {
  const reader = new ChangeReader({ key, limit: VERSIONS_PAGE });
  const changes = await reader.read();
  const [latest] = changes;
  if (!latest) {
    return [el("p", { class: "muted none" }, "There is no such key, nor in the history.")];
  }
  const list = el("div", { class: "versions" });
  const drawVersions = async () => [
    ...changes.map(versionItem),
    reader.next &&
      button(
        "Show older versions",
        () =>
          void fill(list, async () => {
            changes.push(...(await reader.read()));
            return drawVersions();
          }),
      ),
  ];
  await fill(list, drawVersions);
  const lastPut = changes.find(({ type }) => type === "put");
  const edit = async () => editKey(latest, (await describe(key, latest.value ?? "")).is_secret);
  return [
    el(
      "div",
      { class: "actions" },
      ...(latest.type === "put"
        ? [writeButton("Edit", edit), writeButton("Delete", () => deleteKey(latest))]
        : [
            el(
              "p",
              { class: "gone" },
              "Deleted at ",
              changeTime(latest),
              latest.address !== undefined && " by ",
              latest.lease_expired && ": ",
              (latest.address !== undefined || latest.lease_expired) && authorCell(latest),
            ),
            ...(await restoreButtons(key, changes)),
          ]),
    ),
    latest.lease && (await describeLease(latest.lease)),
    lastPut && valueBox(key, lastPut.value ?? ""),
    section("Versions", "newest first; open one to see what changed", list),
  ];
}

export class KeysView {
  constructor() {
    this.tree = new KeyTree();
    this.root = el("input", { "aria-label": "key prefix", placeholder: "Go to a prefix" });
    this.search = el("input", { "aria-label": "search changed keys", placeholder: "Search names" });
    this.deletionsOnly = el("input", { type: "checkbox" });
    this.changes = el("div");
    this.details = el("div", { class: "details-pane" });
    this.element = el(
      "div",
      { class: "keys" },
      el("section", { "aria-label": "all keys" }, this.root, this.tree.element),
      this.details,
    );
    /** @type {Bytes} */
    this.prefix = "";
    onTyped(this.root, () => {
      this.tree.reload(parseKey(this.root.value));
      location.replace(keyLink("prefix", parseKey(this.root.value)).hash);
    });
    onTyped(this.search, () => this.#showChanges());
    this.deletionsOnly.addEventListener("change", () => this.#showChanges());
  }

  /** @param {boolean} reloads False if only the selection in the URL has changed. */
  show(reloads) {
    const key = fragmentField(location.hash, "key");
    const path = key || (fragmentField(location.hash, "prefix") ?? "");
    const isOutside = !path.startsWith(parseKey(this.root.value));
    if (isOutside) this.root.value = "";
    this.tree.select(key ? "key" : "prefix", path);
    if (reloads || isOutside) this.tree.reload(parseKey(this.root.value));
    setAttribute(this.element, "data-selected", key ? "key" : "prefix");
    const content = el("div");
    this.details.replaceChildren(breadcrumbs(path, "keys"), content);
    if (key) return void fill(content, () => keyDetails(key));
    this.prefix = path;
    content.append(
      el(
        "div",
        { class: "actions" },
        writeButton("New key", () => createKey(path)),
        revertButton("Revert…", { operand: path }, null),
      ),
      section(
        "Recent changes",
        session.moment ? "up to the chosen moment" : "until the history is compacted",
        el(
          "div",
          { class: "actions" },
          this.search,
          el("label", {}, this.deletionsOnly, "Only deleted keys"),
        ),
        this.changes,
      ),
    );
    this.#showChanges();
  }

  #showChanges() {
    const { prefix } = this;
    const text = this.search.value.toLowerCase();
    const reader = new ChangeReader({
      prefix,
      keys: "",
      limit: text ? CHANGES_PAGE : CHANGES_SHOWN,
      timeout: "30s",
      ...(this.deletionsOnly.checked && { deletes: "" }),
    });
    /** @type {Change[]} */
    const found = [];
    let [wanted, searched] = [0, 0];
    /** @returns {Promise<import("../core/dom.js").Child[]>} */
    const showMore = async () => {
      wanted = Math.min(wanted, found.length) + CHANGES_SHOWN;
      for (let i = 0; i < SEARCH_PAGES_MAX && reader.next && found.length < wanted; i += 1) {
        const page = await reader.read();
        searched += page.length;
        found.push(...page.filter(({ key }) => keyText(key).toLowerCase().includes(text)));
      }
      const start = prefix.lastIndexOf("/") + 1;
      const rows = found
        .slice(0, wanted)
        .map((change) => [
          el(
            "span",
            {},
            change.type === "delete" && el("span", { class: "tag deleted" }, "deleted"),
            keyLink("key", change.key, change.key.slice(start) || change.key),
          ),
          changeTime(change),
          authorCell(change),
          session.moment
            ? momentButton(`Before ${change.revision}`, String(change.revision - 1))
            : (revertButton(
                `Before ${change.revision}`,
                { operand: prefix },
                { revision: change.revision - 1 },
              ) ?? change.revision),
        ]);
      let last = "#Revision";
      if (session.moment) last = "#Show the keys";
      else if (session.allowsWrites) last = "#Revert prefix to";
      return [
        table(
          ["Key", "Time", "Author", last],
          rows,
          searched === 0
            ? "The history has no such changes."
            : `None of ${formatCount(searched)} changes matches.`,
        ),
        (reader.next || found.length > wanted) &&
          button("Show older changes", () => void fill(this.changes, showMore)),
      ];
    };
    this.changes.replaceChildren();
    void fill(this.changes, showMore).then((error) => {
      if (error instanceof ApiError && error.code === "forbidden" && prefix === "") {
        this.changes.append(el("p", { class: "none" }, "The tree shows what you may read."));
      }
    });
  }
}
