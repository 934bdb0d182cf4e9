"""Locks and elections by leases, while nodes and holders are killed, stopped and cut off."""

import os
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from harness import Cluster, chaos, clean_environment, graftd, serial, wait_until

TTL_S = 4
WRITES_ITS_FENCE = 'while :; do echo "$GRAFTD_FENCE" >> "$0"; sleep 0.02; done'


class Candidate:
    """`graftd client elect` with a program that writes its fence into a file again and again."""

    def __init__(self, cluster, path):
        self.process = subprocess.Popen(
            [graftd(), "client", "-endpoints", cluster.endpoints(), "elect", "-ttl", f"{TTL_S}s",
             "writer", "--", "sh", "-c", WRITES_ITS_FENCE, path],
            stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=clean_environment())

    def end(self):
        self.process.send_signal(signal.SIGCONT)
        self.process.terminate()
        self.process.wait(20)


def fences(path):
    with open(path, encoding="ascii") as file:
        return [int(line) for line in file.read().split()]


class File:
    """What they write; knows for how long nobody did."""

    def __init__(self):
        self.file = tempfile.NamedTemporaryFile("r", encoding="ascii")
        self.path = self.file.name

    def wait_for_another(self, fence):
        """Seconds until somebody with a later fence writes."""
        begin = time.monotonic()
        wait_until("another winner", lambda: fences(self.path)[-1] > fence, 3 * TTL_S)
        return time.monotonic() - begin


class Watchdog(unittest.TestCase):
    @unittest.skipUnless(shutil.which("strace"), "strace is not installed")
    def test_the_watchdog_exists_before_the_program_runs(self):
        """Otherwise a client that is stopped in between leaves its program running without the lock."""
        delay = ["strace", "-o", os.devnull, "-e", "inject=pidfd_open:delay_enter=300000"]
        with Cluster(1) as cluster:
            done = subprocess.run(
                [*delay, graftd(), "client", "-endpoints", cluster.start().endpoints(), "lock", "job", "--",
                 "sh", "-c", "cat /proc/$PPID/task/$PPID/children"],
                stdin=subprocess.DEVNULL, capture_output=True, env=clean_environment(), timeout=20, check=True)
        self.assertEqual(len(done.stdout.split()), 2)


@serial
class Elections(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()
        self.file = File()
        self.candidates = [Candidate(self.cluster, self.file.path) for _ in range(2)]
        for candidate in self.candidates:
            self.addCleanup(candidate.end)
        wait_until("a winner", lambda: fences(self.file.path))

    def check(self):
        """Who has written an older fence after a newer one was there beside the one who wrote that."""
        written = fences(self.file.path)
        self.assertEqual(written, sorted(written))
        return len(set(written))

    def winner(self):
        """The one whose program has the newest fence."""
        newest = f"GRAFTD_FENCE={fences(self.file.path)[-1]}\0".encode()
        for candidate in self.candidates:
            pid = candidate.process.pid
            with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
                children = file.read().split()
            for child in children:
                try:
                    with open(f"/proc/{child}/environ", "rb") as file:
                        if newest in file.read():
                            return candidate
                except OSError:
                    continue  # it has just ended
        return None

    def test_L1_there_is_one_winner_whatever_happens_to_the_nodes(self):
        for trouble in ("kill", "stop", "cut"):
            leader = self.cluster.wait_leader()
            if trouble == "kill":
                leader.kill()
                self.cluster.wait_leader()
                leader.start()
            elif trouble == "stop":
                leader.process.send_signal(signal.SIGSTOP)
                time.sleep(2)
                leader.process.send_signal(signal.SIGCONT)
            else:
                told = chaos(leader, "isolate")
                self.assertEqual(told.returncode, 0, told.stderr)
                time.sleep(2)
                chaos(leader, "clear")
            before = len(fences(self.file.path))
            wait_until("the winner goes on, or there is another", lambda before=before:
                       len(fences(self.file.path)) > before + 10)
            self.check()

    def test_L1_a_winner_that_is_stopped_or_killed_is_followed_by_another_in_time(self):
        for fate in (signal.SIGSTOP, signal.SIGKILL):
            winner = wait_until("whose program runs", self.winner)
            fence = fences(self.file.path)[-1]
            winner.process.send_signal(fate)
            took = self.file.wait_for_another(fence)
            self.assertLess(took, TTL_S + 2)
            winner.process.send_signal(signal.SIGCONT)
            self.check()

    def test_L1_nobody_goes_on_without_a_majority(self):
        """The program ends before its lease does, and another one begins when there is a majority."""
        stopped = self.cluster.nodes[:2]
        for node in stopped:
            node.process.send_signal(signal.SIGSTOP)
        time.sleep(TTL_S)
        written = len(fences(self.file.path))
        time.sleep(0.3)
        self.assertEqual(len(fences(self.file.path)), written)
        for node in stopped:
            node.process.send_signal(signal.SIGCONT)
        wait_until("a winner again", lambda: len(fences(self.file.path)) > written)
        self.check()


class Locks(unittest.TestCase):
    def test_each_gets_its_turn_and_the_exit_code_of_its_program(self):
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

    def test_keys_go_with_their_lease(self):
        with Cluster(1) as cluster:
            cluster.start()
            client = cluster.client
            self.assertEqual(client("put", "-ttl", "1s", "a", "1").returncode, 0)
            lease = client("lease", "grant", "1m").stdout.decode().strip()
            client("put", "-lease", lease, "b", "1")
            client("put", "-lease", lease, "c", "1")
            client("put", "c", "2")  # takes it off the lease
            wait_until("the end of a", lambda: client("get", "a").returncode == 1)
            self.assertEqual(client("lease", "show", lease).stdout.decode().split()[-1], "b")
            self.assertEqual(client("lease", "revoke", lease).returncode, 0)
            self.assertEqual(client("ls").stdout, b"c\n")
            self.assertEqual(client("lease", "renew", lease).returncode, 1)


if __name__ == "__main__":
    unittest.main()
