// Launches Debian's Chromium with playwright-core and opens tabs that record errors and security
// violations.

import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const HERE = dirname(fileURLToPath(import.meta.url));
const TOOLS = join(HERE, "../package.json");
export const { chromium } = createRequire(TOOLS)("playwright-core");

const FLAGS = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--disable-dev-shm-usage",
];
export const VIEWPORT = { width: 1600, height: 900 };
const BROWSERS = [process.env.CHROMIUM ?? "", "/usr/bin/chromium", "/usr/bin/chromium-browser"];

/** The URL fragment that opens the first of the advanced views. */
export const OVERVIEW = "#view=overview";
/** The URL fragment that opens the table of events. */
export const EVENTS = "#view=events";

/** The directory for screenshots: build/ui in the repository. */
export const ARTIFACTS = join(HERE, "../../../../build/ui");

/** Returns Playwright's launch options. Throws if Chromium is not installed. */
export function launchOptions() {
  const executablePath = BROWSERS.find((path) => path !== "" && existsSync(path));
  if (!executablePath) {
    throw new Error("no Chromium at /usr/bin/chromium: apt-get install chromium, or set CHROMIUM");
  }
  return { executablePath, headless: true, args: FLAGS };
}

/**
 * Launches Chromium with a temporary profile, which close() deletes.
 * @param {object} [options] Playwright context options that override the defaults
 */
export async function openBrowser(options = {}) {
  const profile = await mkdtemp(join(tmpdir(), "graftd-ui-"));
  const context = await chromium.launchPersistentContext(profile, {
    ...launchOptions(),
    viewport: VIEWPORT,
    timezoneId: "UTC",
    locale: "en-GB",
    ...options,
  });
  return {
    context,
    async close() {
      await context.close();
      await rm(profile, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}

/** Runs in the browser. Starts recording Content Security Policy (CSP) violations. */
export function recordCspViolations() {
  addEventListener("securitypolicyviolation", (event) => {
    (globalThis.__cspViolations ??= []).push(`${event.violatedDirective} ${event.blockedURI}`);
  });
}

/** Runs in the browser. Returns the recorded CSP violations and all cross-origin requests. */
export function securityViolations() {
  const crossOrigin = performance
    .getEntriesByType("resource")
    .map((entry) => entry.name)
    .filter((name) => !name.startsWith(location.origin));
  return [...(globalThis.__cspViolations ?? []), ...crossOrigin];
}

/**
 * Opens `url` in a new tab and returns {page, problems}. problems() resolves to a description of
 * every dialog, uncaught error, CSP violation and cross-origin request so far; tests expect an
 * empty list. `options` may contain `viewport` and `colorScheme`.
 */
export async function openTab(browser, url, options = {}) {
  const page = await browser.context.newPage();
  const problems = [];
  page.on("dialog", (dialog) => {
    problems.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on("pageerror", (error) => problems.push(`error: ${error.message}`));
  page.on("console", (line) => {
    const text = line.text();
    if (/content security policy|trusted/i.test(text)) problems.push(`policy: ${text}`);
  });
  await page.addInitScript(recordCspViolations);
  if (options.viewport) await page.setViewportSize(options.viewport);
  if (options.colorScheme) await page.emulateMedia({ colorScheme: options.colorScheme });
  await page.goto(url);
  return {
    page,
    async problems() {
      return [...problems, ...(await page.evaluate(securityViolations))];
    },
  };
}
