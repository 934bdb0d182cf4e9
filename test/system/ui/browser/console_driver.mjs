// Drives the console's views in a browser, and sends requests as they do.

import assert from "node:assert/strict";
import { openBrowser, openTab } from "./browser.mjs";
import { newTab } from "./fixtures.mjs";
import { until } from "./helpers.mjs";

// Opens a tab that must have had no problems when the test ends.
export async function openPage(t, url, { timezoneId } = {}) {
  const options = { viewport: { width: 1440, height: 900 } };
  const browser = timezoneId && (await openBrowser({ timezoneId }));
  const { page, problems } = await (browser
    ? openTab(browser, url, options)
    : newTab(url, options));
  t.after(async () => {
    const found = await problems();
    await (browser ?? page).close();
    assert.deepEqual(found, []);
  });
  return page;
}

export async function see(page, pattern, selector = "#console", timeoutMs = 20_000) {
  const text = () => page.locator(selector).innerText();
  await until("show it", async () => pattern.test(await text()), timeoutMs).catch(async () =>
    assert.match(await text(), pattern),
  );
}

export const press = (page, name) => page.getByRole("button", { name, exact: true }).last().click();
export const go = (page, hash) => page.evaluate((to) => (location.hash = to), hash);

export async function storeRequest(url, request, headers = {}) {
  const response = await fetch(`${url}api/store`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { "Content-Type": "application/json", ...headers },
  });
  return `${response.status} ${await response.text()}`;
}
