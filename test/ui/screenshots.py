"""Takes the README's screenshots of the web UI while the leader of a real cluster is killed under load.

scripts/screenshots.sh runs this script with the output directory as its argument.
"""

import os
import subprocess
import sys

import harness
from harness import Cluster, Vizor, wait_until

BROWSER_SCRIPT = os.path.join(harness.REPOSITORY, "test", "ui", "browser", "screenshots.mjs")
IMAGES = ("page.png", "page-dark.png")
# With -sessions, the clients retry failed writes and report the resulting latency to vizor.
LOAD = ("-rate", "100", "-connections", "8", "-keys", "100", "-sessions", "-warm-up", "0s",
        "-duration", "60s")
WRITES_BEFORE = 300


def start_in_order(cluster):
    """Starts the nodes one at a time, so that the web UI lists them in the order of their names."""
    cluster.nodes[0].start()
    cluster.wait_leader()
    for count, node in enumerate(cluster.nodes[1:], 2):
        node.start("-join", f"127.0.0.1:{cluster.nodes[0].http_port}")
        cluster.wait_voters(count)


def start_load(cluster, vizor):
    """Starts a benchmark client and returns its process. The caller must stop it."""
    return subprocess.Popen(
        [harness.graftd(), "client", "bench", "-endpoints", cluster.endpoints(), "-vizor",
         vizor.url, *LOAD], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL, env=harness.clean_environment())


def capture(directory):
    """Writes the files named in IMAGES to `directory`."""
    with Cluster(3) as cluster, Vizor(cluster.directory) as vizor:
        cluster.flags = ["-vizor", vizor.url, "-trace", "full"]
        start_in_order(cluster)
        client = start_load(cluster, vizor)
        try:
            leader = cluster.wait_leader()
            wait_until("enough writes", lambda: leader.status()["commit_index"] > WRITES_BEFORE)
            subprocess.run(["node", BROWSER_SCRIPT, vizor.url + "/", str(leader.process.pid), directory],
                           stdin=subprocess.DEVNULL, timeout=60, check=True)
        finally:
            client.kill()
            client.wait(10)


if __name__ == "__main__":
    capture(sys.argv[1])
