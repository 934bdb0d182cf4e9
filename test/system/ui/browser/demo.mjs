// Starts a real `graftd demo`, and operates its overview as a user does.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { until, waitForText } from "./helpers.mjs";
import { PROGRAM } from "./vizor.mjs";

/** Runs `graftd demo ...args` and returns {url, endpoints, client, stop}. */
export async function startDemo(args = []) {
  const child = spawn(PROGRAM, ["demo", ...args], { stdio: ["ignore", "pipe", "pipe"] });
  const exited = once(child, "exit");
  const stop = async () => {
    child.kill();
    await exited;
  };
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  const printed = (pattern) =>
    until(
      "start",
      () => {
        if (child.exitCode !== null) throw new Error(`the demo exited: ${output}`);
        return pattern.exec(output)?.[1];
      },
      60_000,
    );
  try {
    const url = new URL("/", await printed(/Web UI: +(\S+)\s/)).href;
    const endpoints = (await printed(/GRAFTD_ENDPOINTS=(\S+)\s/)).split(",");
    // Runs `graftd client ...words` against the named nodes, or all, and returns {ok, text}.
    const client = (words, names) =>
      new Promise((done) => {
        const chosen =
          names?.map((name) => endpoints[Number(name.slice("node".length))]) ?? endpoints;
        execFile(
          PROGRAM,
          ["client", ...words, "-endpoints", chosen.join()],
          (error, stdout, stderr) => done({ ok: !error, text: (error ? stderr : stdout).trim() }),
        );
      });
    return { url, endpoints, client, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Waits until the page has drawn the effect of an input. */
export function nextFrame(page) {
  return page.evaluate(
    () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))),
  );
}

// Presses a button in the menu of `node`, or else in `panel`. Leaves no menu open.
async function pressIn(page, panel, node, name) {
  if (node) await page.click(`[data-node="${node}"]`);
  await page
    .locator(node ? ".node-menu" : panel)
    .getByRole("button", { name, exact: true })
    .click();
  if (node) await page.keyboard.press("Escape");
  await nextFrame(page);
}

/** Injects or ends a fault, in the menu of `node` if given. Throws if the command fails. */
export async function press(page, name, node) {
  await pressIn(page, "vizor-faults", node, name);
  const { level, text } = await until(
    `finish ${name}`,
    () =>
      page.$eval(
        "#outcome",
        (outcome) =>
          !outcome.matches(".level-wait") && {
            level: outcome.className,
            text: outcome.textContent,
          },
      ),
    30_000,
  );
  if (level !== "level-ok") throw new Error(`${name}: ${text}`);
}

/** Presses "Write", "Read" or "Local read", and returns what the page says that the client saw. */
export async function request(page, name, node) {
  await pressIn(page, "vizor-client", node, name);
  await page.waitForSelector("#requests li:last-child b:not(.level-wait)");
  return page.textContent("#requests li:last-child");
}

/** Writes a key at `node`, by default the leader. Returns the same as request(). */
export async function write(page, key, value, node) {
  await page.fill("vizor-client input", `${key}=${value}`);
  return request(page, "Write", node);
}

/** Returns the title of the message diagram and the labels that it has painted. */
export function diagramOf(page) {
  return page.getAttribute("vizor-spacetime canvas", "aria-label");
}

/** Waits until diagramOf() matches all patterns. */
export async function waitForDiagram(page, ...patterns) {
  let shown = "";
  await until(
    `draw ${patterns}`,
    async () => {
      shown = await diagramOf(page);
      return patterns.every((pattern) => pattern.test(shown));
    },
    40_000,
  ).catch((error) => Promise.reject(new Error(`${error.message}; it shows ${shown}`)));
}

export function waitUntilHealthy(page) {
  return waitForText(page, "#headline", /All is well/, 60_000);
}
