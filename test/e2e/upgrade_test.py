"""Members of two versions serve together: a cluster is rolled over to this version, and back.

GRAFTD_BEFORE names the program of the previous release, which scripts/with-previous-release.sh builds. Without it
the test is a rolling restart of this version, which keeps the test itself working.
"""

import json
import os
import threading
import time
import unittest

from harness import Cluster, Connection, graftd, request, serial, wait_until

BEFORE = os.environ.get("GRAFTD_BEFORE") or graftd()
WRITES_PER_S = 200
WRITERS = 8
GAP_MAX_S = 2.0  # a change of leader takes the election timeout of 0.5 s twice at most, and a vote


class Writers:
    """Each writes keys of its own, one after the other, to whichever node takes them."""

    def __init__(self, cluster):
        self.ports = [node.http_port for node in cluster.nodes]
        self.acknowledged = {}
        self.times = []
        self.over = threading.Event()
        self.lock = threading.Lock()
        self.threads = [threading.Thread(target=self.run, args=(n,)) for n in range(WRITERS)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def run(self, number):
        count = 0
        due = time.monotonic()
        while not self.over.is_set():
            due = max(due + WRITERS / WRITES_PER_S, time.monotonic())
            self.write(f"writer{number}-{count}", str(count), self.ports[count % 3])
            count += 1
            self.over.wait(max(0, due - time.monotonic()))

    def write(self, key, value, port):
        try:
            answer = request(port, "POST", "/key?timeout=1s", json.dumps({key: value}), 2)
        except OSError:
            return  # it may be there or not; nobody was told
        if answer.status == 200:
            with self.lock:
                self.acknowledged[key] = value
                self.times.append(time.monotonic())

    def longest_gap(self):
        times = sorted(self.times)
        return max(after - before for before, after in zip(times, times[1:]))


@serial
class UpgradeTest(unittest.TestCase):
    def roll(self, cluster, program):
        """One node after the other, the leader as it comes."""
        for node in cluster.nodes:
            self.assertEqual(0, node.terminate())
            node.program = program
            node.start()
            cluster.wait_leader()
            wait_until(f"{node} is level", lambda node=node: self.is_level(cluster, node))

    @staticmethod
    def is_level(cluster, node):
        statuses = [each.status() for each in cluster.nodes]
        return all(statuses) and node.status()["applied_index"] + 50 >= max(
            status["commit_index"] for status in statuses)

    @staticmethod
    def lost_on(node, acknowledged):
        connection = Connection(node.http_port)
        lost = []
        for key, value in acknowledged.items():
            answer = connection.get(f"/key/{key}?level=local")
            if answer.status != 200 or answer.json()[key] != value:
                lost.append(key)
        connection.close()
        return lost

    def test_a_cluster_rolls_over_to_this_version_back_and_over(self):
        with Cluster() as cluster:
            for node in cluster.nodes:
                node.program = BEFORE
            cluster.start()
            with Writers(cluster) as writers:
                time.sleep(1)
                self.roll(cluster, graftd())
                self.roll(cluster, BEFORE)
                self.roll(cluster, graftd())
            print(f"  {len(writers.acknowledged)} writes; the longest gap {writers.longest_gap():.2f} s")
            cluster.wait_caught_up()
            for node in cluster.nodes:  # of what it did not know then
                self.assertNotIn("older copy", node.stderr())
            for node in cluster.nodes:
                lost = self.lost_on(node, writers.acknowledged)
                self.assertEqual([], lost[:10], f"{len(lost)} acknowledged writes are not on {node}")
            self.assertLess(writers.longest_gap(), GAP_MAX_S)
            self.assertGreater(len(writers.acknowledged), 500)


if __name__ == "__main__":
    unittest.main()
