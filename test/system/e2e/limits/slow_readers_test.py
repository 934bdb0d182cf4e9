"""Tests that slow readers of large JSON responses leave room for new clients."""

import contextlib
import json
import re
import select
import unittest

from harness import Cluster, wait_until
from harness.gateway import b64
from system.e2e.security.escaped_values_test import connect_with_small_buffer, http_request

VALUE_BYTES = 1_400_000
KEY = {"key": b64(b"k")}
# Each read with the factor by which JSON enlarges a value of quotation marks.
READS = [
    (http_request("POST", "/v3/kv/range", json.dumps(KEY)), 4 / 3),
    (http_request("POST", "/v3/kv/txn", json.dumps({"success": [{"request_range": KEY}]})), 4 / 3),
    (http_request("GET", "/key/k"), 2),
    (http_request("GET", "/v1/kv/k?json"), 2),
    (http_request("GET", "/v1/kv?prefix=k"), 2),
    (http_request("GET", "/v1/history?key=k"), 2),
    (http_request("POST", "/v1/txn", '{"then":[{"get":"k"}]}'), 2),
]


def metric(node, name):
    return float(re.search(rf"(?m)^{name} (\S+)", node.request("GET", "/metrics").body.decode())[1])


def count_answered(connections):
    return len(select.select(connections, [], [], 0)[0])


class SlowJsonReaders(unittest.TestCase):
    @contextlib.contextmanager
    def readers(self, request, count):
        """Yields a node and connections that have sent `request` together, and read nothing."""
        with Cluster(1, flags=["-client-memory", "64MiB"]) as cluster, contextlib.ExitStack() as stack:
            node = cluster.start().wait_leader()
            self.assertEqual(node.request("PUT", "/v1/kv/k", b'"' * VALUE_BYTES).status, 200)
            connections = [stack.enter_context(connect_with_small_buffer(node)) for _ in range(count)]
            for connection in connections:
                connection.sendall(request)
            yield node, connections

    def test_a_response_holds_little_more_than_its_size(self):
        for request, factor in READS:
            with self.subTest(path=request.split()[1]), self.readers(request, 1) as (node, connections):
                wait_until("the response", lambda: count_answered(connections))
                self.assertLess(metric(node, "graftd_client_memory_bytes"), factor * VALUE_BYTES + 400_000)

    def test_a_burst_stays_below_the_line_at_which_connections_are_refused(self):
        for request, _ in READS:
            with self.subTest(path=request.split()[1]), self.readers(request, 50) as (node, connections):
                limit = metric(node, "graftd_client_memory_bytes_max")
                wait_until("responses that fill the memory", lambda: count_answered(connections) >= 12)
                for _ in range(20):
                    self.assertEqual(node.request("GET", "/v1/kv/missing").status, 404)
                    self.assertLess(metric(node, "graftd_client_memory_bytes"), 0.85 * limit)
