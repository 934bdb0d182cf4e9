// The tree of keys by path segment. Members add up the sizes, and each folder is read only when it
// is opened and one page at a time, so the browser's work does not depend on the number of keys.

import { h, icon, muted, useLayoutEffect, useState } from "../core/html.js";
import { sanitize } from "../core/sanitize.js";
import { formatCount, formatSize } from "../core/time.js";
import { call, isDenial, readChanges, readKeys, readUsage, scan } from "./api.js";
import { fromText, keyText } from "./bytes.js";
import { button, isFolder, keyLink, loaded, note, SEGMENT_BYTES_MAX } from "./parts.js";
import { useRead } from "./reads.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/**
 * @typedef {{prefix: Bytes, keys: number, live_bytes?: number|undefined, isFolder?: boolean}} Entry
 * @typedef {{kind: "key"|"prefix", path: Bytes}} Selection
 * @typedef {{depth: number, selection: Selection}} Place
 */

const PAGE = 200;
/** Deeper folders open only on a click, because a key can have thousands of segments. */
const DEPTH_OPENED_MAX = 32;

/** The open folders, which stay open while another view is shown. @type {Set<Bytes>} */
const openFolders = new Set();

/** @param {unknown} error */
function nullIfDenied(error) {
  if (isDenial(error)) return null;
  throw error;
}

/** Returns the prefixes and keys that the roles name of a viewer who may not list all keys. */
export async function readPermitted() {
  const { read, write, ranges } = await call("GET", "login");
  /** @type {Entry[]} */
  const entries = [];
  for (const prefix of [...new Set([...read, ...write])].sort().slice(0, PAGE).map(fromText)) {
    const usage = await readUsage(prefix, 1).catch(nullIfDenied);
    if (usage) entries.push({ ...usage, isFolder: true });
  }
  for (const range of ranges.slice(0, PAGE)) {
    const key = atob(range.from_base64);
    const change = (await readChanges({ key, limit: 1, keys: "" }).catch(nullIfDenied))?.items[0];
    if (change?.type === "put") entries.push({ prefix: key, keys: 1, live_bytes: change.size });
  }
  return entries;
}

/**
 * Returns the entries for a segment. If the member has cut its name, these are its whole keys.
 * @param {import("./api.js").Usage} segment
 * @param {Bytes} parent
 * @returns {Promise<Entry[]>}
 */
async function entriesOf(segment, parent) {
  const { prefix, keys, live_bytes: bytes } = segment;
  const isCut = prefix.length - parent.length === SEGMENT_BYTES_MAX;
  if (!isCut || keys === 0 || keys > PAGE)
    return [{ ...segment, isFolder: isFolder(prefix, parent) }];
  const { found } = await scan((at) => readKeys(prefix, { ...at, keys: "", limit: PAGE }), PAGE);
  return found.map(({ key }) => ({
    prefix: key,
    keys: 1,
    live_bytes: keys > 1 ? undefined : bytes,
  }));
}

/**
 * @param {Bytes} prefix
 * @param {number} wanted
 */
async function readFolder(prefix, wanted) {
  const { found, hasMore } = await scan(async (/** @type {{skip?: number}} */ { skip = 0 }) => {
    const { segments, segment_count: count } = await readUsage(prefix, wanted - skip, skip);
    const end = skip + segments.length;
    return { items: segments, next: count > end ? { skip: end } : undefined };
  }, wanted);
  const entries = await Promise.all(found.map((segment) => entriesOf(segment, prefix)));
  // The root can end within a segment, which its rows should show in full.
  return { entries: entries.flat(), hasMore, start: prefix.lastIndexOf("/") + 1 };
}

/**
 * @param {Bytes} root
 * @param {unknown} error Why the viewer cannot list all keys with that prefix.
 */
async function readPermittedFolder(root, error) {
  const isForbidden = /** @type {import("./api.js").ApiError} */ (error).code === "forbidden";
  const entries = (isForbidden ? await readPermitted() : []).filter((entry) =>
    entry.prefix.startsWith(root),
  );
  if (entries.length === 0) throw error;
  return { entries, hasMore: false, start: 0 };
}

/** @param {Place & {entry: Entry, start: number, isOnly: boolean}} props */
function Row({ entry, start, isOnly, depth, selection }) {
  const { prefix, keys, live_bytes: bytes } = entry;
  const mayOpen = depth < DEPTH_OPENED_MAX;
  const leadsToSelection = mayOpen && selection.path.startsWith(prefix);
  const [isOpen, setOpen] = useState(openFolders.has(prefix) || (mayOpen && isOnly));
  useLayoutEffect(() => void (leadsToSelection && setOpen(true)), [selection.path]);
  useLayoutEffect(() => void openFolders[isOpen ? "add" : "delete"](prefix), [isOpen]);
  const [kind, name] = /** @type {const} */ ([
    entry.isFolder ? "prefix" : "key",
    prefix.slice(start) || prefix,
  ]);
  const toggle = entry.isFolder && {
    "aria-expanded": isOpen,
    "aria-label": `keys in ${sanitize(keyText(name))}`,
    onClick: () => setOpen(!isOpen),
  };
  const row = h(
    "div",
    { class: keys === 0 ? "row-deleted" : undefined },
    toggle && h("button", toggle, icon("ArrowRight")),
    keyLink(kind, prefix, name, "keys", selection.kind === kind && selection.path === prefix),
    muted(keys === 0 ? "deleted" : toggle && formatCount(keys)),
    muted(keys > 0 && bytes !== undefined && formatSize(bytes)),
  );
  return h("li", {}, row, toggle && isOpen && h(Folder, { prefix, depth: depth + 1, selection }));
}

/**
 * @param {Place & {prefix: Bytes}} props
 * @returns {import("../core/html.js").Children}
 */
function Folder({ prefix, depth, selection }) {
  const [wanted, setWanted] = useState(PAGE);
  const read = () =>
    readFolder(prefix, wanted).catch((error) =>
      depth === 0 ? readPermittedFolder(prefix, error) : Promise.reject(error),
    );
  return loaded(useRead(read, [wanted]), ({ entries, hasMore, start }) => {
    if (entries.length === 0)
      return note(prefix ? "No key has this prefix." : "The store is empty.");
    const common = { start, isOnly: entries.length === 1, depth, selection };
    const rows = entries.map((entry) =>
      h(Row, { key: `${entry.isFolder} ${entry.prefix}`, entry, ...common }),
    );
    const more = button("Show more", () => setWanted(wanted + PAGE));
    return h("ul", {}, rows, hasMore && h("li", { class: "none" }, more));
  });
}

/**
 * Draws the keys with the prefix `root`, and opens the folders that lead to the selection.
 * @param {Bytes} root
 * @param {Selection} selection
 */
export function keyTree(root, selection) {
  const titles = ["Name", "Keys", "Size"].map((title) => muted(title));
  const head = h("div", { class: "tree-head", "aria-hidden": true }, titles);
  return h(
    "div",
    { class: "tree" },
    head,
    h(Folder, { key: root, prefix: root, depth: 0, selection }),
  );
}
