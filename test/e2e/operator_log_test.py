"""What a node tells people: what matters, once, on standard error."""

import json
import os
import unittest

from harness import Cluster, serial, wait_until

SECONDS = 6


def lines(node):
    return node.stderr().splitlines()


@serial
class Quiet(unittest.TestCase):
    def test_a_node_that_serves_1000_writes_a_second_has_nothing_to_say(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            for node in cluster.nodes:
                wait_until("all that the start has to tell", lambda node=node:
                           "voters=node0,node1,node2" in node.stderr())
            before = {node: len(lines(node)) for node in cluster.nodes}
            told = cluster.client("bench", "-rate", "1000", "-duration", f"{SECONDS}s",
                                  "-o", "json")
            self.assertEqual(told.returncode, 0, told.stderr)
            self.assertGreater(json.loads(told.stdout)["writes"]["count"], 500 * SECONDS)
            for node in cluster.nodes:
                # A slow disk is worth a line a minute. Ten minutes of this are far from 100.
                self.assertLessEqual(len(lines(node)) - before[node], 1, node.stderr())
                self.assertLess(len(lines(node)), 20, node.stderr())
                self.assertEqual(os.path.getsize(node.log_path("out")), 0)
            self.assertEqual(leader.terminate(), 0)

    def test_it_tells_who_leads_who_is_lost_and_who_is_back(self):
        with Cluster(3) as cluster:
            cluster.start()
            first = cluster.wait_leader()
            first.kill()
            second = cluster.wait_leader()
            told = second.stderr
            wait_until("the loss", lambda: f"lost connection to peer peer={first.id} " in told())
            self.assertRegex(told(), r"info: elected leader term=\d+ votes=2/3 voted_by=\w+,\w+ "
                                     rf"reason=election previous_leader={first.id}\n")
            first.start()
            wait_until("the return", lambda: f"reachable again peer={first.id} " in told())
            wait_until("who leads", lambda: f"following leader leader={second.id} " in first.stderr())
            self.assertEqual(cluster.client("members", "remove", first.id).returncode, 0)
            wait_until("the removal", lambda: f"member removed member={first.id} voters=" in told())
            self.assertEqual(second.terminate(), 0)
            self.assertRegex(told(), r"stepped down as leader reason=transfer successor=node\d\n")
            self.assertRegex(told(), r"info: stopped exit_code=0\n$")


if __name__ == "__main__":
    unittest.main()
