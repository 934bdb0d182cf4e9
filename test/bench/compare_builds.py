"""Compares the throughput of this build of graftd with other builds (scripts/bench.sh --beside).

A machine's speed varies more than builds differ. The comparison therefore uses many short rounds,
computes a ratio within each round, and rotates the build that runs first.
"""

import contextlib
import math
import os
import statistics

from clusters import PROGRAM, Graftd
from loads import bench, fill, no_errors

# {part: (operation to count, number of keys, connection count of each row)}
PARTS = {"puts": ("writes", 10_000, (1, 16, 64, 256)),
         "gets": ("reads", 10_000, (1, 16, 64, 256)),
         "keys": ("writes", 1_000_000, (64,))}


def measure_rounds(clusters, options, kind, *flags):
    """Returns, for each cluster, the list of its requests per second in each round."""
    rates = {cluster: [] for cluster in clusters}
    for number in range(options.rounds):
        first = number % len(clusters)
        for cluster in clusters[first:] + clusters[:first]:
            report = bench(cluster, [cluster.endpoint(cluster.leader())], "-warm-up", "40ms",
                           "-duration", f"{round(options.seconds * 1000)}ms", "-seed", number + 1,
                           "-reads", 100 if kind == "reads" else 0, *flags)
            rates[cluster].append(no_errors(report)[kind]["per_second"])
            cluster.wait_idle(0.02)  # background writes would slow down the next cluster
    return list(rates.values())


def ratio_of(one, other):
    """Returns one / other. Either rate can be zero, because a disk can stall for a whole round."""
    return one / other if other else math.inf if one else 1.0


def ratio_text(ours, theirs):
    """Formats the per-round ratios as "median (first quartile-third quartile)"."""
    ratios = sorted(map(ratio_of, ours, theirs))
    quarter = len(ratios) // 4
    return f"{statistics.median(ratios):.3f} ({ratios[quarter]:.2f}-{ratios[-1 - quarter]:.2f})"


def print_row(name, *cells):
    print(f"  {name:42}", *(f"{cell:>20}" for cell in cells), flush=True)


def compare(parts, options):
    print(f"Throughput of this build relative to each other build: median of {options.rounds} rounds "
          "and interquartile range.")
    print_row("workload", "per second", *map(os.path.basename, options.beside))
    for kind, keys, connection_counts in map(PARTS.get, parts):
        for connections in connection_counts:
            with contextlib.ExitStack() as stack:
                clusters = [stack.enter_context(Graftd(program))
                            for program in (PROGRAM, *options.beside)]
                for cluster in clusters:
                    fill(cluster, keys, "-connections", 256)
                    cluster.wait_idle(0.05)
                ours, *others = measure_rounds(clusters, options, kind, "-connections", connections,
                                               "-keys", keys)
            print_row(f"{kind}, {keys:,} keys, {connections} connections",
                      f"{statistics.median(ours):,.0f}",
                      *(ratio_text(ours, theirs) for theirs in others))
