// Tests that the console shows all of a key and of what it will do, says what it does not know, and
// leaves the viewer's place alone.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { answer, go, openPage, press, see, storeRequest } from "./console_driver.mjs";
import { EtcdCluster } from "./etcd_cluster.mjs";
import { until } from "./helpers.mjs";
import { SKIP_IF_NOT_BUILT as skip } from "./vizor.mjs";

const DIALOG = "dialog.console";

// Starts one member, a vizor that allows writes, and a tab.
async function start(t) {
  const cluster = await EtcdCluster.start(t, 1);
  const vizor = await cluster.attach(["-nodes", cluster.members[0].url, "-allow-writes"]);
  const page = await openPage(t, `${vizor.url}#view=keys`);
  await see(page, /The store is empty/);
  const post = async (path, body) => {
    const { status, text } = await cluster.send("POST", path, JSON.stringify(body));
    assert.equal(status, 200, text);
  };
  const putAll = (keys) => post("/key", Object.fromEntries(keys.map((key) => [key, "v"])));
  const get = (key) => cluster.send("GET", `/v1/kv/${encodeURIComponent(key)}`);
  return { cluster, vizor, page, post, putAll, get };
}

const numbered = (prefix, count) => Array.from({ length: count }, (_, i) => prefix + (1000 + i));

test("any value can be read in full, compared, downloaded and edited", { skip }, async (t) => {
  const { cluster, page, get } = await start(t);
  const line = numbered("word", 600).join(" ");
  await cluster.put("line", line);
  await cluster.put("line", `${line} appended`);
  await go(page, "view=keys&key=line");
  await see(page, /word1599 appended/);
  await page.click(".versions summary");
  assert.equal(await page.innerText(".added mark"), " appended");
  await see(page, /^\+.{150,250} appended$/, ".added");

  await cluster.put("lines", `${"x\n".repeat(60_000)}the end`);
  await go(page, "view=keys&key=lines");
  await press(page, "Show all");
  await page.locator(".value pre", { hasText: "the end" }).waitFor();

  const bytes = Buffer.concat([Buffer.alloc(40_000, 255), Buffer.from("the end")]);
  await cluster.put("bytes", bytes);
  await go(page, "view=keys&key=bytes");
  await see(page, /Binary[^]*the end/);
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
  assert.deepEqual(await readFile(await download.path()), bytes);

  for (let i = 1; i <= 21; i += 1) await cluster.put("ini", `[db]\r\nhost=${i}\r\n`);
  await go(page, "view=keys&key=ini");
  await page.click(".versions summary >> nth=19");
  await see(page, /Windows line ends[^]*-host=1\n\+host=2\n/);
  await page.getByRole("button", { name: "Edit" }).dblclick();
  const editor = page.locator(DIALOG).getByLabel(/^Value(?!, in hex)/);
  assert.equal(await editor.inputValue(), "[db]\nhost=21\n");
  await editor.fill("[db]\nhost=b\nport=1\n");
  await answer(page, "Save");
  await see(page, /port=1/);
  assert.equal((await get("ini")).text, "[db]\r\nhost=b\r\nport=1\r\n");
});

test("any key is stored as typed, opens, and is found after a compaction", { skip }, async (t) => {
  const { cluster, page, post, putAll, get } = await start(t);
  const typed = String.raw`win/C:\xampp\x64\app`;
  await press(page, "New key");
  await page.locator(DIALOG).getByLabel("Key", { exact: true }).fill(typed);
  await answer(page, "Create");
  await see(page, /Versions/);
  assert.equal((await get(typed)).status, 200);

  await post("/key", { ["語".repeat(500)]: "long", ["本".repeat(400_000)]: "longer than a URL" });
  await press(page, "Refresh");
  await page.click(".tree a >> text=語語");
  await see(page, /Text.*\s+long\n/);
  await page.click(".tree a >> text=本本");
  await see(page, /longer than a URL/);

  await putAll(numbered("app/", 500));
  await cluster.put("last", "");
  await cluster.send("POST", "/v1/compact");
  await go(page, "view=keys");
  await page.getByPlaceholder("Search names").fill("XAMPP");
  await see(page, /Existing keys[^]*xampp[^]*Recent changes/, ".details-pane");
  await press(page, "Revert…");
  await page.getByLabel("Back to a revision").fill("2");
  await answer(page, "Preview");
  await see(page, /no longer reaches that far back\.\s+the revision has been compacted/, DIALOG);
  await answer(page, "Close");

  await go(page, "view=keys&prefix=app/");
  await press(page, "Refresh");
  for (const shown of ["1199", "1399"]) {
    await see(page, new RegExp(shown), ".tree");
    await press(page, "Show more");
  }
  await page.click(".tree a >> text=1450");
  const scrollTop = () => page.locator(".tree").evaluate((tree) => tree.scrollTop);
  const before = await scrollTop();
  await press(page, "Edit");
  await page.locator(DIALOG).getByLabel("Value").fill("x".repeat(5000));
  await answer(page, "Save");
  await see(page, /1450\s+\S+\sKiB/, ".tree");
  assert.equal(await scrollTop(), before);
});

test("a revert lists what it destroys first, and Enter never confirms it", { skip }, async (t) => {
  const { cluster, page, putAll, get } = await start(t);
  await putAll([...numbered("app/", 700), "app/y"]);
  await cluster.send("DELETE", "/v1/kv?prefix=app/1");
  await cluster.put("app/y", "changed");
  await putAll(numbered("app/z", 600));
  await press(page, "Revert…");
  await page.getByLabel("Back to a revision").fill("2");
  for (let i = 0; i < 3; i += 1) {
    const isPlan = (response) => response.request().postData()?.includes("/vizor/revert");
    await Promise.all([page.waitForResponse(isPlan), page.keyboard.press("Enter")]);
    await see(page, /Revert 1,301 keys/, DIALOG);
  }
  assert.deepEqual(await page.locator(".scroll-list li").allTextContents(), [
    ...numbered("deleteapp/z", 600),
    "changeapp/y",
    ...numbered("restoreapp/", 700),
  ]);
  assert.equal((await get("app/y")).text, "changed");
});

test("locks stay current under a selection, and are old without vizor", { skip }, async (t) => {
  const { cluster, vizor, page, post } = await start(t);
  for (const ID of ["17", "18"]) await post("/v3/lease/grant", { ID, TTL: 600 });
  await cluster.put("job/11?lease=17", "first");
  await cluster.put("job/12?lease=18", "second");
  await cluster.put("events/1767225600123456?ttl=10m", "not a lock");
  await go(page, "view=leases");
  await see(page, /holder[^]*first[^]*waiter 1/);
  assert.equal(await page.locator(".tag.holder").count(), 1);
  await page.locator("code", { hasText: "0000000000000012" }).first().selectText();
  await cluster.send("DELETE", "/v1/leases/17");
  await see(page, /second/, "tr:has(.holder)");
  assert.equal(await page.evaluate(() => String(getSelection())), "0000000000000012");

  vizor.process.kill("SIGKILL");
  await see(page, /This data is old[^]*holder/);
  assert.equal(await page.locator("#console button").count(), 0);
});

test("signing in says why it fails, and signing out revokes its token", { skip }, async (t) => {
  const { cluster, vizor, page, post } = await start(t);
  const signIn = async (user, secret) => {
    await page.getByLabel("User").fill(user);
    await page.getByLabel("Password or token").fill(secret);
    await page.keyboard.press("Enter");
  };
  await press(page, "Sign in");
  await signIn("", "anything");
  await see(page, /has no authentication/, DIALOG);

  await post("/v3/lease/grant", { ID: "17", TTL: 600 });
  await cluster.put("job/11?lease=17", "");
  await cluster.enableAuth(["root"]);
  const root = { name: "root", password: "root-password" };
  const { text } = await cluster.send("POST", "/v3/auth/authenticate", JSON.stringify(root));
  const options = { headers: { Authorization: `Bearer ${JSON.parse(text).token}` } };
  for (const [path, body] of [
    ["/v1/roles/watcher", { permissions: ["observe"] }],
    ["/v1/users/ann", { roles: ["watcher"], password: "ann-password" }],
  ]) {
    const response = await cluster.send("PUT", path, JSON.stringify(body), options);
    assert.equal(response.status, 200, response.text);
  }
  await signIn("ann", "wrong");
  await see(page, /password/, `${DIALOG} .failure`);
  assert.equal(await page.locator(DIALOG).getByRole("button", { name: "Sign in" }).count(), 1);

  const login = page.waitForResponse((response) => response.request().postData()?.includes("ann-"));
  await signIn("ann", "ann-password");
  const { token } = await (await login).json();
  await see(page, /Sign out/);
  await go(page, "view=leases");
  await see(page, /do not have the permission to read all keys[^]*0000000000000011/);
  assert.doesNotMatch(await page.innerText("#console"), /No lock/);

  const whoami = () => storeRequest(vizor.url, { method: "GET", target: "/v1/login", token });
  assert.match(await whoami(), /^200/);
  await press(page, "Sign out");
  await until("revoke the token", async () => /^401/.test(await whoami()));
  assert.match(await storeRequest(vizor.url, { method: "DELETE", target: "/v1/login" }), /^400/);
});
