"""This graftd beside other builds of it. A machine's speed swings more than builds differ: so the
rounds are many and short, each gives a ratio of its own, and who begins one changes."""

import contextlib
import math
import os
import statistics

from clusters import PROGRAM, Graftd
from loads import bench, fill, no_errors

# Of each part: what is counted, the keys, and the connections of its rows.
PARTS = {"puts": ("writes", 10_000, (1, 16, 64, 256)),
         "gets": ("reads", 10_000, (1, 16, 64, 256)),
         "keys": ("writes", 1_000_000, (64,))}


def rates_in_turn(clusters, options, kind, *flags):
    """For each cluster, its rate in each round."""
    rates = {cluster: [] for cluster in clusters}
    for number in range(options.rounds):
        first = number % len(clusters)
        for cluster in clusters[first:] + clusters[:first]:
            report = bench(cluster, [cluster.endpoint(cluster.leader())], "-warm-up", "40ms",
                           "-duration", f"{round(options.seconds * 1000)}ms", "-seed", number + 1,
                           "-reads", 100 if kind == "reads" else 0, *flags)
            rates[cluster].append(no_errors(report)[kind]["per_second"])
            cluster.await_rest(0.02)  # what it still saves would be taken from the next one
    return list(rates.values())


def ratio_of(one, other):
    """A disk can stall for a whole round."""
    return one / other if other else math.inf if one else 1.0


def ratio_text(ours, theirs):
    ratios = sorted(map(ratio_of, ours, theirs))
    quarter = len(ratios) // 4
    return f"{statistics.median(ratios):.3f} ({ratios[quarter]:.2f}-{ratios[-1 - quarter]:.2f})"


def print_row(name, *cells):
    print(f"  {name:42}", *(f"{cell:>20}" for cell in cells), flush=True)


def compare(parts, options):
    print(f"This build's rate in relation to each other's: the median of {options.rounds} rounds, "
          "and their middle half.")
    print_row("work", "per second", *map(os.path.basename, options.beside))
    for kind, keys, rows in map(PARTS.get, parts):
        for connections in rows:
            with contextlib.ExitStack() as stack:
                clusters = [stack.enter_context(Graftd(program))
                            for program in (PROGRAM, *options.beside)]
                for cluster in clusters:
                    fill(cluster, keys, "-connections", 256)
                    cluster.await_rest(0.05)
                ours, *others = rates_in_turn(clusters, options, kind, "-connections", connections,
                                              "-keys", keys)
            print_row(f"{kind}, {keys:,} keys, {connections} connections",
                      f"{statistics.median(ours):,.0f}",
                      *(ratio_text(ours, theirs) for theirs in others))
