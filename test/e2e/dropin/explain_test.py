"""Tests that `vizor explain` names a trouble from the logs of `graftd etcd`, as it does from etcd's."""

import re
import unittest

from dropin.etcd_cluster import EtcdCluster
from harness import run_client, run_graftd, wait_until


def explain(*members):
    return run_graftd("vizor", "explain", *(member.log_path for member in members)).stdout.decode()


def wait_finding(pattern, *members):
    wait_until(pattern, lambda: re.search(pattern, explain(*members)), 100, 1)


class Explain(unittest.TestCase):
    def test_a_member_that_never_starts_is_listed_and_named_until_it_joins(self):
        with EtcdCluster(2) as cluster:
            running = list(cluster.start().members)
            absent = cluster.new_member()
            wait_until("the addition", lambda: running[0].etcdctl(
                "member", "add", absent.name, "--learner", f"--peer-urls={absent.peer_url}").returncode == 0)
            wait_finding(f"peer-unreachable: 127.0.0.1:{absent.peer_port} .* never joined", *running)
            number = next(entry["ID"] for entry in running[0].json("member", "list")["members"] if "name" not in entry)
            for member in running:
                self.assertRegex(run_client("-endpoints", member.client_url, "members").stdout.decode(),
                                 f"{number:x} +unstarted .* {absent.peer_url}")
            absent.start()
            wait_until("no finding", lambda: "peer-unreachable" not in explain(*running), 30, 0.5)

    def test_a_member_that_stays_down_is_named(self):
        with EtcdCluster(3) as cluster:
            *running, killed = cluster.start().members
            wait_until("three voters",
                       lambda: run_client("-endpoints", killed.client_url, "members").stdout.count(b"voter") == 3)
            killed.kill()
            wait_finding("peer-unreachable: .* m2", *running)

    def test_a_member_that_waits_for_the_others_names_them_until_they_start(self):
        with EtcdCluster(2) as cluster:
            first, second = cluster.members
            wait_finding(f"m0 could not start without.*:{second.peer_port}: .*refused", first.start())
            second.start()
            self.assertNotIn("could not start", explain(first.wait_ready()))
