// Tests what the Health view shows of a cluster with passwords: to whom, and when nobody can log in.

import assert from "node:assert/strict";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { ARTIFACTS } from "./browser.mjs";
import { EtcdCluster } from "./etcd_cluster.mjs";
import { newTab } from "./fixtures.mjs";
import { exportHtml, waitForText } from "./helpers.mjs";
import { SKIP_IF_NOT_BUILT as skip } from "./vizor.mjs";

const see = (page, selector, pattern) => waitForText(page, selector, pattern, 60_000);
const press = (page, name) => page.getByRole("button", { name, exact: true }).last().click();
const go = (page, hash) => page.evaluate((to) => (location.hash = to), hash);
const capture = (page, name) => page.screenshot({ path: join(ARTIFACTS, `health-${name}.png`) });
const attachAsRoot = (cluster) =>
  cluster.attach([
    "--endpoints",
    cluster.members.map(({ url }) => url).join(),
    "--user=root:root-password",
  ]);

async function openPage(t, url) {
  const { page, problems } = await newTab(url, { viewport: { width: 1280, height: 800 } });
  t.after(async () => {
    const found = await problems();
    await page.close();
    assert.deepEqual(found, []);
  });
  return page;
}

// Signs in and returns to the Health view, once that has asked for the names.
async function signIn(page, user) {
  await go(page, "view=clients");
  await press(page, "Sign in");
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password or token").fill(`${user}-password`);
  await page.keyboard.press("Enter");
  await see(page, ".console-head", /Sign out/);
  const [response] = await Promise.all([
    page.waitForResponse((other) => other.request().postData()?.includes("/vizor/findings")),
    go(page, "view=health"),
  ]);
  return response.text();
}

async function signOut(page) {
  await go(page, "view=clients");
  await press(page, "Sign out");
  await go(page, "view=health");
}

test(
  "a vizor that starts without a quorum shows what the members tell anyone",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 3);
    await cluster.enableAuth(["root"]);
    const [survivor, ...others] = cluster.members;
    for (const member of others) await cluster.kill(member);
    const page = await openPage(t, (await attachAsRoot(cluster)).url);
    await see(page, "vizor-members", /cp1\s*no leader/);
    await page.waitForSelector("#headline .level-bad");
    assert.deepEqual(await page.locator("vizor-members td").allInnerTexts(), Array(6).fill("–"));
    await see(page, "#banner", /leader|quorum|majority/);
    assert.equal(await page.locator("vizor-first").count(), 0, "the example was shown");
    assert.doesNotMatch(await page.innerText("body"), /Nothing has happened|No incidents/);
    await capture(page, "no-login");
    await go(page, "view=overview");
    await page.waitForSelector('body[data-view="overview"] #headline .level-bad');
    await capture(page, "no-login-overview");
    await go(page, "view=health");

    await cluster.kill(survivor);
    await see(page, "#headline", /unknown/);
    cluster.revive(survivor);
    await page.waitForSelector("#headline .level-bad");

    for (const member of others) cluster.revive(member);
    await see(page, "#headline", /is the leader/);
    await see(page, "vizor-members", /cp1.*version.*cp2.*version.*cp3.*version/s);
    assert.equal(await page.locator("vizor-members tbody tr").count(), 3);
    await page.waitForSelector("#banner", { state: "hidden" });
  },
);

test("a member that has no report yet is shown as starting", { skip }, async (t) => {
  const cluster = await EtcdCluster.start(t, 3);
  const page = await openPage(
    t,
    (await cluster.attach(["--endpoints", cluster.members[0].url])).url,
  );
  await see(page, "vizor-members", /cp1.*version.*cp2.*version.*cp3.*version/s);
  await Promise.all(cluster.members.map((member) => cluster.kill(member)));
  // With an empty directory, the member waits for the others before it opens a store.
  await rm(join(cluster.cwd, "cp1"), { recursive: true });
  cluster.revive(cluster.members[0]);
  await see(page, "vizor-members", /cp1\s*starting/);
  await see(page, "#health", /cp1 is starting/);
  await page.waitForSelector("#headline:not([data-leader])");
  assert.equal(await page.locator("vizor-members tbody tr").count(), 3);
  await capture(page, "starting");
});

test("only an administrator sees the name of a failing client", { skip }, async (t) => {
  const NAMES = /billing|payroll/;
  const [NAMED, UNNAMED] = [/The client billing.*payroll/, /whose name only administrators see/];
  const cluster = await EtcdCluster.start(t, 1);
  await cluster.enableAuth(["root", "billing", "guest"]);
  const login = await cluster.send(
    "POST",
    "/v1/login",
    '{"user":"billing","password":"billing-password"}',
  );
  const headers = { Authorization: `Bearer ${JSON.parse(login.text).token}` };
  const failing = setInterval(() => cluster.put("payroll", "1", { headers }).catch(() => {}), 200);
  t.after(() => clearInterval(failing));
  const vizor = await attachAsRoot(cluster);

  const owner = await openPage(t, await vizor.link());
  await see(owner, "vizor-findings", NAMED);
  await capture(owner, "named");
  await go(owner, "view=events");
  await owner.waitForSelector('body[data-view="events"]');
  const download = await exportHtml(owner);
  const exported = await readFile(await download.path(), "utf8");
  assert.ok(exported.includes("keeps%20failing") && !NAMES.test(exported));

  const viewer = await openPage(t, vizor.url);
  await see(viewer, "vizor-findings", UNNAMED);
  assert.doesNotMatch(await signIn(viewer, "guest"), NAMES);
  await signOut(viewer);
  await signIn(viewer, "root");
  await see(viewer, "vizor-findings", NAMED);
  await signOut(viewer);
  await see(viewer, "vizor-findings", UNNAMED);

  for (const path of ["events?n=5000", "story", "members", "status", "stats"]) {
    assert.doesNotMatch(await (await fetch(`${vizor.url}api/${path}`)).text(), NAMES, path);
  }
  const forged = await fetch(`${vizor.url}api/store`, {
    method: "POST",
    body: '{"method":"GET","target":"/vizor/findings"}',
    headers: { "Content-Type": "application/json", "X-Graftd-Startup-Token": "guess" },
  });
  assert.equal(forged.status, 401);
});
