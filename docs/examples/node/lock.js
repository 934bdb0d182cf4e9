// Acquires a lock, reads a line, and writes it to the key "report" only if the lock is still held.

const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Etcd3, EtcdLockFailedError } = require("etcd3");

const LOCK = "locks/report";
const client = new Etcd3({ hosts: process.env.ENDPOINT ?? "127.0.0.1:11000" });

// Waits for the lock. The library renews the lock's lease until release() is called.
async function acquire() {
  for (;;) {
    try {
      return await client.lock(LOCK).ttl(30).acquire();
    } catch (error) {
      if (!(error instanceof EtcdLockFailedError)) throw error;
      console.log("waiting");
      await sleep(1000);
    }
  }
}

async function main() {
  const lock = await acquire();
  // Each holder creates the key anew, so its create revision is a token that only grows.
  const [holder] = (await client.get(LOCK).exec()).kvs;
  if (holder?.lease !== (await lock.leaseId())) throw new Error("lost the lock");
  const token = holder.create_revision;
  console.log(`locked with token ${token}; type a line`);
  const input = readline.createInterface({ input: process.stdin });
  const { value: line = "" } = await input[Symbol.asyncIterator]().next();
  input.close();

  // The lease may have expired by now. The comparison and the write are one atomic step.
  const put = client.put("report").value(line);
  const write = await client.if(LOCK, "Create", "==", token).then(put).commit();
  if (!write.succeeded) throw new Error(`refused: token ${token} is stale`);
  console.log("written");
  await lock.release();
  client.close();
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
