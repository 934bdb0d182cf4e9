"""Tests adding, promoting and removing members, and recovery from the permanent loss of a quorum."""

import json
import subprocess
import unittest

from harness import EVENTS, Cluster, Ports, Vizor, chaos, run_graftd, wait_until


def member(cluster, node):
    return next((m for m in cluster.members() if m["id"] == node.id), None)


def incarnations(node):
    """Returns the incarnations in the node's events, in order of appearance."""
    with open(node.log_path("out"), encoding="utf-8") as file:
        values = [json.loads(line)["inc"] for line in file if line.endswith("\n")]
    return [inc for number, inc in enumerate(values) if number == 0 or inc != values[number - 1]]


class Members(unittest.TestCase):
    def test_a_learner_follows_until_it_is_promoted(self):
        with Cluster(4) as cluster:
            learner = cluster.nodes.pop()
            cluster.start()
            cluster.nodes[0].put("user", "kj")
            cluster.nodes.append(learner)
            learner.start("-join", f"127.0.0.1:{cluster.nodes[0].http_port}", "-learner")
            wait_until("replication to the learner", lambda: (
                member(cluster, learner) or {}).get("match", 0) > 0)
            cluster.wait_caught_up()
            self.assertEqual(member(cluster, learner)["role"], "learner")
            self.assertEqual(learner.get("user", level="local").json(), {"user": "kj"})
            self.assertEqual(learner.request("GET", "/readyz").status, 503)
            promoted = cluster.client("members", "promote", learner.id)
            self.assertEqual(promoted.returncode, 0, promoted.stderr)
            self.assertEqual(member(cluster, learner)["role"], "voter")
            unknown = cluster.client("members", "promote", "nobody")
            self.assertEqual(unknown.returncode, 1)

    def test_M7_an_unreachable_learner_is_not_promoted(self):
        with Cluster(3) as cluster:
            cluster.start()
            added = cluster.client("members", "add", "ghost", "127.0.0.1:1", "learner")
            self.assertEqual(added.returncode, 0, added.stderr)
            response = cluster.nodes[0].request("POST", "/v1/members/ghost/promote?timeout=700ms")
            self.assertEqual(response.status, 503, response.body)
            voters = sorted(m["id"] for m in cluster.members() if m["role"] == "voter")
            self.assertEqual(voters, ["node0", "node1", "node2"])
            self.assertEqual(cluster.client("members", "remove", "ghost").returncode, 0)
            self.assertEqual(len(cluster.members()), 3)

    def test_M7_a_joiner_that_is_catching_up_outlasts_the_join_timeout(self):
        with Cluster(2) as cluster:
            leader, joiner = cluster.nodes
            leader.start()
            cluster.nodes.pop()
            cluster.wait_leader()
            self.assertEqual(chaos(leader, "isolate").returncode, 0)
            cluster.nodes.append(joiner)
            joiner.start("-join", f"127.0.0.1:{leader.http_port}", "-join-timeout", "500ms")
            wait_until("the join", lambda: "joined cluster" in joiner.stderr())
            with self.assertRaises(subprocess.TimeoutExpired):
                joiner.process.wait(2)
            self.assertEqual(member(cluster, joiner)["role"], "learner")
            self.assertEqual(chaos(leader, "clear").returncode, 0)
            wait_until("a voter", lambda: member(cluster, joiner)["role"] == "voter")

    def test_a_removal_that_would_lose_the_quorum_is_rejected(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            first, second = [node for node in cluster.nodes if node is not leader]
            first.kill()
            wait_until("detection of the failure", lambda: not member(cluster, first)["reachable"])
            response = leader.request("DELETE", f"/v1/members/{second.id}")
            self.assertEqual((response.status, response.error_code), (409, "conflict"), response.body)
            self.assertIn("quorum", response.json()["error"]["message"])
            self.assertEqual(leader.put("still", "there").status, 200)
            self.assertEqual(leader.request("DELETE", f"/v1/members/{first.id}").status, 200)

    def test_V13_a_removed_node_logs_the_reason_and_exits_without_an_election(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            target = next(node for node in cluster.nodes if node is not leader)
            term = leader.status()["term"]
            self.assertEqual(cluster.client("members", "remove", target.id).returncode, 0)
            self.assertEqual(target.process.wait(40), 0)
            self.assertIn("was removed from cluster", target.stderr())
            self.assertEqual(leader.status()["term"], term)
            target.start("-join", f"127.0.0.1:{leader.http_port}")
            self.assertEqual(target.process.wait(40), 4)
            self.assertIn(f"move {target.directory} aside", target.stderr())
            subprocess.run(["rm", "-rf", target.directory], check=True)
            target.start("-join", f"127.0.0.1:{leader.http_port}")
            cluster.wait_voters(3)

    def test_a_member_that_rejoins_after_removal_reuses_no_event_id(self):
        with Cluster(3) as cluster, Vizor(cluster.directory) as vizor:
            cluster.flags = [*EVENTS, "-vizor", vizor.url]
            cluster.start()
            leader = cluster.wait_leader()
            target = next(node for node in cluster.nodes if node is not leader)
            self.assertEqual(cluster.client("members", "remove", target.id).returncode, 0)
            self.assertEqual(target.process.wait(40), 0)
            subprocess.run(["rm", "-rf", target.directory], check=True)
            target.start("-join", f"127.0.0.1:{leader.http_port}")
            cluster.wait_voters(3)
            for number in range(200):
                self.assertEqual(leader.put(f"key{number}", "there").status, 200)
            wait_until("events of the second incarnation", lambda: len(incarnations(target)) == 2)
            first, second = incarnations(target)
            self.assertLess(first, second)
            wait_until("delivery of the events to vizor", lambda: vizor.get_json("/api/checks")["events"] > 400)
            checks = vizor.get_json("/api/checks")
            self.assertNotEqual(checks["verdict"], "violated", checks)

    def test_a_node_that_is_removed_right_after_it_joined_exits_although_the_others_are_gone(self):
        with Cluster(3) as cluster:
            seed, removed, remaining = cluster.start().nodes
            cluster.client("leader", "transfer", removed.id).check_returncode()
            seed.kill()
            self.assertEqual(removed.request("DELETE", f"/v1/members/{seed.id}").status, 200)
            self.assertEqual(removed.request("DELETE", f"/v1/members/{removed.id}").status, 200)
            remaining.kill()
            self.assertEqual(removed.process.wait(20), 0)

    def test_a_member_that_was_removed_while_it_was_down_is_not_restarted_by_systemd(self):
        with Cluster(3) as cluster:
            removed = cluster.start().nodes[0]  # The first node has no -join.
            cluster.client("leader", "transfer", cluster.nodes[1].id).check_returncode()
            removed.terminate()
            cluster.client("members", "remove", removed.id).check_returncode()
            for _ in range(2):  # The member may learn of its removal only after it has begun to serve.
                code = run_graftd(*removed.command()[1:]).returncode
            self.assertEqual(code, 4)

    def test_M2_a_leader_that_removes_itself_responds_and_exits(self):
        with Cluster(5) as cluster:
            cluster.start()
            for remaining in (4, 3, 2, 1):
                leader = cluster.wait_leader()
                response = leader.request("DELETE", f"/v1/members/{leader.id}")
                self.assertEqual(response.status, 200, response.body)
                self.assertEqual(leader.process.wait(20), 0)
                self.assertIn("was removed from cluster", leader.stderr())
                cluster.nodes.remove(leader)
                cluster.wait_leader()
                self.assertEqual(len(cluster.members()), remaining)
                self.assertEqual(cluster.nodes[0].put("left", str(remaining)).status, 200)

    def test_M17_members_that_restart_with_new_peer_addresses_are_updated(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            first, second = [node for node in cluster.nodes if node is not leader]
            # Move a follower, then the leader, then a majority at once.
            for moving in ([first], [leader], [first, second]):
                for node in moving:
                    node.kill()
                    old_port, node.raft_port = node.raft_port, Ports.allocate()
                    node.start("-moved-from", f"127.0.0.1:{old_port}")
                for node in moving:
                    address = f"127.0.0.1:{node.raft_port}"
                    wait_until(f"{node.id} at {address}", lambda: (
                        member(cluster, node) or {}).get("raft_address") == address)
                cluster.wait_leader()
                self.assertEqual(first.put("moved", first.id).status, 200)
                cluster.wait_caught_up()

    def test_M15_a_member_of_another_cluster_does_not_join(self):
        with Cluster(1) as one, Cluster(1) as other:
            one.start()
            other.start()
            outsider = other.nodes[0]
            outsider.terminate()
            outsider.start("-join", f"127.0.0.1:{one.nodes[0].http_port}")
            wait_until("the warning about the other cluster", lambda: "where it stays" in outsider.stderr())
            other.wait_leader()
            self.assertEqual(outsider.put("a", "1").status, 200)
            self.assertEqual(len(one.members()), 1)
            self.assertEqual(one.nodes[0].get("a").status, 404)


class LostQuorum(unittest.TestCase):
    def test_the_last_node_forces_a_new_cluster_and_the_others_join_as_new_members(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.nodes[0].put("user", "kj")
            cluster.wait_caught_up()
            survivor, lost, also_lost = cluster.nodes
            old = survivor.status()["cluster"]
            running = run_graftd("node", "-force-new-cluster", survivor.directory)
            self.assertEqual(running.returncode, 1)
            self.assertIn(str(survivor.process.pid).encode(), running.stderr)
            for node in cluster.nodes:
                node.kill()
            survivor.start("-force-new-cluster")
            wait_until("leadership of the survivor", survivor.is_leader)
            self.assertEqual(survivor.get("user").json(), {"user": "kj"})
            self.assertEqual(survivor.put("user", "kj2").status, 200)
            self.assertNotEqual(survivor.status()["cluster"], old)
            self.assertIn("writes not replicated to this node are lost", survivor.stderr())
            for node in (lost.start(), also_lost.start()):
                self.assertEqual(node.process.wait(15), 4)
                self.assertIn("node0 has replaced that cluster", node.stderr())
            members = survivor.request("GET", "/v1/members").json()["members"]
            self.assertEqual([m["id"] for m in members], [survivor.id])
            for node in (lost, also_lost):
                subprocess.run(["rm", "-rf", node.directory], check=True)
                node.start("-join", f"127.0.0.1:{survivor.http_port}")
            cluster.wait_voters(3)
            cluster.wait_caught_up()
            self.assertEqual(lost.get("user", level="local").json(), {"user": "kj2"})
            survivor.kill()
            survivor.start()
            cluster.wait_leader()

    def test_force_new_cluster_needs_existing_node_data(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            node.start("-force-new-cluster")
            self.assertEqual(node.process.wait(20), 1)
            self.assertIn("contains no node data", node.stderr())
            both = run_graftd("node", "-id", "x", "-force-new-cluster", "-join", "127.0.0.1:1",
                              node.directory)
            self.assertEqual(both.returncode, 2)
