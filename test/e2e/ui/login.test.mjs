// The login of the real `graftd vizor`, below the path of a proxy.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { axeFindings } from "./axe.mjs";
import { ARTEFACTS, openBrowser } from "./browser.mjs";
import { PROGRAM, temporaryDirectory, UNBUILT, Vizor } from "./vizor.mjs";

/** Takes /graftd away, and passes on nothing that is not below it. */
async function proxyTo(port) {
  const server = createServer((browser) => {
    const vizor = connect(port, "127.0.0.1");
    browser.on("data", (bytes) => {
      const text = bytes.toString("latin1");
      if (/^[A-Z]+ \/(?!graftd\/)/.test(text)) browser.destroy();
      else vizor.write(text.replace(/^([A-Z]+) \/graftd\//, "$1 /"), "latin1");
    });
    browser.on("error", () => {}).on("close", () => vizor.destroy());
    vizor.on("error", () => browser.destroy()).pipe(browser);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}

test("a token opens the page, until the logout or its own end", { skip: UNBUILT }, async () => {
  const folder = await temporaryDirectory();
  const file = join(folder.path, "tokens");
  const token = (right) => String(execFileSync(PROGRAM, ["vizor", "token", file, "ada", right]));
  const secret = token("view").trim();
  const vizor = await Vizor.start(["serve", "-tokens", file]);
  const proxy = await proxyTo(vizor.port);
  const browser = await openBrowser({ viewport: { width: 900, height: 600 } });
  try {
    const page = await browser.context.newPage();
    const logIn = async (text) => {
      await page.getByLabel("Your token").fill(text);
      await page.keyboard.press("Enter");
    };
    await page.goto(`http://127.0.0.1:${proxy.address().port}/graftd/`);
    await logIn("wrong");
    await page.getByText("This token is not valid for the web UI.").waitFor();
    await page.screenshot({ path: join(ARTEFACTS, "login.png") });
    assert.deepEqual(await axeFindings(page), []);
    await logIn(secret);
    await page.waitForSelector(".source.live");
    const [{ path, secure, httpOnly, sameSite }] = await browser.context.cookies();
    assert.deepEqual([path, secure, httpOnly, sameSite], ["/graftd", true, true, "Strict"]);
    await page.setViewportSize({ width: 390, height: 600 });
    await page.screenshot({ path: join(ARTEFACTS, "logged-in.png") });
    await page.getByText("Log out").click();
    await page.waitForSelector(".login");
    assert.deepEqual(await browser.context.cookies(), []);
    await logIn(secret);
    await page.waitForSelector(".source.live");
    token("revoke");
    await page.waitForSelector(".login");
  } finally {
    await browser.close();
    proxy.close();
    await vizor.stop();
    await folder.remove();
  }
});
