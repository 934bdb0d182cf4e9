"""Benchmarks graftd alone at scale: 10,000 watches, 100,000 leases and a backup of 1 GiB."""

import contextlib
import hashlib
import json
import os
import resource
import signal
import socket
import statistics
import subprocess
import tempfile
import time

from clusters import PROGRAM, Graftd, request_json
from loads import bench, bench_command, fill, no_errors, wrk


def loop_percent(cluster, node, work):
    """Calls `work` and returns the CPU use of the node's replica loop in that time, in % of a core."""
    before, begin = cluster.loop_cpu_s(node), time.monotonic()
    work()
    return (cluster.loop_cpu_s(node) - before) / (time.monotonic() - begin) * 100


def open_watch(cluster, node, key):
    watch = socket.create_connection(("127.0.0.1", cluster.http[node]), timeout=10)
    watch.sendall(f"GET /v1/watch?key={key} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    if not (headers := watch.recv(4096)).startswith(b"HTTP/1.1 200"):
        raise RuntimeError(f"cannot watch {key}: {headers}")
    return watch


def watches(table, options):
    count = 10_000
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with Graftd(PROGRAM) as cluster:
        leader = cluster.leader()

        def write_each_once_a_second():
            no_errors(bench(cluster, [cluster.endpoint(leader)], "-connections", 64, "-rate", count,
                            "-keys", count, "-count", count * options.seconds,
                            "-distribution", "sequential"))

        table.add("replica loop CPU, 10,000 puts/s, no watches",
                  loop_percent(cluster, leader, write_each_once_a_second), unit=" %")
        for name, node in (("the leader", leader), ("a follower", cluster.followers()[0])):
            with contextlib.ExitStack() as stack:
                opened = [stack.enter_context(open_watch(cluster, node, f"bench-{number}"))
                          for number in range(count)]
                percent = loop_percent(cluster, node, write_each_once_a_second)
                delivered = sum(watch.recv(1 << 16).count(b"data:") for watch in opened)
            table.add(f"replica loop CPU, 10,000 watches on {name}", percent, unit=" %")
            table.add("share of those puts delivered to the watches", delivered / count / options.seconds * 100,
                      unit=" %", digits=1)


def leases(table, options):
    with Graftd(PROGRAM) as cluster, tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write("wrk.method = 'POST'; wrk.body = ''\n")
        script.flush()
        url = f"http://{cluster.endpoint(cluster.leader())}/v1/leases"
        while len(request_json(url, timeout=20)["leases"]) < 100_000:
            wrk(url + "?ttl=1h", "-c64", "-d1", "-s", script.name)
        table.add("replica loop CPU, at least 100,000 idle leases",
                  loop_percent(cluster, cluster.leader(), lambda: time.sleep(options.seconds)),
                  unit=" %", digits=1)


def save_backup(cluster, path):
    subprocess.run([PROGRAM, "client", "-endpoints", cluster.endpoint(cluster.leader()),
                    "snapshot", "save", path], stdout=subprocess.DEVNULL, check=True)


def contents_hash(cluster):
    """Returns a hash of all keys and values. It omits revisions, which a restore advances."""
    command = [PROGRAM, "client", "-endpoints", cluster.endpoint(cluster.leader()), "get", "-prefix", "bench-"]
    digest = hashlib.sha256()
    with subprocess.Popen(command, stdout=subprocess.PIPE) as client:
        while chunk := client.stdout.read(1 << 20):
            digest.update(chunk)
    if client.returncode != 0:
        raise RuntimeError(f"cannot list the keys: exit code {client.returncode}")
    return digest.digest()


def writes_during(cluster, work, *arguments):
    """Calls `work(*arguments)` while 64 clients write. Returns their report."""
    command = bench_command(cluster, [cluster.endpoint(cluster.leader())], "-connections", 64,
                            "-duration", "1h")
    with subprocess.Popen(command, stdout=subprocess.PIPE) as writers:
        try:
            time.sleep(1)  # warm-up
            work(*arguments)
        finally:
            writers.send_signal(signal.SIGINT)
        return no_errors(json.load(writers.stdout))


def check_restored(path, expected_hash):
    """Restores the backup into a new node and checks that the node has the same keys and values."""
    cluster = Graftd(PROGRAM, count=1)
    subprocess.run([PROGRAM, "restore", "-id", "node0", path, cluster.data(0)],
                   capture_output=True, check=True)
    with cluster:
        if contents_hash(cluster) != expected_hash:
            raise RuntimeError("the restored store has different keys or values")


def backup(table, options):
    """Measures writes during a backup of 1 GiB, and for the same duration without a backup."""
    rounds = {"during the backup": [], "without a backup": []}
    with tempfile.TemporaryDirectory() as directory:
        with Graftd(PROGRAM) as cluster:
            # The writers overwrite the first 10,000 keys with small values, which leaves 1 GiB.
            fill(cluster, 10_000 + (1 << 18), "-value-size", 4096, "-connections", 16)
            cluster.wait_idle(1)
            for number in range(options.rounds):
                path = os.path.join(directory, f"{number}.backup")
                report = writes_during(cluster, save_backup, cluster, path)
                rounds["during the backup"].append(report)
                rounds["without a backup"].append(writes_during(cluster, time.sleep, report["seconds"]))
            # Only a backup without concurrent writes can be compared with the store.
            cluster.wait_idle(1)
            save_backup(cluster, path)
            expected_hash = contents_hash(cluster)
        table.add("backup of 1 GiB while 64 clients write", statistics.median(
            report["seconds"] for report in rounds["during the backup"]), unit=" s", digits=1)
        for name, reports in rounds.items():
            writes = [report["writes"] for report in reports]
            table.add(f"put {name}, per second",
                      statistics.median(stats["per_second"] for stats in writes))
            for metric in ("p99", "max"):
                table.add(f"put {name}, {metric}", statistics.median(
                    stats[metric + "_us"] for stats in writes) / 1000, unit=" ms", digits=1)
        check_restored(path, expected_hash)
