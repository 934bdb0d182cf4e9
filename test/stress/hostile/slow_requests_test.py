"""A member waits for a slow read or a slow client as etcd does, and stops working for a client that has gone."""

import socket
import time

import pytest

from harness import Cluster, wait_until
from harness.grpc_client import GrpcConnection
from harness.wire import RST_STREAM, TXN, frame
from stress.hostile.effect_table import comparisons, keys, txn

CANCEL = (8).to_bytes(4, "big")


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
