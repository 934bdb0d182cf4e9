// The space view: how much of the quota is in use, and by which prefixes.

import { h, muted } from "../core/html.js";
import { page } from "../core/page.js";
import { formatCount, formatSize } from "../core/time.js";
import { readUsage, session } from "./api.js";
import {
  breadcrumbs,
  bytesField,
  isFolder,
  keyLink,
  legend,
  loaded,
  meter,
  note,
} from "./parts.js";
import { useRead } from "./reads.js";
import { table } from "./table.js";

/** @typedef {import("./api.js").Usage} Usage */

const SEGMENTS_SHOWN = 25;
const COLORS = 5;
/** Without a prefix in the URL, the view descends into a segment that has this share. */
const DOMINANT_SHARE = 0.9;

/**
 * Returns what counts toward the closer quota. Members count the memory only if that is scarcer.
 * @param {Usage} usage
 */
function bytesOf(usage) {
  return usage.memory_bytes ?? usage.live_bytes + usage.history_bytes;
}

/** Returns the quota and its use according to the members' reports, or zeros. */
async function readQuota() {
  const { members } = await (await fetch("api/members", { cache: "no-store" })).json();
  const member = members.find(
    (/** @type {any} */ { current, db_bytes: sizes }) => current && sizes.at(-1) !== null,
  );
  const used = member?.memory_scarcer ? member.counted_bytes : member?.db_bytes.at(-1);
  return { quota: member?.quota_bytes ?? 0, used: used ?? 0 };
}

/** @param {import("./bytes.js").Bytes|undefined} prefix Undefined to find the interesting one. */
async function readSpace(prefix) {
  let usage = await readUsage(prefix ?? "", SEGMENTS_SHOWN);
  const { quota, used: reported } = await readQuota();
  // An archive has no members that report, so under a prefix the size of its store is unknown.
  const used = prefix ? reported : bytesOf(usage);
  for (let depth = 0; prefix === undefined && depth < 3; depth += 1) {
    const [first] = usage.segments;
    if (!first || !isFolder(first.prefix, usage.prefix)) break;
    if (bytesOf(first) < DOMINANT_SHARE * bytesOf(usage)) break;
    usage = await readUsage(first.prefix, SEGMENTS_SHOWN);
  }
  return { usage, quota, used: Math.max(used, bytesOf(usage)), isPart: prefix && used === 0 };
}

/** @typedef {Awaited<ReturnType<typeof readSpace>>} Space */

/** @param {Space} space */
function quotaPicture({ usage, quota, used, isPart }) {
  const largest = usage.segments.slice(0, COLORS);
  const other = used - largest.reduce((sum, segment) => sum + bytesOf(segment), 0);
  const percent = (/** @type {number} */ bytes, /** @type {number} */ of) =>
    bytes < of / 1000 ? "<0.1%" : `${Number(((100 * bytes) / (of || 1)).toPrecision(2))}%`;
  /** @type {[string, number][]} */
  const parts = largest.map((segment, i) => [`m${i}`, bytesOf(segment)]);
  /** @type {[string, import("../core/html.js").Children][]} */
  const names = largest.map((segment, i) => [
    `m${i}`,
    [segmentLink(segment, usage), ` ${percent(bytesOf(segment), used)}`],
  ]);
  if (other > 0) names.push(["other", "all other keys"]);
  const limit = quota > 0 ? ` of ${formatSize(quota)}` : "";
  const share = ` ${percent(used, quota)} of the ${usage.memory_bytes ? "memory quota" : "quota"}`;
  const heading = `${formatSize(used)}${limit} ${isPart ? "under this prefix" : "in use"}`;
  return h(
    "section",
    { class: "quota" },
    h("h2", {}, heading, quota > 0 && muted(share)),
    quota > 0 && meter([["used", used]], Math.max(quota, used)),
    h("h2", { class: "part" }, "What fills it"),
    meter([...parts, ["other", other]], used),
    legend(names),
  );
}

/**
 * @param {Usage} segment
 * @param {Usage} parent
 */
function segmentLink({ prefix, group }, parent) {
  const shown = prefix.slice(parent.prefix.lastIndexOf("/") + 1) || prefix;
  if (group) return keyLink("prefix", prefix, `${shown}*`, "space");
  return isFolder(prefix, parent.prefix)
    ? keyLink("prefix", prefix, shown, "space")
    : keyLink("key", prefix, shown);
}

/** @param {Space} space */
function drawSpace(space) {
  const { usage } = space;
  const { segments, segment_count: count } = usage;
  const rows = segments.map((segment) => [
    segment.prefix,
    segmentLink(segment, usage),
    meter(
      segment.memory_bytes
        ? [["used", segment.memory_bytes]]
        : [
            ["live-data", segment.live_bytes],
            ["history", segment.history_bytes],
          ],
      bytesOf(segments[0] ?? segment),
    ),
    formatCount(segment.keys),
    formatSize(segment.live_bytes),
    formatSize(segment.history_bytes),
  ]);
  const browse = keyLink("prefix", usage.prefix, "Browse these keys");
  const history = session.moment ? "from the preceding base on" : "which compaction frees";
  return [
    quotaPicture(space),
    h("div", { class: "actions" }, breadcrumbs(usage.prefix, "space"), browse),
    legend([
      ["live-data", `${formatSize(usage.live_bytes)} live, which only deletion frees`],
      ["history", `${formatSize(usage.history_bytes)} history, ${history}`],
    ]),
    table(
      ["Prefix", usage.memory_bytes ? "Memory" : "Size", "#Keys", "#Live", "#History"],
      rows,
      "No key has this prefix.",
    ),
    count > rows.length && note(`These are the ${rows.length} largest of ${formatCount(count)}.`),
  ];
}

export function Space() {
  const prefix = bytesField("prefix") ?? (page.field("top") ? "" : undefined);
  const space = useRead(() => readSpace(prefix), [prefix]);
  return loaded(space, drawSpace);
}
