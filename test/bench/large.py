"""graftd alone with much of something: watches, leases, bytes to be saved."""

import contextlib
import json
import os
import resource
import signal
import socket
import statistics
import subprocess
import tempfile
import time

from clusters import PROGRAM, Graftd, ask
from loads import bench, bench_command, fill, no_errors, wrk


def loop_percent(cluster, node, work):
    """The part of a core that a node's loop takes meanwhile."""
    before, begin = cluster.loop_cpu_s(node), time.monotonic()
    work()
    return (cluster.loop_cpu_s(node) - before) / (time.monotonic() - begin) * 100


def open_watch(cluster, node, key):
    watch = socket.create_connection(("127.0.0.1", cluster.http[node]), timeout=10)
    watch.sendall(f"GET /v1/watch?key={key} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    if not (head := watch.recv(4096)).startswith(b"HTTP/1.1 200"):
        raise RuntimeError(f"no watch of {key}: {head}")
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

        table.add("10,000 writes a second that nobody watches: the leader's loop",
                  loop_percent(cluster, leader, write_each_once_a_second), unit=" %")
        for name, node in (("the leader", leader), ("a follower", cluster.followers()[0])):
            with contextlib.ExitStack() as stack:
                opened = [stack.enter_context(open_watch(cluster, node, f"bench-{number}"))
                          for number in range(count)]
                percent = loop_percent(cluster, node, write_each_once_a_second)
                told = sum(watch.recv(1 << 16).count(b"data:") for watch in opened)
            table.add(f"10,000 watches of them at {name}: its loop", percent, unit=" %")
            table.add("of those writes were told", told / count / options.seconds * 100, unit=" %",
                      digits=1)


def leases(table, options):
    with Graftd(PROGRAM) as cluster, tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write("wrk.method = 'POST'; wrk.body = ''\n")
        script.flush()
        url = f"http://{cluster.endpoint(cluster.leader())}/v1/leases"
        while len(ask(url, timeout=20)["leases"]) < 100_000:
            wrk(url + "?ttl=1h", "-c64", "-d1", "-s", script.name)
        table.add("100,000 leases or more, idle: the leader's loop",
                  loop_percent(cluster, cluster.leader(), lambda: time.sleep(options.seconds)),
                  unit=" %", digits=1)


def save(cluster, path):
    """The digest of the store, which a backup has in front of its last checksum."""
    subprocess.run([PROGRAM, "client", "-endpoints", cluster.endpoint(cluster.leader()),
                    "snapshot", "save", path], stdout=subprocess.DEVNULL, check=True)
    with open(path, "rb") as file:
        file.seek(-16, os.SEEK_END)
        return file.read(8)


def writes_during(cluster, work, *arguments):
    """What 64 writers saw meanwhile, and what came of the work."""
    command = bench_command(cluster, [cluster.endpoint(cluster.leader())], "-connections", 64,
                            "-duration", "1h")
    with subprocess.Popen(command, stdout=subprocess.PIPE) as writers:
        try:
            time.sleep(1)  # they warm up
            result = work(*arguments)
        finally:
            writers.send_signal(signal.SIGINT)
        return no_errors(json.load(writers.stdout)), result


def check_restored(path, digest):
    cluster = Graftd(PROGRAM, count=1)
    subprocess.run([PROGRAM, "restore", "-id", "node0", path, cluster.data(0)],
                   capture_output=True, check=True)
    with cluster:
        if save(cluster, path + ".again") != digest:
            raise RuntimeError("the restored store has another digest")


def backup(table, options):
    """In turn: writes while 1 GiB is saved, and for as long without."""
    rounds = {"while saved": [], "as usual": []}
    with tempfile.TemporaryDirectory() as directory:
        with Graftd(PROGRAM) as cluster:
            # The writers make the first 10,000 small.
            fill(cluster, 10_000 + (1 << 18), "-value-size", 4096, "-connections", 16)
            cluster.await_rest(1)
            for number in range(options.rounds):
                path = os.path.join(directory, f"{number}.backup")
                report, digest = writes_during(cluster, save, cluster, path)
                rounds["while saved"].append(report)
                rounds["as usual"].append(writes_during(cluster, time.sleep, report["seconds"])[0])
        table.add("1 GiB is saved while 64 clients write", statistics.median(
            report["seconds"] for report in rounds["while saved"]), unit=" s", digits=1)
        for name, reports in rounds.items():
            writes = [report["writes"] for report in reports]
            table.add(f"their writes {name}, per second",
                      statistics.median(one["per_second"] for one in writes))
            for figure in ("p99", "max"):
                table.add(f"their writes {name}, {figure}", statistics.median(
                    one[figure + "_us"] for one in writes) / 1000, unit=" ms", digits=1)
        check_restored(path, digest)
