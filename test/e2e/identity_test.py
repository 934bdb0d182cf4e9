"""Tests member identity: address changes, rolled-back or cloned disks, duplicate IDs and bootstrap."""

import itertools
import os
import random
import shutil
import signal
import time
import unittest

from harness import Cluster, Node, Ports, serial, wait_until

# For a longer run: GRAFTD_RESTARTS=100 test/e2e/run.py identity
RESTARTS = int(os.environ.get("GRAFTD_RESTARTS", "8"))


def http_addresses(nodes):
    """Returns the HTTP addresses of `nodes` in the format of -join and -peers."""
    return ",".join(f"127.0.0.1:{node.http_port}" for node in nodes)


class AddressChanges(unittest.TestCase):
    @serial
    def test_M17_all_members_restart_with_new_addresses(self):
        rng = random.Random(7)
        with Cluster(3) as cluster:
            cluster.start()
            slowest = 0.0
            for restart in range(RESTARTS):
                self.assertEqual(cluster.wait_leader().put(f"k{restart}", str(restart)).status, 200)
                for node in cluster.nodes:
                    rng.choice([node.kill, node.terminate])()
                self.change_addresses(cluster.nodes, rng)
                begin = time.monotonic()
                for node in rng.sample(cluster.nodes, 3):
                    others = [other for other in cluster.nodes if other is not node]
                    node.start("-join", http_addresses(others))
                cluster.wait_leader()
                slowest = max(slowest, time.monotonic() - begin)
            cluster.wait_voters(3)
            for restart in range(RESTARTS):
                self.assertEqual(cluster.nodes[0].get(f"k{restart}").json(), {f"k{restart}": str(restart)})
            self.assertLess(slowest, 3.0)

    def test_M17_two_members_swap_peer_addresses_without_a_join_flag(self):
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
    def change_addresses(nodes, rng):
        """Assigns new ports to the nodes or rotates their ports among them, with equal probability."""
        if rng.random() < 0.5:
            for node in nodes:
                node.raft_port, node.http_port = Ports.allocate(), Ports.allocate()
        else:
            ports = [(node.raft_port, node.http_port) for node in nodes]
            for node, (raft, http) in zip(nodes, ports[1:] + ports[:1]):
                node.raft_port, node.http_port = raft, http


class RolledBackDisks(unittest.TestCase):
    def check_rollback(self, copy):
        """Checks that a follower catches up after its directory is rolled back to an earlier copy.

        `copy(node, destination)` makes that copy.
        """
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            node = next(node for node in cluster.nodes if node is not leader)
            backup = node.directory + "-kept"
            copy(node, backup)
            cluster.wait_caught_up()
            for number in range(5):
                self.assertEqual(leader.put(f"after{number}", "x").status, 200)
            cluster.wait_caught_up()
            node.kill()
            shutil.rmtree(node.directory)
            shutil.move(backup, node.directory)
            node.start()
            wait_until("detection of the rollback", lambda: "member has lost data" in leader.stderr())
            cluster.wait_voters(3)
            wait_until("caught up",
                       lambda: node.get("after4", "local").status == 200)

    def test_M20_a_member_restored_from_before_its_last_restart_catches_up(self):
        def copy(node, destination):
            node.terminate()
            shutil.copytree(node.directory, destination)
            node.start()
        self.check_rollback(copy)

    def test_M20_a_member_restored_from_a_copy_taken_while_running_catches_up(self):
        def copy(node, destination):
            node.process.send_signal(signal.SIGSTOP)
            shutil.copytree(node.directory, destination)
            node.process.send_signal(signal.SIGCONT)
        self.check_rollback(copy)

    def test_M20_a_cluster_restored_from_copies_taken_in_turn_serves_the_last_copy(self):
        with Cluster(3) as cluster:
            cluster.start()
            for node in cluster.nodes:
                self.assertEqual(cluster.wait_leader().put("copied", node.id).status, 200)
                cluster.wait_caught_up()
                node.terminate()
                shutil.copytree(node.directory, node.directory + "-kept")
                node.start()
            cluster.wait_leader()
            for node in cluster.nodes:
                node.kill()
                shutil.rmtree(node.directory)
                shutil.move(node.directory + "-kept", node.directory)
            for node in cluster.nodes:
                node.start()
            self.assertEqual(cluster.wait_leader().get("copied").json(), {"copied": "node2"})
            cluster.wait_caught_up()
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            cluster.wait_voters(3)

    def test_M25_a_diverged_member_exits_and_keeps_its_data(self):
        """A rolled-back and a lagging member form a majority that lacks writes the leader has committed."""
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            rolled_back, lagging = [node for node in cluster.nodes if node is not leader]
            backup = rolled_back.directory + "-kept"
            rolled_back.process.send_signal(signal.SIGSTOP)
            shutil.copytree(rolled_back.directory, backup)
            rolled_back.process.send_signal(signal.SIGCONT)
            lagging.kill()
            for number in range(5):
                self.assertEqual(leader.put("k", f"confirmed {number}").status, 200)
            leader.process.send_signal(signal.SIGSTOP)
            rolled_back.kill()
            shutil.rmtree(rolled_back.directory)
            shutil.move(backup, rolled_back.directory)
            rolled_back.start()
            lagging.start()
            wait_until("an election by the stale majority", lambda: (lagging.status() or {}).get("leader"))
            self.assertEqual(lagging.put("other", "1").status, 200)
            leader.process.send_signal(signal.SIGCONT)
            self.assertEqual(leader.process.wait(15), 4)
            self.assertIn("log conflicts with committed entries", leader.stderr())
            leader.start()
            self.assertEqual(leader.process.wait(15), 4)
            self.assertEqual(leader.stderr().count("move that directory aside"), 2)
            self.assertEqual(lagging.get("k").status, 404)
            leader.raft_port = Ports.allocate()
            leader.start("-force-new-cluster")
            wait_until("recovery of the diverged data", lambda: (leader.status() or {}).get("leader") and
                       leader.get("k").json() == {"k": "confirmed 4"})
            self.assertEqual(lagging.put("other", "2").status, 200)


class DuplicateIds(unittest.TestCase):
    def test_M21_the_id_of_a_running_member_is_rejected(self):
        with Cluster(3) as cluster:
            cluster.start()
            second = Node(cluster, 1)
            second.directory += "-second"
            second.log_path = lambda kind: f"{second.directory}.{kind}"
            second.start("-join", http_addresses(cluster.nodes))
            self.assertEqual(second.process.wait(15), 4)
            self.assertIn("is already running; give the new server another -id", second.stderr())
            self.assertFalse(os.path.exists(second.data_file("raft.db")),
                             "the directory must be usable with another -id")
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            cluster.wait_voters(3)
            self.assertEqual(len(cluster.alive()), 3)

    def test_a_clone_does_not_start_while_the_original_is_running(self):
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
        """Pauses `node` and returns a clone with a copy of its directory. The original stays paused."""
        clone = Node(node.cluster, int(node.id[4:]))
        clone.directory += "-clone"
        clone.log_path = lambda kind: f"{clone.directory}.{kind}"
        node.process.send_signal(signal.SIGSTOP)
        shutil.copytree(node.directory, clone.directory)
        self.addCleanup(lambda: clone.alive() and clone.kill())
        return clone

    def test_a_paused_original_exits_after_its_clone_has_joined(self):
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

    def test_M21_the_old_copy_of_a_moved_member_is_rejected_until_the_new_one_stops(self):
        with Cluster(3) as cluster:
            leader = cluster.start().wait_leader()
            original, other = [node for node in cluster.nodes if node is not leader]

            def is_voter_at(node):
                return any(one["http_address"] == http_addresses([node]) and one["role"] == "voter"
                           for one in cluster.members())

            moved = self.clone(original)
            original.kill()
            moved.start()
            wait_until("the new address", lambda: is_voter_at(moved))
            cluster.wait_caught_up()
            other.kill()
            original.start()
            wait_until("rejection of the old copy", lambda: "is already running with another copy" in original.stderr())
            self.assertEqual(leader.put("a", "1").status, 200)  # The quorum includes `moved`.
            self.assertEqual(moved.get("a").status, 200)
            self.assertNotIn("member has lost data", leader.stderr())

            # Now only the old copy of the member remains, and it has no record of the move.
            original.kill()
            other.start()
            wait_until("caught up", lambda: other.status() and other.get("a", "local").status == 200)
            moved.kill()
            original.start()
            wait_until("the old address", lambda: is_voter_at(original))
            self.assertEqual(original.get("a").status, 200)


class Bootstrap(unittest.TestCase):
    def test_a_bootstrap_node_that_lost_its_disk_rejoins(self):
        with Cluster(3) as cluster:
            cluster.start()
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            bootstrap_node = cluster.nodes[0]
            bootstrap_node.kill()
            shutil.rmtree(bootstrap_node.directory)
            bootstrap_node.start()
            wait_until("the old cluster's key", lambda: bootstrap_node.status() and
                       bootstrap_node.get("a").status == 200)
            self.assertIn("mode=join", bootstrap_node.stderr())
            cluster.wait_voters(3)

    def test_the_same_peer_list_bootstraps_one_cluster_in_any_start_order(self):
        for order in itertools.permutations(range(3)):
            with self.subTest(order=order), Cluster(3) as cluster:
                peers = http_addresses(cluster.nodes)
                for number in order:
                    cluster.nodes[number].start("-peers", peers)
                cluster.wait_voters(3)
                self.assertEqual(len({node.status()["cluster"] for node in cluster.nodes}), 1)

    def test_a_cluster_forced_in_the_config_file_is_joined_by_wiped_nodes(self):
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

    def test_force_new_cluster_takes_effect_only_once(self):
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
            self.assertIn("ignoring the force flag", node.stderr())

    def test_a_second_force_needs_the_confirmation_that_the_log_names(self):
        with Cluster(2) as cluster:
            first, second = cluster.nodes
            first.start()
            cluster.wait_leader()
            first.terminate()
            first.start("-force-new-cluster")
            second.start("-join", http_addresses([first]))
            cluster.wait_voters(2)
            forced = first.status()["cluster"]
            for node in cluster.nodes:
                node.kill()
            first.start("-force-new-cluster")
            wait_until("the advice", lambda: f"-confirm-force={forced}" in first.stderr())
            clusters = set()
            for _ in range(2):
                first.terminate()
                first.start("-force-new-cluster", f"-confirm-force={forced}")
                clusters.add(cluster.wait_leader().status()["cluster"])
            self.assertEqual(len(clusters - {forced}), 1)

    def test_M23_an_old_forced_copy_does_not_evict_a_healthy_majority(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_caught_up()
            first, *others = cluster.nodes
            for node in cluster.nodes:
                node.terminate()
            first.start("-force-new-cluster")
            cluster.wait_leader()
            first.terminate()
            for node in others:
                node.start("-join", http_addresses([first]))
            leader = cluster.wait_leader()
            first.start()
            wait_until("the warning", lambda: "peer address belongs to another cluster" in leader.stderr())
            self.assertEqual(leader.put("a", "1").status, 200)
            self.assertEqual(len(cluster.alive()), 3)

    def test_M20_an_old_copy_that_knows_replaced_members_does_not_stop_their_successors(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_caught_up()
            first, *others = cluster.nodes
            for node in cluster.nodes:
                node.kill()
            first.start("-force-new-cluster")
            cluster.wait_leader()
            first.kill()
            shutil.copytree(first.directory, first.directory + "-kept")
            first.start()
            for node in others:
                shutil.rmtree(node.directory)
                node.start("-join", http_addresses([first]))
            cluster.wait_voters(3)
            cluster.wait_caught_up()
            first.kill()
            leader = cluster.wait_leader()
            shutil.rmtree(first.directory)
            shutil.move(first.directory + "-kept", first.directory)
            first.start()
            self.assertEqual(first.process.wait(15), 4)
            self.assertIn("is an old copy from when node0 was the only voter", first.stderr())
            self.assertEqual(leader.put("a", "1").status, 200)
            for node in others:
                self.assertNotIn("older copy", node.stderr())

    def test_a_force_evicts_the_other_members(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_caught_up()
            first, *others = cluster.nodes
            first.terminate()
            first.start("-force-new-cluster")
            for node in others:
                self.assertEqual(node.process.wait(15), 0)
                self.assertIn("has replaced that cluster with -force-new-cluster", node.stderr())


if __name__ == "__main__":
    unittest.main()
