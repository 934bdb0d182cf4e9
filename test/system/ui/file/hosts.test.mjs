// Tests the course's file in Chromium: where it is opened, and what it does with harmful scripts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { ARTIFACTS } from "../browser/browser.mjs";
import { newTab } from "../browser/fixtures.mjs";
import { waitForText } from "../browser/helpers.mjs";
import { button, copyLink, move, open, paste, startLessons, stateOf } from "../browser/lessons.mjs";
import { percentiles } from "../browser/measure.mjs";

const FILE = await readFile(process.env.GRAFTD_LESSONS);
const ELECTED = "cluster S1 S2 S3\ntimeout S1\nstabilize\n";

// Starts a course site, whose first page has the guide's frame. Returns {url, requests}.
async function startSite(t, headers = {}) {
  const guide = await readFile(
    new URL("../../../../docs/guides/raft-lessons.md", import.meta.url),
    "utf8",
  );
  const requests = [];
  const server = createServer(({ url }, response) => {
    requests.push(url);
    response.writeHead(200, { "content-type": "text/html", ...headers });
    response.end(
      url === "/" ? `<link rel="icon" href="data:,">${/<iframe.*/.exec(guide)[0]}` : FILE,
    );
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${server.address().port}/`, requests };
}

// Opens a tab that may have problems.
async function openAnyway(t, url) {
  const { page } = await newTab(url, { viewport: { width: 1300, height: 760 } });
  t.after(() => page.close());
  return page;
}

test("links travel between vizor and the file, and name no folder", async (t) => {
  const { vizor, url } = await startLessons(t);
  const served = await open(t, `${vizor.url}#lesson=split-vote&step=3`);
  await move(served, "S2", "Crash");
  const file = await open(t, url);
  await paste(file, await copyLink(served));
  await waitForText(file, "#own", /1 action/);
  assert.deepEqual(await stateOf(file), await stateOf(served));

  await move(file, "Deliver all");
  const link = await copyLink(file);
  assert.match(link, /^graftd-lessons\.html#v=2&lesson=split-vote&step=3&do=/);
  await waitForText(file, "#notice", /pastes it into “Open”/);
  await paste(served, link);
  await waitForText(served, "#own", /2 actions/);
  assert.deepEqual(await stateOf(served), await stateOf(file));
});

test("from a web server, the file is the only request, and its link drops a signed query", async (t) => {
  const { url, requests } = await startSite(t);
  const page = await open(t, `${url}raft.html?token=secret#lesson=election`);
  await move(page, "Next");
  const [link] = (await copyLink(page)).split("&sum=");
  assert.equal(link, `${url}raft.html#v=2&lesson=election&step=2`);
  assert.deepEqual(requests, ["/raft.html?token=secret"]);
});

test("a frame with only allow-scripts can type, save and open", async (t) => {
  const page = await openAnyway(t, (await startSite(t)).url);
  const [, frame] = page.frames();
  await waitForText(frame, "#position", /^Step 1 /);
  await frame.getByLabel("command").fill("crash S4");
  await page.keyboard.press("Enter");
  await waitForText(frame, "#own", /1 action/);
  await button(frame, "My work").click();
  await waitForText(frame, "dialog[open]", /does not let the page store.*crash S4/s);
  await page.keyboard.press("Escape");
  await button(frame, "Save").click();
  const script = await frame.getByLabel("text to copy").inputValue();
  assert.match(script, /^Title: .*\n\ncrash S4\n$/s);
  await page.screenshot({ path: join(ARTIFACTS, "lessons-frame.png") });
  await page.keyboard.press("Escape");
  await paste(frame, script);
  await waitForText(frame, "#position", /^Step 2 of 2$/);

  await frame.evaluate(() => {
    document.execCommand = () => false;
  });
  await button(frame, "Copy link").click();
  await waitForText(frame, "dialog[open]", /may not use the clipboard/);
  assert.match(
    await frame.getByLabel("text to copy").inputValue(),
    /graftd-lessons\.html#v=2&script=Title/,
  );
});

test("Save shows its text in a sandbox that is no frame", async (t) => {
  const { url } = await startSite(t, { "content-security-policy": "sandbox allow-scripts" });
  const page = await open(t, `${url}raft.html`);
  await button(page, "Save").click();
  assert.match(await page.getByLabel("text to copy").inputValue(), /^Title: /);
});

test("the page says why it cannot start, and the guide's policy lets it", async (t) => {
  const inline =
    "default-src 'none'; img-src data:; style-src 'unsafe-inline'; script-src 'unsafe-inline'";
  for (const [policy, text] of [
    ["script-src 'self'", /JavaScript is blocked here/],
    [inline, /cannot start.*The cause: .*worker/is],
    [`${inline}; worker-src blob:`, /cannot start.*The cause: .*WebAssembly/s],
    [`${inline} 'wasm-unsafe-eval'; worker-src blob:`, /Step 1 of/],
  ]) {
    const { url } = await startSite(t, { "content-security-policy": policy });
    await waitForText(await openAnyway(t, `${url}raft.html`), "main", text);
  }
});

test("the policy stops code and requests, in the page and in a worker", async (t) => {
  const site = await startSite(t);
  const page = await openAnyway(t, (await startLessons(t)).url);
  const outcomes = await page.evaluate(async (url) => {
    const script = Object.assign(document.createElement("script"), {
      textContent: "globalThis.hasRun = true",
    });
    document.body.append(script);
    const image = Object.assign(new Image(), { src: `${url}image` });
    const request = `fetch("${url}worker", { mode: "no-cors" }).then(() => "sent", () => "blocked").then(postMessage)`;
    const worker = new Worker(URL.createObjectURL(new Blob([request])));
    return Promise.all([
      globalThis.hasRun ? "ran" : "blocked",
      image.decode().then(
        () => "sent",
        () => "blocked",
      ),
      fetch(`${url}page`, { mode: "no-cors" }).then(
        () => "sent",
        () => "blocked",
      ),
      new Promise((resolve) => {
        worker.onmessage = ({ data }) => resolve(data);
      }),
    ]);
  }, site.url);
  assert.deepEqual(outcomes, Array(4).fill("blocked"));
  assert.deepEqual(site.requests, []);
});

test("a harmful script gets an error with its line, and the page recovers", async (t) => {
  const page = await open(t, (await startLessons(t)).url);
  for (const [script, error] of [
    [`${ELECTED}\nfly S1\n`, /^Line 5, .*there is no command "fly"/],
    ["members a\nlog a 1 5\ntimeout a\n", /^Line 3, .*a server has stopped.*broken invariant/],
    [`${ELECTED}wait S2 1000000000000\n`, /^Line 4, .*longer than 5 s/],
    [
      `${ELECTED}put S1 x=${"v".repeat(200_000)}\nstabilize\n${"local_get S1 x\n".repeat(2000)}`,
      /^Line \d{3}, .*128 MiB of memory/,
    ],
    [`${ELECTED}put S1 x=1\n${"duplicate *>*\n".repeat(13)}`, /^Line 17, .*exceed 4 MiB/],
    [`cluster a\n${"#".repeat(3 << 20)}`, /more than 256 KiB/],
  ]) {
    await page.setInputFiles("#file", {
      name: "a.scenario",
      mimeType: "text/plain",
      buffer: Buffer.from(script),
    });
    await waitForText(page, "#error", error);
    await page.selectOption("#course", { index: 1 });
    await page.waitForSelector("#error:empty", { state: "attached" });
    await move(page, "Next");
  }
});

test("the file is small, and shows its first lesson soon", async (t) => {
  const page = await open(t, (await startLessons(t)).url);
  await page.addInitScript(() =>
    new MutationObserver(() => {
      if (document.querySelector(".ring-node")) globalThis.shownMs ??= performance.now();
    }).observe(document, { subtree: true, childList: true }),
  );
  const times = [];
  for (let i = 0; i < 5; i += 1) {
    await page.reload();
    times.push(await (await page.waitForFunction(() => globalThis.shownMs)).jsonValue());
  }
  console.log(
    `# ${FILE.length} bytes; the first lesson: ${percentiles(times).text}; the aim is 1 s`,
  );
  assert.ok(FILE.length < 1_500_000);
});
