"""Tests transactions, conditional writes, range reads, watches and the MVCC history on real nodes."""

import json
import subprocess
import tempfile
import threading
import unittest

from harness import Cluster, graftd, wait_until


class Keys(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()
        self.nodes = self.cluster.nodes

    def test_H1_concurrent_conditional_increments_lose_no_update(self):
        increments, clients = 15, 4
        self.nodes[0].request("PUT", "/v1/kv/count", "0")

        def count(node):
            succeeded = 0
            while succeeded < increments:
                current = node.request("GET", "/v1/kv/count")
                put = node.request("PUT", "/v1/kv/count", str(int(current.body) + 1),
                                   headers={"If-Match": current.headers["ETag"]})
                self.assertIn(put.status, (200, 412), put.body)
                succeeded += put.status == 200

        threads = [threading.Thread(target=count, args=(self.nodes[i % 3],))
                   for i in range(clients)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(self.nodes[1].request("GET", "/v1/kv/count").body,
                         str(increments * clients).encode())

    def test_H3_old_revisions_are_the_same_on_every_member_and_survive_restarts(self):
        client = self.cluster.client
        client("put", "app/a", "1", "app/b", "1")
        change = {"if": [{"key": "app/a", "version": 1}],
                  "then": [{"put": "app/a", "value": "2"}, {"delete": "app/b"}]}
        result = client("txn", stdin=json.dumps(change).encode())
        self.assertEqual(result.returncode, 0, result.stderr)
        revision = json.loads(result.stdout)["revision"]
        self.assertEqual(client("txn", stdin=json.dumps(change).encode()).returncode, 1)
        for number in range(30):
            client("put", "app/a", f"later {number}")
        expected = b"app/a\t2\n"

        def read_old_revision(node):
            return node.client("get", "-prefix", "-revision", str(revision), "-local", "app/").stdout

        for node in self.nodes:
            wait_until("a read of the old revision", lambda node=node: read_old_revision(node) == expected)
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            wait_until("a read of the old revision after a restart",
                       lambda node=node: read_old_revision(node) == expected)
        self.assertEqual(client("ls").stdout, b"app/a\n")
        self.assertEqual(client("del", "-prefix", "app/").stdout, b"1 deleted\n")
        client("put", b"odd\xff", "x").check_returncode()
        for count in (1, 0):
            self.assertEqual(json.loads(client("-o", "json", "del", b"odd\xff").stdout)["deleted"], count)
        self.assertEqual(client("ls").stdout, b"")
        self.assertEqual(read_old_revision(self.nodes[0]), expected)

    def test_H6_a_watch_delivers_each_revision_once_while_leaders_are_killed(self):
        writes, watchers = 150, []
        self.nodes[0].request("PUT", "/v1/kv/w/0", "0", headers={"If-None-Match": "*"})
        first = int(self.nodes[0].request("GET", "/v1/kv/w/0").headers["X-Graftd-Revision"])
        for node in self.nodes * 2:
            others = [other for other in self.nodes if other is not node]
            watchers.append(subprocess.Popen(
                [graftd(), "client", "-endpoints",
                 ",".join(f"127.0.0.1:{one.http_port}" for one in [node, *others]), "-o", "json",
                 "watch", "-prefix", "-since", str(first), "w/"], stdout=subprocess.PIPE))
        killer = threading.Thread(target=self.cluster.kill_leaders, args=(4, 0.8))
        killer.start()
        for number in range(writes):
            result = self.cluster.client("put", f"w/{number % 7}", str(number))
            self.assertEqual(result.returncode, 0, result.stderr)
        killer.join()
        last = f"the end {writes}"
        self.cluster.client("put", "w/end", last)
        for watcher in watchers:
            revisions, values = [], []
            for line in watcher.stdout:
                event = json.loads(line)
                revisions.append(event["revision"])
                values += [change["value"] for change in event["changes"]]
                if values[-1] == last:
                    break
            watcher.kill()
            watcher.wait()
            watcher.stdout.close()
            self.assertEqual(values, ["0", *map(str, range(writes)), last])
            self.assertEqual(revisions, sorted(set(revisions)))

    def test_a_command_runs_for_each_change(self):
        with tempfile.NamedTemporaryFile("r") as file:
            watcher = subprocess.Popen(
                [graftd(), "client", "-endpoints", self.cluster.endpoints(), "watch", "c", "--",
                 "sh", "-c", 'echo "$GRAFTD_EVENT $GRAFTD_KEY $GRAFTD_VALUE $(cat)" >> ' +
                 file.name])
            wait_until("the watch", lambda: any(
                node.status()["watches"] > 0 for node in self.nodes))
            self.cluster.client("put", "c", "1")
            self.cluster.client("del", "c")
            wait_until("the output for both changes", lambda: file.seek(0) or file.read() == "put c 1 1\ndel c  \n")
            watcher.kill()
            watcher.wait()

    def test_a_range_delete_removes_any_number_of_keys(self):
        for first in range(0, 12_000, 1000):
            pairs = {f"k{number:05}": "" for number in range(first, first + 1000)}
            self.nodes[0].request("POST", "/key", json.dumps(pairs))
        self.assertEqual(self.nodes[1].request("DELETE", "/v1/kv?prefix=k&limit=5").json()["results"],
                         [{"deleted": 5}])
        self.assertEqual(self.cluster.client("del", "-prefix", "k").stdout, b"11995 deleted\n")

    def test_a_listing_of_several_pages_returns_every_key(self):
        for first in range(0, 3000, 1000):
            pairs = {f"k{number:05}": str(number) for number in range(first, first + 1000)}
            self.nodes[0].request("POST", "/key", json.dumps(pairs))
        listed = self.cluster.client("ls", "k").stdout.decode().split()
        self.assertEqual(listed, [f"k{number:05}" for number in range(3000)])

    def test_a_listing_continues_after_a_key_that_is_too_long_for_a_url(self):
        # The keys differ only at their end, and together they exceed a page.
        keys = [f"{'k' * 100_000}{number:03}" for number in range(100)]
        for key in keys:
            self.assertEqual(self.nodes[0].request("POST", "/key", json.dumps({key: "1"})).status, 200)
        backup = f"{self.cluster.directory}/long-keys.db"
        self.assertEqual(self.cluster.client("snapshot", "save", backup).returncode, 0)
        for source in ((), ("-from", backup)):
            result = self.cluster.client("ls", *source, "k")
            self.assertEqual(result.returncode, 0, result.stderr)
            self.assertTrue(result.stdout.decode().split() == keys)

    def test_conditional_writes_work_on_the_command_line(self):
        client = self.cluster.client
        self.assertEqual(client("put", "-if-absent", "a", "1").returncode, 0)
        rejected = client("put", "-if-absent", "a", "2")
        self.assertEqual(rejected.returncode, 1)
        self.assertIn(b"nothing was written", rejected.stderr)
        revision = json.loads(client("-o", "json", "get", "-prefix", "a").stdout)["mod_revision"]
        self.assertEqual(client("put", "-if-revision", str(revision), "a", "3").returncode, 0)
        self.assertEqual(client("del", "-if-revision", str(revision), "a").returncode, 1)
        self.assertEqual(client("get", "a").stdout, b"3\n")
