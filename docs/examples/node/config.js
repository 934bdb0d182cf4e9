// Prints the settings under config/, and then every change to them.

const { Etcd3 } = require("etcd3");

const client = new Etcd3({ hosts: process.env.ENDPOINT ?? "127.0.0.1:11000" });
const show = (kv) => console.log(`${kv.key} = ${kv.value}`);

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function main() {
  const settings = await client.getAll().prefix("config/").exec();
  settings.kvs.forEach(show);

  // Starting right after the revision of the read leaves no gap and repeats nothing.
  const next = String(BigInt(settings.header.revision) + 1n);
  const watcher = client.watch().prefix("config/").startRevision(next).watcher();
  watcher.on("put", show);
  watcher.on("delete", (kv) => console.log(`${kv.key} deleted`));
  watcher.on("error", fail);
  // The library would reconnect, but it can then skip changes that it had not yet received.
  watcher.on("disconnected", fail);
}

main().catch(fail);
