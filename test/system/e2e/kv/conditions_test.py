"""Tests that no API of a node applies a write whose condition it has not checked."""

import json
import unittest

from harness import Cluster
from harness.gateway import b64

PUT = {"key": b64(b"k"), "value": b64(b"changed")}
# One write of each router, and each route that writes keys. The unit tests cover the tables of routes and methods.
WRITES = [
    ("PUT", "/v1/kv/k", "changed", 412),
    ("DELETE", "/v1/kv/k", None, 412),
    ("DELETE", "/key/k", None, 412),
    ("POST", "/key", '{"k":"changed"}', 400),
    ("DELETE", "/v1/kv?prefix=k", None, 400),
    ("POST", "/v1/txn", '{"then":[{"delete":"k"}]}', 400),
    ("POST", "/v3/kv/put", json.dumps(PUT), 400),
    ("POST", "/v3beta/kv/txn", json.dumps({"success": [{"request_put": PUT}]}), 400),
    ("POST", "/chaos/damage", "k", 400),
    ("DELETE", "/chaos", None, 400),
]


class Conditions(unittest.TestCase):
    def test_a_write_with_a_false_condition_changes_nothing(self):
        with Cluster(1) as cluster:
            node = cluster.start().wait_leader()
            for method, path, body, status in WRITES:
                for headers in ({"If-Match": '"999"'}, {"If-None-Match": "*"}):
                    with self.subTest(method=method, path=path, headers=headers):
                        self.assertEqual(node.request("PUT", "/v1/kv/k", "original").status, 200)
                        self.assertEqual(node.request(method, path, body, headers=headers).status, status)
                        self.assertEqual(node.request("GET", "/v1/kv/k").body, b"original")
