"""Tests reads of values whose bytes take six bytes each in JSON."""

import base64
import contextlib
import json
import re
import select
import socket
import unittest

from harness import Cluster, is_sanitized, wait_until

MIB = 1 << 20
CONTROLS = b"\x01" * 1_000_000


def http_request(method, path, body=""):
    return f"{method} {path} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def connect_with_small_buffer(node):
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.settimeout(8)
    connection.connect(("127.0.0.1", node.http_port))
    return connection


def longest_work_s(node):
    text = node.request("GET", "/metrics").body.decode()
    return float(re.search(r"(?m)^graftd_event_loop_work_max_seconds\S* (\S+)", text)[1])


class EscapedValues(unittest.TestCase):
    def test_values_that_expand_are_sent_in_base64_or_in_chunks(self):
        with Cluster(1) as cluster:
            node = cluster.start().wait_leader()
            # The second value has characters on the boundaries of the slices in which it is escaped.
            for value, is_text in ((b"\x01\x02", True), ('\u20ac"\n\u202e\U0001f600'.encode() * 9000, True),
                                   (CONTROLS, False), (CONTROLS + b"\xff", False)):
                with self.subTest(size=len(value)):
                    revision = node.request("PUT", "/v1/kv/k", value).headers["X-Graftd-Revision"]
                    for entry in (node.request("GET", "/v1/kv?prefix=k").json()["keys"][0],
                                  node.request("GET", f"/v1/kv/k?json&revision={revision}").json(),
                                  node.request("POST", "/v1/txn", '{"then":[{"get":"k"}]}')
                                  .json()["results"][0]["keys"][0]):
                        self.assertTrue(value == (entry["value"].encode() if is_text
                                                  else base64.b64decode(entry["value_base64"])))
                    response = node.request("GET", "/key/k")
                    if value.endswith(b"\xff"):
                        self.assertEqual(response.status, 406)
                        advised_path = response.json()["error"]["message"].split()[-1]
                        self.assertTrue(node.request("GET", advised_path).body == value)
                    else:
                        self.assertTrue(response.json() == {"k": value.decode()})
                        self.assertEqual("Content-Length" in response.headers, is_text)

    def test_unread_responses_neither_exceed_the_memory_bound_nor_pause_the_event_loop(self):
        if is_sanitized():
            self.skipTest("sanitizers have their own allocator")
        for threads in ("0", "1"):
            for request in (http_request("GET", "/v1/kv?prefix=k"), http_request("GET", "/key/k0"),
                            http_request("POST", "/v1/txn", json.dumps({"then": [{"get": "k0"}] * 8})),
                            http_request("GET", "/v1/watch?prefix=k&start_revision=1&prev_kv")):
                with self.subTest(threads=threads, request=request.split()[1]):
                    self.check_unread_responses(threads, request)

    def check_unread_responses(self, threads, request):
        with Cluster(1, flags=["-client-memory", "64MiB", "-http-threads", threads]) as cluster, \
                contextlib.ExitStack() as stack:
            node = cluster.start().wait_leader()
            for number in range(5):
                self.assertEqual(node.request("PUT", f"/v1/kv/k{number}", CONTROLS).status, 200)
            before = node.memory_bytes("VmRSS")
            connections = [stack.enter_context(connect_with_small_buffer(node)) for _ in range(100)]
            for connection in connections:
                connection.sendall(request)
            wait_until("a response or a disconnection on every connection",
                       lambda: len(select.select(connections, [], [], 0)[0]) == len(connections), deadline_s=30)
            self.assertLess(node.memory_bytes("VmHWM") - before, 1.25 * 64 * MIB + 64 * MIB)
            self.assertLess(longest_work_s(node), 0.5)
