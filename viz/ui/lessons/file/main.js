// The entry point of graftd-lessons.html, the course in one file (cmake/pack_lessons.py). Its
// engine is WebAssembly in a worker (worker.js), so that a script cannot stop the page. The limits
// and their messages are those of cmd/vizor/replay_process.cpp.

import { ScriptError } from "../engine.js";
import { startLessons } from "../page.js";

const SCRIPT_BYTES_MAX = 256 << 10;
const REPLAY_SECONDS_MAX = 5;

/**
 * `worker` is the worker's code, and `engine` is the WebAssembly, compressed and in Base64.
 * @type {{course: {id: string, text: string}[], worker: string, engine: string}}
 */
const payload = JSON.parse(document.getElementById("payload")?.textContent ?? "");
// From a disk, a browser starts a worker only from a blob, and Chromium only a classic one.
const workerUrl = URL.createObjectURL(new Blob([payload.worker], { type: "text/javascript" }));
/** @type {Worker|null} */
let worker = null;

function unpackEngine() {
  const text = atob(payload.engine);
  const bytes = new Uint8Array(text.length).map((_, i) => text.charCodeAt(i));
  const stream = new Response(bytes).body?.pipeThrough(new DecompressionStream("gzip"));
  return new Response(stream).arrayBuffer();
}

/** @returns {Promise<Worker>} */
async function startWorker() {
  const engine = await unpackEngine();
  const started = new Worker(workerUrl);
  return new Promise((resolve, reject) => {
    const fail = (/** @type {string} */ reason) => {
      started.terminate();
      reject(new Error(reason));
    };
    started.onerror = ({ message }) => fail(message || "this page may not start a worker");
    started.onmessage = ({ data }) => (data.error ? fail(data.error) : resolve(started));
    started.postMessage({ engine });
  });
}

/**
 * @param {Error} error
 * @returns {never}
 */
function explainFailedStart({ message }) {
  throw new Error(
    "The lessons cannot start, because they need WebAssembly in a worker. Download " +
      `this file, and open it in a current Chrome, Firefox or Safari. The cause: ${message}`,
  );
}

/**
 * @param {Worker} running
 * @param {Uint8Array} script
 * @returns {Promise<string>} The replay as JSON.
 */
function replayIn(running, script) {
  return new Promise((resolve, reject) => {
    let line = 0;
    const fail = (/** @type {string} */ message) => reject(new ScriptError(message, line));
    const timer = setTimeout(
      () =>
        fail(
          `the scenario takes longer than ${REPLAY_SECONDS_MAX} s ` +
            "to replay; use shorter durations or fewer commands",
        ),
      REPLAY_SECONDS_MAX * 1000,
    );
    running.onmessage = ({ data }) => {
      if ("line" in data) {
        line = data.line;
        return;
      }
      clearTimeout(timer);
      if ("error" in data) fail(data.error);
      else resolve(data.json);
    };
    running.postMessage({ script });
  });
}

/** @param {string} text */
async function runScript(text) {
  const script = new TextEncoder().encode(text);
  if (script.length > SCRIPT_BYTES_MAX) {
    throw new Error(`The script has more than ${SCRIPT_BYTES_MAX >> 10} KiB. Make it smaller.`);
  }
  worker ??= await startWorker().catch(explainFailedStart);
  try {
    return JSON.parse(await replayIn(worker, script));
  } catch (error) {
    // The engine may still be running, or may have stopped halfway.
    worker.terminate();
    worker = null;
    throw error;
  }
}

const loadCourse = async () => ({ course: payload.course, file: null });
startLessons({ loadCourse, runScript }, false);
