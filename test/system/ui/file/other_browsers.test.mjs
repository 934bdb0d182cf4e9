// Plays a lesson and solves an exercise in Firefox and in WebKit, from the disk, through WebDriver.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { ARTIFACTS } from "../browser/browser.mjs";
import { until } from "../browser/helpers.mjs";
import { freePort } from "../browser/vizor.mjs";

const PAGE = pathToFileURL(process.env.GRAFTD_LESSONS).href;
const BROWSERS = [
  {
    name: "Firefox",
    command: ["geckodriver"],
    options: { "moz:firefoxOptions": { args: ["-headless"] } },
  },
  {
    name: "WebKit",
    command: ["xvfb-run", "-a", "-s", "-screen 0 1400x900x24", "WebKitWebDriver"],
    options: {},
  },
];

// Returns a function that sends a WebDriver command of a new session, and returns its value.
async function startSession(t, { command: [program, ...args], options }) {
  const port = await freePort();
  const driver = spawn(program, [...args, `--port=${port}`], { stdio: "ignore", detached: true });
  let session = "";
  async function send(path, body, method = body ? "POST" : "GET") {
    const response = await fetch(`http://127.0.0.1:${port}${session}${path}`, {
      method,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const { value } = await response.json();
    assert.ok(response.ok, `${path} ${JSON.stringify(body)}: ${value?.error} ${value?.message}`);
    return value;
  }
  t.after(() => send("", undefined, "DELETE").finally(() => process.kill(-driver.pid)));
  await until("get a driver", () => send("/status").catch(() => null));
  session = `/session/${(await send("/session", { capabilities: { alwaysMatch: options } })).sessionId}`;
  await send("/timeouts", { implicit: 30_000 });
  await send("/window/rect", { width: 1380, height: 880 });
  return send;
}

for (const browser of BROWSERS) {
  const skip =
    spawnSync("which", [browser.command.at(-1)]).status !== 0 &&
    `${browser.command.at(-1)} is missing`;
  test(`a lesson and an exercise in ${browser.name}`, { skip }, async (t) => {
    const send = await startSession(t, browser);
    const find = async (value) =>
      Object.values(await send("/element", { using: "xpath", value }))[0];
    const click = async (path) => send(`/element/${await find(path)}/click`, {});
    const press = (name) => click(`//button[normalize-space()="${name}" and not(@disabled)]`);
    const see = (text) => find(`//main[contains(., "${text}")]`);

    await send("/url", { url: `${PAGE}#lesson=election` });
    await see("Step 1 of 5");
    for (let step = 2; step <= 5; step += 1) {
      await click(
        '//*[@class="predict"]//button[not(@disabled)] | //button[.="Next" and not(@disabled)]',
      );
      await see(`Step ${step} of 5`);
      // While the rounds play, Next would only skip them.
      await find('//button[@aria-label="last round" and @disabled]');
    }
    await find('//*[@data-role="leader"]');
    await mkdir(ARTIFACTS, { recursive: true });
    await writeFile(
      join(ARTIFACTS, `lessons-${browser.name}.png`),
      await send("/screenshot"),
      "base64",
    );

    await send("/url", { url: `${PAGE}#lesson=two-leaders` });
    await see("Step 1 of");
    const moves = [
      ["S1", "Cut off"],
      ["S2", "Fire election timer"],
      ...Array(4).fill([null, "Deliver all"]),
    ];
    for (const [i, [server, action]] of moves.entries()) {
      if (server) await click(`//*[@data-node="${server}"]`);
      await press(action);
      await see(`Your attempt has ${i + 1} action`);
    }
    await see("It has happened");
  });
}
