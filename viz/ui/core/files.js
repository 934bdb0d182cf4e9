// Imports events from NDJSON, as written by nodes or by an earlier export. Exports events as
// NDJSON, or as a self-contained HTML file.

import { PROTOCOL_VERSION } from "./net.js";
import { source } from "./source.js";
import { EMPTY } from "./reduce.js";
import { stateOf } from "./replay.js";
import { sanitize } from "./sanitize.js";
import { summaryOf } from "./schema.js";
import { readText } from "./text_file.js";

const LINES_MAX = 200_000;
const BATCH = 5000;
const HEAD_BYTES = 1 << 20;

/** @typedef {import("./types.js").ClusterEvent} ClusterEvent */
/**
 * @typedef {object} ParsedLog
 * @property {ClusterEvent[]} events
 * @property {number} invalid The number of lines that are not events.
 * @property {string} firstError The error for the first invalid line.
 * @property {boolean} truncated True if the text has more than LINES_MAX lines.
 */

/** @typedef {{name: string, text: string}} Recording A file of graftd events as NDJSON. */

/**
 * Returns true if the line is an event in graftd's JSON format.
 * @param {string} line
 */
function isEvent(line) {
  try {
    const { type, node } = JSON.parse(line);
    return typeof type === "string" && typeof node === "string";
  } catch {
    return false;
  }
}

/** @param {File} file */
async function containsEvents(file) {
  const lines = (await file.slice(0, HEAD_BYTES).text()).split("\n");
  // The last line may be truncated and then does not parse, so check its prefix instead.
  const isCut = file.size > HEAD_BYTES && /^\{"v":\d+,"run":/.test(lines.at(-1) ?? "");
  return isCut || lines.some(isEvent);
}

/**
 * Reads the file that the user dropped or selected. Rejects with a message for the user unless
 * `files` is a single recording.
 * @param {File[]} files
 * @returns {Promise<Recording>}
 */
export async function readRecording(files) {
  const [file] = files;
  if (!file || files.length > 1) {
    throw new Error(`cannot open ${files.length} files: open one recording at a time`);
  }
  if (!(await containsEvents(file))) {
    if (file.name.endsWith(".gz")) {
      throw new Error("The file is compressed; unpack it, or open it with graftd vizor replay.");
    }
    await readText(file, HEAD_BYTES); // If the encoding is the cause, this says so.
    throw new Error(
      `${sanitize(file.name, 80)} is not a recording of graftd events; ` +
        "open an NDJSON export, or a file written by graftd node -events",
    );
  }
  return { name: file.name, text: await file.text() };
}

/**
 * Replaces the store's events with those in the NDJSON `text`, by simulating vizor's messages.
 * Returns a notice for the user: the number of events read, or the reason why there are none.
 * @param {import("./store.js").Store} store
 * @param {string} text
 * @param {string} name
 * @param {number} now ms
 * @param {any} [savedState] The cluster state at the time of the export.
 */
export function openEventLog(store, text, name, now, savedState) {
  const { events, invalid, firstError, truncated } = readLines(text);
  if (events.length === 0) {
    return (
      `${name} has no events${invalid > 0 ? `: ${firstError}` : ""}; ` +
      "expected one JSON object per line"
    );
  }
  source.local = events;
  const { length } = events;
  const first = events[0]?.n ?? 0;
  store.receive(
    {
      type: "welcome",
      version: PROTOCOL_VERSION,
      run: `file ${name} ${now}`,
      first,
      next: first + length,
      from: first,
      keyframe: EMPTY,
    },
    now,
  );
  for (let from = 0; from < length; from += BATCH) {
    store.receive(
      {
        type: "events",
        from: first + from,
        events: events.slice(from, from + BATCH),
        state: null,
        lag_ms: 0,
      },
      now,
    );
  }
  const counters = { events: length, malformed: invalid };
  store.state = stateOf(
    store.replay.live,
    savedState ?? { counters },
    store.timeline.momentAt(Infinity),
  );
  store.setPhase({ name: "file", since: now, retryAt: 0, why: name });
  const notes = [
    invalid > 0 ? `invalid lines: ${invalid}, first at ${firstError}` : "",
    truncated ? `only the first ${LINES_MAX} lines were read` : "",
  ].filter(Boolean);
  return [`${name}: ${length} events`, ...notes].join("; ");
}

/**
 * Parses NDJSON into ordered events with consecutive ordinals.
 * @param {string} text
 * @returns {ParsedLog}
 */
function readLines(text) {
  /** @type {ClusterEvent[]} */
  const events = [];
  let [invalid, firstError] = [0, ""];
  const lines = text.split("\n");
  for (let i = 0; i < Math.min(lines.length, LINES_MAX); i += 1) {
    const line = lines[i]?.trim() ?? "";
    if (line === "") continue;
    try {
      events.push(toEvent(JSON.parse(line)));
    } catch (error) {
      invalid += 1;
      firstError ||= `line ${i + 1}: ${/** @type {Error} */ (error).message}`;
    }
  }
  if (events.some((event) => event.n < 0)) events.sort(byClock);
  // An excerpt of a longer event log keeps its ordinals if they are contiguous.
  const first = Math.max(events[0]?.n ?? 0, 0);
  const contiguous = events.every((event, i) => event.n === first + i);
  const base = contiguous ? first : 0;
  for (const [i, event] of events.entries()) event.n = base + i;
  return { events, invalid, firstError, truncated: lines.length > LINES_MAX };
}

/**
 * Fills in the missing fields of a parsed line. Throws if it has no type or node.
 * @param {any} value
 * @returns {ClusterEvent}
 */
function toEvent(value) {
  if (typeof value?.type !== "string" || typeof value.node !== "string") {
    throw new Error("an event needs a type and a node");
  }
  const at = Number(value.at ?? value.wall ?? value.hlc?.[0]);
  const d = value.d && typeof value.d === "object" ? value.d : {};
  const n = Number.isSafeInteger(value.n) ? value.n : -1;
  const text =
    typeof value.text === "string" ? value.text : `${value.node} ${value.type} ${summaryOf(d)}`;
  return { ...value, n, d, text, at: Number.isFinite(at) ? at : 0 };
}

/**
 * Orders events by hybrid logical clock, node and sequence number, so causes precede effects.
 * @param {any} a
 * @param {any} b
 */
function byClock(a, b) {
  const byTime = (a.hlc?.[0] ?? a.at) - (b.hlc?.[0] ?? b.at);
  if (byTime) return byTime;
  const byCounter = (a.hlc?.[1] ?? 0) - (b.hlc?.[1] ?? 0);
  if (byCounter) return byCounter;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  return (a.seq ?? 0) - (b.seq ?? 0);
}

/** @param {ClusterEvent[]} events */
export function toLines(events) {
  return events.map((event) => `${JSON.stringify(event)}\n`).join("");
}

/**
 * Returns one HTML document that contains the UI and the events, and works without a server.
 * @param {string} index The text of index.html.
 * @param {string} style
 * @param {string} script
 * @param {ClusterEvent[]} events
 * @param {string} kept The data of core/kept.js, as JSON.
 */
export function toStandaloneHtml(index, style, script, events, kept) {
  const policy =
    "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; " +
    "img-src data:; base-uri 'none'; form-action 'none'";
  const [open, close] = ["<scr" + "ipt type=", "</scr" + "ipt>"];
  const head = `<meta http-equiv="Content-Security-Policy" content="${policy}">
<style>${style}</style>
${open}module>${script}${close}
`;
  const data = toLines(events).replaceAll("<", "\\u003c");
  return (
    index
      .replace(/<link rel="stylesheet".*\n<script .*\n/, () => head)
      // Anchored at the end, because the script inserted above contains the same closing tags.
      .replace(
        /<.body>\s*<.html>\s*$/,
        () => `${open}text id=record data-kept="${encodeURIComponent(kept)}">\n${data}${close}`,
      )
  );
}
