"""Attacks a three-node cluster on loopback while a legitimate client uses it.

The nodes use TLS and authentication, and have hard limits on memory and open files. The test passes if
every attack reaches its node, no request of the legitimate client fails, there is no election, and
each node stays within its memory budget and writes a bounded, well-formed log.
The seed determines the schedule of the attacks, but not their timing within a node. `-s -vv` prints it.
"""

import collections
import contextlib
import json
import multiprocessing
import os
import random
import re
import resource
import shutil
import statistics
import time

import pytest

from harness import REPOSITORY, Cluster, Node, request, run_graftd, wait_until
from stress.hostile.attacker import Burst, plan, run_attacker, why_undelivered
from stress.hostile.attacks import ATTACKS, LARGE_KEYS
from stress.hostile.legitimate import MEMORY_GAUGE, PASSWORD, PAUSE_GAUGE, Failure, metric, run_client

MIB = 1 << 20
CLIENT_MEMORY = 128 * MIB
OPEN_FILES = 640  # About half of these are for clients.
GAUGE_TOLERANCE = MIB
LOG_LINES_PER_S = 250
LOG_BYTES_PER_S = 128 << 10
LOG_LINE_BYTES = 8 << 10
FAILURES_SHOWN = 20
LOGS = os.path.join(REPOSITORY, "build", "test-logs")
PROCESSES = multiprocessing.get_context("fork")


class LimitedNode(Node):
    """A node with resource limits, and the measurements that the test takes of it."""

    def __init__(self, cluster, number, client_memory):
        super().__init__(cluster, number)
        self.client_memory = client_memory
        # The documented limit on the growth of resident memory, apart from the growth of the store.
        self.growth_max = client_memory * 5 // 4 + 64 * MIB
        self.initial_resident = self.peak_resident = self.initial_files = self.store_growth = 0
        self.initial_gauge = self.final_gauge = None
        self.peak_time = self.exit_time = None
        self.log_lines = self.log_bytes = 0

    def command(self, *extra):
        return ["prlimit", f"--nofile={OPEN_FILES}:{OPEN_FILES}",
                *super().command("-log-format", "json", "-client-memory", str(self.client_memory), *extra)]

    def memory(self, name):
        """Returns a field of /proc/PID/status in bytes, or 0 if the process has exited."""
        with contextlib.suppress(OSError), open(f"/proc/{self.process.pid}/status", encoding="utf-8") as file:
            if match := re.search(rf"^{name}:\s*(\d+) kB", file.read(), re.M):
                return int(match[1]) << 10
        return 0

    def metric(self, name):
        """Returns the metric's value, or None if the node does not respond or does not export it."""
        with contextlib.suppress(OSError):
            return metric(self.request("GET", "/metrics").body.decode(), name)
        return None

    def begin_measuring(self):
        self.initial_files = self.metric("graftd_file_bytes")
        with open(f"/proc/{self.process.pid}/clear_refs", "w", encoding="ascii") as file:
            file.write("5")  # Resets VmHWM.
        self.initial_resident = self.memory("VmRSS")
        # RLIMIT_DATA also counts memory that is mapped but not resident, so it allows more growth.
        resource.prlimit(self.process.pid, resource.RLIMIT_DATA, (self.memory("VmData") + 2 * self.growth_max,) * 2)

    def sample(self):
        if not self.alive():
            self.exit_time = self.exit_time or time.monotonic()
        elif (peak := self.memory("VmHWM")) > self.peak_resident:
            if peak > self.peak_resident + MIB:
                self.peak_time = time.monotonic()
            self.peak_resident = peak

    def budget(self):
        return self.initial_resident + self.growth_max + self.store_growth


class Child:
    """A context manager that calls a function in a new process, and kills that process on exit."""

    def __init__(self, function, *arguments):
        self.name = function.__name__
        self.results, sender = PROCESSES.Pipe(duplex=False)
        self.process = PROCESSES.Process(target=lambda: sender.send(function(*arguments)))
        self.process.start()
        sender.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.join()

    def result(self):
        try:
            return self.results.recv()
        except EOFError:
            raise RuntimeError(f"{self.name} ended without a result; its traceback is above") from None


def populate(cluster):
    """Enables authentication, creates the users and the keys, and returns the attackers' tokens by user."""
    def call(method, path, body):
        response = cluster.nodes[0].request(method, path, body if isinstance(body, bytes) else json.dumps(body))
        assert response.status == 200, f"{method} {path} returned {response.status} {response.body!r}"
        return response

    run_graftd("cert", "new", cluster.certs(), "-client", "app").check_returncode()
    call("PUT", "/v1/users/admin", {"roles": ["admin"]})
    for role, rights in (("app", {"write": ["app/"]}), ("reader", {"read": ["public/"]}),
                         ("writer", {"write": ["scratch/"]})):
        call("PUT", f"/v1/roles/{role}", rights)
    call("PUT", "/v1/users/app", {"roles": ["app"]})
    for user in ("service", "guest"):
        call("PUT", f"/v1/users/{user}", {"roles": ["app"], "password": PASSWORD})
    call("PUT", "/v1/kv/public/small", b"x")
    for key in LARGE_KEYS:
        call("PUT", f"/v1/kv/{key}", b"x" * 1_000_000)
    tokens = {user: call("POST", "/v1/tokens", {"user": user, "roles": [user]}).json()["token"]
              for user in ("reader", "writer")}
    cluster.wait_caught_up()
    for node in cluster.nodes:
        for user, token in tokens.items():
            response = request(node.http_port, "GET", "/v1/login", headers={"Authorization": f"Bearer {token}"},
                               tls=cluster.tls("anybody"))
            assert response.status == 200, f"{node} rejects the token of {user}: {response.body!r}"
    return tokens


def attack_cluster(cluster, tokens, term, bursts):
    """Returns the start time, the Bursts that ran, their tallies and the legitimate client's Observations.

    If a node exits, the attacks end early and there are no tallies.
    """
    ports = {node.id: node.http_port for node in cluster.nodes}
    ready, stop, reports = PROCESSES.Event(), PROCESSES.Event(), PROCESSES.SimpleQueue()
    parent, started, tallies = os.getpid(), {}, {}
    for node in cluster.nodes:
        node.initial_gauge = node.metric(MEMORY_GAUGE)
    with Child(run_client, ports, cluster.certs(), term, ready,
               lambda: stop.is_set() or os.getppid() != parent) as client:
        wait_until("the start of the legitimate client", ready.is_set)
        for node in cluster.nodes:
            node.begin_measuring()
        begin = time.monotonic()
        with Child(run_attacker, ports, tokens, begin, bursts, reports.put) as attacker:
            while not tallies and not any(node.exit_time for node in cluster.nodes):
                if attacker.results.poll(0.1):
                    tallies = attacker.result()
                while not reports.empty():
                    burst = reports.get()
                    started[str(burst), burst.start] = burst
                for node in cluster.nodes:
                    node.sample()
        stop.set()
        return begin, list(started.values()), tallies, client.result()


def check_node(node, term):
    """Yields a Failure for each promise about its state and memory that the node has broken."""
    def has_released_memory():
        node.final_gauge = node.metric(MEMORY_GAUGE)
        return node.final_gauge is not None and node.final_gauge <= node.initial_gauge + GAUGE_TOLERANCE

    node.sample()
    if not node.alive():
        yield Failure(node.id, f"exited with code {node.process.returncode}; its log ends with "
                      f"{node.stderr().splitlines()[-1][:400]!r}", node.exit_time, node.exit_time)
        return
    if (final_term := (node.status() or {}).get("term")) != term:
        yield Failure(node.id, f"the term was {term} before the attacks and is {final_term} now")
    node.store_growth = max((node.metric("graftd_file_bytes") or 0) - node.initial_files, 0)
    if node.peak_resident > node.budget():
        yield Failure(node.id, f"resident memory reached {mebibytes(node.peak_resident)} MiB, but the budget is "
                      f"{mebibytes(node.budget())} MiB", node.peak_time, node.peak_time)
    if node.metric(PAUSE_GAUGE) is None:
        yield Failure(node.id, f"/metrics does not report {PAUSE_GAUGE}")
    if node.initial_gauge is None:
        yield Failure(node.id, f"/metrics does not report {MEMORY_GAUGE}")
        return
    try:
        wait_until("the release of client memory", has_released_memory, interval_s=0.2)
    except AssertionError as error:
        yield Failure(node.id, f"{error}: {MEMORY_GAUGE} was {node.initial_gauge} and is {node.final_gauge}")


def is_well_formed(line):
    try:
        text = line.decode()
        entry = json.loads(text)
    except ValueError:
        return False
    return (isinstance(entry, dict) and {"time", "level", "msg"} <= entry.keys()
            and not re.search("[\0-\x1f\x7f-\x9f]", text) and len(line) <= LOG_LINE_BYTES)


def check_log(node, seconds):
    """Yields a Failure if the log is too large, and one if it has malformed lines."""
    with open(node.log_path("err"), "rb") as file:
        content = file.read()
    lines = content.split(b"\n")[:-1]
    node.log_lines, node.log_bytes = len(lines), len(content)
    malformed = [line for line in lines if not is_well_formed(line)]
    if malformed:
        yield Failure(node.id, f"{len(malformed)} log lines are not JSON, contain control characters or exceed "
                      f"{LOG_LINE_BYTES} bytes; the first is {malformed[0][:300]!r}")
    if len(lines) > LOG_LINES_PER_S * seconds or len(content) > LOG_BYTES_PER_S * seconds:
        messages = collections.Counter(json.loads(line)["msg"] for line in lines if is_well_formed(line))
        yield Failure(node.id, f"logged {len(lines)} lines and {len(content)} bytes in {seconds:.0f} s, but the limits "
                      f"per second are {LOG_LINES_PER_S} and {LOG_BYTES_PER_S}; mostly {messages.most_common(3)}")


def mebibytes(size):
    return "-" if size is None else f"{size / MIB:.1f}"


def print_table(*rows):
    if len(rows) == 1:  # Only the heading.
        return
    widths = [max(len(str(cell)) for cell in column) for column in zip(*rows)]
    print()
    for row in rows:
        print("  ".join(str(cell).ljust(width) for cell, width in zip(row, widths)).rstrip())


def print_measurements(nodes, tallies, observations, begin):
    def peak(node, name, to_text):
        value, when = observations.peaks.get((node.id, name), (None, None))
        return "-" if value is None else f"{to_text(value)} at {when - begin:.0f} s"

    print_table(("attack", "user", "connections", "MiB", "delivered", "most frequent replies"), *(
        (name, user, tally.connections, mebibytes(tally.bytes), f"{tally.units} {ATTACKS[name].unit}",
         ", ".join(f"{reply} ({count})" for reply, count in tally.replies.most_common(3)))
        for (name, user), tally in sorted(tallies.items())))
    print_table(("legitimate request", "succeeded", "median ms", "max ms"), *(
        (what, len(times), round(statistics.median(times) * 1000), round(max(times) * 1000))
        for what, times in sorted(observations.latencies.items())))
    print_table(("node", "RSS MiB", "peak", "budget", "store growth", "client MiB", "peak", "after", "longest pause",
                 "log lines", "log MiB"), *(
        (node.id, *map(mebibytes, (node.initial_resident, node.peak_resident, node.budget(), node.store_growth,
                                   node.initial_gauge)),
         peak(node, MEMORY_GAUGE, mebibytes), mebibytes(node.final_gauge),
         peak(node, PAUSE_GAUGE, lambda seconds: f"{seconds * 1000:.0f} ms"), node.log_lines, mebibytes(node.log_bytes))
        for node in nodes))


def print_failures(failures, bursts, begin):
    """Prints the first failures with the attacks that ran during them or in the second before."""
    for failure in failures[:FAILURES_SHOWN]:
        if failure.start is None:
            print(f"FAILED {failure.node}: {failure.text}")
            continue
        start, end = failure.start - begin, failure.end - begin
        clock = time.strftime("%H:%M:%S", time.gmtime(time.time() - time.monotonic() + failure.start))
        print(f"FAILED {failure.node} from {start:.1f} s ({clock} UTC) to {end:.1f} s: {failure.text}")
        for burst in bursts:
            if burst.start <= end and start - 1 <= burst.end:
                print(f"    {'*' if burst.node == failure.node else ' '} {burst.start:.1f}-{burst.end:.1f} s {burst}")
    if len(failures) > FAILURES_SHOWN:
        print(f"{len(failures) - FAILURES_SHOWN} more failures are not shown")


def run_attacks(options, schedule, client_memory=CLIENT_MEMORY):
    """Returns the list of failures for each subject. `schedule` maps the node IDs, leader first, to Bursts."""
    start = time.monotonic()
    with Cluster(3, secure=True) as cluster:
        nodes = cluster.nodes = [LimitedNode(cluster, number, client_memory) for number in range(3)]
        tokens = populate(cluster.start())
        leader = cluster.wait_leader()
        term = leader.status()["term"]
        targets = [leader.id] + [node.id for node in nodes if node is not leader]
        bursts = schedule(targets)
        print(f"the leader is {leader} in term {term}", flush=True)
        begin, bursts, tallies, observations = attack_cluster(cluster, tokens, term, bursts)
        checks = {
            "nodes": [failure for node in nodes for failure in check_node(node, term)],
            "logs": [failure for node in nodes for failure in check_log(node, time.monotonic() - start)],
            "attacks": [Failure(f"{name} as {user}", f"the attack did not reach the server: {reason}")
                        for (name, user), tally in tallies.items() if (reason := why_undelivered(name, tally))],
            "client": sorted(observations.failures, key=lambda failure: failure.start),
        }
        if options.verbose > 1:
            print_table(("from", "to", "attack"), *((f"{burst.start:.1f}", f"{burst.end:.1f}", burst)
                                                    for burst in bursts))
        print_measurements(nodes, tallies, observations, begin)
        failed = [failures for failures in checks.values() if failures]
        for failures in failed:
            print()
            print_failures(failures, bursts, begin)
        if failed:
            os.makedirs(LOGS, exist_ok=True)
            for node in nodes:
                shutil.copy(node.log_path("err"), os.path.join(LOGS, f"hostile-{node.id}.log"))
            print("\nThe logs of the nodes are in build/test-logs/hostile-node*.log.")
    return checks


@pytest.fixture(scope="module")
def outcome(options):
    unknown = set(options.only) - ATTACKS.keys()
    assert not unknown, f"the attacks are {', '.join(ATTACKS)}"
    command = "pytest test/stress/hostile/attacks_test.py -k no_failure"
    command += f" --seed={options.seed} --seconds={options.seconds:g}"
    if options.only:
        command += f" --only={','.join(options.only)}"
    print(f"To repeat this schedule: {command}", flush=True)
    names = options.only or list(ATTACKS)
    return run_attacks(options, lambda targets: plan(random.Random(options.seed), names, targets, options.seconds))


@pytest.mark.serial
@pytest.mark.parametrize("subject", ["nodes", "logs", "attacks", "client"])
def test_the_attacks_cause_no_failure(outcome, subject):
    assert not outcome[subject]


@pytest.mark.serial
@pytest.mark.parametrize("client_memory, streams_end_s", [(CLIENT_MEMORY, 7), (512 * MIB, 4.1)],
                         ids=["evicted", "closed"])
def test_large_responses_do_not_add_to_the_memory_of_streams_that_end(options, client_memory, streams_end_s):
    """Small objects fill the memory for clients. They take time to free, and their pages do not fit large buffers."""
    def schedule(targets):
        return [Burst("surplus_streams", "reader", targets[0], ["127.0.0.7"], 0, streams_end_s),
                Burst("unread_ranges", "reader", targets[0], ["127.0.0.1"], 4, 7)]
    assert not any(run_attacks(options, schedule, client_memory).values())
