#!/usr/bin/env python3
"""Measures for how long three members accept no write: in a restart of etcd, and in the swap to graftd.

Usage: test/e2e/measure_migration.py [MIB...]   (default: 100 1024)
Uses the etcd that $ETCD names. Other load on the machine affects the results, so the script does not pass or fail.
"""

import asyncio
import os
import signal
import sys
import time

from migration.swap_cluster import ETCD, GRAFTD, Client, Rejected, SwapCluster
from restart_calls import field, grpc

VALUE_BYTES, VALUES_PER_REQUEST = 8192, 128


def load(member, mebibytes):
    for batch in range((mebibytes << 20) // VALUE_BYTES // VALUES_PER_REQUEST):
        puts = (field(2, field(2, field(1, b"/registry/%d/%d" % (batch, number)) + field(2, os.urandom(VALUE_BYTES))))
                for number in range(VALUES_PER_REQUEST))
        asyncio.run(grpc(member.client_port, None, "/etcdserverpb.KV/Txn", b"".join(puts)))


def measure_downtime(cluster, program):
    """Stops all members, starts `program`, and returns the seconds from its start to the first write."""
    cluster.stop(signal.SIGTERM)
    begin = time.monotonic()
    cluster.launch(program)
    while True:
        for member in cluster.members:
            assert member.alive(), member.last_log()
            try:
                Client(member).attempt("kv/put", key=b"probe")
                return time.monotonic() - begin
            except (Rejected, OSError):
                time.sleep(0.02)


def main():
    for mebibytes in map(int, sys.argv[1:] or (100, 1024)):
        with SwapCluster(3, ["--heartbeat-interval=100", "--election-timeout=1000"]) as cluster:
            load(cluster.run(ETCD), mebibytes)
            results = []
            for program in (ETCD, ETCD, GRAFTD):
                for member in cluster.members:
                    member.header()
                results.append(measure_downtime(cluster, program))
            print(f"{mebibytes} MiB: restarts of etcd {results[0]:.1f} s and {results[1]:.1f} s, "
                  f"swap {results[2]:.1f} s")


if __name__ == "__main__":
    main()
