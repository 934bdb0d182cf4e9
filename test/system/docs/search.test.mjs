// Checks that the site's search finds the right page for the terms that operators use. It runs the
// site's own search worker on the site's index, so the ranking is the one that a browser shows.
// If a term fails, use it in the page that should be found. A heading counts far more than text.
// Usage: scripts/dev/site.sh && node test/system/docs/search.test.mjs
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import vm from "node:vm";

const SITE = new URL("../../../build/site/", import.meta.url);
const RANK_MAX = 3;
const TERMS = {
  "getting-started/concepts": ["split brain", "MVCC", "linearizable"],
  "guides/archive": ["point-in-time recovery", "PITR"],
  "guides/etcd-compatibility": ["defrag"],
  "guides/kubernetes": ["kubeadm"],
  "guides/locks-and-leader-election": ["fencing token"],
  "guides/migrating-from-etcd": ["migration"],
  "operations/backup-and-restore": ["backup", "restore"],
  "operations/data-corruption": ["corruption"],
  "operations/deployment": ["systemd"],
  "operations/disaster-recovery": ["quorum loss", "lost quorum", "force-new-cluster"],
  "operations/helm": ["StatefulSet"],
  "operations/load-balancers": ["readiness", "liveness", "health check"],
  "operations/membership": ["learner", "replace member"],
  "operations/monitoring": ["Prometheus", "Grafana", "alerts"],
  "operations/quota": ["compaction", "NOSPACE", "database space exceeded"],
  "operations/security": ["RBAC", "firewall", "mTLS", "audit log"],
  "operations/sizing": ["OOM", "hardware"],
  "operations/tls": ["certificate rotation", "expired certificate"],
  "operations/troubleshooting": ["disk full", "write latency"],
  "operations/upgrades": ["rolling upgrade", "downgrade"],
};

// The types of the messages that Material for MkDocs sends to its worker.
const SETUP = 0;
const QUERY = 2;

const read = (path) => readFileSync(new URL(path, SITE), "utf8");

// Runs the script of a web worker. Returns a function that sends it a message and resolves to the reply.
function startWorker(script) {
  let listener;
  const scope = {
    console,
    addEventListener: (_type, callback) => {
      listener = callback;
    },
  };
  scope.self = scope;
  vm.runInNewContext(script, scope);
  return (data) =>
    new Promise((resolve) => {
      scope.postMessage = resolve;
      listener({ data });
    });
}

const config = JSON.parse(
  read("index.html").match(/<script id="__config"[^>]*>(.*?)<\/script>/s)[1],
);
const send = startWorker(read(config.search));
// Material 8 keeps the pipeline among its translations, and Material 9 in the index.
const pipeline = config.translations["search.config.pipeline"]?.split(/\s*,\s*/);
await send({
  type: SETUP,
  data: { ...JSON.parse(read("search/search_index.json")), options: { pipeline } },
});

for (const [page, terms] of Object.entries(TERMS)) {
  for (const term of terms) {
    test(`a search for "${term}" finds ${page}`, async () => {
      const { data } = await send({ type: QUERY, data: term });
      const found = data.items.slice(0, RANK_MAX).map(([best]) => best.location);
      assert.ok(
        found.some((location) => location.startsWith(`docs/${page}.html`)),
        `the first results for "${term}" are: ${found.join(", ")}`,
      );
    });
  }
}
