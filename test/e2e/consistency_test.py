"""`graftd client check linearizable`: the checker that people run against clusters of their own."""

import json
import subprocess
import unittest

from harness import Cluster, chaos, graftd, run_graftd


class Consistency(unittest.TestCase):
    def check(self, *flags, nodes=None):
        endpoints = ",".join(f"127.0.0.1:{node.http_port}" for node in nodes or self.cluster.nodes)
        return [graftd(), "client", "-endpoints", endpoints, "check", "linearizable", *flags]

    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()

    def test_answers_fit_into_one_order_while_leaders_are_killed(self):
        with subprocess.Popen(self.check("-duration", "4s"), stdout=subprocess.PIPE) as run:
            self.cluster.kill_leaders(2, 1.0)
            told = run.communicate(timeout=40)[0].decode()
        self.assertEqual(run.returncode, 0, told)
        self.assertRegex(told, r"^linearizable: \d{3,} responses to 16 clients on \d+ keys\n$")
        self.assertEqual(self.cluster.client("ls").stdout, b"")

    def test_old_values_are_found_out_and_shown(self):
        leader = self.cluster.wait_leader()
        follower = next(node for node in self.cluster.nodes if node is not leader)
        asked = [leader, follower]  # the third one may lag as well, by some milliseconds
        self.assertEqual(chaos(follower, "isolate").returncode, 0)
        run = subprocess.run(self.check("-duration", "2s", "-local", nodes=asked),
                             capture_output=True, timeout=40)
        told = run.stdout.decode()
        self.assertEqual(run.returncode, 1, told)
        self.assertTrue(told.startswith("not linearizable: "), told)
        wrong = [line for line in told.splitlines() if line.startswith("> ")]
        self.assertEqual(len(wrong), 1, told)
        self.assertIn(f"127.0.0.1:{follower.http_port}: read ", wrong[0])
        run = subprocess.run(self.check("-duration", "2s", "-local", "-o", "json", nodes=asked),
                             capture_output=True, timeout=40)
        verdict = json.loads(run.stdout)
        self.assertEqual((run.returncode, verdict["linearizable"]), (1, False))
        self.assertEqual([answer["at"] for answer in verdict["answers"] if "wrong" in answer],
                         [f"127.0.0.1:{follower.http_port}"])

    def test_what_is_no_check_is_refused(self):
        for words in ((), ("serializable",), ("linearizable", "-rate", "5")):
            self.assertEqual(run_graftd("client", "check", *words).returncode, 2, words)


if __name__ == "__main__":
    unittest.main()
