"""Tests lease-based locks and elections while nodes and lock holders are killed, paused or partitioned."""

import json
import os
import signal
import subprocess
import tempfile
import time
import unittest

import pytest

from harness import Cluster, chaos, clean_environment, graftd, require_program, wait_until

TTL_S = 4
FENCE_WRITER_SCRIPT = 'while :; do echo "$GRAFTD_FENCE" >> "$0"; sleep 0.02; done'


class Candidate:
    """Runs `graftd client elect` with a program that keeps appending its fencing token to a file."""

    def __init__(self, cluster, path):
        self.process = subprocess.Popen(
            [graftd(), "client", "-endpoints", cluster.endpoints(), "elect", "-ttl", f"{TTL_S}s",
             "writer", "--", "sh", "-c", FENCE_WRITER_SCRIPT, path],
            stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=clean_environment())

    def stop(self):
        self.process.send_signal(signal.SIGCONT)
        self.process.terminate()
        self.process.wait(20)


def read_fences(path):
    with open(path, encoding="ascii") as file:
        return [int(line) for line in file.read().split()]


def children(pid):
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
        return file.read().split()


class FenceFile:
    """The temporary file to which the candidates append their fencing tokens."""

    def __init__(self):
        self.file = tempfile.NamedTemporaryFile("r", encoding="ascii")
        self.path = self.file.name

    def wait_for_newer_fence(self, fence):
        """Waits until a token greater than `fence` is written, and returns the elapsed seconds."""
        begin = time.monotonic()
        wait_until("another winner", lambda: read_fences(self.path)[-1] > fence, 3 * TTL_S)
        return time.monotonic() - begin


class Watchdog(unittest.TestCase):
    def test_the_watchdog_is_in_its_own_session_before_the_program_runs(self):
        """Otherwise a Ctrl-Z in between would stop it together with the client."""
        delay = [require_program("strace"), "-f", "-o", os.devnull, "-e", "inject=setsid:delay_enter=300000"]
        with Cluster(1) as cluster:
            result = subprocess.run(
                [*delay, graftd(), "client", "-endpoints", cluster.start().endpoints(), "lock", "job", "--",
                 "sh", "-c", "cat /proc/$PPID/stat"],
                stdin=subprocess.DEVNULL, capture_output=True, env=clean_environment(), timeout=20, check=True)
        pid, _, _, _, _, session = result.stdout.split()[:6]
        self.assertEqual(session, pid)


class Elections(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()
        self.file = FenceFile()
        self.candidates = [Candidate(self.cluster, self.file.path) for _ in range(2)]
        for candidate in self.candidates:
            self.addCleanup(candidate.stop)
        wait_until("a winner", lambda: read_fences(self.file.path))

    def check_fence_order(self):
        """Asserts that the tokens never decrease, and returns the number of distinct tokens.

        A decrease would mean that two winners ran at the same time.
        """
        written = read_fences(self.file.path)
        self.assertEqual(written, sorted(written))
        return len(set(written))

    def winner(self):
        """Returns the candidate whose program has the newest fencing token, or None."""
        newest = f"GRAFTD_FENCE={read_fences(self.file.path)[-1]}\0".encode()
        for candidate in self.candidates:
            for watchdog in children(candidate.process.pid):
                try:
                    for program in children(watchdog):
                        with open(f"/proc/{program}/environ", "rb") as file:
                            if newest in file.read():
                                return candidate
                except OSError:
                    continue  # The process has just exited.
        return None

    def test_L1_there_is_one_winner_while_the_leader_is_killed_paused_or_partitioned(self):
        for fault in ("kill", "pause", "partition"):
            leader = self.cluster.wait_leader()
            if fault == "kill":
                leader.kill()
                self.cluster.wait_leader()
                leader.start()
            elif fault == "pause":
                leader.process.send_signal(signal.SIGSTOP)
                time.sleep(2)
                leader.process.send_signal(signal.SIGCONT)
            else:
                result = chaos(leader, "isolate")
                self.assertEqual(result.returncode, 0, result.stderr)
                time.sleep(2)
                chaos(leader, "clear")
            before = len(read_fences(self.file.path))
            wait_until("more writes by a winner", lambda before=before:
                       len(read_fences(self.file.path)) > before + 10)
            self.check_fence_order()

    @pytest.mark.serial
    def test_L1_a_paused_or_killed_winner_is_replaced_in_time(self):
        for signal_number in (signal.SIGSTOP, signal.SIGKILL):
            winner = wait_until("a running winner", self.winner)
            fence = read_fences(self.file.path)[-1]
            winner.process.send_signal(signal_number)
            elapsed = self.file.wait_for_newer_fence(fence)
            self.assertLess(elapsed, TTL_S + 2)
            winner.process.send_signal(signal.SIGCONT)
            self.check_fence_order()

    @pytest.mark.serial
    def test_L1_no_winner_runs_without_a_quorum(self):
        """The program is stopped before its lease expires, and a winner runs again once a quorum is back."""
        stopped = self.cluster.nodes[:2]
        for node in stopped:
            node.process.send_signal(signal.SIGSTOP)
        time.sleep(TTL_S)
        written = len(read_fences(self.file.path))
        time.sleep(0.3)
        self.assertEqual(len(read_fences(self.file.path)), written)
        for node in stopped:
            node.process.send_signal(signal.SIGCONT)
        wait_until("a winner again", lambda: len(read_fences(self.file.path)) > written)
        self.check_fence_order()


class Locks(unittest.TestCase):
    def test_lock_holders_run_one_at_a_time_and_return_the_exit_code_of_the_program(self):
        with Cluster(1) as cluster, tempfile.TemporaryDirectory() as directory:
            cluster.start()
            path = os.path.join(directory, "log")
            script = 'echo "begin" >> "$0"; sleep 0.1; echo "end" >> "$0"; exit 7'
            holders = [subprocess.Popen(
                [graftd(), "client", "-endpoints", cluster.endpoints(), "lock", "l", "--", "sh", "-c",
                 script, path], stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                env=clean_environment()) for _ in range(5)]
            self.assertEqual([holder.wait(20) for holder in holders], [7] * 5)
            with open(path, encoding="ascii") as file:
                self.assertEqual(file.read().split(), ["begin", "end"] * 5)

    def test_a_timeout_ends_the_wait_and_leaves_no_key(self):
        with Cluster(1) as cluster:
            client = cluster.start().client
            self.assertEqual(client("lock", "-timeout", "1s", "job", "--", "sleep", "1.5").returncode, 0)
            client("put", "job/holder", "1")
            begin = time.monotonic()
            result = client("lock", "-timeout", "1s", "-ttl", "1m", "job", "--", "echo", "ran")
            self.assertTrue(1 <= time.monotonic() - begin < 10)
            self.assertEqual((result.returncode, result.stdout), (1, b""))
            self.assertRegex(result.stderr, b"waiting for job.*\n.*could not acquire job within -timeout")
            self.assertEqual(client("ls").stdout, b"job/holder\n")

    def test_a_waiter_sees_a_holder_beyond_the_first_page_of_the_queue(self):
        with Cluster(1) as cluster:
            client, (node,) = cluster.start().client, cluster.nodes
            client("put", "job/z", "holder")
            client("put", "job/y", "predecessor")
            waiter = subprocess.Popen(
                [graftd(), "client", "-endpoints", cluster.endpoints(), "lock", "job", "--", "true"],
                stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=clean_environment())
            self.addCleanup(waiter.kill)
            wait_until("the waiter's key", lambda: len(client("ls").stdout.split()) == 3)
            for batch in range(11):
                pairs = {f"job/a{batch}-{number}": "v" * 5000 for number in range(100)}
                self.assertEqual(node.request("POST", "/key", json.dumps(pairs)).status, 200)
            client("del", "job/y")
            self.assertRaises(subprocess.TimeoutExpired, waiter.wait, 1)
            client("del", "job/z")
            self.assertEqual(waiter.wait(20), 0)

    def test_keys_are_deleted_with_their_lease(self):
        with Cluster(1) as cluster:
            cluster.start()
            client = cluster.client
            self.assertEqual(client("put", "-ttl", "1s", "a", "1").returncode, 0)
            lease = client("lease", "grant", "1m").stdout.decode().strip()
            client("put", "-lease", lease, "b", "1")
            client("put", "-lease", lease, "c", "1")
            client("put", "c", "2")  # This detaches the key from the lease.
            wait_until("expiry of key a", lambda: client("get", "a").returncode == 1)
            self.assertEqual(client("lease", "show", lease).stdout.decode().split()[-1], "b")
            self.assertEqual(client("lease", "revoke", lease).returncode, 0)
            self.assertEqual(client("ls").stdout, b"c\n")
            self.assertEqual(client("lease", "renew", lease).returncode, 1)
