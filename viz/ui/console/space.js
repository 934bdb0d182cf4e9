// The space view: how much of the quota is in use, and by which prefixes.

import { el, muted } from "../core/dom.js";
import { formatCount, formatSize } from "../core/time.js";
import { readUsage, session } from "./api.js";
import { fragmentField } from "./bytes.js";
import { breadcrumbs, isFolder, keyLink, legend, meter, table } from "./parts.js";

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

/**
 * @param {Usage & {segments: Usage[]}} usage
 * @param {{quota: number, used: number}} store
 */
function quotaPicture(usage, { quota, used: reported }) {
  const used = Math.max(usage.prefix === "" ? 0 : reported, bytesOf(usage));
  const largest = usage.segments.slice(0, COLORS);
  const other = used - largest.reduce((sum, segment) => sum + bytesOf(segment), 0);
  /** @type {[string, number][]} */
  const parts = largest.map((segment, i) => [`m${i}`, bytesOf(segment)]);
  const percent = (/** @type {number} */ bytes, /** @type {number} */ of) =>
    bytes < of / 1000 ? "<0.1%" : `${Number(((100 * bytes) / (of || 1)).toPrecision(2))}%`;
  const name = usage.memory_bytes ? "memory quota" : "quota";
  return el(
    "section",
    { class: "quota" },
    el(
      "h2",
      {},
      quota > 0
        ? `${formatSize(used)} of ${formatSize(quota)} in use`
        : `${formatSize(used)} in use`,
      quota > 0 && muted(` ${percent(used, quota)} of the ${name}`),
    ),
    quota > 0 && meter([["used", used]], Math.max(quota, used)),
    el("h2", { class: "part" }, "What fills it"),
    meter([...parts, ["other", other]], used),
    legend([
      ...largest.map(
        (segment, i) =>
          /** @type {[string, Node]} */ ([
            `m${i}`,
            el("span", {}, segmentLink(segment, usage), ` ${percent(bytesOf(segment), used)}`),
          ]),
      ),
      ...(other > 0 ? [/** @type {[string, string]} */ (["other", "all other keys"])] : []),
    ]),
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

export async function spaceView() {
  const prefix = fragmentField(location.hash, "prefix");
  let usage = await readUsage(prefix ?? "", SEGMENTS_SHOWN);
  for (let depth = 0; prefix === undefined && depth < 3; depth += 1) {
    const [first] = usage.segments;
    if (!first || !isFolder(first.prefix, usage.prefix)) break;
    if (bytesOf(first) < DOMINANT_SHARE * bytesOf(usage)) break;
    usage = await readUsage(first.prefix, SEGMENTS_SHOWN);
  }
  const { segments, segment_count: count } = usage;
  const rows = segments.map((segment) => [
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
  return [
    quotaPicture(usage, await readQuota()),
    el(
      "div",
      { class: "actions" },
      breadcrumbs(usage.prefix, "space"),
      keyLink("prefix", usage.prefix, "Browse these keys"),
    ),
    legend([
      ["live-data", `${formatSize(usage.live_bytes)} live, which only deletion frees`],
      [
        "history",
        `${formatSize(usage.history_bytes)} history, ${
          session.moment ? "from the preceding base on" : "which compaction frees"
        }`,
      ],
    ]),
    table(
      ["Prefix", usage.memory_bytes ? "Memory" : "Size", "#Keys", "#Live", "#History"],
      rows,
      "No key has this prefix.",
    ),
    count > rows.length &&
      el(
        "p",
        { class: "muted none" },
        `These are the ${rows.length} largest of ${formatCount(count)}.`,
      ),
  ];
}
