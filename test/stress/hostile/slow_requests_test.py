"""A member waits for a slow read or a slow client as etcd does, and stops working for a client that has gone."""

import contextlib
import resource
import socket
import threading
import time
from concurrent import futures

import pytest

from harness import Cluster, wait_until
from harness.archive import read_metric
from harness.grpc_client import GrpcConnection
from harness.slow_clients import LARGE_KEY, LARGE_PUT, slow_clients
from harness.wire import PUT, RANGE, RST_STREAM, TXN, WATCH, field, frame, parse_fields, window_update
from stress.hostile.effect_table import comparisons, keys, txn

CANCEL = (8).to_bytes(4, "big")
RANGE_KVS, WATCH_CANCELED = 2, 4  # Field numbers of etcd's rpc.proto.
IDLE_WATCH = field(1, field(1, b"idle"))


def is_idle(node):
    before = node.cpu_s()
    time.sleep(1)
    return node.cpu_s() - before < 0.03


@pytest.mark.parametrize("ending", ["cancel", "disconnect"])
def test_reads_without_a_deadline_run_until_their_client_leaves(ending):
    with Cluster(1, ["-read-slice-work", "10"]) as cluster:
        node = cluster.start().wait_leader()
        with GrpcConnection(node.http_port) as connection:
            for message in keys(b"a/", 50_000):
                connection.call(TXN, message)
            streams = [connection.start(TXN, txn(comparisons(1000))) for _ in range(30)]  # Some have to queue.
            connection.socket.settimeout(9)
            with pytest.raises(TimeoutError):
                while len(connection.streams) == len(streams):
                    connection.exchange()
            assert not is_idle(node)
            if ending == "cancel":
                connection.socket.sendall(b"".join(frame(RST_STREAM, 0, stream.id, CANCEL) for stream in streams))
            else:
                connection.close()
            wait_until("the end of the reads", lambda: is_idle(node), 5)


def test_a_client_may_take_five_seconds_for_each_step_of_connecting():
    """Python's gRPC client does so while it reconnects."""
    with Cluster(1, secure=True) as cluster:
        node = cluster.start().wait_leader()
        with socket.create_connection(("127.0.0.1", node.http_port), 30) as plain:
            time.sleep(5.5)
            with cluster.tls("anybody").wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                time.sleep(5.5)
                connection.sendall(b"GET /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                assert connection.recv(100).startswith(b"HTTP/1.1 200")


def test_slow_readers_beside_a_full_count_of_watchers_do_not_block_a_short_response():
    """The member has the memory for clients of a limit of 512 MiB. See docs/operations/sizing.md."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with Cluster(1, ["-client-memory", "160MiB"], secure=True) as cluster, contextlib.ExitStack() as stack:
        node = cluster.start().wait_leader()
        tls = cluster.tls("admin")
        tls.set_alpn_protocols(["h2"])
        for _ in range(1500):
            watcher = stack.enter_context(GrpcConnection(node.http_port, tls=tls))
            assert WATCH_CANCELED not in parse_fields(next(watcher.messages(watcher.start(WATCH, IDLE_WATCH))))
        connection = stack.enter_context(GrpcConnection(node.http_port, 10, tls))
        connection.call(PUT, field(1, b"short") + field(2, bytes(20_000)))
        check_slow_clients = stack.enter_context(slow_clients(node.http_port, readers=15, tls=tls))
        node.wait_log("was delayed or refused")
        for _ in range(20):
            assert connection.call(RANGE, field(1, b"short"))[RANGE_KVS]
        check_slow_clients()


class HesitantConnection(GrpcConnection):
    """Accepts no response until the test opens its window, so that even a short one stays in the member's memory."""

    def client_preface(self, _):
        return super().client_preface(0)


def test_a_stream_of_short_responses_does_not_starve_a_large_one():
    """The clients ask for more short responses than fit at once, and so take all memory that becomes free."""
    clients, calls = 40, 12
    is_done = threading.Event()

    def keep_getting(number):
        with HesitantConnection(port) as connection:
            while not is_done.is_set():
                streams = [connection.start(RANGE, field(1, b"short")) for _ in range(calls)]
                connection.flush()
                time.sleep(0.2 + number / 100)
                connection.output += b"".join(window_update(stream.id, 1 << 20) for stream in streams)
                for stream in streams:
                    assert list(connection.messages(stream))

    with Cluster(1, ["-client-memory", "32MiB"]) as cluster, contextlib.ExitStack() as stack:
        port = cluster.start().wait_leader().http_port
        large = stack.enter_context(GrpcConnection(port, timeout_s=10))
        large.call(PUT, field(1, b"short") + field(2, bytes(60_000)))
        large.call(PUT, LARGE_PUT)
        getters = stack.enter_context(futures.ThreadPoolExecutor(clients)).map(keep_getting, range(clients))
        stack.callback(is_done.set)
        for _ in range(5):
            wait_until("full memory", lambda: read_metric(port, "graftd_client_memory_bytes") > 20 << 20)
            assert large.call(RANGE, LARGE_KEY)[RANGE_KVS]
        is_done.set()
        list(getters)
