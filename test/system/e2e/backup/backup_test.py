"""Tests backups of a running cluster and restoring a new cluster from a backup."""

import json
import os
import signal
import subprocess
import tempfile
import unittest

from harness import Cluster, Node, frozen_clock, graftd, run_graftd, wait_until


class Backups(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.file = os.path.join(directory.name, "store.backup")

    def start_restored_node(self, stdin=b""):
        """Restores the backup into a new one-node cluster and returns its node.

        The node is added to self.cluster only so that it is stopped after the test.
        """
        node = Node(self.cluster, 4 + len(self.cluster.nodes))
        result = subprocess.run([graftd(), "restore", "-id", node.id, self.file, node.directory], input=stdin,
                                capture_output=True, timeout=30, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.cluster.nodes.append(node)
        node.start()
        wait_until("leadership of the restored node", node.is_leader)
        return node

    def test_a_backup_taken_under_load_matches_the_store_at_its_revision(self):
        for first in range(0, 3000, 1000):
            pairs = {f"k{number:05}": "old" for number in range(first, first + 1000)}
            self.cluster.nodes[0].request("POST", "/key", json.dumps(pairs))
        self.cluster.client("put", "-ttl", "1h", "tied", "x")
        load = subprocess.Popen([graftd(), "client", "-endpoints", self.cluster.endpoints(), "bench",
                                 "-connections", "16", "-duration", "2s", "-keys", "100",
                                 "-keep"],
                                stdout=subprocess.DEVNULL)
        wait_until("the load", lambda: self.cluster.client("ls", "bench-").stdout)
        saved = self.cluster.client("-o", "json", "snapshot", "save", self.file)
        self.assertEqual(saved.returncode, 0, saved.stderr)
        load.wait(20)
        revision = json.loads(saved.stdout)["revision"]
        expected = self.cluster.client("-o", "json", "get", "-prefix", "-revision", str(revision), "")
        node = self.start_restored_node()
        self.assertEqual(node.client("-o", "json", "get", "-prefix", "").stdout, expected.stdout)
        self.assertGreater(expected.stdout.count(b"\n"), 3001)
        self.assertGreater(node.status()["revision"], revision)
        self.assertEqual(len(node.request("GET", "/v1/leases").json()["leases"]), 1)

    def test_a_backup_from_a_follower_has_the_latest_write_and_needs_no_leader(self):
        leader = self.cluster.wait_leader()
        follower, other = (node for node in self.cluster.nodes if node is not leader)
        for number in range(20):
            marker = f"mark-{number:02}".encode()
            self.assertEqual(follower.request("PUT", "/v1/kv/k", marker).status, 200)
            self.assertIn(marker, follower.request("GET", "/v1/snapshot").body)
        leader.kill()
        other.kill()
        self.assertIn(marker, follower.request("GET", "/v1/snapshot").body)

    def test_no_alarm_blocks_a_backup(self):
        self.cluster.client("put", "a", "1")
        for alarm in ("NOSPACE", "CORRUPT"):
            body = json.dumps({"action": "ACTIVATE", "memberID": "1", "alarm": alarm})
            self.assertEqual(self.cluster.nodes[0].request("POST", "/v3/maintenance/alarm", body).status, 200)
            for node in self.cluster.nodes:
                self.assertIn(b"has 1 key", node.client("snapshot", "save", self.file).stdout, alarm)

    def test_a_member_without_a_leader_sends_a_backup_only_with_local(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        isolated = self.cluster.wait_leader()
        for node in self.cluster.nodes:
            if node is not isolated:
                node.kill()
        wait_until("the loss of the leader", lambda: not isolated.is_leader())
        before = os.stat(self.file)
        refused = isolated.client("-timeout", "1s", "snapshot", "save", self.file)
        self.assertEqual(refused.returncode, 3, refused.stderr)
        self.assertIn(b"may be stale, add -local", refused.stderr)
        self.assertEqual(os.stat(self.file), before)
        saved = isolated.client("snapshot", "save", "-local", self.file)
        self.assertIn(b"has 1 key", saved.stdout)
        self.assertNotEqual(os.stat(self.file).st_ino, before.st_ino)
        healthy = self.start_restored_node()
        healthy.client("put", "b", "2")
        endpoints = f"127.0.0.1:{isolated.http_port},127.0.0.1:{healthy.http_port}"
        saved = run_graftd("client", "-endpoints", endpoints, "snapshot", "save", self.file)
        self.assertIn(b"has 2 keys", saved.stdout)
        self.assertEqual(saved.stderr, b"")

    def test_every_member_reports_the_same_restore(self):
        self.cluster.client("snapshot", "save", self.file)
        outputs = []
        for name in "ab":
            directory = os.path.join(self.cluster.directory, name)
            run = run_graftd("restore", "-id", name, "-initial-cluster", "a=http://a:1,b=http://b:1", self.file,
                             directory, environment=frozen_clock("2030-01-01 00:00:00"))
            run.check_returncode()
            outputs.append(run.stdout.decode().replace(directory, ""))
        self.assertEqual(*outputs)

    def test_a_restored_cluster_has_a_new_id_and_accepts_members(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        node = self.start_restored_node()
        self.assertNotEqual(node.status()["cluster"], self.cluster.nodes[0].status()["cluster"])
        joiner = Node(self.cluster, 8)
        self.cluster.nodes.append(joiner)
        joiner.start("-join", f"127.0.0.1:{node.http_port}")
        wait_until("replication to the joiner", lambda: joiner.status() and
                   joiner.get("a", "local").body == b'{"a":"1"}')
        node.terminate()
        node.start()
        wait_until("the restart of the restored node", lambda: node.status() and
                   node.get("a", "local").body == b'{"a":"1"}')

    def test_a_restored_node_with_peers_updates_its_address_and_accepts_joins(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        first, second = Node(self.cluster, 7), Node(self.cluster, 8)
        self.cluster.nodes += [first, second]
        peers = ("-peers", f"127.0.0.1:{second.http_port},127.0.0.1:{first.http_port}")
        result = run_graftd("restore", "-id", first.id, "-raddr", f"127.0.0.1:{second.raft_port}",
                            "-o", "json", self.file, first.directory)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(json.loads(result.stdout)["keys"], 1)
        first.start(*peers)
        wait_until("the wait for the second node", lambda: "waiting for a majority" in first.stderr())
        second.start(*peers)
        wait_until("promotion of the second node", lambda: second.status() and second.status()["voter"])
        members = second.request("GET", "/v1/members?level=local").json()["members"]
        self.assertEqual({member["id"]: member["raft_address"] for member in members},
                         {node.id: f"127.0.0.1:{node.raft_port}" for node in (first, second)})

    def test_an_interrupted_restore_is_rejected_at_startup_and_can_be_repeated(self):
        self.cluster.client("put", "a", "1")
        self.cluster.nodes[0].request("PUT", "/v1/kv/large", bytes(1_000_000))
        self.cluster.client("snapshot", "save", self.file)
        node = Node(self.cluster, 7)
        # The limit on the size of files kills the process while it writes the large value.
        killed = subprocess.run(["prlimit", "--core=0", "--fsize=500000", graftd(), "restore", "-id", node.id,
                                 self.file, node.directory], capture_output=True, check=False)
        self.assertEqual(killed.returncode, -signal.SIGXFSZ, killed.stderr)
        self.assertTrue(os.path.exists(node.data_file("identity")))
        rejected = run_graftd(*node.command()[1:])
        self.assertEqual(rejected.returncode, 1)
        self.assertIn(b"contains a partial restore", rejected.stderr)
        self.assertEqual(self.start_restored_node().get("a").body, b'{"a":"1"}')

    def test_a_backup_can_be_restored_from_a_pipe(self):
        self.cluster.client("put", "a", "1")
        self.cluster.nodes[0].request("PUT", "/v1/kv/large", bytes(1_000_000))  # More than a pipe holds.
        backup = self.cluster.nodes[0].request("GET", "/v1/snapshot").body
        for self.file in ("-", "/dev/stdin"):
            self.assertEqual(self.start_restored_node(backup).get("a").body, b'{"a":"1"}')

    def test_a_truncated_backup_or_a_directory_in_use_is_rejected(self):
        self.cluster.client("put", "a", "1")
        self.cluster.client("snapshot", "save", self.file)
        in_use = run_graftd("restore", "-id", "a", self.file, self.cluster.nodes[0].directory)
        self.assertEqual(in_use.returncode, 1)
        self.assertIn(b"has locked it", in_use.stderr)
        size, target = os.path.getsize(self.file), self.file + ".new"
        for missing_bytes in (1, 4096, 4096 + 32):  # The checksum has 32 bytes.
            with self.subTest(missing_bytes):
                os.truncate(self.file, size - missing_bytes)
                self.assertEqual(self.cluster.client("snapshot", "inspect", self.file).returncode, 1)
                rejected = run_graftd("restore", "-id", "a", self.file, target)
                self.assertEqual(rejected.returncode, 1)
                self.assertRegex(rejected.stderr, b"cannot be restored: .*; nothing was written")
                self.assertFalse(os.path.exists(target))
