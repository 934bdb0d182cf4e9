"""Compares graftd with etcd under a Kubernetes-shaped workload over gRPC, one system at a time.

docs/internals/benchmark-method.md describes the phases and the figures.
"""

import collections
import concurrent.futures
import contextlib
import multiprocessing
import signal
import threading
import time

import objects
from clusters import PROGRAM, Etcd, Graftd
from grpc_client import COMPACT, PUT, RANGE, STATUS, WATCH, Connection, GrpcError, field, header_revision
from objects import GIB, MIB, Client, Objects

PAGE_SIZES = (500, 10_000)
WATCHED_SHARE = 10  # Each node serves a watch on one tenth of the objects.
UPDATE_CLIENTS = 16
COMPACTIONS = 5
WRITER_PAUSE_S = 0.005

# One figure of one system. `values` has one number, or one per node. `target` is the project's target.
Row = collections.namedtuple("Row", "values unit digits target")


class Watches:
    """A context manager that watches a different part of the objects on each node, with prev_kv."""

    def __init__(self, ports, store):
        size = len(store.numbers) // WATCHED_SHARE
        self.parts = [store.numbers[node * size:(node + 1) * size] for node in range(len(ports))]
        self.ports, self.store = ports, store
        self.start_revision = store.revision() + 1
        self.versions_before = list(store.versions)
        self.events = [0] * len(ports)
        self.pool = concurrent.futures.ThreadPoolExecutor(len(ports))

    def __enter__(self):
        self.connections = [Connection(port, timeout_s=600) for port in self.ports]
        self.receivers = [self.pool.submit(self.receive, node) for node in range(len(self.ports))]
        return self

    def __exit__(self, *_):
        for connection in self.connections:
            connection.interrupt()
        self.pool.shutdown()
        for connection in self.connections:
            connection.close()

    def receive(self, node):
        create = objects.key_range(self.parts[node]) + field(3, self.start_revision) + field(6, 1)
        for response in self.connections[node].stream_responses(WATCH, field(1, create)):
            if 4 in response:
                return  # The server canceled the watch.
            self.events[node] += len(response.get(11, ()))

    def wait_for_events(self):
        """Waits up to 30 s for one event per write so far, and returns the number of missing events."""
        expected = [sum(self.store.versions[number] - self.versions_before[number] for number in part)
                    for part in self.parts]
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline and any(
                received < count and not receiver.done()
                for received, count, receiver in zip(self.events, expected, self.receivers)):
            time.sleep(0.01)
        assert all(received <= count for received, count in zip(self.events, expected)), "duplicate events"
        return sum(expected) - sum(self.events)


def write_small_values(port, started, stop, results):
    """Puts 256 bytes at a time until `stop` is set. Sends the latencies in ms and the errors to `results`."""
    request, latencies = field(1, b"/registry/leases/writer") + field(2, bytes(256)), []
    with Client([port]) as client:
        client.call(PUT, request)
        started.set()
        while not latencies or not stop.is_set():
            begin = time.monotonic()
            client.call(PUT, request)
            latencies.append((time.monotonic() - begin) * 1000)
            time.sleep(WRITER_PAUSE_S)
    results.put((sorted(latencies), client.errors))


class Run:
    """Runs the phases on one cluster and collects `rows`, a dict from the name of a figure to its Row."""

    def __init__(self, cluster, options):
        self.cluster, self.options = cluster, options
        self.store = Objects()
        self.port = cluster.http[cluster.leader()]
        self.rows = {}
        self.errors = collections.Counter()
        self.missing_events = 0

    def add(self, name, values, unit="", digits=0, target=""):
        self.rows[name] = Row(values if isinstance(values, list) else [values], unit, digits, target)
        print(f"  {self.cluster.name}: {name}: {cell(self.rows[name])}", flush=True)

    def term(self):
        with Client([self.port]) as client:
            return client.call(STATUS, b"")[0][6][0]

    def run(self):
        first_term = self.term()
        self.store.grow(self.options.size)
        self.write_all("load", contextlib.nullcontext())
        self.add_memory("after the load", 1)
        loaded = self.store.revision()
        self.write_all("overwrite", Watches(self.cluster.http, self.store))
        self.check_history(loaded)
        self.add_memory("after the overwrite", 2)
        for page_size in PAGE_SIZES:
            self.list_beside_writer(page_size)
        self.compact(self.store.revision())
        self.cluster.settle()
        self.add_memory("after compaction", 1)
        self.update_and_compact()
        self.add("rejected or failed requests", sum(self.errors.values()), target="none")
        for message, count in self.errors.most_common(5):
            print(f"    {count} times: {message}")
        self.add("missing watch events", self.missing_events, target="none")
        self.add("elections", self.term() - first_term, target="none")
        self.add("restart of a follower until its first linearizable read",
                 self.cluster.restart(self.cluster.followers()[0], signal.SIGTERM), " s", 1)
        return self.rows

    def write_all(self, phase, watches):
        """Writes every object once. The CPU time and the disk writes include the work that was deferred."""
        cluster, size = self.cluster, objects.value_bytes(self.store.numbers)
        cpu_before, written_before, client_before = cluster.cpu_s(), cluster.written_bytes(), time.process_time()
        with watches as watching:
            begin = time.monotonic()
            self.errors += self.store.write_all([self.port], self.store.numbers, self.options.batch)[1]
            seconds = time.monotonic() - begin
            self.missing_events += watching.wait_for_events() if watching else 0
        cluster.settle()
        self.add(f"{phase}, rate", size / MIB / seconds, " MiB/s", 1, "ratio at least 1.5")
        self.add(f"{phase}, CPU time of the three nodes", cluster.cpu_s() - cpu_before, " s", 1)
        self.add(f"{phase}, CPU time of the client", time.process_time() - client_before, " s", 1)
        self.add(f"{phase}, bytes written to disk per byte of value",
                 [(after - before) / size for before, after in zip(written_before, cluster.written_bytes())],
                 digits=1, target="at most 4.5")

    def add_memory(self, when, versions):
        heaps = [self.cluster.memory_bytes(node, "RssAnon") for node in self.cluster.running()]
        retained = versions * objects.stored_bytes(self.store.numbers)
        self.add(f"heap {when}", [heap / MIB for heap in heaps], " MiB")
        self.add(f"heap per byte of data and history {when}", [heap / retained for heap in heaps],
                 digits=2, target="at most 1.3")

    def check_history(self, revision):
        """Fails if the store compacted `revision`, because the memory figures would then be wrong."""
        with Connection(self.port) as connection:
            try:
                connection.call(RANGE, field(1, objects.key(0)) + field(4, revision))
            except GrpcError as error:
                raise RuntimeError(f"{self.cluster.name} did not keep the history of the load: {error}") from error

    def list_beside_writer(self, page_size):
        # The writer has its own process, so that its latency does not include waits for Python's lock.
        started, stop, results = multiprocessing.Event(), multiprocessing.Event(), multiprocessing.Queue()
        writer = multiprocessing.Process(target=write_small_values, args=(self.port, started, stop, results),
                                         daemon=True)
        writer.start()
        assert started.wait(objects.RETRY_TIMEOUT_S), "the small writer did not start"
        begin = time.monotonic()
        self.store.list_all(self.port, page_size)
        seconds = time.monotonic() - begin
        stop.set()
        latencies, errors = results.get(timeout=objects.RETRY_TIMEOUT_S)
        writer.join()
        self.errors += errors
        self.add(f"list in pages of {page_size:,}", seconds, " s", 1)
        name = f"writer beside pages of {page_size:,}"
        self.add(f"{name}, p50", latencies[len(latencies) // 2], " ms", 1, "ratio at most 2")
        self.add(f"{name}, p99", latencies[len(latencies) * 99 // 100], " ms", 1)
        self.add(f"{name}, slowest write", latencies[-1], " ms", 1)

    def compact(self, revision, is_physical=True):
        with Connection(self.port, timeout_s=300) as connection:
            connection.call(COMPACT, field(1, revision) + field(2, int(is_physical)))

    def compact_periodically(self, stop):
        """Compacts at the revision of the previous interval, as kube-apiserver does, and then sets `stop`."""
        try:
            compacted, previous = self.store.revision(), 0
            for _ in range(COMPACTIONS + 1):
                time.sleep(2 * self.options.seconds / (COMPACTIONS + 1))
                if previous > compacted:
                    self.compact(compacted := previous, is_physical=False)
                with Connection(self.port) as connection:
                    previous = header_revision(connection.call(STATUS, b""))
        finally:
            stop.set()

    def update_and_compact(self):
        """Updates one object per transaction, with watches and periodic compaction."""
        stop, updates = threading.Event(), 0
        with Watches(self.cluster.http, self.store) as watches, concurrent.futures.ThreadPoolExecutor(1) as pool:
            compactor = pool.submit(self.compact_periodically, stop)
            cpu_before, begin = self.cluster.cpu_s(), time.monotonic()
            while not stop.is_set():
                written, errors = self.store.write_all([self.port], self.store.numbers, 1, UPDATE_CLIENTS,
                                                       stop.is_set)
                updates += len(written)
                self.errors += errors
            seconds, cpu_s = time.monotonic() - begin, self.cluster.cpu_s() - cpu_before
            compactor.result()
            self.missing_events += watches.wait_for_events()
        self.add("single updates with periodic compaction, per second", updates / seconds)
        self.add("single updates, CPU time of the three nodes per update", cpu_s / updates * 1e6, " us")


def cell(row):
    return " / ".join(f"{value:,.{row.digits}f}" for value in row.values) + row.unit


def markdown(ours, theirs):
    """Returns the table. The ratio of a per-node figure compares the largest values."""
    lines = ["| Measurement | graftd | etcd | graftd / etcd | Target |", "|---|---:|---:|---:|---|"]
    for name, row in ours.items():
        other = theirs[name]
        ratio = f"{max(row.values) / max(other.values):.2f}" if max(other.values) else ""
        lines.append(f"| {name} | {cell(row)} | {cell(other)} | {ratio} | {row.target} |")
    return "\n".join(lines) + "\n"


def compare(options):
    """Runs the workload on graftd and then on etcd, and returns the conditions and the table as Markdown."""
    quota = 4 * options.size + GIB  # Neither system may come near its quota.
    results = []
    for make_cluster in (lambda: Graftd(PROGRAM, *Graftd.large_store_flags(quota)),
                         lambda: Etcd("--quota-backend-bytes", str(quota))):
        with make_cluster() as cluster:
            cluster.wait_for_voters()
            results.append(Run(cluster, options).run())
    return (f"{objects.count_for(options.size):,} objects with {options.size / MIB:,.0f} MiB of values, loaded and "
            f"overwritten in transactions of {options.batch}. Three figures in a cell are those of the three nodes.\n\n"
            + markdown(*results))
