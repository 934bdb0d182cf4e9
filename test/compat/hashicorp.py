#!/usr/bin/env python3
"""Tests that vizor reconstructs the state of a real hashicorp/raft cluster from its logs alone."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
from harness import Ports, Vizor, clean_environment, wait_until  # noqa: E402

SOURCE = os.path.join(HERE, "hashicorp_server.go")
LIBRARIES = "/usr/share/gocode"  # The GOPATH of Debian's Go library packages.


def build(directory):
    """Builds hashicorp_server.go in `directory` and returns the path of the binary."""
    if shutil.which("go") is None or not os.path.isdir(f"{LIBRARIES}/src/github.com/hashicorp/raft"):
        raise unittest.SkipTest("needs golang-go and golang-github-hashicorp-raft-dev")
    program = os.path.join(directory, "server")
    subprocess.run(["go", "build", "-o", program, SOURCE], check=True, timeout=240,
                   env={**clean_environment(), "CGO_ENABLED": "0", "GO111MODULE": "off", "GOPATH": LIBRARIES,
                        "GOCACHE": os.path.join(directory, "cache")})
    return program


class HashicorpCluster:
    """A context manager that runs three servers, each logging to its own file."""

    def __init__(self, directory):
        self.directory = directory
        self.program = build(directory)
        self.members = {name: f"127.0.0.1:{Ports.allocate()}"
                        for name in ("server-a", "server-b", "server-c")}
        self.processes = {}

    def __enter__(self):
        for name, address in self.members.items():
            with open(self.log_path(name), "wb") as log:
                self.processes[name] = subprocess.Popen(
                    [self.program, name, address, os.path.join(self.directory, name),
                     *(f"{member}={member_address}" for member, member_address in self.members.items())],
                    stdin=subprocess.PIPE, stdout=log)
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.communicate()

    def log_path(self, name):
        return os.path.join(self.directory, f"{name}.log")

    def apply(self, leader, count):
        self.processes[leader].stdin.write(b"write\n" * count)
        self.processes[leader].stdin.flush()

    def kill(self, name):
        self.processes[name].kill()
        self.processes[name].wait()


class Hashicorp(unittest.TestCase):
    def test_leaders_votes_and_stopped_servers_are_inferred_from_logs(self):
        with tempfile.TemporaryDirectory() as directory, HashicorpCluster(directory) as cluster:
            tails = [argument for name in cluster.members for argument in ("-tail", cluster.log_path(name))]
            with Vizor(directory, "serve", *tails) as vizor:
                first = self.wait_agreement(vizor, 3)
                # A server logs its index only with a snapshot, which needs 20 new entries.
                cluster.apply(first, 60 + 20)
                wait_until("a snapshot of the writes",
                           lambda: self.state(vizor)["nodes"][first]["applied"] >= 60)
                cluster.kill(first)
                second = self.wait_agreement(vizor, 2)
                self.assertNotEqual(first, second)
                state = self.state(vizor)
                self.assertEqual(state["nodes"][first]["alive"], "stopped")
                self.assertIn(f"{first} is down. {second} is the leader · 2 of 3 up · ",
                              state["verdict"]["text"])
                self.assertEqual(vizor.get_json("/api/checks")["checks"], [])
                self.check_events(vizor, first, second)

    @staticmethod
    def state(vizor):
        return vizor.get_json("/api/status")["state"]

    def wait_agreement(self, vizor, count):
        """Waits until exactly `count` servers are up and agree on the leader and term. Returns the leader."""
        def agreed_leader():
            state = self.state(vizor)
            leader = state["leader"]
            up = [node for node in state["nodes"].values() if node["alive"] == "up"]
            same = all(node["leader"] == leader and node["term"] == state["term"] for node in up)
            return leader if leader and len(up) == count and same else None
        return wait_until(f"{count} servers with one leader", agreed_leader)

    def check_events(self, vizor, first, second):
        events = vizor.get_json("/api/events?n=1000")
        inferred = {(event["type"], event["node"]) for event in events if "inferred" in event}
        for kind, node in (("node.start", first), ("role.change", first), ("vote", second),
                           ("snap.end", first), ("node.stop", first), ("role.change", second)):
            self.assertIn((kind, node), inferred)


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    sys.exit(1 if not result.wasSuccessful() else 77 if result.skipped else 0)
