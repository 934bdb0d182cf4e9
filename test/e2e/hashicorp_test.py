"""A real cluster of hashicorp/raft, of which vizor has nothing but the logs."""

import os
import shutil
import subprocess
import tempfile
import unittest

from harness import Ports, Vizor, clean_environment, wait_until

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "hashicorp", "server.go")
LIBRARIES = "/usr/share/gocode"  # where Debian's packages put them


def build(directory):
    """The program of its servers."""
    if shutil.which("go") is None or not os.path.isdir(f"{LIBRARIES}/src/github.com/hashicorp/raft"):
        raise unittest.SkipTest("needs golang-go and golang-github-hashicorp-raft-dev")
    program = os.path.join(directory, "server")
    subprocess.run(["go", "build", "-o", program, SOURCE], check=True, timeout=240,
                   env={**clean_environment(), "GO111MODULE": "off", "GOPATH": LIBRARIES,
                        "GOCACHE": os.path.join(directory, "cache")})
    return program


class HashicorpCluster:
    """Three servers that log into files; a context manager."""

    def __init__(self, directory):
        self.directory = directory
        self.program = build(directory)
        self.members = {name: f"127.0.0.1:{Ports.allocate()}"
                        for name in ("server-a", "server-b", "server-c")}
        self.processes = {}

    def __enter__(self):
        for name, address in self.members.items():
            with open(self.log_of(name), "wb") as log:
                self.processes[name] = subprocess.Popen(
                    [self.program, name, address, os.path.join(self.directory, name),
                     *(f"{member}={where}" for member, where in self.members.items())],
                    stdin=subprocess.PIPE, stdout=log)
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.communicate()

    def log_of(self, name):
        return os.path.join(self.directory, f"{name}.log")

    def apply(self, leader, count):
        self.processes[leader].stdin.write(b"write\n" * count)
        self.processes[leader].stdin.flush()

    def kill(self, name):
        self.processes[name].kill()
        self.processes[name].wait()


class Hashicorp(unittest.TestCase):
    def test_its_logs_tell_who_leads_who_voted_and_who_is_gone(self):
        with tempfile.TemporaryDirectory() as directory, HashicorpCluster(directory) as cluster:
            tails = [word for name in cluster.members for word in ("-tail", cluster.log_of(name))]
            with Vizor(directory, "serve", *tails) as vizor:
                first = self.wait_agreement(vizor, 3)
                cluster.apply(first, 60)
                wait_until("a snapshot of what was written",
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
        """So many are up, and all of them follow one leader in its term."""
        def agreed():
            state = self.state(vizor)
            leader = state["leader"]
            up = [node for node in state["nodes"].values() if node["alive"] == "up"]
            same = all(node["leader"] == leader and node["term"] == state["term"] for node in up)
            return leader if leader and len(up) == count and same else None
        return wait_until(f"{count} servers with one leader", agreed)

    def check_events(self, vizor, first, second):
        events = vizor.get_json("/api/events?n=1000")
        told = {(event["type"], event["node"]) for event in events if "inferred" in event}
        for kind, node in (("node.start", first), ("role.change", first), ("vote", second),
                           ("snap.end", first), ("node.stop", first), ("role.change", second)):
            self.assertIn((kind, node), told)


if __name__ == "__main__":
    unittest.main()
