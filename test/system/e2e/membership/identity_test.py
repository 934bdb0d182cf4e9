"""Tests member identity: address changes, rolled-back or cloned disks, duplicate IDs and bootstrap."""

import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import unittest

from harness import Cluster, Node, Ports, http_addresses, in_own_network, run_graftd, wait_until
from harness.peer_frames import hello_frame

# For a longer run: GRAFTD_RESTARTS=100 pytest -k identity
RESTARTS = int(os.environ.get("GRAFTD_RESTARTS", "3"))


def peer_address(node):
    return f"127.0.0.1:{node.raft_port}"


def registered(node):
    """Returns the peer addresses in the member list of `node`, by name."""
    members = node.request("GET", "/v1/members").json().get("members", [])
    return {member["id"]: member["raft_address"] for member in members}


class AddressChanges(unittest.TestCase):
    def test_M17_all_members_restart_with_new_addresses(self):
        rng = random.Random(7)
        with Cluster(3) as cluster:
            cluster.start()
            for restart in range(RESTARTS):
                self.assertEqual(cluster.wait_leader().put(f"k{restart}", str(restart)).status, 200)
                for node in cluster.nodes:
                    rng.choice([node.kill, node.terminate])()
                old = {node: peer_address(node) for node in cluster.nodes}
                self.change_addresses(cluster.nodes, rng)
                for node in rng.sample(cluster.nodes, 3):
                    others = [other for other in cluster.nodes if other is not node]
                    node.start("-join", http_addresses(others), "-moved-from", old[node])
                cluster.wait_leader()
                new = {node.id: peer_address(node) for node in cluster.nodes}
                wait_until("the new addresses", lambda: all(registered(node) == new for node in cluster.nodes))
                cluster.wait_caught_up()
            cluster.wait_voters(3)
            for restart in range(RESTARTS):
                self.assertEqual(cluster.nodes[0].get(f"k{restart}").json(), {f"k{restart}": str(restart)})

    def test_a_learner_that_never_started_does_not_keep_the_only_voter_from_moving(self):
        with Cluster(1) as cluster:
            cluster.start()
            node = cluster.wait_leader()
            run_graftd("client", "-endpoints", http_addresses([node]), "members", "add", "absent",
                       f"127.0.0.1:{Ports.allocate()}")
            self.assertIn("absent", registered(node))
            node.terminate()
            node.raft_port = Ports.allocate()
            node.start()
            self.assertEqual(cluster.wait_leader().put("k", "v").status, 200)

    def test_M17_a_member_that_answers_at_its_registered_address_has_not_moved(self):
        with Cluster(2, flags=["-insecure"]) as cluster:
            other, node = cluster.start().nodes
            before = registered(other)
            other.terminate(), node.terminate()
            listen, node.raft_port = f"0.0.0.0:{node.raft_port}", Ports.allocate()
            node.start("-listen-peer", listen)
            wait_until("a start without any peer", node.status)
            other.start()
            self.assertEqual(cluster.wait_leader().put("k", "v").status, 200)
            self.assertEqual([registered(other), registered(node)], [before, before])

    def test_M17_a_name_replaces_the_ip_address_that_it_resolves_to(self):
        with Cluster(2) as cluster:
            other, node = cluster.start().nodes
            node.terminate()
            node.raft_host = "localhost"
            node.start()
            for member in (other, node):
                wait_until("the name", lambda: registered(member).get(node.id) == f"localhost:{node.raft_port}")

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


class Names(unittest.TestCase):
    """The members have the settings of the deployment guide. A private hosts file stands for DNS."""

    def form(self, by_name=True):
        self.cluster = self.enterContext(Cluster(3, flags=["-insecure"]))
        self.hosts = pathlib.Path(self.cluster.directory, "hosts")
        self.hosts.write_text("127.0.0.1 node0.example node1.example node2.example\n")
        self.peers = ",".join(f"{node.id}.example:{node.http_port}" for node in self.cluster.nodes)
        if by_name:
            for node in self.cluster.nodes:
                self.start(node)
        else:
            self.cluster.start()
        self.cluster.wait_voters(3)
        return self.cluster.nodes

    def start(self, node, listen_host=""):
        """With `listen_host`, the node advertises its name, but listens only there."""
        node.raft_host = f"{node.id}.example" if listen_host else ""
        flags = ["-listen-peer", f"{listen_host}:{node.raft_port}"] if listen_host else []
        node.wrapper = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', self.hosts]
        return node.start("-peers", self.peers, *flags)

    @in_own_network
    def test_new_members_register_the_names_in_their_peer_list(self):
        nodes = self.form()
        self.assertEqual(registered(nodes[0]), {node.id: f"{node.id}.example:{node.raft_port}" for node in nodes})

    @in_own_network
    def test_members_that_have_registered_ip_addresses_keep_them_until_raddr_has_a_name(self):
        nodes = self.form(by_name=False)
        for node in nodes:
            node.terminate()
            self.start(node).wait_for("the start", node.status)
        self.assertEqual(self.cluster.wait_leader().put("k", "v").status, 200)
        for node in nodes:
            self.assertEqual(node.request("GET", "/version").json()["raft_address"], peer_address(node))
        self.assertEqual(registered(nodes[0]), {node.id: peer_address(node) for node in nodes})
        nodes[1].terminate()
        self.start(nodes[1], "127.0.0.1")
        wait_until("the name", lambda: registered(nodes[0]).get("node1") == f"node1.example:{nodes[1].raft_port}")

    @in_own_network
    def test_writes_resume_before_dns_leads_to_the_restarted_members(self):
        unmoved, *moved = self.form()
        for node in moved:
            node.kill()
        for node in moved:
            self.start(node, "127.0.0.2")
        wait_until("a write", lambda: unmoved.put("k", "v").status == 200)

    @in_own_network
    def test_a_lookup_that_hangs_is_not_reported_as_a_connection_timeout(self):
        self.form()
        leader = self.cluster.wait_leader()
        silent = pathlib.Path(self.cluster.directory, "silent")
        os.mkfifo(silent)
        subprocess.run(["nsenter", "--mount", f"--target={leader.process.pid}",
                        "mount", "--bind", silent, "/etc/hosts"], check=True)
        next(node for node in self.cluster.nodes if node is not leader).kill()
        wait_until("the reason", lambda: "DNS lookup timeout" in leader.stderr())

    @in_own_network
    def test_a_copy_with_the_same_name_exits_while_the_original_answers(self):
        original = self.form()[2]
        original.kill()
        copy = Node(self.cluster, 2)
        copy.directory = shutil.copytree(original.directory, original.directory + "-copy")
        copy.log_path = lambda kind: f"{copy.directory}.{kind}"
        copy.raft_port = original.raft_port
        self.addCleanup(lambda: copy.alive() and copy.kill())
        self.start(original, "127.0.0.1")
        wait_until("the original", original.status)
        self.peers = self.peers.replace(str(original.http_port), str(copy.http_port))
        self.assertEqual(self.start(copy, "127.0.0.2").process.wait(15), 4)
        self.assertIn("is a copy of the directory of node2", copy.stderr())
        self.assertTrue(original.alive())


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

    def test_M20_a_cluster_restored_from_copies_taken_in_turn_stops_until_one_is_forced(self):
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
            wait_until("the cause and the advice in the headline", lambda: re.search(
                rb"Writes are unavailable.*a majority was rolled back.*stop all members.*Choosing the survivor",
                cluster.client("status").stdout))
            for node in cluster.nodes:
                wait_until("the advice", lambda: re.search("no leader;.*Choosing the survivor", node.stderr()))
            survivor = cluster.nodes[2]
            survivor.kill()
            survivor.start("-force-new-cluster")
            self.assertEqual(survivor.process.wait(15), 4)
            self.assertRegex(survivor.stderr(), "graftd node: a majority was rolled back.*Choosing the survivor")
            for node in cluster.nodes:
                node.kill()
            survivor.start("-force-new-cluster")
            self.assertEqual(cluster.wait_leader().get("copied").json(), {"copied": "node2"})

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
            self.assertEqual(leader.stderr().count(f"move {leader.directory} aside"), 2)
            self.assertEqual(lagging.get("k").status, 404)
            self.assertEqual(run_graftd("export", leader.directory, backup).returncode, 0)
            with open(backup, "rb") as exported:
                self.assertIn(b"confirmed 4", exported.read())
            self.assertEqual(lagging.put("other", "2").status, 200)

    def test_M25_two_histories_are_explained_and_the_operator_chooses_one(self):
        """A majority serves from copies that predate its latest start, until the intact member returns."""
        with Cluster(3) as cluster:
            *copied, intact = cluster.start().nodes
            for node in copied:
                node.terminate()
            for node in copied:
                shutil.copytree(node.directory, node.directory + "-kept")
                node.start()
            # The new leader has then connected to both, and has recorded their starts.
            wait_until("the transfer", lambda: cluster.client("leader", "transfer", intact.id) and intact.is_leader())
            wait_until("a write", lambda: intact.put("k", "confirmed").status == 200)
            cluster.wait_caught_up()
            for node in reversed(cluster.nodes):
                node.kill()
            for node in copied:
                shutil.rmtree(node.directory)
                shutil.move(node.directory + "-kept", node.directory)
                node.start()
            self.assertEqual(cluster.wait_leader().put("k", "other").status, 200)
            intact.start()
            wait_until("the finding", lambda: b"is an older copy" in cluster.client("status").stdout)
            for node in cluster.nodes:
                node.kill()
            intact.start("-force-new-cluster")
            self.assertEqual(cluster.wait_leader().get("k").json(), {"k": "confirmed"})


class DuplicateIds(unittest.TestCase):
    def test_M21_the_id_of_a_running_member_is_rejected(self):
        with Cluster(3) as cluster:
            cluster.start()
            second = Node(cluster, 1)
            second.directory += "-second"
            second.log_path = lambda kind: f"{second.directory}.{kind}"
            second.start("-join", http_addresses(cluster.nodes))
            self.assertEqual(second.process.wait(15), 4)
            self.assertIn("is already running; give the new server another name", second.stderr())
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
            for flags in ([], ["-moved-from", peer_address(node)]):
                self.assertEqual(clone.start(*flags).process.wait(15), 4)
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

    def test_a_paused_original_exits_after_the_member_has_moved(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            node = next(node for node in cluster.nodes if node is not leader)
            clone = self.clone(node)
            clone.start("-moved-from", peer_address(node))
            wait_until("the move", lambda: registered(leader).get(node.id) == peer_address(clone), 30)
            node.process.send_signal(signal.SIGCONT)
            self.assertEqual(node.process.wait(15), 4)
            self.assertRegex(node.stderr(), "another process has replaced this member|is a copy of the directory")
            self.assertEqual(leader.put("a", "1").status, 200)

    def test_M21_the_old_directory_of_a_moved_member_takes_no_part(self):
        with Cluster(3) as cluster:
            leader = cluster.start().wait_leader()
            original = next(node for node in cluster.nodes if node is not leader)
            moved = self.clone(original)
            original.kill()
            moved.start("-moved-from", peer_address(original))
            wait_until("the move", lambda: registered(leader).get(moved.id) == peer_address(moved))
            self.assertEqual(original.start().process.wait(15), 4)
            moved.kill()
            original.start()
            wait_until("the warning", lambda: "is not at its registered peer address" in original.stderr())
            self.assertIsNone(original.status())
            self.assertNotIn("member has lost data", leader.stderr())
            for node in cluster.nodes:
                node.kill()
            wait_until("a start without any peer", original.start().status)
            for node in set(cluster.nodes) - {original}:
                node.start()
            wait_until("the retreat", lambda: original.status() is None)

    def test_M21_a_copy_takes_no_part_while_the_original_restarts(self):
        with Cluster(3) as cluster:
            leader = cluster.start().wait_leader()
            before = registered(leader)
            for original, keeps_flags in zip([node for node in cluster.nodes if node is not leader], (False, True)):
                copy = self.clone(original)
                original.kill()
                listen = peer_address(copy)
                copy.raft_port = original.raft_port if keeps_flags else copy.raft_port
                copy.start("-listen-peer", listen)
                advice = "check DNS" if keeps_flags else f"-moved-from={peer_address(original)}"
                wait_until("the warning", lambda: advice in copy.stderr())
                self.assertIsNone(copy.status())
                original.start()
                self.assertEqual(copy.process.wait(15), 4)
                cluster.wait_caught_up()
            self.assertEqual(registered(leader), before)
            self.assertNotIn("member has lost data", leader.stderr())

    def test_M21_the_members_that_see_two_processes_of_one_member_are_unhealthy(self):
        """A forged handshake stands for a network in which the registered address leads to both."""
        with Cluster(3) as cluster:
            leader = cluster.start().wait_leader()
            original, other = [node for node in cluster.nodes if node is not leader]
            copy = self.clone(original)
            original.kill()
            copy.start()
            wait_until("the warning", lambda: "-moved-from" in copy.stderr())
            with socket.create_connection(("127.0.0.1", copy.raft_port)) as connection:
                connection.sendall(hello_frame(leader.status()["cluster"], copy.id))
                wait_until("the copy takes part", lambda: (copy.status() or {}).get("leader"))
            original.start()
            for node in (leader, other):
                wait_until("the failure", lambda: b"DUPLICATE MEMBER" in node.request("GET", "/health").body)
                self.assertEqual(node.request("GET", "/health?serializable=true").status, 200)
            self.assertEqual(copy.process.wait(15), 4)
            for node in cluster.nodes:
                wait_until("the recovery", lambda: node.request("GET", "/health").status == 200)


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

    def test_a_joiner_does_not_report_an_earlier_rejoin_of_its_leader(self):
        with Cluster(4) as cluster:
            wiped, second, third, joiner = cluster.nodes
            wiped.start()
            for node in (second, third):
                node.start("-join", http_addresses([wiped]))
            cluster.wait_voters(3)
            for number in range(10):  # The joiner receives the old configuration well before the new one.
                self.assertEqual(wiped.put(f"k{number}", "x" * 500_000).status, 200)
            wiped.kill()
            shutil.rmtree(wiped.directory)
            wiped.start("-join", http_addresses([second]))
            wait_until("the rejoin", lambda: "member promoted member=node0" in second.log())
            wait_until("the transfer", lambda: second.client("leader", "transfer", wiped.id).returncode == 0)
            joiner.start("-join", http_addresses([wiped]))
            wait_until("the promotion", lambda: "node2,node3\n" in joiner.log())
            self.assertIn("voters=node0,node1,node2,node3\n", joiner.log())
            self.assertNotIn("peer connection rejected", joiner.log())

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

    def test_a_rollout_of_the_force_flag_forces_nothing_even_in_a_later_outage(self):
        with Cluster(3) as cluster:
            cluster.start()
            before = cluster.wait_leader().status()["cluster"]
            for node in reversed(cluster.nodes):
                cluster.wait_caught_up()
                node.kill()
                self.assertEqual(wait_until("the start", node.start("-force-new-cluster").status)["cluster"], before)
                self.assertIn("the quorum is not lost", node.stderr())
            for node in cluster.nodes:
                node.kill()
            alone = cluster.nodes[0].start("-force-new-cluster")
            self.assertEqual(wait_until("the start", alone.status)["cluster"], before)

    def test_evicted_members_do_not_revive_their_cluster_while_the_forced_member_is_down(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_caught_up()
            first, *others = cluster.nodes
            confirmation = "-confirm-force=" + first.status()["cluster"]
            first.terminate()
            first.start(confirmation)
            for node in others:
                self.assertEqual(node.process.wait(15), 0)
            first.terminate()
            for node in (others[0].start(), others[1].start("-force-new-cluster")):
                self.assertEqual(node.process.wait(15), 4)
                self.assertIn("was removed when a new cluster was forced", node.stderr())
                checked = run_graftd("node", "check", *node.command()[2:])
                self.assertEqual(checked.returncode, 1)
                self.assertRegex(checked.stdout.decode(), f"{node} was removed .* {confirmation} ")
                run_graftd("node", "check", *node.command(confirmation)[2:]).check_returncode()

    def test_a_force_that_names_the_old_cluster_can_be_given_to_every_node(self):
        with Cluster(3) as cluster:
            flags = ["-peers", http_addresses(cluster.nodes)]
            for node in cluster.nodes:
                node.start(*flags)
            cluster.wait_voters(3)
            *lost, survivor = cluster.nodes
            self.assertEqual(survivor.put("a", "1").status, 200)
            cluster.wait_caught_up()
            flags.append("-confirm-force=" + survivor.status()["cluster"])
            for node in cluster.nodes:
                node.kill()
            for node in lost:
                shutil.rmtree(node.directory)
            clusters = set()
            for _ in range(2):
                for node in cluster.nodes:
                    node.start(*flags)
                cluster.wait_voters(3)
                for node in cluster.nodes:
                    wait_until("the key", lambda: node.status() and node.get("a").status == 200)
                    clusters.add(node.status()["cluster"])
                for node in cluster.nodes:
                    node.kill()
            self.assertEqual(len(clusters), 1)

    def test_a_force_beside_better_logs_needs_a_confirmation_and_then_evicts_their_members(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_caught_up()
            first, *others = cluster.nodes
            first.terminate()
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            wait_until("the start", first.start("-force-new-cluster").status)
            first.terminate()
            confirmation = "-confirm-force=" + others[0].status()["cluster"]
            self.assertIn(confirmation, first.stderr())
            first.start("-force-new-cluster", confirmation)
            for node in others:
                self.assertEqual(node.process.wait(15), 0)
                self.assertIn("has replaced that cluster with -force-new-cluster", node.stderr())
