"""Who is who: members that move, old copies of disks, names that are taken, founders."""

import itertools
import os
import random
import shutil
import signal
import time
import unittest

from harness import Cluster, Node, Ports, serial, wait_until

# More of them by hand: GRAFTD_RESTARTS=100 test/e2e/run.py identity
RESTARTS = int(os.environ.get("GRAFTD_RESTARTS", "8"))


def http_addresses(nodes):
    return ",".join(f"127.0.0.1:{node.http_port}" for node in nodes)


class Moves(unittest.TestCase):
    @serial
    def test_M17_all_members_come_back_with_other_addresses(self):
        chance = random.Random(7)
        with Cluster(3) as cluster:
            cluster.start()
            slowest = 0.0
            for turn in range(RESTARTS):
                self.assertEqual(cluster.wait_leader().put(f"k{turn}", str(turn)).status, 200)
                for node in cluster.nodes:
                    chance.choice([node.kill, node.terminate])()
                self.move(cluster.nodes, chance)
                begun = time.monotonic()
                for node in chance.sample(cluster.nodes, 3):
                    others = [other for other in cluster.nodes if other is not node]
                    node.start("-join", http_addresses(others))
                cluster.wait_leader()
                slowest = max(slowest, time.monotonic() - begun)
            cluster.wait_voters(3)
            for turn in range(RESTARTS):
                self.assertEqual(cluster.nodes[0].get(f"k{turn}").json(), {f"k{turn}": str(turn)})
            self.assertLess(slowest, 3.0)

    def test_M17_two_exchange_their_addresses_and_nobody_tells_them(self):
        with Cluster(2) as cluster:
            cluster.start()
            one, other = cluster.nodes
            self.assertEqual(cluster.wait_leader().put("k", "v").status, 200)
            cluster.wait_caught_up()
            for node in cluster.nodes:
                node.terminate()
            one.raft_port, other.raft_port = other.raft_port, one.raft_port
            for node in cluster.nodes:
                node.start()
            cluster.wait_leader()
            self.assertEqual(one.get("k").json(), {"k": "v"})

    @staticmethod
    def move(nodes, chance):
        """New ports, or those of each other."""
        if chance.random() < 0.5:
            for node in nodes:
                node.raft_port, node.http_port = Ports.allocate(), Ports.allocate()
        else:
            ports = [(node.raft_port, node.http_port) for node in nodes]
            for node, (raft, http) in zip(nodes, ports[1:] + ports[:1]):
                node.raft_port, node.http_port = raft, http


class OldCopies(unittest.TestCase):
    def put_back(self, copy):
        """`copy(node, to)` copies the directory of a follower, which then learns more and forgets it."""
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            node = next(node for node in cluster.nodes if node is not leader)
            kept = node.directory + "-kept"
            copy(node, kept)
            cluster.wait_caught_up()
            for number in range(5):
                self.assertEqual(leader.put(f"after{number}", "x").status, 200)
            cluster.wait_caught_up()
            node.kill()
            shutil.rmtree(node.directory)
            shutil.move(kept, node.directory)
            node.start()
            wait_until("told by the leader", lambda: "member has lost data" in leader.stderr())
            cluster.wait_voters(3)
            wait_until("caught up",
                       lambda: node.get("after4", "local").status == 200)

    def test_M20_a_copy_from_before_the_last_start_is_taken_back(self):
        def copy(node, to):
            node.terminate()
            shutil.copytree(node.directory, to)
            node.start()
        self.put_back(copy)

    def test_M20_a_copy_of_a_running_machine_is_taken_back(self):
        def copy(node, to):
            node.process.send_signal(signal.SIGSTOP)
            shutil.copytree(node.directory, to)
            node.process.send_signal(signal.SIGCONT)
        self.put_back(copy)

    def test_M25_who_was_overruled_begins_anew_and_keeps_what_it_had(self):
        """No server that a machine meets when it is put back can know what it has confirmed since."""
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            old, away = [node for node in cluster.nodes if node is not leader]
            kept = old.directory + "-kept"
            old.process.send_signal(signal.SIGSTOP)
            shutil.copytree(old.directory, kept)
            old.process.send_signal(signal.SIGCONT)
            away.kill()
            for number in range(5):
                self.assertEqual(leader.put("k", f"confirmed {number}").status, 200)
            leader.process.send_signal(signal.SIGSTOP)
            old.kill()
            shutil.rmtree(old.directory)
            shutil.move(kept, old.directory)
            old.start()
            away.start()
            wait_until("a leader of both", lambda: (away.status() or {}).get("leader"))
            self.assertEqual(away.put("other", "1").status, 200)
            leader.process.send_signal(signal.SIGCONT)
            wait_until("begun anew", lambda: "moved diverged data aside" in leader.stderr())
            self.assertIn("log conflicts with committed entries", leader.stderr())
            cluster.wait_voters(3)
            wait_until("caught up", lambda: leader.status() and
                       leader.get("other", "local").status == 200)
            self.assertEqual(leader.get("k").status, 404)
            leader.terminate()
            leader.directory = os.path.join(leader.directory, "diverged-1")
            leader.start("-force-new-cluster")
            wait_until("what it had", lambda: (leader.status() or {}).get("leader") and
                       leader.get("k").json() == {"k": "confirmed 4"})


class Names(unittest.TestCase):
    def test_M21_the_name_of_a_living_member_is_refused(self):
        with Cluster(3) as cluster:
            cluster.start()
            second = Node(cluster, 1)
            second.directory += "-second"
            second.log_path = lambda kind: f"{second.directory}.{kind}"
            second.start("-join", http_addresses(cluster.nodes))
            self.assertEqual(second.process.wait(15), 4)
            self.assertIn("is already running; give the new server another -id", second.stderr())
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            cluster.wait_voters(3)
            self.assertEqual(len(cluster.alive()), 3)

    def test_a_clone_does_not_start_beside_the_living_original(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            node = next(node for node in cluster.nodes if node is not leader)
            clone = self.clone(node)
            node.process.send_signal(signal.SIGCONT)
            clone.start("-join", http_addresses([leader]))
            self.assertEqual(clone.process.wait(15), 4)
            self.assertIn(f"is a copy of the directory of {node.id}, which is running at", clone.stderr())
            self.assertEqual(len(cluster.alive()), 3)
            next(other for other in cluster.nodes if other not in (node, leader)).kill()
            self.assertEqual(leader.put("a", "1").status, 200)

    def clone(self, node):
        """The machine of `node`, which stands still, copied."""
        clone = Node(node.cluster, int(node.id[4:]))
        clone.directory += "-clone"
        clone.log_path = lambda kind: f"{clone.directory}.{kind}"
        node.process.send_signal(signal.SIGSTOP)
        shutil.copytree(node.directory, clone.directory)
        self.addCleanup(lambda: clone.alive() and clone.kill())
        return clone

    def test_a_clone_that_runs_beside_the_original_ends_it(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            node = next(node for node in cluster.nodes if node is not leader)
            clone = self.clone(node)
            clone.start("-join", http_addresses([leader]))
            wait_until("the clone is a member", lambda: (clone.status() or {}).get("leader"))
            node.process.send_signal(signal.SIGCONT)
            self.assertEqual(node.process.wait(15), 4)
            self.assertIn("this process is superseded", node.stderr())
            self.assertEqual(leader.put("a", "1").status, 200)

    def test_M21_the_machine_that_a_member_has_left_comes_back(self):
        with Cluster(3) as cluster:
            leader = cluster.start().wait_leader()
            left, other = [node for node in cluster.nodes if node is not leader]

            def is_known_at(node):
                return any(one["http_address"] == http_addresses([node]) and one["role"] == "voter"
                           for one in cluster.members())

            moved = self.clone(left)
            left.kill()
            moved.start()
            wait_until("the new address", lambda: is_known_at(moved))
            cluster.wait_caught_up()
            other.kill()
            left.start()
            wait_until("refused", lambda: "is already running with another copy" in left.stderr())
            self.assertEqual(leader.put("a", "1").status, 200)  # with the vote of `moved`
            self.assertEqual(moved.get("a").status, 200)
            self.assertNotIn("member has lost data", leader.stderr())

            # Now it is all that is left of that member, and knows nothing of the move.
            left.kill()
            other.start()
            wait_until("caught up", lambda: other.status() and other.get("a", "local").status == 200)
            moved.kill()
            left.start()
            wait_until("the old address", lambda: is_known_at(left))
            self.assertEqual(left.get("a").status, 200)


class Founders(unittest.TestCase):
    def test_a_founder_that_lost_its_disk_goes_back(self):
        with Cluster(3) as cluster:
            cluster.start()
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            founder = cluster.nodes[0]
            founder.kill()
            shutil.rmtree(founder.directory)
            founder.start()
            wait_until("the old cluster's key", lambda: founder.status() and
                       founder.get("a").status == 200)
            self.assertIn("rejoining the existing cluster", founder.stderr())
            cluster.wait_voters(3)

    def test_the_same_peers_on_every_node_found_one_cluster(self):
        for order in itertools.permutations(range(3)):
            with self.subTest(order=order), Cluster(3) as cluster:
                peers = http_addresses(cluster.nodes)
                for number in order:
                    cluster.nodes[number].start("-peers", peers)
                cluster.wait_voters(3)
                self.assertEqual(len({node.status()["cluster"] for node in cluster.nodes}), 1)

    def test_one_goes_on_by_a_line_of_its_file_and_the_others_come_back(self):
        with Cluster(3) as cluster:
            peers = http_addresses(cluster.nodes)
            for node in cluster.nodes:
                node.start("-peers", peers)
            cluster.wait_voters(3)
            self.assertEqual(cluster.nodes[2].put("a", "1").status, 200)
            cluster.wait_caught_up()
            for node in cluster.nodes:
                node.kill()
            for node in cluster.nodes[:2]:
                shutil.rmtree(node.directory)
            settings = os.path.join(cluster.directory, "node2.conf")
            with open(settings, "w", encoding="utf-8") as file:
                file.write(f"peers = {peers}\nforce-new-cluster = on\n")
            cluster.nodes[2].start("-config", settings)
            wait_until("a leader", lambda: (cluster.nodes[2].status() or {}).get("leader"))
            for node in cluster.nodes[:2]:
                node.start("-peers", peers)
            cluster.wait_voters(3)
            self.assertEqual(cluster.nodes[0].get("a").json(), {"a": "1"})

    def test_a_new_cluster_is_forced_once(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0].start()
            cluster.wait_leader()
            before = node.status()["cluster"]
            node.terminate()
            node.start("-force-new-cluster")
            cluster.wait_leader()
            forced = node.status()["cluster"]
            self.assertNotEqual(forced, before)
            node.terminate()
            node.start("-force-new-cluster")
            cluster.wait_leader()
            self.assertEqual(node.status()["cluster"], forced)
            self.assertIn("ignoring -force-new-cluster", node.stderr())


if __name__ == "__main__":
    unittest.main()
