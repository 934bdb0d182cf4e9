"""Tests that HTTP/2 clients cannot exhaust a node's memory or connections, or block their own calls."""

import contextlib
import socket
import struct
import unittest

from harness import Cluster, Node, wait_until

DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
END_STREAM, END_HEADERS = 1, 4
HEALTH_CHECK = "/grpc.health.v1.Health/Check"
PUT, RANGE = "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range"


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def call(stream, method, message=None, declared_size=None):
    """Returns the frames that start a call. The request is complete unless `declared_size` is given."""
    fields = ((":method", "POST"), (":path", method), ("content-type", "application/grpc"))
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                     for name, value in fields)
    frames = frame(HEADERS, END_HEADERS, stream, block)
    if message is not None:
        frames += frame(DATA, 0 if declared_size else END_STREAM, stream,
                        struct.pack(">BI", 0, declared_size or len(message)) + message)
    return frames


def connect(node, settings=b""):
    """Opens an HTTP/2 connection without credentials."""
    connection = socket.create_connection(("127.0.0.1", node.http_port), 5)
    if context := node.cluster.tls("anybody"):
        context.set_alpn_protocols(["h2"])
        connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, settings))
    return connection


def frame_types(connection, stream):
    """Yields the type of each frame that arrives on `stream`, until the connection closes."""
    with connection.makefile("rb") as reader:
        while header := reader.read(9):
            reader.read(int.from_bytes(header[:3], "big"))
            if int.from_bytes(header[5:], "big") == stream:
                yield header[3]


def put_request(size):
    """Returns a PutRequest for the key "k" with a value of `size` bytes, which must be below 2 MiB."""
    return b"\x0a\x01k\x12" + bytes([size & 127 | 128, size >> 7 & 127 | 128, size >> 14]) + bytes(size)


def run_concurrently(node, method, message, count):
    """Makes `count` calls at once on one connection, obeying flow control and reading promptly.

    Returns the number of response bytes of each call that has ended.
    """
    body = memoryview(struct.pack(">BI", 0, len(message)) + message)
    unsent = {2 * n + 1: body for n in range(count)}
    windows = dict.fromkeys([0, *unsent], 65_535)
    received, ended = dict.fromkeys(unsent, 0), []
    with connect(node, struct.pack(">HI", 4, 1 << 30)) as connection, connection.makefile("rb") as reader:
        connection.sendall(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)) +
                           b"".join(call(stream, method) for stream in unsent))
        while len(ended) < count:
            for stream, rest in unsent.items():
                while size := min(len(rest), windows[0], windows[stream], 16_384):
                    connection.sendall(frame(DATA, END_STREAM * (size == len(rest)), stream, bytes(rest[:size])))
                    rest = unsent[stream] = rest[size:]
                    windows[0] -= size
                    windows[stream] -= size
            if not (header := reader.read(9)):
                break
            kind, flags, stream = struct.unpack(">BBI", header[3:])
            payload = reader.read(int.from_bytes(header[:3], "big"))
            if kind == WINDOW_UPDATE:
                windows[stream] += int.from_bytes(payload, "big")
            elif kind == DATA:
                received[stream] += len(payload)
            elif kind == HEADERS and flags & END_STREAM:
                ended.append(received[stream])
    return ended


class FileLimitedNode(Node):
    """A node whose file descriptor limit is only enough for about 150 clients."""

    def command(self, *extra):
        return ["prlimit", "--nofile=300:300", *super().command(*extra)]


class GrpcLimits(unittest.TestCase):
    def test_an_anonymous_client_gets_no_credit_for_a_large_message(self):
        with Cluster(1, secure=True) as cluster:
            node = cluster.start().nodes[0]
            zero_window = struct.pack(">HI", 4, 0)
            for method in (HEALTH_CHECK, "/etcdserverpb.KV/Put"):
                with connect(node, zero_window) as connection:
                    connection.sendall(b"".join(call(2 * n + 1, HEALTH_CHECK, b"") for n in range(100)))
                    connection.sendall(call(201, method, bytes(16_000), declared_size=2_000_000))
                    types = frame_types(connection, 201)
                    self.assertEqual([next(types), next(types)], [HEADERS, RST_STREAM])

    def test_idle_anonymous_http2_connections_do_not_lock_the_admin_out(self):
        with Cluster(1, secure=True) as cluster, contextlib.ExitStack() as connections:
            node = cluster.nodes[0] = FileLimitedNode(cluster, 0)
            cluster.start()
            for _ in range(200):
                with contextlib.suppress(OSError):
                    connections.enter_context(connect(node))
            wait_until("a write of the admin", lambda: node.put("a", "1").status == 200, deadline_s=3)

    def test_thousands_of_watch_streams_do_not_block_a_put_on_their_connection(self):
        with Cluster(1) as cluster, connect(cluster.start().nodes[0]) as connection:
            connection.sendall(b"".join(call(2 * n + 1, "/etcdserverpb.Watch/Watch") for n in range(5000)))
            connection.sendall(call(10_001, "/etcdserverpb.KV/Put", b"\x0a\x01k\x12\x01v"))
            types = frame_types(connection, 10_001)
            self.assertEqual([next(types), next(types), next(types)], [HEADERS, DATA, HEADERS])

    def test_a_burst_of_large_calls_that_exceeds_the_client_memory_is_slowed_and_succeeds(self):
        with Cluster(1, flags=("-client-memory", "32MiB")) as cluster:
            node = cluster.start().nodes[0]
            puts = run_concurrently(node, PUT, put_request(1_400_000), 40)
            self.assertEqual([size > 0 for size in puts], [True] * 40)
            gets = run_concurrently(node, RANGE, b"\x0a\x01k", 60)
            self.assertEqual([size > 1_400_000 for size in gets], [True] * 60)

    def test_calls_that_wait_for_a_quorum_do_not_block_local_calls_on_their_connection(self):
        waiting = [(RANGE, b"\x0a\x01k"), (PUT, put_request(100))] * 1500
        local = [(RANGE, b"\x0a\x01k\x38\x01"), ("/etcdserverpb.Maintenance/Status", b"")]
        for method, message in local:
            with self.subTest(method), Cluster(2) as cluster:
                leader = cluster.start().wait_leader()
                follower = next(node for node in cluster.nodes if node is not leader)
                cluster.wait_voters(2)
                leader.kill()
                with connect(follower) as connection:
                    connection.settimeout(2)  # Less than the time after which the waiting calls fail.
                    for n, request in enumerate(waiting):
                        connection.sendall(call(2 * n + 1, *request))
                    connection.sendall(call(10_001, method, message))
                    types = frame_types(connection, 10_001)
                    self.assertEqual([next(types), next(types), next(types)], [HEADERS, DATA, HEADERS])
