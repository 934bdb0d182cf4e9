"""Tests that a node accepts the requests that etcd accepts by default, and that it slows writes down under load."""

import concurrent.futures
import unittest

import pytest

from harness import Cluster, is_sanitized
from harness.gateway import b64, post

MEBIBYTE = 1 << 20
LIMIT = 3 << 19
TOO_LARGE = b"etcdserver: request is too large"
TOO_MANY = b"etcdserver: too many operations in txn request"


def put(node, key, value):
    return post(node, "kv/put", key=b64(key), value=b64(value))


def follower_of(cluster):
    leader = cluster.start().wait_leader()
    return next(node for node in cluster.nodes if node is not leader)


class RequestSizeTest(unittest.TestCase):
    @pytest.mark.serial  # With a sanitizer on shared cores, a request of this size outlasts the election timeout.
    def test_a_request_of_the_full_size_is_accepted_however_it_is_divided(self):
        with Cluster(3) as cluster:
            node = follower_of(cluster)
            for key_bytes in (1, 70_000, LIMIT - 9):
                key, value = b"k" * key_bytes, b"v" * (LIMIT - 8 - key_bytes)
                self.assertEqual(put(node, key, value).status, 200)
                self.assertEqual(post(node, "kv/range", key=b64(key)).json()["kvs"][0]["value"], b64(value))
                self.assertIn(TOO_LARGE, put(node, key, value + b"12345678").body)
            deleted = post(node, "kv/deleterange", key=b64(key), prev_kv=True).json()
            self.assertEqual(deleted["prev_kvs"][0]["key"], b64(key))
            self.assertEqual(post(node, "kv/range", key=b64(b"k" * (LIMIT + 400_000))).status, 200)
            self.assertEqual(node.request("PUT", "/v1/kv/a", b"v" * (LIMIT - 1)).status, 200)
            self.assertIn(b"-request-bytes-max", node.request("PUT", "/v1/kv/a", b"v" * LIMIT).body)

    @pytest.mark.serial
    def test_raising_the_flag_raises_the_limits_that_depend_on_it(self):
        timeouts = ["-election-timeout", "5s"] if is_sanitized() else []
        with Cluster(3, ["-request-bytes-max", "10MiB", *timeouts]) as cluster:
            node = follower_of(cluster)
            self.assertEqual(put(node, b"a", b"v" * 9 * MEBIBYTE).status, 200)
            self.assertEqual(node.request("PUT", "/v1/kv/b", b"v" * 9 * MEBIBYTE).status, 200)

    def test_transactions_nest_as_in_etcd(self):
        def chain(depth):
            return '{"success":[{"request_txn":' * depth + "{}" + "}]}" * depth

        def wide(outer, inner):
            return {"success": [{"request_txn": {"success": [{"request_put": {"key": b64(b"%d/%d" % (i, j))}}
                                                             for j in range(inner)]}} for i in range(outer)]}

        with Cluster(3) as cluster:
            node = follower_of(cluster)
            self.assertEqual(node.request("POST", "/v3/kv/txn", chain(128)).status, 200)
            self.assertIn(TOO_MANY, node.request("POST", "/v3/kv/txn", chain(129)).body)
            self.assertEqual(post(node, "kv/txn", **wide(64, 64)).status, 200)
            self.assertIn(TOO_MANY, post(node, "kv/txn", **wide(64, 65)).body)


class BackpressureTest(unittest.TestCase):
    def test_G8_writes_beyond_the_limits_of_the_log_are_delayed_and_not_rejected(self):
        flags = ["-snapshot-bytes-max", "64KiB", "-unsaved-bytes-max", "512KiB", "-uncommitted-bytes-max", "128KiB"]
        with Cluster(3, flags) as cluster:
            cluster.start().wait_leader()

            def write(number):
                node = cluster.nodes[number % 3]
                return node.request("PUT", f"/v1/kv/{number}?timeout=30s", b"v" * 100_000, 40).status

            with concurrent.futures.ThreadPoolExecutor(12) as writers:
                self.assertEqual(set(writers.map(write, range(100))), {200})
            delays = [float(line.split()[1]) for node in cluster.nodes
                      for line in node.request("GET", "/metrics").body.splitlines()
                      if line.startswith(b"graftd_write_delay_seconds_total")]
            self.assertGreater(sum(delays), 0)
