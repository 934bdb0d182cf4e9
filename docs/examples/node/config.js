// Prints the settings under config/, and then every change to them.

const { setTimeout: sleep } = require("node:timers/promises");
const { Etcd3 } = require("etcd3");

const endpoints = process.env.ENDPOINT || process.env.ETCDCTL_ENDPOINTS || "127.0.0.1:11000";
const client = new Etcd3({
  hosts: endpoints.split(","),
  defaultCallOptions: (call) => (call.isStream ? {} : { deadline: Date.now() + 5000 }),
});
const settings = new Map();

function put(key, value) {
  if (settings.get(key) === value) return;
  settings.set(key, value);
  console.log(`${key} = ${value}`);
}

function remove(key) {
  settings.delete(key);
  console.log(`${key} deleted`);
}

// Reads the settings and applies each change, until the watch fails with an exception.
async function follow() {
  const { kvs, header } = await client.getAll().prefix("config/").exec();
  const current = new Map(kvs.map((kv) => [`${kv.key}`, `${kv.value}`]));
  new Set(settings.keys()).difference(current).forEach((key) => remove(key));
  current.forEach((value, key) => put(key, value));

  // Starting right after the revision of the read leaves no gap and repeats nothing.
  const next = String(BigInt(header.revision) + 1n);
  const watcher = client.watch().prefix("config/").startRevision(next).watcher();
  watcher.on("put", (kv) => put(`${kv.key}`, `${kv.value}`));
  watcher.on("delete", (kv) => remove(`${kv.key}`));
  await new Promise((_, reject) => {
    watcher.on("error", reject);
    // The library would reconnect, but it can then skip changes that it had not yet received.
    watcher.on("disconnected", (error) => watcher.cancel().finally(() => reject(error)));
  });
}

// A watch can break, or find its history compacted. A new read recovers from both.
async function main() {
  for (;;) {
    await follow().catch((error) => console.error(`reading again after ${error.message}`));
    await sleep(500);
  }
}

main();
