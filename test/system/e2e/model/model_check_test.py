"""Runs `graftd_modelcheck` against graftd and a real etcd while members fail.

GRAFTD_MODEL_CHECK_SECONDS sets the length of a run (default 10). ETCD names the etcd binary.
"""

import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import time
import unittest

import pytest

from harness import ETCD, Cluster, Ports, SwapCluster, built_program, chaos, clean_environment, wait_until

SECONDS = int(os.environ.get("GRAFTD_MODEL_CHECK_SECONDS", "10"))
# With these flags, a node splits most ranges and deletes of the checker's few keys into several slices.
SMALL_SLICES = ("-read-slice-work", "10", "-apply-slice-work", "40")
# With these flags, large values are soon read from disk.
FREQUENT_SNAPSHOTS = ("-snapshot-threshold", "1", "-snapshot-interval", "50ms")
QUOTA_BYTES = 4 << 20

# The rules that a version of etcd is known to violate: {version prefix: {rule: bug}}.
# etcd 3.6.6 has shown none. A rare stale-revision after a pause would be etcd issue 20418.
KNOWN_ETCD_BUGS = {
    # Seen with 3.4.23. The same race is in v3rpc/watch.go of 3.6.13.
    "3.": {"watch-prev-kv-missing": "a new watch can receive events before its option prev_kv is recorded"},
    "3.4.": {
        "lease-expiry": "a deposed leader revokes leases after a pause (etcd issue 15247)",
        "watch-compacted-delete": "compaction drops the tombstones of the compacted revision",
        "watch-progress-ahead": "a requested progress notification is not ordered with events",
        "watch-progress-behind": "a requested progress notification is not ordered with events",
    },
}


def wait_for_leader(members):
    return wait_until("a leader", lambda: next((one for one in members if one.is_leader()), None))


def restart(member, seconds):
    member.kill()
    time.sleep(seconds)
    member.start()


def pause(member, seconds):
    member.process.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    member.process.send_signal(signal.SIGCONT)


def isolate(member, seconds):
    # A member that has just restarted may not accept the request yet.
    wait_until("the isolation", lambda: chaos(member, "isolate").returncode == 0)
    time.sleep(seconds)
    chaos(member, "clear").check_returncode()


def inject_faults(members, faults, seconds):
    """Applies the faults in turn to the leader or a follower, with healthy periods between them."""
    end = time.monotonic() + seconds
    # Five and the number of faults are coprime, so that long runs have every combination.
    targets = itertools.cycle(("leader", "follower", "leader", "follower", "leader"))
    for fault, target in zip(itertools.cycle(random.sample(faults, len(faults))), targets):
        time.sleep(random.uniform(0.8, 1.2))
        if time.monotonic() > end - 1.5:
            return
        leader = wait_for_leader(members)
        followers = [member for member in members if member is not leader]
        # A leader is replaced only if the fault outlasts the election timeout.
        if target == "leader":
            fault(leader, random.uniform(0.8, 1.4))
        else:
            fault(random.choice(followers), random.uniform(0.3, 0.8))


def describe(report):
    lines = [f"violation of {rule}: {found['examples'][0]}" for rule, found in report["violations"].items()]
    lines.append(f"checked: {report['checked']}\nfailed requests: {report['errors']}")
    lines += report["notes"] + report["inconclusive"]
    lines.append(f"violated: { {rule: found['count'] for rule, found in report['violations'].items()} }")
    return "\n".join(lines)


@pytest.mark.serial
class UnderFaults(unittest.TestCase):
    def run_checker(self, members, faults, flags, expected_counts, tolerated=()):
        """Runs the checker with `flags` while injecting `faults` and returns its report.

        Each item in `expected_counts` must have been checked. Rules in `tolerated` may fail.
        """
        endpoints = ",".join(f"127.0.0.1:{member.http_port}" for member in members)
        command = [built_program("graftd_modelcheck"), "-endpoints", endpoints, "-timeout", "15s", "-o", "json",
                   *flags, "-duration", f"{SECONDS}s"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, env=clean_environment()) as process:
            try:
                inject_faults(members, faults, SECONDS)
                report = json.loads(process.communicate(timeout=SECONDS + 120)[0])
            finally:
                process.kill()
        if set(report["violations"]) - set(tolerated) or report["inconclusive"] or any(
                "compaction" in note for note in report["notes"]):
            self.fail(describe(report))
        self.assertEqual(process.returncode, 1 if report["violations"] else 0)
        for name in ("progress notifications", "linearizable reads at followers", "read-only transactions",
                     *expected_counts):
            self.assertGreater(report["checked"].get(name, 0), 0, describe(report))
        return report

    def check(self, members, faults, tolerated=()):
        return self.run_checker(members, faults, ["-compact"], (
            "watches from the compacted revision", "idle watches that survived a compaction"), tolerated)

    def check_graftd(self, threads, *flags):
        with Cluster(3, flags=("-http-threads", str(threads), *FREQUENT_SNAPSHOTS, *flags)) as cluster:
            self.check(cluster.start().nodes, (restart, pause, isolate))

    def test_graftd_matches_the_model_without_http_threads(self):
        self.check_graftd(0)

    def test_graftd_matches_the_model_with_three_http_threads_and_small_slices(self):
        self.check_graftd(3, *SMALL_SLICES)

    def test_graftd_matches_the_model_at_its_quota(self):
        # A restart would move the checker's watches to other members, until one fault interrupts all of them.
        with Cluster(3, flags=("-quota-bytes", str(QUOTA_BYTES), *SMALL_SLICES)) as cluster:
            self.run_checker(cluster.start().nodes, (pause, isolate), ["-quota", str(QUOTA_BYTES)],
                             ["writes rejected at the quota"])

    # This tests the checker, and a rare bug of etcd must not fail the CI tests.
    @unittest.skipUnless("GRAFTD_MODEL_CHECK_SECONDS" in os.environ, "it belongs to e2e:model-check")
    def test_etcd_matches_the_model_apart_from_known_bugs(self):
        program = shutil.which(os.environ.get("ETCD", "etcd"))
        if program is None:
            self.assertNotIn("ETCD", os.environ, "ETCD does not name a program")
            raise unittest.SkipTest("etcd is not installed: apt-get install etcd-server")
        version = re.search(r"Version: (\S+)", subprocess.check_output([program, "--version"], text=True))[1]
        known = {rule: bug for prefix, bugs in KNOWN_ETCD_BUGS.items() if version.startswith(prefix)
                 for rule, bug in bugs.items()}
        cluster = self.enterContext(SwapCluster(3))
        cluster.launch(ETCD)
        members = cluster.members
        wait_for_leader(members)
        for rule, found in self.check(members, (restart, pause), known)["violations"].items():
            print(f"etcd {version} violated {rule} {found['count']} times (known: {known[rule]})")


class CommandLine(unittest.TestCase):
    def test_two_checks_share_a_store_over_tls_and_delete_only_their_own_keys(self):
        with Cluster(1, secure=True) as cluster:
            cluster.start().client("put", "other", "1").check_returncode()
            command = [built_program("graftd_modelcheck"), "-endpoints", cluster.endpoints(), *cluster.credentials(),
                       "-duration", "3s"]
            runs = [subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=clean_environment())
                    for _ in range(2)]
            outputs = [run.communicate(timeout=60)[0] for run in runs]
            for run, output in zip(runs, outputs):
                self.assertEqual(run.returncode, 0, output)
                self.assertRegex(output, r"\d+ watch events\n(.*\n)*pass: ")
                self.assertNotIn(" compactions\n", output)
            self.assertEqual(cluster.client("ls").stdout, b"other\n")

    def test_an_unreachable_store_does_not_pass(self):
        run = subprocess.run([built_program("graftd_modelcheck"), "-endpoints", f"127.0.0.1:{Ports.allocate()}",
                              "-timeout", "100ms"], capture_output=True, env=clean_environment(), check=False)
        self.assertEqual(run.returncode, 3)
        self.assertIn(b"inconclusive: no endpoint accepted a write", run.stdout)
