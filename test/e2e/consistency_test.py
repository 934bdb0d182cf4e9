"""Tests `graftd client check linearizable`, the checker that operators run against their own clusters."""

import json
import subprocess
import unittest

from harness import Cluster, chaos, graftd, run_graftd


class Consistency(unittest.TestCase):
    def check_command(self, *flags, nodes=None):
        endpoints = ",".join(f"127.0.0.1:{node.http_port}" for node in nodes or self.cluster.nodes)
        return [graftd(), "client", "-endpoints", endpoints, "check", "linearizable", *flags]

    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()

    def test_responses_are_linearizable_while_leaders_are_killed(self):
        with subprocess.Popen(self.check_command("-duration", "4s"), stdout=subprocess.PIPE) as run:
            self.cluster.kill_leaders(2, 1.0)
            output = run.communicate(timeout=40)[0].decode()
        self.assertEqual(run.returncode, 0, output)
        self.assertRegex(output, r"^linearizable: \d{3,} responses to 16 clients on \d+ keys\n$")
        self.assertEqual(self.cluster.client("ls").stdout, b"")

    def test_stale_reads_are_detected_and_reported(self):
        leader = self.cluster.wait_leader()
        follower = next(node for node in self.cluster.nodes if node is not leader)
        targets = [leader, follower]  # The third node is left out because it may also lag by a few milliseconds.
        self.assertEqual(chaos(follower, "isolate").returncode, 0)
        run = subprocess.run(self.check_command("-duration", "2s", "-local", nodes=targets),
                             capture_output=True, timeout=40)
        output = run.stdout.decode()
        self.assertEqual(run.returncode, 1, output)
        self.assertTrue(output.startswith("not linearizable: "), output)
        wrong = [line for line in output.splitlines() if line.startswith("> ")]
        self.assertEqual(len(wrong), 1, output)
        self.assertIn(f"127.0.0.1:{follower.http_port}: read ", wrong[0])
        run = subprocess.run(self.check_command("-duration", "2s", "-local", "-o", "json", nodes=targets),
                             capture_output=True, timeout=40)
        report = json.loads(run.stdout)
        self.assertEqual((run.returncode, report["linearizable"]), (1, False))
        self.assertEqual([response["at"] for response in report["answers"] if "wrong" in response],
                         [f"127.0.0.1:{follower.http_port}"])

    def test_invalid_arguments_are_rejected(self):
        for arguments in ((), ("serializable",), ("linearizable", "-rate", "5")):
            self.assertEqual(run_graftd("client", "check", *arguments).returncode, 2, arguments)


if __name__ == "__main__":
    unittest.main()
