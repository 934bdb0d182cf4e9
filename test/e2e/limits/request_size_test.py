"""Tests that a node accepts the requests that etcd accepts by default, and that it slows writes down under load."""

import base64
import concurrent.futures
import json
import unittest

from harness import Cluster, serial

MEBIBYTE = 1 << 20
LIMIT = 3 << 19
TOO_LARGE = b"etcdserver: request is too large"
TOO_MANY = b"etcdserver: too many operations in txn request"


def encode(data):
    return base64.b64encode(data).decode()


def call(node, path, body):
    return node.request("POST", "/v3/kv/" + path, (body if isinstance(body, str) else json.dumps(body)).encode())


def put(node, key, value):
    return call(node, "put", {"key": encode(key), "value": encode(value)})


def follower_of(cluster):
    leader = cluster.start().wait_leader()
    return next(node for node in cluster.nodes if node is not leader)


class RequestSizeTest(unittest.TestCase):
    def test_a_request_of_the_full_size_is_accepted_however_it_is_divided(self):
        with Cluster(3) as cluster:
            node = follower_of(cluster)
            for key_bytes in (1, 70_000, LIMIT - 9):
                key, value = b"k" * key_bytes, b"v" * (LIMIT - 8 - key_bytes)
                self.assertEqual(put(node, key, value).status, 200)
                self.assertEqual(call(node, "range", {"key": encode(key)}).json()["kvs"][0]["value"], encode(value))
                self.assertIn(TOO_LARGE, put(node, key, value + b"12345678").body)
            deleted = call(node, "deleterange", {"key": encode(key), "prev_kv": True}).json()
            self.assertEqual(deleted["prev_kvs"][0]["key"], encode(key))
            self.assertEqual(call(node, "range", {"key": encode(b"k" * (LIMIT + 400_000))}).status, 200)
            self.assertEqual(node.request("PUT", "/v1/kv/a", b"v" * (LIMIT - 1)).status, 200)
            self.assertIn(b"-request-bytes-max", node.request("PUT", "/v1/kv/a", b"v" * LIMIT).body)

    @serial
    def test_raising_the_flag_raises_the_limits_that_depend_on_it(self):
        with Cluster(3, ["-request-bytes-max", "10MiB"]) as cluster:
            node = follower_of(cluster)
            self.assertEqual(put(node, b"a", b"v" * 9 * MEBIBYTE).status, 200)
            self.assertEqual(node.request("PUT", "/v1/kv/b", b"v" * 9 * MEBIBYTE).status, 200)

    def test_transactions_nest_as_in_etcd(self):
        def chain(depth):
            return '{"success":[{"request_txn":' * depth + "{}" + "}]}" * depth

        def wide(outer, inner):
            return {"success": [{"request_txn": {"success": [{"request_put": {"key": encode(b"%d/%d" % (i, j))}}
                                                             for j in range(inner)]}} for i in range(outer)]}

        with Cluster(3) as cluster:
            node = follower_of(cluster)
            self.assertEqual(call(node, "txn", chain(128)).status, 200)
            self.assertIn(TOO_MANY, call(node, "txn", chain(129)).body)
            self.assertEqual(call(node, "txn", wide(64, 64)).status, 200)
            self.assertIn(TOO_MANY, call(node, "txn", wide(64, 65)).body)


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
