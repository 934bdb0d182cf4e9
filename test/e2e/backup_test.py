"""Backups of a store that is written to, and clusters that are made out of them."""

import json
import os
import subprocess
import tempfile
import unittest

from harness import Cluster, Node, graftd, run_graftd, wait_until


class Backups(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = os.path.join(folder.name, "store.backup")

    def restored(self):
        """A node of the new cluster, which is a member of `cluster` for the test alone."""
        node = Node(self.cluster, 7)
        made = run_graftd("restore", "-id", node.id, self.file, node.directory)
        self.assertEqual(made.returncode, 0, made.stderr)
        self.cluster.nodes.append(node)
        node.start()
        wait_until("it leads", node.is_leader)
        return node

    def test_it_has_all_keys_of_one_moment_while_others_write(self):
        for first in range(0, 3000, 1000):
            pairs = {f"k{number:05}": "old" for number in range(first, first + 1000)}
            self.cluster.nodes[0].request("POST", "/key", json.dumps(pairs))
        self.cluster.client("put", "-ttl", "1h", "tied", "x")
        load = subprocess.Popen([graftd(), "client", "-endpoints", self.cluster.endpoints(), "bench",
                                 "-connections", "16", "-duration", "2s", "-keys", "100",
                                 "-keep"],
                                stdout=subprocess.DEVNULL)
        wait_until("the load", lambda: self.cluster.client("get", "bench-1").returncode == 0)
        saved = self.cluster.client("-o", "json", "snapshot", "save", self.file)
        self.assertEqual(saved.returncode, 0, saved.stderr)
        load.wait(20)
        revision = json.loads(saved.stdout)["revision"]
        then = self.cluster.client("-o", "json", "get", "-prefix", "-revision", str(revision), "")
        node = self.restored()
        self.assertEqual(node.client("-o", "json", "get", "-prefix", "").stdout, then.stdout)
        self.assertGreater(then.stdout.count(b"\n"), 3001)
        self.assertGreater(node.status()["revision"], revision)
        self.assertEqual(len(node.request("GET", "/v1/leases").json()["leases"]), 1)

    def test_that_of_a_follower_has_what_was_just_written_and_needs_no_leader(self):
        leader = self.cluster.wait_leader()
        follower, other = (node for node in self.cluster.nodes if node is not leader)
        for number in range(20):
            mark = f"mark-{number:02}".encode()
            self.assertEqual(follower.request("PUT", "/v1/kv/k", mark).status, 200)
            self.assertIn(mark, follower.request("GET", "/v1/snapshot").body)
        leader.kill()
        other.kill()
        self.assertIn(mark, follower.request("GET", "/v1/snapshot").body)

    def test_the_new_cluster_is_another_one_and_takes_members(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        node = self.restored()
        self.assertNotEqual(node.status()["cluster"], self.cluster.nodes[0].status()["cluster"])
        another = Node(self.cluster, 8)
        self.cluster.nodes.append(another)
        another.start("-join", f"127.0.0.1:{node.http_port}")
        wait_until("the state there", lambda: another.status() and
                   another.get("a", "local").body == b'{"a":"1"}')
        node.terminate()
        node.start()
        wait_until("it is there again", lambda: node.status() and
                   node.get("a", "local").body == b'{"a":"1"}')

    def test_a_first_node_that_knows_peers_says_where_it_is_and_keeps_nobody_out(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        first, second = Node(self.cluster, 7), Node(self.cluster, 8)
        self.cluster.nodes += [first, second]
        peers = ("-peers", f"127.0.0.1:{second.http_port},127.0.0.1:{first.http_port}")
        made = run_graftd("restore", "-id", first.id, "-raddr", f"127.0.0.1:{second.raft_port}",
                          "-o", "json", self.file, first.directory)
        self.assertEqual(made.returncode, 0, made.stderr)
        self.assertEqual(json.loads(made.stdout)["keys"], 1)
        first.start(*peers)
        wait_until("it leads", first.is_leader)
        second.start(*peers)
        wait_until("both vote", lambda: second.status() and second.status()["voter"])
        told = second.request("GET", "/v1/members?level=local").json()["members"]
        self.assertEqual({one["id"]: one["raft_address"] for one in told},
                         {one.id: f"127.0.0.1:{one.raft_port}" for one in (first, second)})

    def test_a_restore_that_was_interrupted_is_no_store_and_can_begin_again(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        with open(self.file, "rb") as file:
            backup = file.read()
        node = Node(self.cluster, 7)
        # It reads the file twice: to judge it, and to take it. The second time nothing comes.
        pipe = self.file + ".pipe"
        os.mkfifo(pipe)
        restoring = subprocess.Popen([graftd(), "restore", "-id", node.id, pipe, node.directory],
                                     stderr=subprocess.DEVNULL)
        with open(pipe, "wb") as file:
            file.write(backup)
        wait_until("the new store", lambda: os.path.exists(node.directory + "/identity"))
        restoring.kill()
        restoring.wait()
        refused = run_graftd(*node.command()[1:])
        self.assertEqual(refused.returncode, 1)
        self.assertIn(b"contains a partial restore", refused.stderr)
        self.assertEqual(self.restored().get("a").body, b'{"a":"1"}')

    def test_a_damaged_or_foreign_file_is_refused_and_nothing_is_written(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        with open(self.file, "r+b") as file:
            file.truncate(os.path.getsize(self.file) - 1)
        self.assertEqual(self.cluster.client("snapshot", "inspect", self.file).returncode, 1)
        place = self.file + ".new"
        refused = run_graftd("restore", "-id", "a", self.file, place)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(b"the backup is truncated; nothing was written", refused.stderr)
        self.assertFalse(os.path.exists(place))
        taken = run_graftd("restore", "-id", "a", self.file, self.cluster.nodes[0].directory)
        self.assertEqual(taken.returncode, 1)


if __name__ == "__main__":
    unittest.main()
