// Runs the lessons' engine (viz/raft/lessons/web_main.cpp) in the worker of main.js. The code that
// Emscripten generates precedes this file, and defines createEngine().
//
// {engine}, the WebAssembly, comes first, and is answered with {}. Each {script} is then answered
// with a {line} before each command, and with {json}. A failure of either is answered with {error}.

const OUTPUT_MIB_MAX = 4;
/** The results of replay() in web_main.cpp. */
const STATUS = { replayed: 0, badLine: 1, outOfMemory: 2 };

/** Emscripten's `Module`. @type {any} */
let engine = null;
let lastError = "";

/** @param {ArrayBuffer} bytes */
async function start(bytes) {
  try {
    const module = await WebAssembly.compile(bytes);
    engine = await /** @type {any} */ (globalThis).createEngine({
      instantiateWasm: (/** @type {WebAssembly.Imports} */ imports, /** @type {Function} */ done) =>
        done(new WebAssembly.Instance(module, imports), module),
      printErr: (/** @type {string} */ text) => {
        // Emscripten adds a line of its own after the reason for an abort.
        if (!text.startsWith("Aborted(")) lastError = text;
      },
    });
    engine.onLine = (/** @type {number} */ line) => postMessage({ line });
    return {};
  } catch (error) {
    return { error: String(error) };
  }
}

/** @param {Uint8Array} script */
function replay(script) {
  engine.script = script;
  let status;
  try {
    status = engine._replay(script.length);
  } catch (error) {
    return {
      error:
        "a server has stopped in a state that Raft never reaches; check the commands " +
        `log and option (${lastError || error})`,
    };
  }
  if (status === STATUS.outOfMemory) {
    return { error: "the scenario needs more than 128 MiB of memory; make it smaller" };
  }
  if (engine.text.length > OUTPUT_MIB_MAX << 20) {
    return {
      error:
        `the logs and messages of the scenario exceed ${OUTPUT_MIB_MAX} MiB; make it ` + "smaller",
    };
  }
  const text = new TextDecoder().decode(engine.text);
  return status === STATUS.replayed ? { json: text } : { error: text };
}

onmessage = async ({ data }) => {
  postMessage(data.engine ? await start(data.engine) : replay(data.script));
};
