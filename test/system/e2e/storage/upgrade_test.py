"""Tests a rolling upgrade from the previous release to this version under load, and the downgrade of a partial one.

GRAFTD_BEFORE names the binary of the previous release, which scripts/dev/with-previous-release.sh builds.
Without it, the test is a rolling restart of this version, which keeps the test itself working.
"""

import json
import os
import pathlib
import tarfile
import threading
import time
import unittest

import pytest

from harness import REPOSITORY, Cluster, Connection, graftd, request, wait_until
from harness.sabotage import flip_in_files

PREVIOUS_RELEASE = os.environ.get("GRAFTD_BEFORE") or graftd()
WRITES_PER_S = 200
FREQUENT_SNAPSHOTS = ("-snapshot-threshold", "1", "-snapshot-interval", "200ms")
WRITERS = 8
GAP_MAX_S = 2.0  # Allows for two election timeouts of 0.5 s and a vote.


class Writers:
    """A context manager whose threads write unique keys at a fixed rate, rotating through the nodes."""

    def __init__(self, cluster):
        self.ports = [node.http_port for node in cluster.nodes]
        self.acknowledged = {}
        self.times = []
        self.stopped = threading.Event()
        self.lock = threading.Lock()
        self.threads = [threading.Thread(target=self.run, args=(n,)) for n in range(WRITERS)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def run(self, number):
        count = 0
        due = time.monotonic()
        while not self.stopped.is_set():
            due = max(due + WRITERS / WRITES_PER_S, time.monotonic())
            self.write(f"writer{number}-{count}", str(count).ljust(count % 2 * 2000), self.ports[count % 3])
            count += 1
            self.stopped.wait(max(0, due - time.monotonic()))

    def write(self, key, value, port):
        try:
            response = request(port, "POST", "/key?timeout=1s", json.dumps({key: value}), 2)
        except OSError:
            return  # The outcome is unknown, so the key is not checked.
        if response.status == 200:
            with self.lock:
                self.acknowledged[key] = value
                self.times.append(time.monotonic())

    def longest_gap(self):
        times = sorted(self.times)
        return max(after - before for before, after in zip(times, times[1:]))


@pytest.mark.serial
class UpgradeTest(unittest.TestCase):
    def rolling_restart(self, cluster, nodes, program):
        """Restarts the nodes one at a time with `program`, without treating the leader specially."""
        for node in nodes:
            self.assertEqual(0, node.terminate())
            node.program = program
            node.start()
            cluster.wait_leader()
            wait_until(f"catch-up of {node}", lambda node=node: self.is_caught_up(cluster, node))

    @staticmethod
    def is_caught_up(cluster, node):
        statuses = [each.status() for each in cluster.nodes]
        return all(statuses) and node.status()["applied_index"] + 50 >= max(
            status["commit_index"] for status in statuses)

    @staticmethod
    def lost_keys(node, acknowledged):
        connection = Connection(node.http_port)
        lost = []
        for key, value in acknowledged.items():
            response = connection.get(f"/key/{key}?level=local")
            if response.status != 200 or response.json()[key] != value:
                lost.append(key)
        connection.close()
        return lost

    def test_a_rolling_upgrade_and_a_downgrade_lose_no_write(self):
        with Cluster(flags=FREQUENT_SNAPSHOTS) as cluster:
            for node in cluster.nodes:
                node.program = PREVIOUS_RELEASE
            cluster.start()
            with Writers(cluster) as writers:
                time.sleep(1)
                self.rolling_restart(cluster, cluster.nodes[:2], graftd())
                if PREVIOUS_RELEASE != graftd():
                    self.rolling_restart(cluster, cluster.nodes[:2], PREVIOUS_RELEASE)
                self.rolling_restart(cluster, cluster.nodes, graftd())
                wait_until("500 acknowledged writes", lambda: len(writers.acknowledged) > 500)
            print(f"  {len(writers.acknowledged)} writes; the longest gap {writers.longest_gap():.2f} s")
            cluster.wait_caught_up()
            for node in cluster.nodes:  # A version change must not be mistaken for a rolled-back disk.
                self.assertNotIn("member has lost data", node.stderr())
            for node in cluster.nodes:
                lost = self.lost_keys(node, writers.acknowledged)
                self.assertEqual([], lost[:10], f"{len(lost)} acknowledged writes are not on {node}")
            self.assertLess(writers.longest_gap(), GAP_MAX_S)
            self.assertGreater(len(writers.acknowledged), 500)


@unittest.skipIf(PREVIOUS_RELEASE == graftd(), "needs GRAFTD_BEFORE")
class MixedCluster(unittest.TestCase):
    VALUE = "a large value" * 100

    def damage(self, node):
        wait_until("a snapshot", lambda: (now := node.status()) and now["snapshot_index"] == now["last_index"])
        flip_in_files(pathlib.Path(node.data_file("")).glob("values-*"), self.VALUE.encode())
        node.get("k")  # The read finds the damage.

    def assert_repaired(self, node):
        node.wait_log("repaired this member")
        wait_until("the value", lambda: node.get("k").json() == {"k": self.VALUE})

    def upgrade(self, node):
        node.terminate()
        node.program = graftd()
        node.start()
        node.cluster.wait_leader()
        node.cluster.wait_caught_up()

    def test_a_damaged_value_is_repaired_during_an_upgrade(self):
        with Cluster(flags=FREQUENT_SNAPSHOTS) as cluster:
            cluster.expects_damage = True
            new, old, other = cluster.nodes
            for node in cluster.nodes:
                node.program = PREVIOUS_RELEASE
            cluster.start()
            self.assertEqual(new.put("k", self.VALUE).status, 200)
            self.upgrade(new)
            other.terminate()  # Only the other version can then supply the value.
            cluster.wait_leader()
            for node in (new, old):
                self.damage(node)
                self.assert_repaired(node)
                self.assertNotRegex(node.log(), "malformed|invalid")

    def test_a_cluster_that_began_with_the_oldest_format_is_upgraded(self):
        with Cluster(secure=True) as cluster:
            with tarfile.open(os.path.join(REPOSITORY, "test/fixtures/formats/2-0.1.0/node0.tar.xz")) as archive:
                archive.extractall(cluster.directory)
            for node in cluster.nodes:
                node.program = PREVIOUS_RELEASE
            cluster.start()
            for node in cluster.nodes:
                self.upgrade(node)
                self.assertEqual(node.put(node.id, "v").status, 200)
            for node in cluster.nodes:
                for key, value in (("snapshot/a", "2"), ("log/a", "2"), *((each.id, "v") for each in cluster.nodes)):
                    self.assertEqual(node.get(key).json(), {key: value})
