// One key, with its value and its versions.

import { h, muted, useState } from "../core/html.js";
import { formatDuration } from "../core/time.js";
import { deleteKey, editKey } from "./actions.js";
import { call, describe, readChanges, scan, session } from "./api.js";
import { leaseText } from "./bytes.js";
import { writeButton } from "./form.js";
import { actions, authorCell, button, changeTime, loaded, note, section, tag } from "./parts.js";
import { useRead } from "./reads.js";
import { revertButton } from "./revert.js";
import { Value } from "./value.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./api.js").Change} Change */

const PAGE = 20;

/** @param {Change} change */
const idOf = ({ generation, revision }) => `${generation} ${revision}`;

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

/** @param {{changes: Change[], index: number}} props */
function Version({ changes, index }) {
  const [wasOpened, setOpened] = useState(false);
  const change = /** @type {Change} */ (changes[index]);
  const { key, type, value = "", version, revision } = change;
  const before = changes[index + 1]?.value;
  const isPut = type === "put";
  const label = version === 1 ? "created" : "changed";
  const restored = isPut ? index : index + 1;
  const text = isPut ? "Restore this version" : "Restore the deleted version";
  const body = () => [
    isPut && h(Value, { name: key, value, before }),
    !isPut && before !== undefined && h(Value, { name: key, value: before }),
    changes[restored] &&
      (restored > 0 || session.moment) &&
      revertButton(text, { operand: key, exact: true }, lastMomentOf(changes, restored)),
  ];
  const facts = [changeTime(change), authorCell(change), muted(`revision ${revision}`)];
  return h(
    "details",
    { onToggle: () => setOpened(true) },
    h("summary", {}, tag(isPut ? label : "deleted"), facts),
    wasOpened && h("div", {}, body()),
  );
}

/**
 * Returns the moment to which a deleted key is restored. Kubernetes first marks an object as being
 * deleted, so that is the version before the mark.
 * @param {Change[]} changes
 */
async function findRestorable(changes) {
  for (const [index, { key, type, value = "" }] of changes.entries()) {
    if (type === "delete" || (await describe(key, value)).is_being_deleted) continue;
    return lastMomentOf(changes, index);
  }
  return null;
}

/**
 * @param {Bytes} key
 * @param {number} count
 */
async function readKey(key, count) {
  // The diff of the last version that is shown needs one more.
  const limit = count + 1;
  const { found: changes } = await scan((at) => readChanges({ key, limit, ...at }), limit);
  const { type, lease } = changes[0] ?? {};
  const status = lease && (await call("GET", `leases/${lease}`).catch(() => null));
  const restorable = type === "delete" ? await findRestorable(changes) : null;
  return { changes, count, leftMs: status?.left_ms, restorable };
}

/**
 * @param {Change} deletion
 * @param {import("./revert.js").Target|null} target
 */
function deletedActions(deletion, target) {
  const { key, address, lease_expired: isExpired } = deletion;
  const author = (isExpired || address) && [isExpired ? ": " : " by ", authorCell(deletion)];
  const [, root = "", namespace] = /^(.*\/)namespaces\/([^/]+)$/.exec(key) ?? [];
  return actions(
    h("p", { class: "gone" }, "Deleted at ", changeTime(deletion), author),
    target && [
      revertButton("Restore", { operand: key, exact: true }, target),
      namespace && revertButton("Restore with its objects", { operand: root, namespace }, target),
    ],
  );
}

/** @param {{name: Bytes}} props */
export function KeyDetails({ name }) {
  const [wanted, setWanted] = useState(PAGE);
  const read = useRead(() => readKey(name, wanted), [wanted]);
  return loaded(read, ({ changes, count, leftMs, restorable }) => {
    const [latest] = changes;
    if (!latest) return note("There is no such key, nor in the history.");
    const lastPut = changes.find(({ type }) => type === "put");
    const edit = writeButton("Edit", () => editKey(latest));
    const remove = writeButton("Delete", () => deleteKey(latest));
    const expiry =
      leftMs >= 0 && muted(` · expires in ${formatDuration(leftMs * 1000)} unless it is renewed`);
    const versions = changes
      .slice(0, count)
      .map((change, index) => h(Version, { key: idOf(change), changes, index }));
    const more =
      changes.length > count && button("Show older versions", () => setWanted(count + PAGE));
    const list = h("div", { class: "versions" }, versions, more);
    return [
      latest.type === "put" ? actions(edit, remove) : deletedActions(latest, restorable),
      latest.lease && h("p", {}, `Lease ${leaseText(latest.lease)}`, expiry),
      lastPut && h(Value, { key: idOf(lastPut), name, value: lastPut.value ?? "" }),
      section("Versions", "newest first; open one to see what changed", list),
    ];
  });
}
