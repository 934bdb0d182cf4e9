"""Tests how much disk space the versions of large values take."""

import glob
import json
import os
import unittest

from harness import Cluster, wait_until

KEYS = 2000
VALUE_BYTES = 10_000


def write_all_keys(node, letter):
    for first in range(0, KEYS, 50):
        pairs = {f"k{number}": letter * VALUE_BYTES for number in range(first, first + 50)}
        response = node.request("POST", "/key?timeout=8s", json.dumps(pairs), 9)
        assert response.status == 200, response.body


class LargeStoreOnDisk(unittest.TestCase):
    def test_each_version_of_a_value_is_stored_once(self):
        with Cluster(1, ("-snapshot-interval", "100ms", "-snapshot-threshold", "1")) as cluster:
            node = cluster.nodes[0].start()
            cluster.wait_leader()
            write_all_keys(node, "a")
            write_all_keys(node, "b")
            before = node.status()
            wait_until("a snapshot", lambda: node.status()["snapshot_index"] >= before["last_index"])
            node.terminate()
            size = sum(map(os.path.getsize, [node.data_file("state.db"), *glob.glob(node.data_file("values-*"))]))
            self.assertLess(size, 1.05 * 2 * KEYS * VALUE_BYTES)
            node.start()
            cluster.wait_leader()
            self.assertEqual(node.get("k7").json()["k7"], "b" * VALUE_BYTES)
            self.assertEqual(node.status()["state_hash"], before["state_hash"])


if __name__ == "__main__":
    unittest.main()
