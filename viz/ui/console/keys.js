// The keys view: the tree, and beside it the selected key with its versions, or the selected prefix
// with its recent changes and the search.

import { h, useEffect, useLayoutEffect, useState } from "../core/html.js";
import { page } from "../core/page.js";
import { mayWrite } from "../core/shell.js";
import { formatCount } from "../core/time.js";
import { createKey } from "./actions.js";
import { isDenial, readChanges, readKeys, scan, session } from "./api.js";
import { chooseMoment } from "./archive.js";
import { fromText, keyText } from "./bytes.js";
import { VERBATIM, writeButton } from "./form.js";
import {
  actions,
  authorCell,
  breadcrumbs,
  button,
  bytesField,
  changeTime,
  failure,
  keyLink,
  loaded,
  moveTo,
  note,
  section,
  tag,
} from "./parts.js";
import { useRead } from "./reads.js";
import { revertButton } from "./revert.js";
import { table } from "./table.js";
import { keyTree, readPermitted } from "./tree.js";
import { KeyDetails } from "./versions.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */

const ROWS_SHOWN = 30;
const SEARCH_PAGE = 5000;
/** A search reads at most this many pages before it asks whether to continue. */
const SEARCH_PAGES_MAX = 20;
const TYPING_MS = 250;

/**
 * An input that calls `onTyped` when the user has paused typing.
 * @param {{label: string, placeholder: string, text: string, onTyped(text: string): void}} props
 */
function TypedInput({ label, placeholder, text, onTyped }) {
  const [value, setValue] = useState(text);
  useLayoutEffect(() => setValue(text), [text]);
  useEffect(() => {
    const timer = setTimeout(() => value !== text && onTyped(value), TYPING_MS);
    return () => clearTimeout(timer);
  }, [value, text]);
  const onInput = (/** @type {any} */ event) => setValue(event.currentTarget.value);
  const props = { "aria-label": label, placeholder, autocomplete: "off", value, onInput };
  return h("input", { ...VERBATIM, ...props });
}

/**
 * Reads the items whose keys contain `text`. The second result makes it look for more.
 * @template {{key: Bytes}} T
 * @param {(query: {limit: number}) => Promise<{items: T[], next: object|undefined}>} readPage
 * @param {string} text
 */
function useSearch(readPage, text) {
  const [rounds, setRounds] = useState(1);
  const limit = text ? SEARCH_PAGE : rounds * ROWS_SHOWN;
  const matches = (/** @type {T} */ { key }) => keyText(key).toLowerCase().includes(text);
  const search = () =>
    scan(
      (at) => readPage({ ...at, limit }),
      rounds * ROWS_SHOWN,
      matches,
      rounds * SEARCH_PAGES_MAX,
    );
  return /** @type {const} */ ([useRead(search, [rounds]), () => setRounds(rounds + 1)]);
}

/**
 * @param {Bytes} key
 * @param {Bytes} prefix
 */
const linkBelow = (key, prefix) =>
  keyLink("key", key, key.slice(prefix.lastIndexOf("/") + 1) || key);

/** @param {{prefix: Bytes, text: string}} props */
function ExistingKeys({ prefix, text }) {
  const [read, searchOn] = useSearch((query) => readKeys(prefix, { ...query, keys: "" }), text);
  const list = loaded(read, ({ found, searched, hasMore }) => [
    table(
      ["Key"],
      found.map(({ key }) => [key, linkBelow(key, prefix)]),
      `None of ${hasMore ? "the first " : ""}${formatCount(searched)} keys matches.`,
    ),
    hasMore && button("Show more keys", searchOn),
  ]);
  return section("Existing keys", "", list);
}

/**
 * Stands for the changes to all keys if the viewer may not read these. A viewer who has one prefix
 * is taken there.
 * @param {{denial: unknown}} props
 */
function OwnKeys({ denial }) {
  const permitted = useRead(readPermitted, []);
  const [first, second] = permitted.data ?? [];
  useEffect(() => {
    if (first?.isFolder && !second) page.go(moveTo("prefix", first.prefix), { replace: true });
  }, [first]);
  const hint = note("You may read only some keys. Choose among them in the tree.");
  return loaded(permitted, () => (first ? hint : failure(denial)));
}

/**
 * @param {import("./api.js").Change} change
 * @param {Bytes} prefix
 */
function changeRow(change, prefix) {
  const { key, type, revision, generation } = change;
  const text = `Before ${revision}`;
  const undo = session.moment
    ? button(text, () => chooseMoment(String(revision - 1)))
    : revertButton(text, { operand: prefix }, { revision: revision - 1 });
  const name = [type === "delete" && tag("deleted"), linkBelow(key, prefix)];
  const cells = [name, changeTime(change), authorCell(change), undo || revision];
  return [`${generation} ${revision} ${key}`, ...cells];
}

/** @param {{prefix: Bytes, text: string, onlyDeleted: boolean}} props */
function Changes({ prefix, text, onlyDeleted }) {
  const range = { prefix, keys: "", deletes: onlyDeleted ? "" : undefined };
  const [read, searchOn] = useSearch((query) => readChanges({ ...range, ...query }), text);
  if (prefix === "" && session.token && isDenial(read.error)) {
    return h(OwnKeys, { denial: read.error });
  }
  let last = mayWrite() ? "#Revert prefix to" : "#Revision";
  if (session.moment) last = "#Show the keys";
  const list = loaded(read, ({ found, searched, hasMore }) => [
    table(
      ["Key", "Time", "Author", last],
      found.map((change) => changeRow(change, prefix)),
      searched > 0
        ? `None of ${formatCount(searched)} changes matches.`
        : "The history has no such changes.",
    ),
    hasMore && button("Show older changes", searchOn),
  ]);
  const reach = session.moment ? "up to the chosen moment" : "until the history is compacted";
  return section("Recent changes", reach, list);
}

export function Keys() {
  const kind = bytesField("key") ? "key" : "prefix";
  const path = bytesField(kind) ?? "";
  const [root, setRoot] = useState("");
  const [search, setSearch] = useState("");
  const [onlyDeleted, setOnlyDeleted] = useState(false);
  useLayoutEffect(() => void (path.startsWith(fromText(root)) || setRoot("")), [path]);
  const goToRoot = (/** @type {string} */ typed) => {
    page.go(moveTo("prefix", fromText(typed)), { replace: true });
    setRoot(typed);
  };
  const rootInput = { label: "key prefix", placeholder: "Go to a prefix", text: root };
  const searchInput = { label: "search keys", placeholder: "Search names", text: search };
  const onChange = () => setOnlyDeleted(!onlyDeleted);
  const checkbox = h("input", { type: "checkbox", checked: onlyDeleted, onChange });
  const query = { prefix: path, text: search.toLowerCase(), onlyDeleted };
  const prefixDetails = () => [
    actions(
      writeButton("New key", () => createKey(path)),
      revertButton("Revert…", { operand: path }, null),
      h(TypedInput, { ...searchInput, onTyped: setSearch }),
      h("label", {}, checkbox, "Only deleted keys"),
    ),
    search && !onlyDeleted && h(ExistingKeys, { key: JSON.stringify([path, search]), ...query }),
    h(Changes, { key: JSON.stringify(query), ...query }),
  ];
  const details = kind === "key" ? h(KeyDetails, { key: path, name: path }) : prefixDetails();
  const tree = [
    h(TypedInput, { ...rootInput, onTyped: goToRoot }),
    keyTree(fromText(root), { kind, path }),
  ];
  return h(
    "div",
    { class: "keys", "data-selected": kind },
    h("section", { "aria-label": "all keys" }, tree),
    h("div", { class: "details-pane" }, breadcrumbs(path, "keys"), details),
  );
}
