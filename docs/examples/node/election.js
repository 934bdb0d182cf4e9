// Waits to become the leader, and then writes its name to "last-run" every second.
// Usage: node election.js NAME

const { setTimeout: sleep } = require("node:timers/promises");
const { Etcd3, isRecoverableError } = require("etcd3");

const LEADER = "leader/scheduler";
const TTL_MS = 5000;
const name = process.argv[2] ?? `process ${process.pid}`;
const endpoints = process.env.ENDPOINT || process.env.ETCDCTL_ENDPOINTS || "127.0.0.1:11000";
const client = new Etcd3({
  hosts: endpoints.split(","),
  defaultCallOptions: (call) => (call.isStream ? {} : { deadline: Date.now() + 2000 }),
});

// Pauses after a request that got no answer, and throws any other error.
async function tolerate(error) {
  if (!isRecoverableError(error) && !error.isBrokenCircuitError) throw error;
  await sleep(200);
}

// The candidate that creates the key is the leader. client.election() is not used, because it can
// wait forever after its watch was canceled by a compaction.
async function campaign() {
  for (;;) {
    try {
      const expires = performance.now() + TTL_MS;
      const lease = client.lease(TTL_MS / 1000, { autoKeepAlive: false });
      const id = await lease.grant();
      const put = client.put(LEADER).value(name).lease(id);
      await client.if(LEADER, "Create", "==", 0).then(put).commit();
      // The library repeats a request that timed out, and the first attempt may have created the
      // key, so the key's lease decides.
      const [leader] = (await client.get(LEADER).exec()).kvs;
      if (leader?.lease === id) return { lease, expires, token: leader.create_revision };
      console.log("waiting");
      await sleep(1000);
    } catch (error) {
      // This attempt may still create the key, but its lease is never renewed, so the key expires.
      await tolerate(error);
    }
  }
}

async function main() {
  let { lease, expires, token } = await campaign();
  // The leader relies on its lease only for one TTL after sending the last confirmed renewal.
  while (performance.now() < expires) {
    try {
      // The lease can end while a write is on its way, so each write checks that the key is still
      // this leader's.
      const put = client.put("last-run").value(name);
      const write = await client.if(LEADER, "Create", "==", token).then(put).commit();
      if (!write.succeeded) break;
      console.log("leading");
      await sleep(1000);
      const sent = performance.now();
      await lease.keepaliveOnce({ deadline: Date.now() + 2000 }); // Throws if the lease has ended.
      expires = sent + TTL_MS;
    } catch (error) {
      await tolerate(error);
    }
  }
  throw new Error("lost leadership");
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
