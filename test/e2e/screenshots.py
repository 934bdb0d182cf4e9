"""Takes the pictures of the README: the page of a real cluster under load whose leader is killed.
scripts/screenshots.sh runs this."""

import os
import subprocess

import harness
from harness import Cluster, Vizor, wait_until

PAGE = os.path.join(harness.REPOSITORY, "test", "e2e", "ui", "screenshots.mjs")
TOOLS = os.path.join(harness.REPOSITORY, "viz", "ui", "test", "run.sh")
PICTURES = ("page.png", "page-dark.png")
# Each client repeats what was not answered, and tells the page how long that took.
LOAD = ("-rate", "100", "-connections", "8", "-keys", "100", "-sessions", "-warm-up", "0s",
        "-duration", "60s")
WRITES_BEFORE = 300


def start_in_order(cluster):
    """One after the other, so that the page has them in the order of their names."""
    cluster.nodes[0].start()
    cluster.wait_leader()
    for count, node in enumerate(cluster.nodes[1:], 2):
        node.start("-join", f"127.0.0.1:{cluster.nodes[0].http_port}")
        cluster.wait_voters(count)


def write_on(cluster, vizor):
    """A client that writes until it is ended."""
    return subprocess.Popen(
        [harness.graftd(), "client", "bench", "-endpoints", cluster.endpoints(), "-vizor",
         vizor.url, *LOAD], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL, env=harness.clean_environment())


def take(directory):
    """Writes them there."""
    subprocess.run([TOOLS, "--install"], stdin=subprocess.DEVNULL, check=True, timeout=120)
    with Cluster(3) as cluster, Vizor(cluster.directory) as vizor:
        cluster.flags = ["-vizor", vizor.url, "-trace", "full"]
        start_in_order(cluster)
        client = write_on(cluster, vizor)
        try:
            leader = cluster.wait_leader()
            wait_until("enough writes", lambda: leader.status()["commit_index"] > WRITES_BEFORE)
            subprocess.run(["node", PAGE, vizor.url + "/", str(leader.process.pid), directory],
                           stdin=subprocess.DEVNULL, timeout=60, check=True)
        finally:
            client.kill()
            client.wait(10)


def pack(picture):
    """Without a loss: letters have few colours, and need no filter."""
    subprocess.run(["zopflipng", "-y", "-q", "--filters=0", picture, picture],
                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, timeout=120, check=True)


def main():
    directory = os.path.join(harness.REPOSITORY, "docs")
    take(directory)
    for name in PICTURES:
        pack(os.path.join(directory, name))
        print(f"docs/{name}: {os.path.getsize(os.path.join(directory, name))} bytes")


if __name__ == "__main__":
    main()
