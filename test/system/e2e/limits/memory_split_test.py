"""Tests that a member whose share of memory is too small for the store never stops the others' writes."""

import contextlib
import itertools
import json
import os
import re

import pytest

from harness import Cluster, graftd, is_sanitized, run_graftd, wait_until

MIB = 1 << 20
LIMIT = 320 * MIB
VALUE = "v" * 480  # It stays in memory.
NUMBERS = itertools.count()

pytestmark = pytest.mark.skipif(is_sanitized(), reason="a sanitizer does not run under RLIMIT_DATA")


def limited(limit):
    return ["prlimit", f"--data={limit}"]


@contextlib.contextmanager
def start_cluster(size, *flags, program=None):
    with Cluster(size, ["-election-timeout", "2s", *flags]) as cluster:
        for node in cluster.nodes:
            node.wrapper = limited(LIMIT)
            node.program = program or graftd()
        cluster.start().wait_leader()
        cluster.wait_voters(size)
        yield cluster


def fill(node, percent, keys_per_request=500):
    """Writes new keys until the store takes `percent` of its memory quota, or has raised the alarm."""
    def write_more():
        values = {f"k/{next(NUMBERS)}": VALUE for _ in range(keys_per_request)}
        node.request("POST", "/key?timeout=30s", json.dumps(values), 30)
        status = node.status()
        return status["alarm"] or status["memory_used_bytes"] * 100 > percent * status["memory_quota_bytes"]
    node.wait_for(f"{percent}% of the memory quota", write_more, 120, 0)


def refusal_of(node, *flags):
    """Starts `node`, which must exit without ever being ready, and returns its advice."""
    known = len(node.stderr())

    def has_exited():
        with contextlib.suppress(OSError):
            assert node.request("GET", "/readyz").status != 200
        return not node.alive()
    node.start(*flags)
    wait_until("the refusal", has_exited, 60)
    assert node.process.returncode == 1
    return re.search(r"give the member at least (\d+) MiB(?:, or set (-client-memory=\w+))?", node.stderr()[known:])


def assert_accepts_writes(node, quota_min):
    wait_until("a leader", lambda: (node.status() or {}).get("leader"))
    wait_until("a write", lambda: node.put(f"new/{next(NUMBERS)}", "v").status == 200)
    status = node.status()
    assert not status["alarm"] and status["memory_quota_bytes"] >= quota_min


def test_clients_must_leave_the_store_a_tenth():
    with Cluster(1) as cluster:
        node, = cluster.nodes
        node.wrapper = limited(LIMIT)
        node.start("-client-memory", f"{LIMIT}")
        assert node.process.wait(10) == 2
        node.start("-client-memory", re.search(r"give at most (\w+)", node.stderr())[1])
        assert_accepts_writes(node, MIB)
    assert run_graftd("node", "-client-memory", "1000GiB").returncode == 2


@pytest.mark.parametrize("size", [1, 3])
def test_a_member_that_is_too_small_for_the_store_refuses_to_start_until_its_advice_is_followed(size):
    with start_cluster(size, "-strict-quota", "-client-memory", "32MiB") as cluster:
        leader = cluster.wait_leader()
        node = next((node for node in cluster.nodes if node is not leader), leader)
        if node is not leader:
            node.terminate()  # Its own copy of the store fits; it learns better only by catching up.
        fill(leader, 97)
        quota = leader.status()["memory_quota_bytes"]
        if node is leader:
            node.terminate()
        cluster.flags = cluster.flags[:-2]
        advice = refusal_of(node)
        if node is not leader:
            assert_accepts_writes(leader, quota)

        node.start(advice[2])
        cluster.wait_caught_up()
        assert_accepts_writes(node, quota)
        node.terminate()
        node.wrapper = limited(int(advice[1]) * MIB)
        node.start()
        cluster.wait_caught_up()
        assert_accepts_writes(node, quota)


def test_a_store_beyond_its_own_quota_starts():
    with start_cluster(1, "-strict-quota", "-client-memory", "150MiB") as cluster:
        node, = cluster.nodes
        fill(node, 100, keys_per_request=100)  # The refused request leaves less than 1% of this small quota unused.
        assert node.client("del", "-prefix", "k/").returncode == 0  # The tombstones exceed the quota.
        status = node.status()
        assert status["memory_used_bytes"] > status["memory_quota_bytes"] * 1.1
        node.terminate()
        node.start()
        wait_until("the compaction", lambda: node.client("compact").returncode == 0)


@pytest.mark.skipif(not os.environ.get("GRAFTD_BEFORE"), reason="needs GRAFTD_BEFORE")
def test_a_store_that_fills_its_memory_quota_keeps_it_in_an_upgrade():
    with start_cluster(3, "-strict-quota", program=os.environ["GRAFTD_BEFORE"]) as cluster:
        fill(cluster.wait_leader(), 97)
        quota = cluster.wait_leader().status()["memory_quota_bytes"]
        for node in cluster.nodes:
            assert node.terminate() == 0
            node.program = graftd()
            node.start()
            cluster.wait_caught_up()
            assert_accepts_writes(node, quota)
