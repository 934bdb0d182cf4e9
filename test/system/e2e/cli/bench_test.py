"""Tests `graftd client bench`."""

import json
import signal
import subprocess
import unittest

from harness import Cluster, clean_environment, graftd, wait_until


class Bench(unittest.TestCase):
    def test_a_run_that_only_reads_writes_its_keys_first(self):
        with Cluster(1) as cluster:
            bench = ("-json", "bench", "-count", "20", "-keys", "3", "-reads", "100")
            result = json.loads(cluster.start().client(*bench).stdout)
            self.assertEqual((result["reads"]["count"], result["writes"]["count"]), (20, 0))
            self.assertEqual(cluster.client("ls").stdout, b"")
            cluster.client(*bench, "-keep").check_returncode()
            self.assertEqual(len(cluster.client("ls").stdout.split()), 3)

    def test_a_run_touches_neither_the_keys_of_users_nor_those_of_another_run(self):
        with Cluster(1) as cluster:
            cluster.start().client("put", "bench-0", "mine", "bench-1", "mine").check_returncode()
            bench = ("bench", "-count", "20", "-keys", "2")
            cluster.client(*bench, "-keep").check_returncode()
            before = cluster.client("get", "-prefix", "-json", "").stdout
            self.assertEqual((before.count(b"\n"), before.count(b'"mine"')), (4, 2))
            for api in ("graftd", "etcd"):
                cluster.client(*bench, "-api", api).check_returncode()
                self.assertEqual(cluster.client("get", "-prefix", "-json", "").stdout, before)

    def test_an_interrupt_during_warm_up_deletes_the_benchmark_keys(self):
        with Cluster(1) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            node.put("user", "kj")
            bench = subprocess.Popen(
                [graftd(), "client", "-endpoints", cluster.endpoints(), "bench", "-warm-up", "60s"],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                env=clean_environment())
            with bench:
                wait_until("keys", lambda: node.status()["keys"] > 100)
                bench.send_signal(signal.SIGINT)
                stderr = bench.communicate(timeout=30)[1]
            self.assertEqual(node.status()["keys"], 1)
            self.assertEqual(stderr.count(b"\n"), 2, "progress must be printed only to a terminal")
            self.assertIn(b"the benchmark ended before anything was measured", stderr)
