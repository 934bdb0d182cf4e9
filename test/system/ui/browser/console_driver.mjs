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

const button = (scope, name) => scope.getByRole("button", { name, exact: true });

// The page draws a dialog some time after the click that opens it. A test therefore says where a
// button is, because the view behind the dialog may have one of the same name.
export const press = (page, name) =>
  button(page, name).and(page.locator(":not(dialog *)")).last().click();
export const answer = (page, name) => button(page.locator("dialog"), name).click();
export const go = (page, hash) => page.evaluate((to) => (location.hash = to), hash);

export async function storeRequest(url, request, headers = {}) {
  const response = await fetch(`${url}api/store`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { "Content-Type": "application/json", ...headers },
  });
  return `${response.status} ${await response.text()}`;
}
