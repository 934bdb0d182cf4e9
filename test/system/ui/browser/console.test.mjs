// Tests attaching to a real cluster, and the views Keys, Clients, Space and Leases on it and on an archive.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { readdir, readFile, rename, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { VIEWS } from "../../../../viz/ui/core/page.js";
import { recordedText } from "../recorded.mjs";
import { axeViolations } from "./axe.mjs";
import { ARTIFACTS } from "./browser.mjs";
import { answer, go, openPage, press, see, storeRequest } from "./console_driver.mjs";
import { ADMIN, API_SERVER, EtcdCluster, kubernetesObject } from "./etcd_cluster.mjs";
import { newTab } from "./fixtures.mjs";
import { showView, until } from "./helpers.mjs";
import { PROGRAM, SKIP_IF_NOT_BUILT as skip, temporaryDirectory, Vizor } from "./vizor.mjs";

const STORE_VIEWS = ["keys", "clients", "space", "leases"];
const HOSTILE = "<img src=x onerror=alert(1)>";

async function fillLikeKubernetes(cluster) {
  const put = (resource, kind, name, data) =>
    cluster.put(`/registry/${resource}/shop/${name}`, kubernetesObject(kind, "shop", name, data), {
      as: API_SERVER,
    });
  for (let i = 0; i < 40; i += 1)
    await put("pods", "Pod", `web-${i}`, { spec: "x".repeat(100_000) });
  for (let i = 0; i < 20; i += 1)
    await put("events", "Event", `web.${i % 4}`, { note: "y".repeat(50_000 + i) });
  await put("secrets", "Secret", "db", { password: "hunter2" });
  await put("configmaps", "ConfigMap", "settings", { color: "blue", currency: "EUR" });
  await put("configmaps", "ConfigMap", "settings", { color: "green", currency: "EUR" });
  await cluster.put("/registry/masterleases/10.0.0.1?ttl=10m", "{}", { as: API_SERVER });
  await cluster.send("DELETE", "/v1/kv//registry/configmaps/shop/settings", "", {
    as: "cleanup-job",
  });
}

// Saves a picture of every view on a desktop and a phone in both themes, and checks the console's.
async function checkViews(page) {
  const hashes = [
    ...VIEWS.map((view) => [view, `view=${view}`]),
    ["key", "view=keys&key=/registry/configmaps/shop/settings"],
  ];
  for (const [name, hash] of hashes) {
    await go(page, hash);
    const isStore = name === "key" || STORE_VIEWS.includes(name);
    await until(
      `show ${name}`,
      async () =>
        (await page.getAttribute("body", "data-view")) === /view=(\w+)/.exec(hash)[1] &&
        !/Loading/.test(await page.innerText("main")),
    );
    if (name === "key") await page.click(".versions summary >> nth=2");
    for (const [width, height] of [
      [390, 844],
      [1440, 900],
    ]) {
      await page.setViewportSize({ width, height });
      for (const colorScheme of ["dark", "light"]) {
        await page.emulateMedia({ colorScheme });
        await page.evaluate(
          () =>
            new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))),
        );
        await page.screenshot({
          path: join(ARTIFACTS, `cluster-${name}-${width}-${colorScheme}.png`),
          animations: "disabled",
        });
        if (isStore && (width === 390) === (colorScheme === "dark"))
          assert.deepEqual(await axeViolations(page), [], name);
      }
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, name);
    }
  }
}

test(
  "an operator attaches after a failover, restores a deleted key and finds a heavy client",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 3, [ADMIN, API_SERVER, "cleanup-job", "inventory"]);
    await fillLikeKubernetes(cluster);
    const old = await cluster.leader();
    old.process.kill("SIGKILL");
    cluster.members = cluster.members.filter((member) => member !== old);
    await until(
      "elect a leader",
      async () => (await cluster.send("PUT", "/v1/kv/compact_rev_key", "1")).status === 200,
    );
    const leader = await cluster.leader();

    const etcdctl = { ETCDCTL_ENDPOINTS: cluster.members[0].url, ETCDCTL_CACERT: "ca.crt" };
    const vizor = await cluster.attach(
      [`--cert=${ADMIN}.crt`, `--key=${ADMIN}.key`, "-allow-writes"],
      etcdctl,
    );
    const stranger = await openPage(t, `${vizor.url}#view=keys`);
    await see(stranger, /requires a client certificate/);
    assert.doesNotMatch(await stranger.innerText("body"), /registry/);
    assert.match(
      await storeRequest(
        vizor.url,
        { method: "GET", target: "/v1/top" },
        { "X-Graftd-Startup-Token": "guessed" },
      ),
      /^403/,
    );
    const refusals = async () =>
      /code="tls_handshake"\} (\d+)/.exec((await cluster.send("GET", "/metrics")).text)[1];
    const refused = await refusals();
    for (let i = 0; i < 10; i += 1) {
      assert.match(await storeRequest(vizor.url, { method: "GET", target: "/v1/usage" }), /^403/);
    }
    assert.ok((await refusals()) - refused < 10, "vizor remembers that a viewer was refused");

    const page = await openPage(t, await vizor.link());
    await see(page, new RegExp(`${old.name} stopped. ${leader.name} took over`), "#story");
    await see(
      page,
      new RegExp(cluster.members.map(({ name }) => `(?=[^]*${name})`).join("")),
      "vizor-members",
    );
    assert.doesNotMatch(await page.innerText("#story"), /events (are missing|were lost)/i);
    assert.doesNotMatch(page.url(), /token/);

    await showView(page, "keys");
    await page.getByLabel("Only deleted keys").check();
    await page.click(".details-pane td a >> text=settings");
    await see(page, /Deleted at .* by cleanup-job at 127.0.0.1[^]*ConfigMap shop\/settings \(v1\)/);
    await press(page, "Restore");
    await answer(page, "Revert 1 key");
    await see(page, /Reverted 1 of 1/, "dialog.console");
    await answer(page, "Close");
    await see(page, new RegExp(`Edit[^]*created\\s.*\\s${ADMIN} at`));
    assert.match(
      (await cluster.send("GET", "/v1/kv//registry/configmaps/shop/settings")).text,
      /^k8s.*green/s,
    );
    await page.click(".versions summary >> nth=2");
    await see(page, /data:\n- {2}color: blue\n\+ {2}color: green/);

    await go(page, "view=keys&key=/registry/secrets/shop/db");
    await see(page, /Secret shop\/db/);
    await page.click(".versions summary");
    assert.doesNotMatch(await page.content(), /hunter2/);
    await page.getByText("Show this Secret").first().click();
    await see(page, /hunter2/);

    let isListing = true;
    t.after(() => (isListing = false));
    void (async () => {
      const options = {
        as: "inventory",
        headers: { "User-Agent": "inventory-sync/1.4" },
        member: cluster.members[1],
      };
      while (isListing)
        await cluster.send("GET", "/v1/kv?prefix=/registry/pods/", "", options).then(
          () => sleep(150),
          () => sleep(150),
        );
    })();
    await go(page, "view=health");
    await see(page, /busy with large requests/, "#story", 60_000);
    assert.doesNotMatch(await page.innerText("#story"), /inventory|registry/);
    await cluster.send("PUT", "/v1/kv/jobs/owner?lease=7", "x", { as: "cleanup-job" });
    // On a busy machine, other findings take the places of the expanded ones.
    await page.dispatchEvent('[data-cause="expensive-client"] a', "click");
    await see(page, /cleanup-job at 127.0.0.1\s+not_found[^]*PUT \/v1\/kv\/jobs\/owner/);
    await see(
      page,
      /inventory at 127.0.0.1\s+inventory-sync\/1.4\s+\/registry\/pods\//,
      '#console section:has(> h2:has-text("Heaviest clients")) tbody tr >> nth=0',
    );
    isListing = false;
    await showView(page, "space");
    await see(page, /in use[^]*pods\/ \d+%[^]*events\//);

    for (let i = 0; i < 2; i += 1) {
      cluster.spawn(
        ["client", `--cert=${ADMIN}.crt`, `--key=${ADMIN}.key`, "lock", "jobs/backup", "--", "cat"],
        etcdctl,
      );
    }
    await showView(page, "leases");
    await see(page, /jobs\/backup\s+holder[^]*jobs\/backup\s+waiter 1/);
    await checkViews(page);
  },
);

test(
  "the space view shows what fills the memory if that quota is the closer one",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 1);
    for (let i = 0; i < 5; i += 1) await cluster.put(`large/${i}`, "x".repeat(1e6));
    const small = Array.from({ length: 1000 }, (_, i) => [`small/${i}`, "x".repeat(500)]);
    assert.equal(
      (await cluster.send("POST", "/key", JSON.stringify(Object.fromEntries(small)))).status,
      200,
    );
    const [{ process: old, url }] = cluster.members;
    await new Promise((resolve) => old.once("exit", resolve).kill());
    cluster.children.push(
      spawn("prlimit", [`--data=${256 << 20}`, ...old.spawnargs], {
        cwd: cluster.cwd,
        stdio: "ignore",
      }),
    );
    await until(
      "apply the limit",
      () =>
        cluster.send("GET", "/v1/usage").then(
          ({ text }) => text.includes("memory_bytes"),
          () => false,
        ),
      60_000,
    );
    const vizor = await cluster.attach(["-nodes", url]);
    // The view reads the quota once, from the member's latest report, which can be a second old.
    await until(
      "report the limit",
      async () =>
        (await (await fetch(`${vizor.url}api/members`)).json()).members[0]?.memory_scarcer,
      20_000,
    );
    const page = await openPage(t, vizor.url);
    await see(page, /cp1/, "vizor-members");
    await go(page, "view=space&prefix=");
    await see(page, /KiB of \S+\sMiB in use.* of the memory quota[^]*small\/ 100%[^]*large\//);
  },
);

test("the views that lack events say how to turn them on, and that works", { skip }, async (t) => {
  const cluster = await EtcdCluster.start(t, 2);
  const vizor = await cluster.attach(["-nodes", cluster.members[0].url]);
  const page = await openPage(t, `${vizor.url}#view=checks`);
  await page.locator("#sampled").waitFor();
  assert.doesNotMatch(await page.innerText("vizor-checks"), /was seen/);
  const env = Object.fromEntries(
    (await page.innerText("#sampled code")).split(" ").map((word) => word.split("=")),
  );
  for (const { process: old } of cluster.members) {
    await new Promise((resolve) => old.once("exit", resolve).kill("SIGKILL"));
    cluster.spawn(old.spawnargs.slice(1), env);
  }
  await see(page, /Causality\s+holds/, "vizor-checks");
  await go(page, "view=overview");
  await page.getByRole("button", { name: "By time" }).click();
  await see(page, /[1-9]\d* (messages|heartbeats)/, "vizor-spacetime");
  await page.locator("#sampled").waitFor({ state: "hidden" });
});

test(
  "a viewer sees and changes only what their own user may, and hostile text stays text",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 1);
    await cluster.put("payroll/ada", "9000");
    await cluster.put(`shop/${encodeURIComponent(HOSTILE)}?ttl=10m`, HOSTILE, {
      headers: { "User-Agent": HOSTILE },
    });
    await cluster.put("payroll/leased?ttl=10m", "1");
    const auth = (path, body) => cluster.send("POST", `/v3/auth/${path}`, JSON.stringify(body));
    for (const name of ["root", "shop"]) {
      await auth("role/add", { name });
      await auth("user/add", { name, password: `${name}-password` });
      await auth("user/grant", { user: name, role: name });
    }
    await auth("role/grant", {
      name: "shop",
      perm: { permType: "READWRITE", key: btoa("shop/"), range_end: btoa("shop0") },
    });
    assert.equal((await auth("enable", {})).status, 200);
    const vizor = await cluster.attach([
      "--endpoints",
      cluster.members[0].url,
      "--user=root:root-password",
      "-allow-writes",
    ]);

    const page = await openPage(t, vizor.url);
    await see(page, /cp1/, "vizor-members");
    await go(page, "view=keys");
    await see(page, /Sign in to the cluster/);
    await press(page, "Sign in");
    await page.getByLabel("User").fill("shop");
    await page.getByLabel("Password or token").fill("shop-password");
    await page.keyboard.press("Enter");
    await see(page, /All keysshop\/[^]*Recent changes[^]*onerror/, ".details-pane");
    assert.equal(await page.locator(".failure").count(), 0);
    await page.click(".tree a >> text=onerror");
    await see(page, /Text.*\s+<img src=x onerror=alert\(1\)>/);
    await press(page, "Edit");
    await page.locator("dialog").getByLabel("Value").fill("edited");
    await answer(page, "Save");
    await see(page, /Text.*\s+edited/);
    for (const hash of ["keys&key=payroll/ada", "keys&prefix=pay", "clients", "space", "leases"]) {
      await go(page, `view=${hash}`);
      await see(page, /do not have the permission|Sign in to/);
      assert.doesNotMatch(await page.innerText("body"), /9000|leased/, hash);
    }
    await go(page, "view=keys");
    await press(page, "New key");
    await page.locator("dialog").getByLabel("Key", { exact: true }).fill("payroll/eve");
    await answer(page, "Create");
    await see(page, /do not have the permission/, "dialog.console");
    for (const path of ["events?n=5000", "story", "members", "status"]) {
      assert.doesNotMatch(await (await fetch(`${vizor.url}api/${path}`)).text(), /payroll/, path);
    }
    const put = {
      method: "POST",
      target: "/v1/txn",
      body: '{"then":[{"put":"payroll/eve","value":""}]}',
    };
    assert.match(await storeRequest(vizor.url, put), /^40[13]/);
    const revert = {
      method: "POST",
      target: "/vizor/revert",
      body: JSON.stringify({ operand: btoa("payroll/"), revision: 1 }),
    };
    const { token } = JSON.parse(
      (await auth("authenticate", { name: "shop", password: "shop-password" })).text,
    );
    assert.match(await storeRequest(vizor.url, revert), /^401/);
    assert.match(await storeRequest(vizor.url, { ...revert, token }), /^403/);
    const ownKeys = JSON.stringify({ operand: btoa("shop/"), revision: 1 });
    assert.match(
      await storeRequest(vizor.url, { ...revert, token, body: ownKeys }),
      /^200.*1 to skip/,
    );

    const admin = await openPage(t, await vizor.link());
    await go(admin, "view=keys");
    await see(admin, /onerror.*\s.*\s+shop at 127.0.0.1/);
    assert.doesNotMatch(await admin.innerText("#console"), /\beve\b/);
    for (const view of ["clients", "leases", "space&prefix=shop/"]) {
      await go(admin, `view=${view}`);
      await see(admin, new RegExp(`^${view.slice(0, 5)}[^]*<img src=x onerror`, "i"));
      assert.equal((await admin.locator("img").count()) + (await page.locator("img").count()), 0);
    }
  },
);

test(
  "changes never overwrite a concurrent one, and need -allow-writes and vizor's own page",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 3);
    const value = async (key) => (await cluster.send("GET", `/v1/kv/${key}`)).text;
    const pairs = Array.from({ length: 250 }, (_, i) => [
      `app/${String(i).padStart(3, "0")}`,
      "old",
    ]);
    await cluster.send("POST", "/key", JSON.stringify(Object.fromEntries(pairs)));
    await cluster.put("app/%FF", Buffer.from([0, 255]));
    await cluster.send(
      "POST",
      "/v3/lease/grant",
      JSON.stringify({ ID: "9007199254740993", TTL: 600 }),
    );
    await cluster.put("held/20000000000001?lease=9007199254740993", '{"n":9007199254740993}');
    const nodes = ["-nodes", cluster.members[0].url];
    const put = {
      method: "POST",
      target: "/v1/txn",
      body: '{"then":[{"put":"planted","value":""}]}',
    };
    assert.match(await storeRequest((await cluster.attach(nodes)).url, put), /^403.*-allow-writes/);
    const { url } = await cluster.attach([...nodes, "-allow-writes"]);
    assert.match(await storeRequest(url, { method: "GET", target: "/v1/snapshot" }), /^400/);

    const site = createServer((_, response) => response.end("another site")).listen(0, "127.0.0.1");
    t.after(() => site.close());
    t.after(() => site.closeAllConnections());
    await until("listen", () => site.listening);
    const { page: attacker } = await newTab(`http://127.0.0.1:${site.address().port}/`);
    await attacker.evaluate(
      ([to, body]) =>
        Promise.allSettled([
          fetch(to, { method: "POST", body, mode: "no-cors" }),
          fetch(to, { method: "POST", body, headers: { "Content-Type": "application/json" } }),
        ]),
      [`${url}api/store`, JSON.stringify(put)],
    );
    await attacker.close();
    assert.match(await value("planted"), /not_found/);

    const page = await openPage(t, `${url}#view=keys&key=app/000`);
    await press(page, "Edit");
    await page.locator("dialog").getByLabel("Value").fill("mine");
    await cluster.put("app/000", "theirs");
    await answer(page, "Save");
    await see(page, /has changed since you opened it/, "dialog.console");
    assert.equal(await value("app/000"), "theirs");
    await answer(page, "Close");
    await see(page, /theirs/);
    await press(page, "Show more");
    await page.click(".tree a >> text=xff");
    await see(page, /Binary.*\s+00 ff/);
    await press(page, "Delete");
    await answer(page, "Delete");
    await see(page, /Deleted at/);

    await cluster.send("DELETE", "/v1/kv?prefix=app/");
    await cluster.put("app/new", "1");
    await go(page, "view=keys&prefix=app/");
    await press(page, "Revert…");
    await page.getByLabel("Back to a revision").fill("3");
    await answer(page, "Preview");
    await see(page, /251 to restore, 0 to change, 1 to delete/, "dialog.console");
    await page.screenshot({ path: join(ARTIFACTS, "cluster-revert.png") });
    await cluster.put("app/007", "concurrent");
    await answer(page, "Revert 252 keys");
    await see(page, /Reverted 251 of 252 keys[^]*app\/007: it has changed/, "dialog.console");
    assert.deepEqual(
      [await value("app/007"), await value("app/249"), await value("app/%FF")],
      ["concurrent", "old", "\0\xff"],
    );
    await answer(page, "Close");

    await cluster.put("jobs/released?lease=9007199254740993", "old");
    const { revision } = JSON.parse((await cluster.send("GET", "/v1/kv?prefix=jobs/")).text);
    await cluster.send("DELETE", "/v1/kv/jobs/released");
    await cluster.put("jobs/acquired?lease=9007199254740993", "new");
    await cluster.put("jobs/setting", "new");
    const jobs = async () =>
      JSON.parse((await cluster.send("GET", "/v1/kv?prefix=jobs/")).text).keys.map(
        ({ key }) => key,
      );
    await go(page, "view=keys&prefix=jobs/");
    await see(page, /All keysjobs/);
    await press(page, "Revert…");
    await page.getByLabel("Back to a revision").fill(String(revision));
    await answer(page, "Preview");
    await see(
      page,
      /1 to delete, 2 to skip[^]*acquired: it has a lease[^]*released: it had a lease/,
      "dialog.console",
    );
    await page.screenshot({ path: join(ARTIFACTS, "cluster-revert-leases.png") });
    await answer(page, "Revert 1 key");
    await see(page, /Reverted 1 of 1/, "dialog.console");
    assert.deepEqual(await jobs(), ["jobs/acquired"]);
    await page.getByLabel("Also revert keys with a lease").check();
    await answer(page, "Preview");
    await answer(page, "Revert 2 keys");
    await see(page, /Reverted 2 of 2/, "dialog.console");
    assert.deepEqual(await jobs(), ["jobs/released"]);
    await answer(page, "Close");

    await go(page, "view=keys&key=held/20000000000001");
    await see(page, /Lease 0020000000000001 · expires[^]*"n": 9007199254740993/);
    await press(page, "Edit");
    await answer(page, "Save");
    await see(page, /Lease 0020000000000001[^]*changed/);
    await go(page, "view=leases");
    await see(page, /held\s+holder/);
    await press(page, "Revoke");
    await answer(page, "Revoke");
    await see(page, /There are no leases/);

    await go(page, "view=health");
    await press(page, "Transfer leadership");
    const chosen = await page.getByLabel("New leader").inputValue();
    await answer(page, "Transfer");
    await until("change the leader", async () => (await cluster.leader())?.name === chosen);
    await until(
      "close the dialog",
      async () => (await page.locator("dialog.console").count()) === 0,
    );

    for (const member of cluster.members.slice(0, 2)) member.process.kill("SIGKILL");
    await go(page, "view=keys&key=app/249");
    await see(page, /may be stale[^]*old/);
  },
);

test(
  "a growing archive shows its past to the holder of the link, and the command that undoes a deletion",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 1);
    const endpoints = { ETCDCTL_ENDPOINTS: cluster.members[0].url };
    const shell = (command) =>
      promisify(execFile)("bash", ["-c", command], {
        cwd: cluster.cwd,
        env: { PATH: `${dirname(PROGRAM)}:${process.env.PATH}`, ...endpoints },
      });
    const archived = (key) =>
      until(`archive ${key}`, () =>
        shell(`graftd client history -from archive ${key}`).catch(() => false),
      );
    cluster.spawn(["archive", "run", "-interval", "100ms", "archive"], endpoints);
    await until("save a base", () => shell("graftd archive status archive").catch(() => false));
    await cluster.put("/registry/namespaces/shop", kubernetesObject("Namespace", "", "shop", {}));
    await fillLikeKubernetes(cluster);
    await cluster.put(
      "/registry/namespaces/shop",
      kubernetesObject("Namespace", "", "shop", {}, true),
    );
    await cluster.send("DELETE", "/v1/kv?prefix=/registry/");
    await cluster.put("end", "");
    await archived("end");
    await cluster.send("POST", "/v1/compact");

    const vizor = await cluster.attach(["-archive", "archive"], endpoints);
    const stranger = await openPage(t, vizor.url);
    await see(stranger, /Open the link that vizor printed/);
    for (const target of [
      "/vizor/archive",
      "/v1/history?prefix=&at_revision=5",
      "/v1/kv?at_revision=5",
    ]) {
      assert.match(await storeRequest(vizor.url, { method: "GET", target }), /^403/);
    }
    const page = await openPage(t, await vizor.link());
    await page.getByLabel("Only deleted keys").check();
    await go(page, "view=keys&key=/registry/secrets/shop/db");
    await see(page, /Deleted at .* by 127.0.0.1[^]*Secret shop\/db/);
    assert.doesNotMatch(await page.content(), /hunter2/);
    await go(page, "view=keys&key=/registry/namespaces/shop");
    await page.click(".versions summary >> nth=1");
    await see(page, /\+ {2}deletionTimestamp/);
    await page.screenshot({ path: join(ARTIFACTS, "archive.png") });
    await press(page, "Restore with its objects");
    await page.screenshot({ path: join(ARTIFACTS, "archive-command.png") });
    assert.match(
      (await shell(`${await page.innerText("dialog.console pre")} -yes`)).stdout,
      /Reverted 42 of 42/,
    );
    await answer(page, "Close");

    await cluster.put("later", "");
    await archived("later");
    await go(page, "view=keys&prefix=a%00b");
    await press(page, "Revert…");
    await see(page, /cannot contain the NUL byte/, "dialog.console");
    await answer(page, "Close");
    await go(page, "view=keys");
    await press(page, "Refresh");
    await see(page, /later/, ".tree");
    await page.getByLabel("Show the keys at").fill("5");
    await press(page, "Go");
    await see(page, /registry\/\s+4\s/, ".tree");
    assert.doesNotMatch(await page.innerText("#console"), /later/);
    await showView(page, "space");
    await see(page, /Revision 5[^]*pods\//);
    await go(page, "view=space&prefix=/registry/pods/&moment=5");
    await see(page, /KiB under this prefix/);
    assert.deepEqual(await axeViolations(page), []);
    await page.getByLabel("Show the keys at").fill("3d");
    await press(page, "Go");
    await see(page, /does not have/);
    assert.doesNotMatch(await page.innerText("#console"), /pods/);

    const headers = { "X-Graftd-Startup-Token": (await vizor.link()).split("=").at(-1) };
    for (const target of ["/vizor/archive?revision=5x", "/v1/kv?at_revision=-1"]) {
      const response = await storeRequest(vizor.url, { method: "GET", target }, headers);
      assert.match(response, /^400.*whole number/);
    }
  },
);

test(
  "a revert leaves live Kubernetes objects alone unless the viewer chooses otherwise",
  { skip },
  async (t) => {
    const cluster = await EtcdCluster.start(t, 1);
    const [pod, claim] = ["/registry/pods/shop/db", "/registry/persistentvolumeclaims/shop/data"];
    await cluster.put(pod, kubernetesObject("Pod", "shop", "db", { node: "one" }));
    await cluster.put(pod, kubernetesObject("Pod", "shop", "db", { node: "two" }));
    await cluster.put(claim, kubernetesObject("PersistentVolumeClaim", "shop", "data", {}));
    const { url } = await cluster.attach(["-nodes", cluster.members[0].url, "-allow-writes"]);
    const page = await openPage(t, `${url}#view=keys&key=${pod}`);
    await page.click(".versions summary >> nth=1");
    await press(page, "Restore this version");
    await see(page, /WARNING: Overwriting[^]*Revert 1 key/, "dialog.console");
    await page.getByLabel("Back to a revision").fill("1");
    await answer(page, "Preview");
    await see(page, /0 to delete, 1 to skip/, "dialog.console");
    await answer(page, "Close");

    await go(page, "view=keys&prefix=/registry/");
    await press(page, "Before 3");
    await see(page, /0 to change, 0 to delete, 2 to skip[^]*objects stay/, "dialog.console");
    await page.getByLabel(/finalizers, and volumes can be lost \(-destructive/).check();
    await answer(page, "Preview");
    await see(page, /WARNING: Deleting.*finalizers/, "dialog .level-bad >> nth=0");
    await page.screenshot({ path: join(ARTIFACTS, "cluster-revert-destructive.png") });
    assert.deepEqual(await axeViolations(page), []);
    await answer(page, "Revert 2 keys");
    await see(page, /Reverted 2 of 2/, "dialog.console");
    assert.equal((await cluster.send("GET", `/v1/kv/${claim}`)).status, 404);
    await answer(page, "Close");
    await press(page, "Revert…");
    assert.equal(await page.getByLabel("-destructive").isChecked(), false);
  },
);

// Opens a growing archive, in which the key "color" is blue at revision 2 and at the time `whenBlue`, and then green.
async function openArchive(t) {
  const cluster = await EtcdCluster.start(t, 1);
  const archived = (value) =>
    until(`archive ${value}`, () =>
      promisify(execFile)(PROGRAM, ["client", "get", "-from", "archive", "color"], {
        cwd: cluster.cwd,
      }).then(
        ({ stdout }) => stdout.includes(value),
        () => false,
      ),
    );
  await cluster.put("color", "blue");
  const archiver = cluster.spawn(["archive", "run", "-interval", "100ms", "archive"], {
    ETCDCTL_ENDPOINTS: cluster.members[0].url,
  });
  await archived("blue");
  const whenBlue = new Date();
  await sleep(200);
  await cluster.put("color", "green");
  await archived("green");
  const link = await (await cluster.attach(["-archive", "archive"])).link();
  const openIn = async (timezoneId) => {
    const page = await openPage(t, link, { timezoneId });
    await see(page, /Revision 3/);
    return page;
  };
  return {
    page: await openIn("Asia/Tokyo"),
    openIn,
    archiver,
    whenBlue,
    directory: join(cluster.cwd, "archive"),
  };
}

async function chooseMoment(page, text) {
  await page.getByLabel("Show the keys at").fill(text);
  await press(page, "Go");
}

test(
  "an archive's revert command is readable, and destructive only by choice",
  { skip },
  async (t) => {
    const { page } = await openArchive(t);
    await press(page, "Revert…");
    for (const width of [1440, 390]) {
      await page.setViewportSize({ width, height: 900 });
      assert.equal(
        (await page.getByText("graftd client revert -from", { exact: true }).boundingBox())?.height,
        20,
        "one line",
      );
    }
    assert.doesNotMatch(await page.innerText("dialog.console pre"), /-destructive/);
    await page.getByLabel(/finalizers, and volumes can be lost/).check();
    await see(page, /-to 3 -destructive/, "dialog.console pre");
  },
);

test(
  "an archive's moment survives navigation, a reload, and a link to another time zone",
  { skip },
  async (t) => {
    const { page, openIn, whenBlue } = await openArchive(t);
    await chooseMoment(
      page,
      new Date(whenBlue.getTime() + 9 * 3600e3).toISOString().replace(/[TZ]/g, " "),
    );
    await see(page, /Revision 2/);
    await showView(page, "space");
    await see(page, /What fills it/);
    await page.click("#console td a >> text=color");
    await page.reload();
    await see(page, /Revision 2[^]*blue/);
    const colleague = await openIn("America/St_Johns");
    await colleague.goto(page.url());
    await see(colleague, /Revision 2[^]*blue/);
    await press(colleague, "Go");
    assert.equal(
      Date.parse(decodeURIComponent(/moment=([^&]*)/.exec(colleague.url())[1])),
      whenBlue.getTime(),
    );
    await chooseMoment(page, "2d");
    await see(page, /does not have/);
    assert.match(page.url(), /moment=\d{4}-[^&]*Z(&|$)/, "an age becomes a time");
    await page.goBack();
    await see(page, /Revision 2[^]*blue/);
  },
);

test("an archive's moment can be `latest`", { skip }, async (t) => {
  const { page } = await openArchive(t);
  await press(page, "Before 3");
  await see(page, /Revision 2/);
  await chooseMoment(page, "soon");
  await see(page, /Enter a revision/);
  await chooseMoment(page, "latest");
  await see(page, /Revision 3/);
  assert.equal(await page.locator(".failure").count(), 0);
});

test(
  "an archive's error for a missing moment has line breaks and local times",
  { skip },
  async (t) => {
    const { page } = await openArchive(t);
    await chooseMoment(page, "2020-02-03 04:05");
    await see(page, /Asia\/Tokyo[^]*does not have .*2020-02-03 04:05:00\+09:00.*\n +\d{4}-/);
    const text = await page.innerText(".failure");
    assert.doesNotMatch(text, /⟨|\dZ/);
    await page.screenshot({ path: join(ARTIFACTS, "archive-missing.png") });
    await chooseMoment(page, /\n +(.*?) to /.exec(text)[1]);
    await see(page, /Revision 2/);
  },
);

test(
  "an archive's health shows when it is broken or stale, and recovers in an open page",
  { skip },
  async (t) => {
    const { page, archiver, directory } = await openArchive(t);
    const seeStatus = async (name) => {
      await see(page, new RegExp(`^${name}$`), "#source");
      assert.equal(
        await page.locator("#source.live").count(),
        name === "an archive" ? 1 : 0,
        "the green dot",
      );
    };
    archiver.kill("SIGSTOP");
    const base = join(
      directory,
      (await readdir(directory, { recursive: true })).find((name) => name.endsWith(".db")),
    );
    const bytes = await readFile(base);
    await writeFile(base, "");
    await seeStatus("a broken archive");
    await see(page, /cannot be restored/, ".archive");
    await page.screenshot({ path: join(ARTIFACTS, "archive-broken.png") });
    assert.deepEqual(await axeViolations(page), []);
    await writeFile(base, bytes);
    archiver.kill("SIGCONT");
    await press(page, "Refresh");
    await seeStatus("an archive");

    // A real archive takes a minute to become stale.
    const json = {
      problems: ["the archive is stale"],
      warnings: [HOSTILE],
      is_stale: true,
      is_restorable: true,
    };
    await page.route("**/api/store", (route) =>
      route.request().postData().includes("/health") ? route.fulfill({ json }) : route.continue(),
    );
    await press(page, "Refresh");
    await seeStatus("a stale archive");
    await see(page, /Problem: the archive is stale\.\s+Warning: <img/, ".archive");
    await page.unrouteAll({ behavior: "wait" });

    archiver.kill("SIGSTOP");
    await rename(directory, `${directory}.moved`);
    await press(page, "Refresh");
    await seeStatus("a broken archive");
    await rename(`${directory}.moved`, directory);
    archiver.kill("SIGCONT");
    await seeStatus("an archive");
    await see(page, /color/, ".tree");
    assert.doesNotMatch(await page.innerText(".archive"), /Problem|restored/);
  },
);

test("a recording has no store, and a wrong address is explained", { skip }, async (t) => {
  const { path, remove } = await temporaryDirectory();
  t.after(remove);
  await writeFile(join(path, "run.ndjson"), recordedText());
  const [replay, lost] = await Promise.all(
    [
      ["replay", join(path, "run.ndjson")],
      ["serve", "-nodes", "127.0.0.1:1"],
    ].map((args) => Vizor.start(args)),
  );
  t.after(() => Promise.all([replay, lost].map((vizor) => vizor.stop())));
  await see(await openPage(t, `${replay.url}#view=keys`), /There is no store to read/);
  const blind = await openPage(t, lost.url);
  await see(blind, /cannot read the events of any member.*127.0.0.1:1/, "#banner");
  await see(blind, /The state of the cluster is unknown/, "#headline");
});
