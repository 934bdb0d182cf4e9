// Acquires a lock, reads a line, and writes it to the key "report" only if the lock is still held.

const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Etcd3, isRecoverableError } = require("etcd3");

const LOCK = "locks/report";
const endpoints = process.env.ENDPOINT || process.env.ETCDCTL_ENDPOINTS || "127.0.0.1:11000";
const client = new Etcd3({
  hosts: endpoints.split(","),
  defaultCallOptions: (call) => (call.isStream ? {} : { deadline: Date.now() + 5000 }),
});

// Repeats a request until it is answered. A failed attempt may have been applied, or may be applied
// later. The library also repeats requests, without telling its caller.
async function retry(request) {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!isRecoverableError(error) && !error.isBrokenCircuitError) throw error;
      await sleep(200);
    }
  }
}

// Returns a new lease, which the library renews until it is revoked.
async function newLease() {
  const lease = client.lease(30);
  await lease.grant();
  return lease;
}

// client.lock() provides no fencing token, so this function creates the lock's key itself.
async function acquire() {
  for (;;) {
    const lease = await retry(newLease);
    const id = await lease.grant();
    const put = client.put(LOCK).value("").lease(id);
    await retry(() => client.if(LOCK, "Create", "==", 0).then(put).commit());
    // An attempt that timed out may have created the key, so the key's lease decides.
    const [holder] = (await retry(() => client.get(LOCK).exec())).kvs;
    // Each holder creates the key anew, so its create revision is a token that only grows.
    if (holder?.lease === id) return { lease, token: holder.create_revision };
    await retry(() => lease.revoke()); // Without its lease, a late attempt cannot take the lock.
    console.log("waiting");
    await sleep(1000);
  }
}

async function main() {
  const { lease, token } = await acquire();
  console.log(`locked with token ${token}; type a line`);
  const input = readline.createInterface({ input: process.stdin });
  const { value: line = "" } = await input[Symbol.asyncIterator]().next();
  input.close();

  // The lease may have expired by now. The comparisons and the write are one atomic step.
  // The receipt prevents a second write, and shows whether an attempt that timed out was applied.
  const receipt = `receipts/${token}`;
  await retry(() =>
    client
      .if(LOCK, "Create", "==", token)
      .and(receipt, "Create", "==", 0)
      .then(client.put("report").value(line), client.put(receipt).value(""))
      .commit(),
  );
  const written = await retry(() => client.get(receipt).exists());
  if (!written) throw new Error(`refused: token ${token} is stale`);
  console.log("written");
  // This deletes the lock's key. From then on, the token alone stops a late attempt.
  await retry(() => lease.revoke());
  await retry(() => client.delete().key(receipt).exec());
  client.close();
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
