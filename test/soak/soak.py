#!/usr/bin/env python3
"""Runs real nodes under load and faults, and checks for invalid reads, lost writes and resource leaks.

Usage: scripts/soak.sh [--minutes N] [--seed N] [--only FAULT[,FAULT]]
Each round injects and then heals one fault, chosen by the seed: kill, stop, pause, partition, wipe,
transfer, remove or full (a full disk; needs root). After each round, writes must succeed, all nodes must
be voters, and every node must return the acknowledged value of every register. vizor receives all events
and must find no violated Raft invariant. Memory, file descriptors and disk use must not keep growing.
"""

import argparse
import json
import os
import random
import shutil
import signal
import statistics
import sys
import threading
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
sys.path.insert(0, HERE)
from harness import Cluster, SmallDisk, Vizor, run_graftd, wait_until  # noqa: E402
from registers import Clients  # noqa: E402

KEYS = 200
NODES = 3
RECOVERY_TIMEOUT_S = 60
# If a step takes longer than this, the status and stderr of every node are printed.
SLOW_STEP_S = 15
DISK_RESERVE = 8 << 20
# The allowed growth over the second half of a run: (fraction of the mean, absolute amount), whichever
# is larger.
GROWTH_MAX = {"memory": (0.15, 8 << 20), "descriptors": (0.0, 12), "disk": (0.25, 32 << 20)}


class Nemesis:
    """Injects faults. Each fault is a method that also heals the fault before it returns."""

    def __init__(self, cluster, rng, disk):
        self.cluster = cluster
        self.rng = rng
        self.disk = disk  # node0's SmallDisk, or None

    def random_node(self):
        return self.rng.choice(self.cluster.nodes)

    def sleep_randomly(self, min_s=0.5, max_s=4.0):
        time.sleep(self.rng.uniform(min_s, max_s))

    def restart(self, node):
        others = [f"127.0.0.1:{other.http_port}" for other in self.cluster.nodes
                  if other is not node]
        node.start("-join", ",".join(others))

    @staticmethod
    def delete_data(node):
        """Deletes the node's files but keeps its data directory, which may be a mount point."""
        shutil.rmtree(os.path.join(node.directory, "member"))

    def kill(self):
        node = self.random_node()
        node.kill()
        self.sleep_randomly()
        self.restart(node)

    def stop(self):
        node = self.random_node()
        assert node.terminate() == 0, f"{node} did not exit cleanly:\n{node.stderr()[-1000:]}"
        self.sleep_randomly()
        self.restart(node)

    def pause(self):
        node = self.random_node()
        node.process.send_signal(signal.SIGSTOP)
        self.sleep_randomly()
        node.process.send_signal(signal.SIGCONT)

    def partition(self):
        node = self.random_node()
        target = ("-on", f"node:{node.id}@127.0.0.1:{node.http_port}")
        assert run_graftd("chaos", "isolate", *target).returncode == 0
        self.sleep_randomly()
        assert run_graftd("chaos", "clear", *target).returncode == 0

    def wipe(self):
        node = self.random_node()
        node.kill()
        self.delete_data(node)
        self.sleep_randomly()
        self.restart(node)

    def transfer(self):
        self.cluster.client("leader", "transfer")

    def remove(self):
        """Removes a member, waits for its process to exit, and lets it rejoin as a new member."""
        node = self.random_node()
        removed = self.cluster.client("members", "remove", node.id)
        if removed.returncode != 0:
            # The removal was rejected, or its response was lost. The member list shows which.
            print(f"soak: {node} was not removed: {removed.stderr.strip()}", flush=True)
            members = wait_until("the member list", self.cluster.members, RECOVERY_TIMEOUT_S)
            if any(member["id"] == node.id for member in members):
                return
        wait_until(f"the exit of {node} after its removal", lambda: not node.alive(), RECOVERY_TIMEOUT_S)
        self.delete_data(node)
        self.restart(node)

    def full(self):
        self.disk.fill()
        self.sleep_randomly(2.0, 6.0)
        self.disk.free()


class Gauges:
    """Samples the resource use once per round. Each sample is the maximum over all nodes."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.samples = {name: [] for name in GROWTH_MAX}

    def sample(self):
        usages = [self.usage(node) for node in self.cluster.nodes]
        for name, series in self.samples.items():
            series.append(max(node_usage[name] for node_usage in usages))

    @staticmethod
    def usage(node):
        pid = node.process.pid
        with open(f"/proc/{pid}/statm", encoding="ascii") as file:
            resident = int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
        files = (os.path.join(path, name) for path, _, names in os.walk(node.directory) for name in names)
        return {"memory": resident, "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
                "disk": sum(os.path.getsize(path) for path in files)}

    def growths(self):
        """Yields (name, mean, growth, whether the growth exceeds GROWTH_MAX) for each resource.

        Uses the second half of the samples. The growth comes from a linear regression, so nothing is
        yielded if that half has fewer than two samples.
        """
        for name, series in self.samples.items():
            half = series[len(series) // 2:]
            if len(half) < 2:
                continue
            mean = statistics.mean(half)
            slope = statistics.linear_regression(range(len(half)), half).slope
            growth = slope * (len(half) - 1)
            fraction, absolute = GROWTH_MAX[name]
            yield name, mean, growth, growth > max(fraction * mean, absolute)


class Soak:
    def __init__(self, options):
        self.options = options
        self.rng = random.Random(options.seed)
        self.rounds = 0

    def run(self):
        with Cluster(NODES) as cluster, Vizor(cluster.directory) as vizor:
            cluster.flags = ["-vizor", vizor.url, "-disk-reserve", str(DISK_RESERVE)]
            try:
                with SmallDisk(cluster.nodes[0].directory) as disk:
                    return self.run_with(cluster, vizor, disk)
            except unittest.SkipTest as reason:
                print(f"soak: skipping the fault 'full': {reason}")
                return self.run_with(cluster, vizor, None)

    def run_with(self, cluster, vizor, disk):
        cluster.start()
        faults = ["kill", "stop", "pause", "partition", "wipe", "transfer", "remove"]
        faults = [fault for fault in faults + ["full"] * (disk is not None)
                  if not self.options.only or fault in self.options.only.split(",")]
        nemesis, gauges = Nemesis(cluster, self.rng, disk), Gauges(cluster)
        deadline = time.monotonic() + 60 * self.options.minutes
        with Clients([node.http_port for node in cluster.nodes], KEYS, self.options.seed) as load:
            while time.monotonic() < deadline or self.rounds < len(faults):
                # Run each fault once before choosing at random.
                fault = (faults[self.rounds] if self.rounds < len(faults)
                         else self.rng.choice(faults))
                self.run_round(cluster, vizor, nemesis, gauges, load, fault)
            counts = dict(load.counts)
        return self.report(gauges, counts)

    def run_round(self, cluster, vizor, nemesis, gauges, load, fault):
        """Injects one fault, waits for the cluster to recover, and runs the checks."""
        begin = time.monotonic()
        longest = (0.0, "")

        def step(description, action):
            nonlocal longest
            step_begin = time.monotonic()
            slow = threading.Timer(SLOW_STEP_S, self.print_state, (cluster, f"{description} after {fault}"))
            slow.start()
            try:
                value = action()
            finally:
                slow.cancel()
            longest = max(longest, (time.monotonic() - step_begin, description))
            return value

        def until(description, condition):
            return step(description, lambda: wait_until(f"{description} after {fault}", condition, RECOVERY_TIMEOUT_S))

        step("the fault", getattr(nemesis, fault))
        written = load.counts["writes"]
        until("writes", lambda: load.counts["writes"] > written + 10)
        until(f"{NODES} voters", lambda: NODES == sum(
            member["role"] == "voter" for member in cluster.members()))
        for register in load.registers:
            for node in cluster.nodes:
                until(f"a read on {node}",
                      lambda r=register, n=node: load.read(self.rng, r, n.http_port))
        assert not load.violations, "\n".join(load.violations[:5])
        verdict = step("vizor's invariant checks", lambda: vizor.get_json("/api/checks")["verdict"])
        assert verdict != "violated", vizor.get_json("/api/checks")
        gauges.sample()
        self.rounds += 1
        print(f"soak: round {self.rounds}: {fault}, recovered after "
              f"{time.monotonic() - begin:.1f} s, {longest[0]:.1f} s of it for {longest[1]}",
              flush=True)

    @staticmethod
    def print_state(cluster, description):
        print(f"soak: {SLOW_STEP_S} s have passed without {description}", flush=True)
        for node in cluster.nodes:
            print(f"soak: {node}: {json.dumps(node.status())}\n"
                  f"soak: end of its stderr: {node.stderr()[-600:]}", flush=True)

    def report(self, gauges, counts):
        """Prints the totals and returns the exit code."""
        print(f"soak: {self.rounds} rounds with seed {self.options.seed}: {counts}")
        leaking = False
        for name, mean, growth, exceeded in gauges.growths():
            print(f"soak: {name}: mean {mean:,.0f}, {growth:+,.0f} over the second half")
            leaking |= exceeded
        if leaking:
            print("soak: FAILED: resource use keeps growing")
        return 1 if leaking else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1_000_000))
    parser.add_argument("--only", default="")
    return Soak(parser.parse_args()).run()


if __name__ == "__main__":
    sys.exit(main())
