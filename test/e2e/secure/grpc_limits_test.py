"""Tests that HTTP/2 clients cannot exhaust a node's memory or connections, or block their own calls."""

import contextlib
import socket
import struct
import unittest

from harness import Cluster, Node, wait_until

DATA, HEADERS, RST_STREAM, SETTINGS = 0, 1, 3, 4
END_STREAM, END_HEADERS = 1, 4
HEALTH_CHECK = "/grpc.health.v1.Health/Check"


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
