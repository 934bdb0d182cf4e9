// A minimal browser driver over the Chrome DevTools Protocol (CDP), for performance measurements.
// Playwright subscribes to every WebSocket message of its tabs. With three tabs at 5,000 events per
// second, that used a quarter of a core and distorted the latencies. These tabs subscribe to no
// network events.

import {
  chromium,
  launchOptions,
  recordCspViolations,
  securityViolations,
  VIEWPORT,
} from "./browser.mjs";

// Runs in the browser. Starts recording uncaught errors and unhandled promise rejections.
function recordErrors() {
  const record = (message) => (globalThis.__errors ??= []).push(`error: ${message}`);
  addEventListener("error", (event) => record(event.message));
  addEventListener("unhandledrejection", (event) => record(event.reason));
}

/** One tab, with the few methods of Playwright's Page that the measurements need. */
class CdpPage {
  #browser;
  #sessionId;
  #pending = new Map();
  #lastId = 0;

  /** @param browser the CDP session of the whole browser */
  constructor(browser, sessionId) {
    this.#browser = browser;
    this.#sessionId = sessionId;
    browser.on("Target.receivedMessageFromTarget", (event) => {
      if (event.sessionId === sessionId) this.#onMessage(JSON.parse(event.message));
    });
    browser.on("Target.detachedFromTarget", (event) => {
      if (event.sessionId !== sessionId) return;
      for (const { reject } of this.#pending.values()) reject(new Error("the tab was closed"));
    });
  }

  /** Sends a CDP command and returns its result. */
  async send(method, params = {}) {
    this.#lastId += 1;
    const id = this.#lastId;
    const response = new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
    const message = JSON.stringify({ id, method, params });
    await this.#browser.send("Target.sendMessageToTarget", { sessionId: this.#sessionId, message });
    return response;
  }

  #onMessage({ id, result, error }) {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (error) pending?.reject(new Error(error.message));
    else pending?.resolve(result);
  }

  /** Calls the function `code` with `argument` in the tab and returns its result. */
  async evaluate(code, argument) {
    const expression = `(${code})(${JSON.stringify(argument)})`;
    const { result, exceptionDetails: thrown } = await this.send("Runtime.evaluate", {
      expression,
      awaitPromise: true,
      returnByValue: true,
    });
    if (thrown) throw new Error(thrown.exception?.description ?? thrown.text);
    return result.value;
  }

  textContent(selector) {
    return this.evaluate((one) => document.querySelector(one)?.textContent ?? "", selector);
  }

  bringToFront() {
    return this.send("Page.bringToFront");
  }

  /** Returns the tab's uncaught errors, CSP violations and cross-origin requests. */
  async problems() {
    const errors = await this.evaluate(() => globalThis.__errors ?? []);
    return [...errors, ...(await this.evaluate(securityViolations))];
  }
}

/**
 * Launches a browser and returns {open, close}. open(url) returns a CdpPage. It creates the tab
 * through CDP, because Playwright detaches from tabs that it did not open.
 */
export async function openCdpBrowser() {
  const browser = await chromium.launch(launchOptions());
  const session = await browser.newBrowserCDPSession();
  return {
    async open(url) {
      const { targetId } = await session.send("Target.createTarget", { url: "about:blank" });
      const { sessionId } = await session.send("Target.attachToTarget", { targetId });
      const page = new CdpPage(session, sessionId);
      await page.send("Emulation.setDeviceMetricsOverride", {
        ...VIEWPORT,
        deviceScaleFactor: 1,
        mobile: false,
      });
      await page.send("Page.enable");
      for (const record of [recordCspViolations, recordErrors]) {
        await page.send("Page.addScriptToEvaluateOnNewDocument", { source: `(${record})()` });
      }
      await page.send("Page.navigate", { url });
      return page;
    },
    close: () => browser.close(),
  };
}
