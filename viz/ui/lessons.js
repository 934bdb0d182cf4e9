// The entry point of the Raft lessons in vizor, which replays each script in a child process.

import { ScriptError } from "./lessons/engine.js";
import { startLessons } from "./lessons/page.js";

/**
 * @param {string} url
 * @param {RequestInit} [options]
 */
async function request(url, options) {
  const response = await fetch(url, options).catch(() => null);
  if (!response) throw new Error("vizor did not respond. Check that it is still running.");
  const body = await response.json().catch(() => ({}));
  if (response.ok) return body;
  const message = body.message ?? body.error?.message ?? `vizor responded with ${response.status}`;
  throw new ScriptError(message, body.line ?? 0);
}

/** @type {import("./lessons/engine.js").Engine} */
const engine = {
  loadCourse: () => request("api/lessons"),
  runScript: (script) => request("api/lessons/replay", { method: "POST", body: script }),
};
startLessons(engine, location.pathname.endsWith(".html"));
