"""Compares graftd and etcd over gRPC with etcd's `benchmark` tool, which ETCD_BENCHMARK names."""

import os
import re
import statistics
import subprocess

from clusters import PROGRAM, Etcd, Graftd, ask, encoded

WORKS = {"put": ("put", "--key-size=8", "--key-space-size=10000", "--val-size=100"),
         "range": ("range", "key", "--consistency=l")}
# Clients, the connections that they share, and the requests of a round.
CROWDS = ((1, 1, 1000), (64, 1, 15_000), (64, 8, 15_000), (64, 64, 15_000), (1000, 100, 20_000))
FIGURES = (("per second", "", 0), ("p99", " ms", 1), ("CPU of the nodes", " us", 0),
           ("CPU of the tool", " us", 0))


def children_cpu_s():
    times = os.times()
    return times.children_user + times.children_system


def measure(cluster, work, clients, connections, total):
    """The FIGURES of one round."""
    nodes, tool = cluster.cpu_s(), children_cpu_s()
    out = subprocess.run(
        [os.environ["ETCD_BENCHMARK"], f"--endpoints={cluster.endpoint(cluster.leader())}",
         f"--clients={clients}", f"--conns={connections}", *work, f"--total={total}"],
        capture_output=True, text=True, check=True, timeout=300).stdout
    if "Error distribution" in out:
        raise RuntimeError(out)
    return (float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1)),
            float(re.search(r" 99% in ([\d.]+)", out).group(1)) * 1000,
            (cluster.cpu_s() - nodes) / total * 1e6, (children_cpu_s() - tool) / total * 1e6)


def compare(table, options):
    if "ETCD_BENCHMARK" not in os.environ:
        print("  grpc is left out: ETCD_BENCHMARK does not name etcd's tool `benchmark`")
        return
    for crowd in CROWDS:
        with Graftd(PROGRAM) as graftd, Etcd() as etcd:
            for cluster in (graftd, etcd):
                ask(f"http://{cluster.endpoint(cluster.leader())}/v3/kv/put",
                    {"key": encoded("key"), "value": encoded("x" * 100)})
            for name, work in WORKS.items():
                rounds = [[measure(cluster, work, *crowd) for cluster in (graftd, etcd)]
                          for _ in range(options.rounds)]
                for place, (figure, unit, digits) in enumerate(FIGURES):
                    ours, theirs = (statistics.median(one[place] for one in side)
                                    for side in zip(*rounds))
                    table.add(f"gRPC {name}, {crowd[0]} clients on {crowd[1]}, {figure}",
                              ours, theirs, unit, digits)
