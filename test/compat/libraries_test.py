#!/usr/bin/python3
"""Runs the basic operations of two etcd client libraries against graftd: keys, watches, leases and locks.

Usage: test/compat/libraries.py
Needs Debian's python3-etcd3gw, and npm's etcd3 in NODE_PATH. A missing library is skipped, and the exit
code is then 77.
"""

import importlib.util
import os
import shutil
import subprocess
import sys

from harness import Cluster

HERE = os.path.dirname(os.path.abspath(__file__))


def etcd3gw(port):
    """Tests Python's etcd3gw, which uses the JSON gateway. Returns False if it is not installed."""
    if not importlib.util.find_spec("etcd3gw"):
        return False
    client = importlib.import_module("etcd3gw").client(host="127.0.0.1", port=port, timeout=10)
    assert len(client.members()) == 3
    revision = int(client.status()["header"]["revision"])
    events, cancel = client.watch("color", start_revision=revision + 1)
    assert client.create("color", "blue") and not client.create("color", "red")
    assert client.replace("color", "blue", "green")
    assert [value for value, _ in client.get_prefix("col")] == [b"green"]
    assert [next(events)["kv"]["value"] for _ in range(2)] == [b"blue", b"green"]
    cancel()
    assert client.delete("color")
    lease = client.lease(ttl=30)
    client.put("held", "yes", lease)
    assert lease.refresh() == 30 and lease.keys() == [b"held"]
    assert lease.revoke() and client.get("held") == []
    with client.lock("backup") as lock:
        assert lock.is_acquired() and not client.lock("backup").acquire()
    return True


def etcd3(port):
    """Tests Node.js's etcd3, which uses gRPC. Returns False if it is not installed."""
    if not shutil.which("node") or subprocess.run(["node", "-e", "require.resolve('etcd3')"],
                                                  capture_output=True, check=False).returncode:
        return False
    subprocess.run(["node", os.path.join(HERE, "etcd3.cjs"), f"127.0.0.1:{port}"], check=True,
                   timeout=60)
    return True


def main():
    code = 0
    with Cluster(3) as cluster:
        cluster.start()
        for library in (etcd3gw, etcd3):
            if library(cluster.nodes[1].http_port):
                print(f"{library.__name__}: passed")
            else:
                print(f"{library.__name__}: SKIPPED, NOTHING WAS TESTED: it is not installed")
                code = 77
    return code


if __name__ == "__main__":
    sys.exit(main())
