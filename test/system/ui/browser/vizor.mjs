// Starts a real `graftd vizor` for tests that the fake cannot serve, and generates large
// recordings.

import { execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createWriteStream, existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { finished } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { until } from "./helpers.mjs";

const HERE = dirname(fileURLToPath(import.meta.url));
export const PROGRAM = process.env.GRAFTD ?? join(HERE, "../../../../build/release/graftd");

/** The web UI under test: the bundle if run.sh found one, otherwise the sources. */
export const UI_DIR = process.env.GRAFTD_UI ?? join(HERE, "../../../../viz/ui");

/** The skip reason for tests that need the graftd binary, or false if the binary exists. */
export const SKIP_IF_NOT_BUILT =
  !existsSync(PROGRAM) &&
  "build/release/graftd does not exist: build it, or set GRAFTD to its path";

/** The skip reason for HTML exports, or false. Only the bundled UI can export itself. */
export const SKIP_IF_NOT_BUNDLED =
  !process.env.GRAFTD_UI && "the web UI is not bundled: build it and use run.sh";

/** The skip reason for the performance tests, which take a minute, or false if they are enabled. */
export const SKIP_PERFORMANCE =
  process.env.GRAFTD_GOALS !== "1" ? "set GRAFTD_GOALS=1 to run this test" : SKIP_IF_NOT_BUILT;

/**
 * Returns an unused port below the ephemeral range, where an outgoing connection cannot take it before its server
 * starts. As in test/harness/ports.py, an abstract Unix socket reserves it against other tests.
 */
export async function freePort() {
  for (;;) {
    const port = randomInt(15_000, 31_000);
    const reservation = await tryToListen({ path: `\0graftd-test-port-${port}` });
    reservation?.unref();
    const probe = reservation && (await tryToListen({ port, host: "127.0.0.1" }));
    if (probe) {
      await once(probe.close(), "close");
      return port;
    }
  }
}

function tryToListen(address) {
  const server = createServer().listen(address);
  return once(server, "listening").then(
    () => server,
    () => null,
  );
}

/** Creates a temporary directory and returns {path, remove}. */
export async function temporaryDirectory() {
  const path = await mkdtemp(join(tmpdir(), "graftd-goals-"));
  return { path, remove: () => rm(path, { recursive: true, force: true, maxRetries: 3 }) };
}

/** A `graftd vizor` child process. */
export class Vizor {
  constructor(port, process) {
    this.port = port;
    this.process = process;
    this.url = `http://127.0.0.1:${port}/`;
  }

  /** Runs `graftd vizor ...args` on `port` (by default a free one) and waits until it responds. */
  static async start(args, { port = 0, timeoutMs = 60_000 } = {}) {
    const actualPort = port || (await freePort());
    const process = spawn(PROGRAM, ["vizor", ...args, "-addr", `127.0.0.1:${actualPort}`], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    let stderr = "";
    process.stderr.on("data", (text) => (stderr = (stderr + text).slice(-4000)));
    const vizor = new Vizor(actualPort, process);
    await until(
      "respond",
      async () => {
        if (process.exitCode !== null) throw new Error(`vizor exited: ${stderr}`);
        return fetch(`${vizor.url}livez`).then(
          (response) => response.ok,
          () => false,
        );
      },
      timeoutMs,
    );
    return vizor;
  }

  async getJson(path) {
    return (await fetch(new URL(path, this.url))).json();
  }

  /** Posts NDJSON event lines. Throws unless the status is 200. */
  async ingest(lines) {
    const response = await fetch(`${this.url}ingest`, { method: "POST", body: lines });
    if (response.status !== 200) throw new Error(`/ingest returned ${response.status}`);
    return response.json();
  }

  async residentMb() {
    const status = await readFile(`/proc/${this.process.pid}/status`, "utf8");
    return Number(/VmRSS:\s+(\d+)/.exec(status)[1]) / 1024;
  }

  async stop() {
    if (this.process.exitCode === null) {
      this.process.kill();
      await once(this.process, "exit");
    }
  }
}

// ---- Generated recordings ----

const MILLION = 1_000_000;
const WRITE_BATCH = 50_000;
/** The time between generated events, which corresponds to 5,000 events per second. */
export const INTERVAL_US = 200;
const NODES = ["n0", "n1", "n2"];

/**
 * Writes a recording of a million events to `path`: a long idle period followed by a simulator run.
 * The idle events are short, so the file takes a second to write and a few seconds to read.
 */
export async function writeMillion(path) {
  const ndjson = (await runSimulatorWithOrderedEvents(path)).trimEnd();
  // The simulated nodes have the same names as the idle ones, so they need a later incarnation.
  const last = nextIncarnation(ndjson);
  const count = ndjson.split("\n").length;
  const idle = MILLION - count;
  const begin = Number(/"hlc":\[(\d+)/.exec(ndjson)[1]) - (idle + 1000) * INTERVAL_US;
  const out = createWriteStream(path);
  for (let from = 0; from < idle; from += WRITE_BATCH) {
    const size = Math.min(WRITE_BATCH, idle - from);
    if (!out.write(idleLines(from, size, begin))) await once(out, "drain");
  }
  out.end(`${last}\n`);
  await finished(out);
}

/**
 * Runs the deterministic simulator, which writes to `path`, and returns its events as NDJSON. The
 * nodes' clocks are up to an hour apart. The simulator's ordinals and times are removed, so that
 * vizor has to order the events as it does for real nodes.
 */
export async function runSimulator(path, seed, seconds) {
  const simulator = PROGRAM.replace(/[^/]*$/, "graftd_sim");
  const args = ["--seed", String(seed), "--seconds", String(seconds), "--events", path];
  await promisify(execFile)(simulator, [...args, "--stream", "--event-faults", "none"]);
  return (await readFile(path, "utf8")).replace(/,"n":\d+,"at":\d+}$/gm, "}");
}

// Returns the first run whose hybrid logical clocks order all events. They do not if the simulator
// moves a node's clock by more than ten minutes (Recorder::clock_skew_max). Which seeds do that
// changes with the simulator, so no seed is fixed here.
async function runSimulatorWithOrderedEvents(path) {
  const SKEW_MAX_US = 600e6;
  for (let seed = 1; ; seed += 1) {
    const ndjson = await runSimulator(path, seed, 20);
    const times = [...ndjson.matchAll(/"wall":(\d+)/g)].map((match) => Number(match[1]));
    const hasSmallSkew = times.every((time) => Math.abs(time - times[0]) < SKEW_MAX_US / 2);
    if (hasSmallSkew && endsAfterItsFaults(ndjson)) return ndjson;
  }
}

// The fault injector's clock is independent of the nodes' clocks. If it is ahead, its last kill can
// be ordered after the restart, and the recording then ends without a leader.
function endsAfterItsFaults(ndjson) {
  const events = ndjson
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  const lastTime = (type) => events.findLast((event) => event.type === type)?.hlc[0] ?? 0;
  return lastTime("msg.send") > lastTime("fault.end");
}

/** Returns the NDJSON `lines` with every incarnation number increased by one. */
export function nextIncarnation(lines) {
  const increment = (_, before, inc) => before + String(Number(inc) + 1);
  return lines
    .replace(/("inc":)(\d+)/g, increment)
    .replace(/("cause":"[^"/]+\/)(\d+)/g, increment)
    .replace(/("id":"[^".]+\.)(\d+)/g, increment);
}

/**
 * Returns `count` NDJSON events of an idle cluster, starting with number `from`. Event 0 occurs at
 * `begin`, in microseconds.
 */
export function idleLines(from, count, begin) {
  return Array.from({ length: count }, (_, i) =>
    idleLine(from + i, begin + (from + i) * INTERVAL_US),
  ).join("");
}

function idleLine(at, us) {
  const node = NODES[at % NODES.length];
  const seq = Math.floor(at / NODES.length) + 1;
  return (
    `{"v":1,"run":"idle","node":"${node}","inc":1,"seq":${seq},"hlc":[${us},0],"wall":${us},` +
    `"type":"quorum.check","term":1,"mod":"raft","lvl":"debug","d":{"ok":true}}\n`
  );
}
