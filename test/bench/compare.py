#!/usr/bin/env python3
"""Benchmarks graftd against etcd on this machine and prints a table of medians.

Both systems get the same load generator, in alternating rounds.

Usage: scripts/bench.sh [--rounds N] [--seconds N] [--only PART[,PART]] [--write]
  --rounds N    rounds per measurement (default 3)
  --seconds N   duration of a round, after one second of warm-up (default 5)
  --only PART   run only these parts: machine, rates, values, ranges, gaps, memory, keys, snapshots,
                idle, trace, watches, leases, backup, grpc, tls, kubernetes (default: all)
  --size SIZE   size of the values in the kubernetes part (default 1GiB)
  --batch N     objects per transaction when that part loads and overwrites them (default 50)
  --write       also write the tables to docs/reference/performance.md
ETCD names the etcd binary (default: etcd).
The grpc part needs etcd's `benchmark` tool; set ETCD_BENCHMARK to its path.

   or: scripts/bench.sh --beside PATH [--beside PATH] [--rounds N] [--seconds N] [--only PART[,PART]]
Compares this build with other builds of graftd instead. The default is 36 rounds of 0.15 s, which takes
four minutes for two builds.
  --only PART   run only these parts: puts, gets, keys (default: puts,gets)
"""

import argparse
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

import compare_builds
import clusters
import etcd_benchmark
import kubernetes_workload
import large
import objects
import tls_overhead
from clusters import PROGRAM
from harness import REPOSITORY, Vizor, wait_until
from loads import SteadyWrites, bench, fill, no_errors, wrk

REPORT = os.path.join(REPOSITORY, "docs", "reference", "performance.md")


def connection_count(number):
    return "1 connection" if number == 1 else f"{number} connections"


class Table:
    """Collects and prints result rows: name, graftd's value, etcd's value and their ratio."""

    def __init__(self):
        self.rows = []

    def add(self, name, ours, theirs=None, unit="", digits=0):
        def text(value):
            return "" if value is None else f"{value:,.{digits}f}{unit}"
        ratio = f"{ours / theirs:.2f}" if theirs else ""
        self.rows.append((name, text(ours), text(theirs), ratio))
        print(f"  {name:58} {text(ours):>14} {text(theirs):>14} {ratio:>7}", flush=True)

    def markdown(self):
        lines = ["| Measurement | graftd | etcd | graftd / etcd |", "|---|---:|---:|---:|"]
        return "\n".join(lines + [f"| {' | '.join(row)} |" for row in self.rows]) + "\n"


class Comparison:
    """Runs the benchmarks. Each name in PARTS is a method that adds rows to `table`."""

    def __init__(self, options):
        self.options = options
        self.table = Table()
        self.kubernetes_report = ""

    def measure_both(self, measure):
        """Runs `measure(cluster)`, which returns a tuple, on graftd and etcd in alternating rounds.

        Returns [graftd's medians, etcd's medians].
        """
        results = {"graftd": [], "etcd": []}
        with clusters.Graftd(PROGRAM) as graftd, clusters.Etcd() as etcd:
            for _ in range(self.options.rounds):
                for cluster in (graftd, etcd):
                    results[cluster.name].append(measure(cluster))
        return [tuple(statistics.median(column) for column in zip(*rounds))
                for rounds in (results["graftd"], results["etcd"])]

    def load_measurement(self, kind, follower=False, **flags):
        """Returns a function that measures (requests per second, p50 in ms, p99 in ms) on a cluster.

        `kind` is "reads" or "writes". The keyword arguments become flags of `graftd client bench`.
        """
        def measure(cluster):
            node = cluster.followers()[0] if follower else cluster.leader()
            arguments = [argument for name, value in flags.items()
                         for argument in ("-" + name.replace("_", "-"), value)]
            report = no_errors(bench(cluster, [cluster.endpoint(node)], "-duration",
                                     f"{self.options.seconds}s", *arguments))
            return tuple(report[kind][field] / scale for field, scale in
                         (("per_second", 1), ("p50_us", 1000), ("p99_us", 1000)))
        return measure

    def add_rate_rows(self, name, measure):
        ours, theirs = self.measure_both(measure)
        self.table.add(name + ", per second", ours[0], theirs[0])
        self.table.add(name + ", p50", ours[1], theirs[1], " ms", 2)
        self.table.add(name + ", p99", ours[2], theirs[2], " ms", 2)

    # ---- Parts ----

    def machine(self):
        with tempfile.NamedTemporaryFile(dir=REPOSITORY) as file:
            end, syncs = time.monotonic() + 2, 0
            while time.monotonic() < end:
                os.write(file.fileno(), b"x" * 4096)
                os.fdatasync(file.fileno())
                syncs += 1
        self.table.add("baseline: fdatasync of 4 KiB, per second", syncs / 2)
        with clusters.Graftd(PROGRAM) as graftd:
            rate = wrk(f"http://{graftd.endpoint(graftd.leader())}/livez", "-c64", "-d4")
        self.table.add("baseline: GET /livez with wrk, 64 connections, per second", rate)

    def rates(self):
        for connections in (1, 16, 64, 256):
            self.add_rate_rows(f"put, {connection_count(connections)}",
                               self.load_measurement("writes", connections=connections))
        self.add_rate_rows("put through a follower, 64 connections",
                           self.load_measurement("writes", follower=True, connections=64))
        for connections in (1, 64, 256):
            self.add_rate_rows(f"linearizable get, {connection_count(connections)}",
                               self.load_measurement("reads", connections=connections, reads=100))
        self.add_rate_rows("linearizable get through a follower, 64 connections",
                           self.load_measurement("reads", follower=True, connections=64, reads=100))

    def values(self):
        for size, name in ((1 << 10, "1 KiB"), (16 << 10, "16 KiB")):
            self.add_rate_rows(f"put of {name}, 1,000 keys, 64 connections",
                               self.load_measurement("writes", connections=64, value_size=size, keys=1000))
        self.add_rate_rows("get with 10% puts mixed in, 64 connections",
                           self.load_measurement("reads", connections=64, reads=90))

    def ranges(self):
        """Measures range reads of 1,000 keys on 16 connections."""
        def measure(cluster):
            leader = cluster.endpoint(cluster.leader())
            fill(cluster, 1000)
            with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
                script.write(cluster.range_script("bench-"))
                script.flush()
                return (wrk(f"http://{leader}", "-c16", f"-d{self.options.seconds}", "-s",
                            script.name),)
        (ours,), (theirs,) = self.measure_both(measure)
        self.table.add("a range of 1,000 keys, 16 connections, per second", ours, theirs)

    def outage_measurement(self, signal_number):
        """Returns a function that signals the leader and measures the longest write outage in ms."""
        def measure(cluster):
            leader = cluster.leader()
            endpoints = [cluster.endpoint(node) for node in cluster.followers()]
            killer = threading.Timer(2.5, cluster.kill, (leader, signal_number))
            killer.start()
            report = bench(cluster, endpoints, "-connections", 16, "-duration", "6s")
            killer.join()
            cluster.start(leader)
            return (report["longest_gap_us"] / 1000,)
        return measure

    def gaps(self):
        rounds, self.options.rounds = self.options.rounds, max(10, self.options.rounds)
        for signal_number, name in ((signal.SIGKILL, "kill -9"), (signal.SIGTERM, "SIGTERM")):
            (ours,), (theirs,) = self.measure_both(self.outage_measurement(signal_number))
            self.table.add(f"write outage after {name} of the leader (median of "
                           f"{self.options.rounds})", ours, theirs, " ms")
        self.options.rounds = rounds

    def memory(self):
        results = []
        keys, writes, size = 100_000, 1_000_000, 100
        for make_cluster in (lambda: clusters.Graftd(PROGRAM), clusters.Etcd):
            with make_cluster() as cluster:
                before = cluster.cpu_s()
                no_errors(bench(cluster, [cluster.endpoint(cluster.leader())], "-connections", 64,
                                "-count", writes, "-keys", keys, "-value-size", size))
                results.append((cluster.resident_mb(), cluster.disk_bytes() / (keys * size),
                                (cluster.cpu_s() - before) / writes * 1e6))
        ours, theirs = results
        self.table.add("node memory after 1,000,000 puts to 100,000 keys", ours[0],
                       theirs[0], " MiB")
        self.table.add("disk bytes per byte of live values after those puts", ours[1],
                       theirs[1], "", 1)
        self.table.add("CPU time per put, sum of three nodes", ours[2], theirs[2], " us")

    def idle(self):
        results = []
        for make_cluster in (lambda: clusters.Graftd(PROGRAM), clusters.Etcd):
            with make_cluster() as cluster:
                time.sleep(3)  # let startup work finish
                before = cluster.cpu_s()
                time.sleep(20)
                results.append((cluster.resident_mb(), (cluster.cpu_s() - before) / 3 / 20 * 100))
        ours, theirs = results
        self.table.add("memory of an idle node", ours[0], theirs[0], " MiB", 1)
        self.table.add("CPU use of an idle node (100% is one core)", ours[1], theirs[1], " %", 2)

    def keys(self):
        few, many = 10_000, 1_000_000
        with clusters.Graftd(PROGRAM) as cluster:
            leader = [cluster.endpoint(cluster.leader())]
            rates = []
            for keys in (few, many):
                fill(cluster, keys, "-connections", 256)
                time.sleep(3)  # keep the snapshot of these keys out of the measurement
                rates.append(statistics.median(
                    no_errors(bench(cluster, leader, "-connections", 64, "-duration",
                                    f"{self.options.seconds}s", "-keys", keys))
                    ["writes"]["per_second"] for _ in range(self.options.rounds)))
            self.table.add("put with 10,000 keys, 64 connections, per second", rates[0])
            self.table.add("put throughput, 1,000,000 keys relative to 10,000", rates[1] / rates[0],
                           digits=2)
            node = cluster.followers()[0]
            cluster.kill(node, signal.SIGTERM)
            begin = time.monotonic()
            cluster.start(node)
            self.table.add("restart until ready, 1,000,000 keys",
                           time.monotonic() - begin, unit=" s", digits=2)
            self.measure_join(cluster, many)

    def measure_join(self, cluster, keys):
        """Measures how long a fourth node takes to become a voter under 500 writes per second."""
        with SteadyWrites(cluster, keys, 30) as writes:
            time.sleep(2)
            begin = time.monotonic()
            node = cluster.add()
            wait_until("a voter", lambda: cluster.is_voter(node), 60, 0.02)
            took = time.monotonic() - begin
        self.table.add("join until voter, 1,000,000 keys, 500 puts/s", took,
                       unit=" s", digits=2)
        self.table.add("put p99 during that join", writes.p99_ms(), unit=" ms", digits=2)

    def snapshots(self):
        """Compares the write latency with frequent snapshots and with none."""
        keys = 1_000_000
        p99 = {}
        never = ("-snapshot-interval", "1h", "-snapshot-bytes-max", 1 << 30)
        often = ("-snapshot-interval", "4s", "-snapshot-threshold", 1000)
        for kind, flags in (("snapshot every 4 s", often), ("no snapshots", never)):
            with clusters.Graftd(PROGRAM, *map(str, flags)) as cluster:
                fill(cluster, keys, "-connections", 256)
                if flags is often:
                    wait_until("the snapshots", lambda: cluster.entries_since_snapshot() < 1000, 120, 0.2)
                with SteadyWrites(cluster, keys, 20) as writes:
                    pass
            p99[kind] = writes.p99_ms()
            self.table.add(f"put p99, 500 puts/s, 1,000,000 keys, {kind}",
                           p99[kind], unit=" ms", digits=2)
        self.table.add("put p99 with snapshots relative to without",
                       p99["snapshot every 4 s"] / p99["no snapshots"], digits=2)

    def trace(self):
        """Compares the write throughput with tracing off, at the default level, and full with vizor."""
        with tempfile.TemporaryDirectory() as directory, Vizor(directory) as vizor:
            kinds = {"off": ("-trace", "off"), "core": ("-events", "-"),
                     "full": ("-trace", "full", "-vizor", vizor.url)}
            rates = {kind: [] for kind in kinds}
            for _ in range(2 * self.options.rounds):
                for kind, flags in kinds.items():
                    with clusters.Graftd(PROGRAM, *flags) as cluster:
                        rates[kind].append(self.load_measurement("writes", connections=64)(cluster)[0])
        for kind in ("core", "full"):
            # Compare within each round: the machine's speed varies more than the levels differ.
            ratios = [rate / off for rate, off in zip(rates[kind], rates["off"])]
            self.table.add(f"put with trace {kind}, throughput relative to off",
                           statistics.median(ratios), digits=3)

    def watches(self):
        large.watches(self.table, self.options)

    def leases(self):
        large.leases(self.table, self.options)

    def backup(self):
        large.backup(self.table, self.options)

    def tls(self):
        tls_overhead.measure(self.table, self.options.rounds, self.options.seconds)

    def grpc(self):
        etcd_benchmark.compare(self.table, self.options)

    def kubernetes(self):
        self.kubernetes_report = f"{versions()}. {kubernetes_workload.compare(self.options)}"
        print("\n" + self.kubernetes_report)


PARTS = ("machine", "rates", "values", "ranges", "gaps", "memory", "keys", "snapshots", "idle",
         "trace", "watches", "leases", "backup", "grpc", "tls", "kubernetes")


def versions():
    def first_line(*command):
        return subprocess.run(command, capture_output=True, text=True,
                              check=True).stdout.splitlines()[0]
    with open("/proc/cpuinfo", encoding="utf-8") as info:
        model = next(line.split(":")[1].strip() for line in info if line.startswith("model name"))
    return (f"{first_line(PROGRAM, '--version')}; {first_line(clusters.ETCD, '--version')}; "
            f"{os.cpu_count()} cores of {model}, Linux {os.uname().release}; "
            f"{time.strftime('%Y-%m-%d')}")


def write_report(name, text):
    """Replaces the text between the markers of the table `name` in docs/reference/performance.md."""
    with open(REPORT, encoding="utf-8") as file:
        report = file.read()
    begin, end = f"<!-- {name} -->\n", f"<!-- end of the {name} -->\n"
    head, _, rest = report.partition(begin)
    _, _, tail = rest.partition(end)
    with open(REPORT, "w", encoding="utf-8") as file:
        file.write(head + begin + text + end + tail)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--only", default=",".join(PARTS))
    parser.add_argument("--size", type=objects.parse_size, default="1GiB")
    parser.add_argument("--batch", type=int, default=50)
    parser.add_argument("--write", action="store_true")
    parser.add_argument("--beside", action="append")
    known = PARTS
    if parser.parse_args().beside:
        known = compare_builds.PARTS
        parser.set_defaults(rounds=36, seconds=0.15, only="puts,gets")
    options = parser.parse_args()
    parts = options.only.split(",")
    if unknown := set(parts) - set(known):
        parser.error(f"unknown part {', '.join(unknown)}; the parts are {', '.join(known)}")
    if options.beside:
        compare_builds.compare(parts, options)
        return 0
    comparison = Comparison(options)
    print(versions())
    print(f"  {'measurement':58} {'graftd':>14} {'etcd':>14} {'ratio':>7}")
    for part in parts:
        getattr(comparison, part)()
    if options.write and comparison.kubernetes_report:
        write_report("Kubernetes table", comparison.kubernetes_report)
    if options.write and comparison.table.rows:
        write_report("table", f"{versions()}. Medians of {options.rounds} rounds of {options.seconds} s; "
                     "100-byte values and 10,000 keys unless stated otherwise.\n\n"
                     + comparison.table.markdown())
    return 0


if __name__ == "__main__":
    sys.exit(main())
