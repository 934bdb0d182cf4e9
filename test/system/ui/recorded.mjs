// Loads a recording of five real nodes. The leader is partitioned while it receives writes, another
// node is elected, the old leader's entries are truncated when it reconnects, and then the new
// leader is killed.

import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { Replay, stateOf } from "../../../viz/ui/core/replay.js";

export function recordedText() {
  const recording = new URL("../../../docs/examples/five-nodes.ndjson.gz", import.meta.url);
  return gunzipSync(readFileSync(recording)).toString();
}

export function recordedEvents() {
  return recordedText()
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

/** Returns the cluster state that vizor would report after `events`. */
export function stateAfter(events) {
  const replay = new Replay();
  for (const event of events) replay.apply(event);
  return stateOf(replay.live, null);
}
