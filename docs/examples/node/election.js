// Waits to become the leader, and then writes its name to "last-run" every second.
// Usage: node election.js NAME

const { setTimeout: sleep } = require("node:timers/promises");
const { Etcd3 } = require("etcd3");

const name = process.argv[2] ?? `process ${process.pid}`;
const client = new Etcd3({
  hosts: process.env.ENDPOINT ?? "127.0.0.1:11000",
  defaultCallOptions: (call) => (call.isStream ? {} : { deadline: Date.now() + 5000 }),
});

function stop(error) {
  console.error(`lost leadership: ${error.message}`);
  process.exit(1);
}

async function main() {
  // The campaign creates a key with a lease of 5 seconds, and renews it. The oldest key leads.
  const campaign = client.election("scheduler", 5).campaign(name);
  campaign.on("error", stop);
  console.log("waiting");
  await campaign.wait();
  const key = await campaign.getCampaignKey();

  // The error event can arrive after another candidate has taken over, so each write checks
  // that the key still exists. A request that fails or times out also stops the work.
  for (;;) {
    const put = client.put("last-run").value(name);
    const write = await client.if(key, "Create", ">", 0).then(put).commit();
    if (!write.succeeded) throw new Error("the lease has ended");
    console.log("leading");
    await sleep(1000);
  }
}

main().catch(stop);
