"""Fills the memory of three members with watchers, and then with data, while one of them needs a snapshot."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import resource
import signal
import tempfile

import pytest

from harness import Cluster, wait_until
from harness.grpc_client import GrpcConnection, GrpcError, header_revision
from harness.wire import PUT, TXN, WATCH, field, parse_fields, prefix_range, window_update

MIB = 1 << 20
MEMORY_LIMIT = 512 * MIB
OPEN_FILES = 16_000
DEADLINE_S = 180
CANCELED, EVENTS = 4, 11  # Fields of a WatchResponse.
VALUE = bytes(450)  # It stays in memory.


@pytest.fixture(name="limit_memory")
def limit_memory_fixture():
    """Yields a function that returns a wrapper for one member: a cgroup if possible, and otherwise RLIMIT_DATA."""
    own = re.search(r":memory:(.*)", pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8"))
    parent = "/sys/fs/cgroup/memory" + (own[1] if own else "")
    groups = []

    def wrapper():
        try:
            group = pathlib.Path(tempfile.mkdtemp(prefix="graftd-", dir=parent))
        except OSError:
            return ["prlimit", f"--data={MEMORY_LIMIT}"]
        groups.append(group)
        (group / "memory.limit_in_bytes").write_text(str(MEMORY_LIMIT))
        return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group)]
    yield wrapper
    for group in groups:
        group.rmdir()


def open_watchers(node, stack):
    """Opens connections with a few watches each until the member refuses one. Returns each with its last watch."""
    watchers = []
    while True:
        connection = stack.enter_context(GrpcConnection(node.http_port, DEADLINE_S))
        for _ in range(8):
            connection.start(WATCH, field(1, field(1, b"idle" * 250)))
        responses = connection.messages(connection.start(WATCH, field(1, field(1, b"signal"))))
        if CANCELED in parse_fields(next(responses)):
            return watchers
        watchers.append((connection, responses))


def keep_alive(fleets):
    """Sends a frame on each connection, because the watchers do not answer PINGs."""
    for connection, _ in itertools.chain(*fleets):
        with contextlib.suppress(OSError):
            connection.socket.sendall(window_update(0, 1))


def count_events(watchers):
    count = 0
    for _, responses in watchers:
        with contextlib.suppress(OSError, GrpcError):
            count += EVENTS in parse_fields(next(responses))
    return count


def call(node, method, request):
    """Makes a call on a new connection, like an administrator's command."""
    with GrpcConnection(node.http_port, DEADLINE_S) as connection:
        return connection.call(method, request)


def fill(node, puts, percent):
    """Writes new keys until the store takes `percent` of its memory quota, or has raised the alarm."""
    def write_more():
        with contextlib.suppress(GrpcError):  # The store may be full.
            with GrpcConnection(node.http_port, DEADLINE_S) as connection:
                for _ in range(8):
                    for stream in [connection.start(TXN, transaction()) for _ in range(4)]:
                        list(connection.messages(stream))
        status = node.status()
        return status and (status["alarm"] or
                           status["memory_used_bytes"] * 100 > percent * status["memory_quota_bytes"])

    def transaction():
        return b"".join(field(2, field(2, next(puts))) for _ in range(128))
    node.wait_for(f"{percent}% of the memory quota", write_more, DEADLINE_S, 0)
    print(f"at {percent}%, {node} has {node.memory_bytes('VmRSS') // MIB} MiB")


def upload_together(node, clients):
    """Each client puts a value of 1.4 MB, and is served or refused."""
    def upload(number):
        with contextlib.suppress(GrpcError):
            call(node, PUT, field(1, b"large/%d" % number) + field(2, bytes(1_400_000)))
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        list(pool.map(upload, range(clients)))


@pytest.mark.parametrize("key_format, value, uploaders", [(b"data/%020d", VALUE, 0), (b"d%x", b"", 150)],
                         ids=["small values", "tiny keys and uploads"])
def test_members_that_are_full_of_watchers_and_data_survive_a_snapshot(limit_memory, key_format, value, uploaders):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if files < OPEN_FILES:
        pytest.skip(f"needs {OPEN_FILES} open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with Cluster(3, ["-strict-quota", "-election-timeout", "5s"]) as cluster, contextlib.ExitStack() as stack:
        for node in cluster.nodes:
            node.wrapper = limit_memory()
        leader = cluster.start().wait_leader()
        behind = next(node for node in cluster.nodes if node is not leader)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            fleets = list(pool.map(lambda node: open_watchers(node, stack), cluster.nodes))
        keep_alive(fleets)
        call(leader, PUT, field(1, b"signal"))
        for node, watchers in zip(cluster.nodes, fleets):
            print(f"{node} admitted {len(watchers)} watchers, in {node.memory_bytes('VmHWM') // MIB} MiB")
            assert count_events(watchers) == len(watchers) > 1000
        wait_until("a warning", lambda: b"memory for clients" in cluster.client("status").stdout)

        puts = (field(1, key_format % number) + field(2, value) for number in itertools.count())
        fill(leader, puts, 40)
        keep_alive(fleets)
        behind.process.send_signal(signal.SIGSTOP)
        fill(leader, puts, 85)
        wait_until("a warning", lambda: re.search(rb"(?s)\(memory\).*nearly\s+full", leader.client("status").stdout))
        if uploaders:
            upload_together(leader, uploaders)
        fill(leader, puts, 100)
        keep_alive(fleets)
        index = leader.status()["applied_index"]
        behind.process.send_signal(signal.SIGCONT)
        behind.wait_for("the catch-up", lambda: (behind.status() or {}).get("applied_index", 0) >= index,
                        DEADLINE_S, 0.5)
        behind.wait_for("the snapshot in the log", lambda: "received snapshot" in behind.log())
        keep_alive(fleets)

        revision = header_revision(call(leader, "/etcdserverpb.KV/DeleteRange", prefix_range(b"d")))
        call(leader, "/etcdserverpb.KV/Compact", field(1, revision))
        for alarm in call(leader, "/etcdserverpb.Maintenance/Alarm", b"")[2]:
            call(leader, "/etcdserverpb.Maintenance/Alarm",
                 field(1, 2) + field(2, parse_fields(alarm)[1][0]) + field(3, 1))
        call(leader, PUT, field(1, b"signal"))
        for node, watchers in zip(cluster.nodes, fleets):
            kept = count_events(watchers)
            assert node.alive()
            print(f"{node} kept {kept} watchers, with a peak of {node.memory_bytes('VmHWM') // MIB} MiB")
            assert kept == len(watchers) or node is behind
