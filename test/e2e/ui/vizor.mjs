// The real `graftd vizor` on a free port, for what a stand-in cannot show; and runs for it to show.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createWriteStream, existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { finished } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { until } from "./look.mjs";

const HERE = dirname(fileURLToPath(import.meta.url));
export const PROGRAM = process.env.GRAFTD ?? join(HERE, "../../../build/release/graftd");

/** The page as run.sh tests it: packed, else the sources. */
export const UI_DIR = process.env.GRAFTD_UI ?? join(HERE, "../../../viz/ui");

/** Why what needs the program is not tested; false when it is there. */
export const UNBUILT = !existsSync(PROGRAM) &&
  "there is no build/release/graftd: build it, or say where it is with GRAFTD";

/** Why the goals are not measured; false when they are. It takes a minute that is kept for them. */
export const UNMEASURED = process.env.GRAFTD_GOALS !== "1" ? "GRAFTD_GOALS=1 measures them"
  : UNBUILT;

export async function freePort() {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  probe.close();
  await once(probe, "close");
  return port;
}

export async function temporaryDirectory() {
  const path = await mkdtemp(join(tmpdir(), "graftd-goals-"));
  return { path, remove: () => rm(path, { recursive: true, force: true, maxRetries: 3 }) };
}

export class Vizor {
  constructor(port, process) {
    this.port = port;
    this.process = process;
    this.url = `http://127.0.0.1:${port}/`;
  }

  static async start(words, { port = 0, timeoutMs = 60_000 } = {}) {
    const own = port || (await freePort());
    const process = spawn(PROGRAM, ["vizor", ...words, "-addr", `127.0.0.1:${own}`],
      { stdio: ["ignore", "ignore", "pipe"] });
    let said = "";
    process.stderr.on("data", (text) => (said = (said + text).slice(-4000)));
    const vizor = new Vizor(own, process);
    await until("answer", async () => {
      if (process.exitCode !== null) throw new Error(`vizor ended: ${said}`);
      return fetch(`${vizor.url}livez`).then((answer) => answer.ok, () => false);
    }, timeoutMs);
    return vizor;
  }

  async ask(path) {
    return (await fetch(new URL(path, this.url))).json();
  }

  async ingest(lines) {
    const answer = await fetch(`${this.url}ingest`, { method: "POST", body: lines });
    if (answer.status !== 200) throw new Error(`/ingest answered ${answer.status}`);
    return answer.json();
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

// ---- runs ----

export const MILLION = 1_000_000;
const AT_ONCE = 50_000;
export const APART_US = 200;
const NODES = ["n0", "n1", "n2"];

/**
 * Writes a run of a million events: long idle, then a run of the simulator with all that happens in
 * one. Written in a second, and read in a few, because the idle part's events are short.
 */
export async function writeMillion(path) {
  const told = (await simulated(path, 7, 20)).trimEnd();
  // Its nodes are in a later life than the idle ones.
  const last = inLaterLife(told);
  const count = told.split("\n").length;
  const idle = MILLION - count;
  const begin = Number(/"hlc":\[(\d+)/.exec(told)[1]) - (idle + 1000) * APART_US;
  const out = createWriteStream(path);
  for (let from = 0; from < idle; from += AT_ONCE) {
    const some = Math.min(AT_ONCE, idle - from);
    if (!out.write(idleLines(from, some, begin))) await once(out, "drain");
  }
  out.end(`${last}\n`);
  await finished(out);
}

// A run of the deterministic simulator, as lines. Its nodes' clocks are up to an hour apart: without
// the simulator's own numbers and times vizor has to put them in order, as it does with real ones.
export async function simulated(path, seed, seconds) {
  const words = ["chaos", "sim", "-seed", String(seed), "-seconds", String(seconds)];
  await promisify(execFile)(PROGRAM, [...words, "-events", path]);
  return (await readFile(path, "utf8")).replace(/,"n":\d+,"at":\d+}$/gm, "}");
}

/** The events of a run as if each node had lived once before. */
export function inLaterLife(lines) {
  const later = (_, before, inc) => before + String(Number(inc) + 1);
  return lines.replace(/("inc":)(\d+)/g, later).replace(/("cause":"[^"/]+\/)(\d+)/g, later)
    .replace(/("id":"[^".]+\.)(\d+)/g, later);
}

/** Lines of an idle cluster, from number `from` on; number 0 is at `begin`, in microseconds. */
export function idleLines(from, count, begin) {
  return Array.from({ length: count }, (_, i) => idleLine(from + i, begin + (from + i) * APART_US))
    .join("");
}

function idleLine(at, us) {
  const node = NODES[at % NODES.length];
  const seq = Math.floor(at / NODES.length) + 1;
  return `{"v":1,"run":"idle","node":"${node}","inc":1,"seq":${seq},"hlc":[${us},0],"wall":${us},` +
    `"type":"quorum.check","term":1,"mod":"raft","lvl":"debug","d":{"ok":true}}\n`;
}
