"""Compares graftd and etcd over gRPC with etcd's `benchmark` tool, which ETCD_BENCHMARK names."""

import os
import re
import statistics
import subprocess

from clusters import PROGRAM, Etcd, Graftd, request_json, base64_text

WORKLOADS = {"put": ("put", "--key-size=8", "--key-space-size=10000", "--val-size=100"),
             "range": ("range", "key", "--consistency=l")}
# (clients, connections that the clients share, requests per round)
CONCURRENCY_LEVELS = ((1, 1, 1000), (64, 1, 15_000), (64, 8, 15_000), (64, 64, 15_000), (1000, 100, 20_000))
# (name, unit, decimal places)
METRICS = (("per second", "", 0), ("p99", " ms", 1), ("CPU of the nodes", " us", 0),
           ("CPU of the tool", " us", 0))


def children_cpu_s():
    times = os.times()
    return times.children_user + times.children_system


def measure(cluster, workload, clients, connections, total):
    """Runs one round and returns a value for each of METRICS. CPU times are per request."""
    nodes_before, tool_before = cluster.cpu_s(), children_cpu_s()
    out = subprocess.run(
        [os.environ["ETCD_BENCHMARK"], f"--endpoints={cluster.endpoint(cluster.leader())}",
         f"--clients={clients}", f"--conns={connections}", *workload, f"--total={total}"],
        capture_output=True, text=True, check=True, timeout=300).stdout
    if "Error distribution" in out:
        raise RuntimeError(out)
    return (float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1)),
            float(re.search(r" 99% in ([\d.]+)", out).group(1)) * 1000,
            (cluster.cpu_s() - nodes_before) / total * 1e6, (children_cpu_s() - tool_before) / total * 1e6)


def compare(table, options):
    if "ETCD_BENCHMARK" not in os.environ:
        print("  skipping grpc: set ETCD_BENCHMARK to the path of etcd's `benchmark` tool")
        return
    for level in CONCURRENCY_LEVELS:
        with Graftd(PROGRAM) as graftd, Etcd() as etcd:
            for cluster in (graftd, etcd):
                request_json(f"http://{cluster.endpoint(cluster.leader())}/v3/kv/put",
                             {"key": base64_text("key"), "value": base64_text("x" * 100)})
            for name, workload in WORKLOADS.items():
                rounds = [[measure(cluster, workload, *level) for cluster in (graftd, etcd)]
                          for _ in range(options.rounds)]
                for index, (metric, unit, digits) in enumerate(METRICS):
                    ours, theirs = (statistics.median(result[index] for result in results)
                                    for results in zip(*rounds))
                    table.add(f"gRPC {name}, {level[0]} clients on {level[1]}, {metric}",
                              ours, theirs, unit, digits)
