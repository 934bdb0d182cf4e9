"""The workloads that measure how much one member carries, and what its data costs. See workloads.py."""

import concurrent.futures
import contextlib
import os
import resource
import signal
import sys
import time

from harness import tls_context
from harness.grpc_client import GrpcConnection, GrpcError, header_revision
from harness.objects import MIB
from harness.slow_clients import slow_clients
from harness.wire import PUT, RANGE, TXN, WATCH, field, parse_fields, prefix_range

WATCHERS_MAX = 16_384
WATCHERS_PER_CHECK = 512
MEMORY_PER_STEP_OF_WRITERS = 16 * MIB  # Each check adds one writer for this much of the memory limit.
BURSTS_PER_CHECK = 10
BURST_VALUE_BYTES = 10_000
SLOW_READERS = SLOW_UPLOADERS = 5
CHECK_INTERVAL_S = 20  # A watcher reads only during a check, and must answer a PING within a minute.
CONCURRENT_HANDSHAKES = 8
OPEN_FILES = 20_000
VERSIONS_MAX = 1_000_000
VERSION_BYTES = 480
HEARTBEAT_KEYS = 5000
HEARTBEAT_PREFIX = b"/registry/leases/kube-node-lease/"
LISTED_KEYS = 1000
VERSIONS_BACK = 360
LIST_CPU_S = 1  # The kernel reports CPU time in steps of 10 ms.
IDLE_KEYS = 300_000
SMALL_KEY_VALUE_BYTES = 100
BATCH = 100

COMPACT = "/etcdserverpb.KV/Compact"
# Field numbers of etcd's rpc.proto.
KEY, VALUE = 1, 2
RANGE_REVISION, RANGE_KVS = 4, 2
TXN_SUCCESS, OPERATION_PUT = 2, 2
COMPACT_REVISION = 1
WATCH_CREATE, WATCH_CANCELED, WATCH_EVENTS = 1, 4, 11
WATCHED_KEY = field(KEY, b"/watched")


@contextlib.contextmanager
def until_failure():
    """Ends the block when the member refuses a request, disconnects, stalls or is killed, and prints the error."""
    try:
        yield
    except (GrpcError, OSError) as error:
        print(f"  stopped by {error!r}", file=sys.stderr)


class Watcher:
    """A watch on a connection of its own. Raises GrpcError or OSError if the server ends either."""

    def __init__(self, connection):
        self.connection = connection
        self.responses = connection.messages(connection.start(WATCH, field(WATCH_CREATE, WATCHED_KEY)))
        self.next_response()

    def next_response(self):
        response = parse_fields(next(self.responses, b""))
        if not response or WATCH_CANCELED in response:
            raise GrpcError("the server ended a watch")
        self.connection.flush()  # This answers any PING.
        return response


def grpc_tls(cluster):
    tls = tls_context(cluster.certificates)
    tls.set_alpn_protocols(["h2"])
    return tls


def limit_text(run):
    return f"under {run.options.memory_limit // MIB:,} MiB"


def count_watchers(cluster, step=WATCHERS_PER_CHECK, act=lambda connections: None):
    """Adds TLS connections with one watch each, `step` at a time, and returns the largest number that passed a check.

    In a check, `act` gets all connections and must not fail, and then every watch must receive an event.
    """
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    assert files_max >= OPEN_FILES, f"the hard limit on open files is {files_max}; raise it to {OPEN_FILES}"
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    port = cluster.leader().http_port
    tls = grpc_tls(cluster)
    opened = []
    served = 0
    with contextlib.ExitStack() as stack, until_failure():
        def add_watcher(deadline):
            if time.monotonic() < deadline:
                connection = stack.enter_context(GrpcConnection(port, tls=tls))
                opened.append(Watcher(connection))

        is_accepting = True
        while is_accepting and served < WATCHERS_MAX:
            count = min(step, WATCHERS_MAX - served)
            is_accepting = False
            with until_failure(), concurrent.futures.ThreadPoolExecutor(CONCURRENT_HANDSHAKES) as pool:
                list(pool.map(add_watcher, [time.monotonic() + CHECK_INTERVAL_S] * count))
                is_accepting = True
            assert opened, "the member accepted no watcher"
            act([watcher.connection for watcher in opened])
            opened[0].connection.call(PUT, WATCHED_KEY)
            for watcher in opened:
                assert WATCH_EVENTS in watcher.next_response(), "a watch response has no event"
            served = len(opened)
    return served


def watchers(run):
    yield f"idle watchers {limit_text(run)}", count_watchers(run.cluster)


def write_at_once(member, writing):
    """Puts a value on each connection, and compacts the history. Raises GrpcError if the member refuses a put.

    The member is stopped while the requests are sent, so that the speed of this program does not spread them out.
    """
    value = field(VALUE, os.urandom(BURST_VALUE_BYTES))
    streams = [connection.start(PUT, field(KEY, b"/written/%d" % number) + value)
               for number, connection in enumerate(writing)]
    member.process.send_signal(signal.SIGSTOP)
    try:
        for connection in writing:
            connection.flush()
    finally:
        member.process.send_signal(signal.SIGCONT)
    responses = [b"".join(connection.messages(stream)) for connection, stream in zip(writing, streams)]
    writing[0].call(COMPACT, field(COMPACT_REVISION, header_revision(parse_fields(responses[0]))))


def writers(run):
    member = run.cluster.leader()
    with slow_clients(member.http_port, SLOW_READERS, SLOW_UPLOADERS, grpc_tls(run.cluster)) as check_slow_clients:
        def act(writing):
            for _ in range(BURSTS_PER_CHECK):
                write_at_once(member, writing)
            check_slow_clients()
        count = count_watchers(run.cluster, run.options.memory_limit // MEMORY_PER_STEP_OF_WRITERS, act)
    yield f"watchers that all put {BURST_VALUE_BYTES // 1000} KB at once {limit_text(run)}", count


def connections(run):
    yield f"connections without a memory limit, up to {WATCHERS_MAX:,}", count_watchers(run.cluster)


def heartbeats(key_count, value_bytes):
    """Returns transactions of BATCH puts each, which together write every key once."""
    puts = [field(KEY, HEARTBEAT_PREFIX + b"node-%08d" % number) + field(VALUE, os.urandom(value_bytes))
            for number in range(key_count)]
    operations = [field(TXN_SUCCESS, field(OPERATION_PUT, put)) for put in puts]
    return [b"".join(operations[first:first + BATCH]) for first in range(0, key_count, BATCH)]


def versions(run):
    transactions = heartbeats(HEARTBEAT_KEYS, VERSION_BYTES)
    stored = 0
    with GrpcConnection(run.cluster.leader().http_port) as connection, until_failure():
        while stored < VERSIONS_MAX:
            for transaction in transactions:
                connection.call(TXN, transaction)
                stored += BATCH
    yield f"versions of {VERSION_BYTES} bytes {limit_text(run)}, up to {VERSIONS_MAX:,}", stored


def old_list(run):
    member = run.cluster.leader()
    transactions = heartbeats(LISTED_KEYS, SMALL_KEY_VALUE_BYTES)
    with GrpcConnection(member.http_port) as connection:
        revision = max(header_revision(connection.call(TXN, transaction)) for transaction in transactions)
        for transaction in transactions * VERSIONS_BACK:
            connection.call(TXN, transaction)
        run.cluster.settle()
        request = prefix_range(HEARTBEAT_PREFIX) + field(RANGE_REVISION, revision)
        lists = 0
        before = member.cpu_s()
        while (cpu_s := member.cpu_s() - before) < LIST_CPU_S:
            assert len(connection.call(RANGE, request)[RANGE_KVS]) == LISTED_KEYS, "the list is incomplete"
            lists += 1
    yield f"list of {LISTED_KEYS:,} keys {VERSIONS_BACK} versions back, CPU time (ms)", cpu_s / lists * 1000


def create_small_keys(run, count):
    run.load("create", objects=count, value_bytes=SMALL_KEY_VALUE_BYTES, batch=BATCH, clients=4)
    run.cluster.settle()


def idle(run):
    create_small_keys(run, IDLE_KEYS)
    member = run.cluster.leader()
    seconds = run.options.idle_seconds
    before = member.cpu_s()
    time.sleep(seconds)
    assert member.alive(), f"{member} has exited"
    yield f"idle for {seconds:,.0f} s with {IDLE_KEYS:,} keys, CPU time (s)", member.cpu_s() - before
