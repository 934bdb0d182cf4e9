#!/usr/bin/env python3
"""Measures the cost of snapshots: restart time, write latency and the recovery of a wiped node.

Usage: test/e2e/measure_snapshots.py [restart] [latency] [wipe] [--keys N]
Prints each measurement with its target. Other load on the machine affects the results, so the script
does not pass or fail.
"""

import argparse
import http.client
import json
import os
import shutil
import statistics
import threading
import time

from harness import EVENTS, Cluster, wait_until

VALUE = "v" * 100
PAIRS_PER_REQUEST = 1000


def key(number):
    return f"key{number:08d}"


def load(node, keys):
    """Writes `keys` keys in batches over one connection."""
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=30)
    for first in range(0, keys, PAIRS_PER_REQUEST):
        pairs = {key(number): VALUE for number in range(first, min(first + PAIRS_PER_REQUEST, keys))}
        connection.request("POST", "/key?timeout=20s", json.dumps(pairs))
        response = connection.getresponse()
        response.read()
        assert response.status == 200, response.status
    connection.close()


class Writers:
    """A context manager that sends small writes at a steady rate, with one connection per thread."""

    def __init__(self, node, keys, threads=4, interval_s=0.004):
        self.node, self.keys, self.interval_s = node, keys, interval_s
        self.stop = threading.Event()
        self.times = []  # (monotonic start time, duration in seconds) of each write
        self.failed = 0
        self.threads = [threading.Thread(target=self.run, args=(number,))
                        for number in range(threads)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for thread in self.threads:
            thread.join()

    def run(self, number):
        connection = http.client.HTTPConnection("127.0.0.1", self.node.http_port, timeout=20)
        step = number * 7919
        while not self.stop.is_set():
            step += 104729
            begin = time.monotonic()
            try:
                connection.request("POST", "/key?timeout=10s",
                                   json.dumps({key(step % self.keys): VALUE}))
                response = connection.getresponse()
                response.read()
                self.failed += response.status != 200
            except OSError:
                self.failed += 1
                connection.close()
            self.times.append((begin, time.monotonic() - begin))
            time.sleep(self.interval_s)


def percentile(values, fraction):
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * fraction))] if ordered else float("nan")


def snapshot_is_recent(node, max_lag=40):
    """Returns true if the node's latest snapshot is at most `max_lag` entries behind its applied index."""
    status = node.status()
    return status and status["applied_index"] - status["snapshot_index"] <= max_lag and status


def measure_restart(keys):
    flags = ("-snapshot-interval", "500ms", "-snapshot-threshold", "8192")
    with Cluster(1, flags) as cluster:
        node = cluster.nodes[0].start()
        cluster.wait_leader()
        load(node, keys)
        wait_until("snapshots", lambda: snapshot_is_recent(node, 1000), 300, 0.2)
        with Writers(node, keys, threads=8, interval_s=0) as writers:
            wait_until("a log of 16,000 entries",
                       lambda: node.status()["last_index"] - node.status()["first_index"] > 16000, 300, 0.2)
        wait_until("snapshots", lambda: snapshot_is_recent(node, 8192), 300, 0.2)
        status = node.status()
        print(f"restart: {status['keys']} keys, {status['last_index'] - status['first_index'] + 1} entries "
              f"in the log, {status['last_index'] - status['snapshot_index']} of them after the snapshot, "
              f"state.db {os.path.getsize(node.data_file('state.db')) >> 20} MiB, "
              f"{len(writers.times)} single writes")
        for method in ("kill", "kill", "stop"):
            if method == "kill":
                node.process.kill()
                node.process.wait(60)  # The kernel first completes a large disk write.
            else:
                node.terminate(60)
            begin = time.monotonic()
            node.start()
            wait_until("a status response", lambda: node.status(), 60, 0.005)
            first_response = time.monotonic() - begin
            wait_until("a linearizable read", lambda: ready(node, keys), 60, 0.005)
            elapsed = time.monotonic() - begin
            print(f"restart after {method}: status after {first_response:.2f} s, reads and writes after "
                  f"{elapsed:.2f} s (bound: 2 s), {cpu_seconds(node):.2f} s of a CPU")


def cpu_seconds(node):
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def ready(node, keys):
    try:
        return node.get(key(keys - 1)).status == 200
    except OSError:
        return False


def measure_latency(keys):
    """Compares write latency during and between snapshots. The phases alternate, so noise affects both."""
    flags = (*EVENTS, "-snapshot-interval", "4s", "-snapshot-threshold", "1000")
    with Cluster(3, flags) as cluster:
        cluster.start()
        leader = cluster.wait_leader()
        load(leader, keys)
        wait_until("snapshots", lambda: all(snapshot_is_recent(node, 1000) for node in cluster.nodes), 120, 0.2)
        with Writers(leader, keys) as writers:
            time.sleep(60)
        spans = snapshot_spans(cluster.nodes)
    during, outside = [], []
    for begin, elapsed in writers.times:
        inside = any(start - elapsed <= begin <= end for start, end in spans)
        (during if inside else outside).append(elapsed)
    print(f"latency: {len(writers.times)} writes, {writers.failed} failed, {len(spans)} snapshots "
          f"of {statistics.mean(end - start for start, end in spans) * 1000:.0f} ms")
    for name, times in (("outside", outside), ("during", during)):
        print(f"latency {name} snapshots: {len(times)} writes, "
              f"p50 {percentile(times, 0.5) * 1000:.2f} ms, "
              f"p99 {percentile(times, 0.99) * 1000:.2f} ms, "
              f"max {max(times, default=0) * 1000:.1f} ms")
    ratio = percentile(during, 0.99) / percentile(outside, 0.99)
    print(f"latency: p99 ratio {ratio:.2f} (bound: 2)")


def snapshot_spans(nodes):
    """Returns (begin, end) of each snapshot in the nodes' events, converted to time.monotonic()."""
    offset = time.time() - time.monotonic()
    spans = []
    for node in nodes:
        begin = None
        with open(node.log_path("out"), encoding="utf-8") as file:
            for line in file:
                if '"snap.' not in line:
                    continue
                event = json.loads(line)
                at = event["hlc"][0] / 1e6 - offset
                if event["type"] == "snap.begin":
                    begin = at
                elif event["type"] == "snap.end" and begin is not None:
                    spans.append((begin, at))
                    begin = None
    return spans


def measure_wipe(keys):
    flags = ("-snapshot-interval", "2s", "-snapshot-threshold", "20", "-trailing-logs", "50")
    with Cluster(3, flags) as cluster:
        cluster.start()
        leader = cluster.wait_leader()
        load(leader, keys)
        wiped = next(node for node in cluster.nodes[1:] if node is not leader)
        wait_until("snapshots", lambda: snapshot_is_recent(leader), 120, 0.2)
        with Writers(leader, keys) as writers:
            time.sleep(2)
            wiped.process.kill()
            wiped.process.wait(60)
            shutil.rmtree(wiped.directory)
            begin = time.monotonic()
            wiped.start("-join", f"127.0.0.1:{leader.http_port}")
            wait_until("a learner", lambda: member_role(leader, wiped) == "learner", 60)
            wait_until("a voter", lambda: member_role(leader, wiped) == "voter", 120)
            elapsed = time.monotonic() - begin
            slowest = max(duration for start, duration in writers.times if start >= begin)
        cluster.wait_caught_up()
        states = {node.status()["state_hash"] for node in cluster.nodes}
        print(f"wipe: a voter again after {elapsed:.1f} s (bound: 30 s), {len(writers.times)} writes "
              f"meanwhile, {writers.failed} failed, slowest {slowest * 1000:.0f} ms, "
              f"{'one state' if len(states) == 1 else 'DIFFERENT STATES'}")


def member_role(leader, node):
    response = leader.request("GET", "/v1/members")
    members = response.json()["members"] if response.status == 200 else []
    return next((member["role"] for member in members if member["id"] == node.id), "")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("measurements", nargs="*", choices=("restart", "latency", "wipe", []))
    parser.add_argument("--keys", type=int, default=1_000_000)
    options = parser.parse_args()
    measures = {"restart": measure_restart, "latency": measure_latency, "wipe": measure_wipe}
    for name in options.measurements or measures:
        measures[name](options.keys)


if __name__ == "__main__":
    main()
