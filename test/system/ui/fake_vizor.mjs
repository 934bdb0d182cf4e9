// A fake `graftd vizor` for the browser tests. It serves the web UI's files, the WebSocket and the
// parts of the HTTP API that the UI uses, and the test controls every event. The WebSocket supports
// only unfragmented text messages.

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { dirname, extname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { EMPTY_TIMELINE } from "./timelines.mjs";

// The bundle if run.sh found one, otherwise the sources.
const UI_DIR =
  process.env.GRAFTD_UI ?? join(dirname(fileURLToPath(import.meta.url)), "../../../viz/ui");
const WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const BATCH_MAX = 5000;

const CSP =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
  "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
  "require-trusted-types-for 'script'; trusted-types 'none'";

const TYPES = { ".html": "text/html; charset=utf-8", ".js": "text/javascript", ".css": "text/css" };

/** Returns the cluster state that vizor reports before it has received any event. */
export function emptyState() {
  return {
    verdict: { level: "warn", text: "" },
    leader: null,
    term: 0,
    commit: 0,
    nodes: {},
    faults: [],
    counters: { events: 0, duplicates: 0, malformed: 0, gaps: 0, late: 0 },
    violations: [],
    checks: [],
  };
}

// Encodes `text` as one unmasked WebSocket text frame (RFC 6455 §5.2).
function encodeFrame(text) {
  const body = Buffer.from(text);
  if (body.length < 126) return Buffer.concat([Buffer.from([0x81, body.length]), body]);
  const header = Buffer.alloc(body.length < 65536 ? 4 : 10);
  header[0] = 0x81;
  if (body.length < 65536) {
    header[1] = 126;
    header.writeUInt16BE(body.length, 2);
  } else {
    header[1] = 127;
    header.writeBigUInt64BE(BigInt(body.length), 2);
  }
  return Buffer.concat([header, body]);
}

// Decodes one masked text frame of less than 64 KiB. Returns null for other frame types.
function decodeFrame(buffer) {
  if (buffer.length < 6 || (buffer[0] & 0x0f) !== 1) return null;
  const short = buffer[1] & 0x7f;
  const at = short === 126 ? 4 : 2;
  const length = short === 126 ? buffer.readUInt16BE(2) : short;
  const mask = buffer.subarray(at, at + 4);
  const body = Buffer.from(buffer.subarray(at + 4, at + 4 + length));
  for (let i = 0; i < body.length; i += 1) body[i] ^= mask[i % 4];
  return body.toString();
}

/** The fake server. Tests read and assign its fields directly. */
export class FakeVizor {
  constructor() {
    this.events = [];
    this.state = emptyState();
    this.timeline = EMPTY_TIMELINE;
    this.members = { at: 0, members: [] };
    this.recorded = false; // If true, "welcome" announces a finished recording.
    this.unresponsive = false; // If true, /api/story and "hello" get no response.
    this.clients = new Set(); // The WebSockets that have been sent "welcome".
    this.sockets = new Set(); // All WebSockets.
    this.hellos = []; // The `after` ordinal of each "hello".
    this.fetched = []; // [from, count] of each /api/events request.
    this.violations = 0;
    this.version = 1;
    this.run = "first";
    this.port = 0;
  }

  /** Starts listening and returns the base URL. After stop(), it reuses the same port. */
  async start() {
    this.server = createServer((request, response) => this.#handleRequest(request, response));
    this.server.on("upgrade", (request, socket) => this.#upgrade(request, socket));
    await new Promise((done) => this.server.listen(this.port, "127.0.0.1", done));
    this.port = this.server.address().port;
    return `http://127.0.0.1:${this.port}/`;
  }

  async stop() {
    for (const socket of this.sockets) socket.destroy();
    this.clients.clear();
    this.server.closeAllConnections?.();
    await new Promise((done) => this.server.close(done));
  }

  async #handleRequest(request, response) {
    const url = new URL(request.url, "http://x");
    const send = (status, type, body) => {
      response.writeHead(status, {
        "content-type": type,
        "content-security-policy": CSP,
        "x-content-type-options": "nosniff",
        "referrer-policy": "no-referrer",
      });
      response.end(body);
    };
    if (url.pathname === "/api/events") {
      const from = Number(url.searchParams.get("from") ?? 0);
      const count = Math.min(Number(url.searchParams.get("n") ?? 100), 5000);
      this.fetched.push([from, count]);
      return send(200, "application/json", JSON.stringify(this.events.slice(from, from + count)));
    }
    if (url.pathname === "/api/keyframes") return send(200, "application/json", "[]");
    if (url.pathname === "/api/stats") {
      const events = this.events.slice(Number(url.searchParams.get("from")));
      return send(
        200,
        "application/json",
        JSON.stringify(events.filter(({ type }) => type === "node.stat")),
      );
    }
    if (url.pathname === "/api/store") {
      return send(
        404,
        "application/json",
        JSON.stringify({ error: { code: "no_store", message: "the fake vizor has no store" } }),
      );
    }
    if (url.pathname === "/api/members") {
      return send(200, "application/json", JSON.stringify(this.members));
    }
    if (url.pathname === "/api/status") {
      return send(200, "application/json", JSON.stringify(this.state));
    }
    if (url.pathname === "/api/story") {
      if (this.unresponsive) return;
      return send(200, "application/json", JSON.stringify(this.timeline));
    }
    if (url.pathname === "/api/search") {
      const { q, before, from = 0, n = 1000, type } = Object.fromEntries(url.searchParams);
      const end = this.events.length;
      const range = before
        ? this.events.slice(0, Number(before)).reverse()
        : this.events.slice(Number(from));
      const numbers = range
        .filter((event) => !type || event.type === type)
        .filter((event) => JSON.stringify(event).toLowerCase().includes(q.toLowerCase()))
        .map((event) => event.n)
        .slice(0, Number(n));
      let next = before ? 0 : end;
      if (numbers.length === Number(n)) next = numbers.at(-1) + (before ? 0 : 1);
      return send(200, "application/json", JSON.stringify({ numbers, next, first: 0, end }));
    }
    // Only the home view requests 12 bins. Tests that seek to unloaded events need a real vizor.
    if (url.pathname === "/api/histogram" && url.searchParams.get("bins") === "12") {
      const bins = [12, 11, 65, 11, 11, 11, 11, 34, 18, 11, 11, 11].map((commit) => ({ commit }));
      return send(200, "application/json", JSON.stringify({ begin_us: 0, width_us: 1, bins }));
    }
    const path = normalize(url.pathname === "/" ? "/index.html" : url.pathname);
    try {
      send(200, TYPES[extname(path)] ?? "text/plain", await readFile(join(UI_DIR, path)));
    } catch {
      send(404, "text/plain", "no such file");
    }
  }

  #upgrade(request, socket) {
    const key = request.headers["sec-websocket-key"] + WEBSOCKET_GUID;
    const accept = createHash("sha1").update(key).digest("base64");
    socket.write(
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n" +
        `Connection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
    );
    this.sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => this.clients.delete(socket) && this.sockets.delete(socket));
    socket.on("data", (data) => {
      const text = decodeFrame(data);
      const hello = text ? JSON.parse(text) : null;
      if (hello?.type === "hello" && !this.unresponsive) this.#welcome(socket, hello);
    });
  }

  #welcome(socket, hello) {
    this.hellos.push(hello.after);
    const next = this.events.length;
    // Like the real server, ignore an ordinal that belongs to a different event log.
    const isNewLog = hello.after < 0 || hello.run !== this.run || hello.after + 1 > next;
    const from = isNewLog ? next : hello.after + 1;
    this.clients.add(socket);
    this.send(
      {
        type: "welcome",
        version: this.version,
        run: this.run,
        first: 0,
        next,
        from,
        keyframe: isNewLog ? this.state : null,
        recorded: this.recorded,
      },
      socket,
    );
    if (from < next) this.#sendEvents(from, socket);
    this.send({ type: "story", gone: [], ...this.timeline }, socket);
  }

  #sendEvents(from, socket) {
    for (let at = from; at < this.events.length; at += BATCH_MAX) {
      const events = this.events.slice(at, at + BATCH_MAX);
      this.send({ type: "events", from: at, events, state: this.state, lag_ms: 3 }, socket);
    }
  }

  /** Sends `message` to `socket`, or by default to all clients. */
  send(message, socket = null) {
    const bytes = encodeFrame(JSON.stringify(message));
    for (const client of socket ? [socket] : this.clients) client.write(bytes);
  }

  /**
   * Assigns ordinals to `events`, stores them and the new state, and sends both to all clients.
   * `story` is an optional update of the timeline.
   */
  push(events, state = this.state, story = null) {
    if (story) this.updateTimeline(story);
    if (events.length === 0) return this.setState(state);
    const from = this.events.length;
    this.state = state;
    for (const event of events) this.events.push({ ...event, n: this.events.length });
    this.state.counters.events = this.events.length;
    for (const client of this.clients) this.#sendEvents(from, client);
  }

  /** Merges `delta` into the incident timeline and sends it to all clients. */
  updateTimeline(delta) {
    const ids = new Set((delta.incidents ?? []).map(({ id }) => id));
    const incidents = (delta.incidents ?? []).concat(
      this.timeline.incidents.filter(({ id }) => !ids.has(id)),
    );
    this.timeline = { ...this.timeline, ...delta, incidents };
    this.send({ type: "story", ...delta });
  }

  setState(state) {
    this.state = state;
    this.send({ type: "state", state });
  }

  /** Stores `events` but sends only a "skip" message, as vizor does for clients that lag behind. */
  skip(events, counts) {
    const from = this.events.length;
    for (const event of events) this.events.push({ ...event, n: this.events.length });
    this.send({ type: "skip", from, to: this.events.length, counts, keyframe: this.state });
  }
}
