"""Other clusters at an address that was ours, calls of strangers, and who founds a cluster."""

import contextlib
import os
import shutil
import socket
import threading
import time
import unittest
import zlib

from harness import Cluster, run_graftd, wait_until
from identity_test import http_addresses


def number(value):
    encoded = b""
    while value >= 0x80:
        encoded += bytes([value & 0x7F | 0x80])
        value >>= 7
    return encoded + bytes([value])


def text(value):
    return number(len(value)) + value.encode()


def greeting(cluster, to, book=(), sender="joker", directory="0"):
    """The first frame on a link; `book` has ids, starts, and addresses for peers and for HTTP."""
    payload = b"graftd peer " + bytes([7]) + text(cluster) + text(sender)
    payload += int(directory, 16).to_bytes(8, "little")
    payload += number(time.time_ns() // 1000) + text(to) + number(0) + number(0) + number(len(book))
    for name, start, raft, http in book:
        payload += text(name) + number(0) + number(start) + text(raft) + text(http)
    head = len(payload).to_bytes(4, "little") + zlib.crc32(payload).to_bytes(4, "little")
    return head + zlib.crc32(head).to_bytes(4, "little") + payload


def greet(node, frame):
    """True once the node has answered."""
    with socket.create_connection(("127.0.0.1", node.raft_port), 5) as link:
        link.sendall(frame)
        return bool(link.recv(4096))


def is_ready(node, path="/readyz"):
    try:
        return node.request("GET", path).status == 200
    except OSError:
        return False


def call_of_a_stranger(node):
    book = [("joker", 1, "127.0.0.1:1", "127.0.0.1:1")]
    return greeting("01AAAAAAAAAAAAAAAAAAAAAAAA", node.id, book)


class OtherClusters(unittest.TestCase):
    def test_M23_members_stay_when_a_join_address_belongs_to_another_cluster(self):
        with Cluster(3) as cluster, Cluster(1) as other:
            cluster.start()
            other.start()
            stale = http_addresses(other.nodes)
            for node in cluster.nodes:
                node.kill()
            good = http_addresses(cluster.nodes[:1])
            for node, join in zip(cluster.nodes, (stale, f"{stale},{good}", f"{good},{stale}")):
                node.start("-join", join)
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            first = cluster.nodes[0]
            wait_until("told", lambda: "where it stays" in first.stderr())
            self.assertEqual(len(cluster.alive()), 3)
            self.assertEqual(first.stderr().count("where it stays"), 1)
            self.assertEqual(len(other.members()), 1)


class Strangers(unittest.TestCase):
    def test_M23_a_call_ends_no_founder_whether_it_starts_or_runs(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            over = threading.Event()

            def call():
                while not over.is_set():
                    with contextlib.suppress(OSError):
                        greet(node, call_of_a_stranger(node))
                    time.sleep(0.01)

            caller = threading.Thread(target=call)
            caller.start()
            try:
                node.start()
                cluster.wait_leader()
                self.assertEqual(node.put("a", "1").status, 200)
            finally:
                over.set()
                caller.join()
            node.terminate()
            node.start()
            cluster.wait_leader()
            self.assertTrue(greet(node, call_of_a_stranger(node)))
            self.assertEqual(node.get("a").json(), {"a": "1"})
            wait_until("told", lambda: "and both keep running" in node.stderr())
            self.assertNotIn("delete", node.stderr())

    def test_what_a_stranger_says_of_addresses_breaks_no_link(self):
        with Cluster(3) as cluster, socket.create_server(("127.0.0.1", 0)) as nobody:
            cluster.start()
            leader = cluster.wait_leader()
            before = leader.status()
            where = f"127.0.0.1:{nobody.getsockname()[1]}"
            for start in (time.time_ns() // 1000 + 10**9, 2**64 - 1):
                book = [(node.id, start, where, where) for node in cluster.nodes]
                for node in cluster.nodes:
                    self.assertTrue(greet(node, greeting(before["cluster"], node.id, book)))
            nobody.settimeout(1.5)
            with self.assertRaises(TimeoutError):
                nobody.accept()
            self.assertEqual(leader.put("a", "1").status, 200)
            self.assertEqual(leader.status()["term"], before["term"])

    def test_a_call_in_the_name_of_a_member_does_not_end_it(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            own = leader.status()["cluster"]
            for member in cluster.members():
                if member["id"] == leader.id:
                    continue
                victim = next(node for node in cluster.nodes if node.id == member["id"])
                call = greeting(own, leader.id, sender=victim.id, directory=member["storage_id"])
                with socket.create_connection(("127.0.0.1", leader.raft_port), 5) as link:
                    link.sendall(call)
                    self.assertTrue(link.recv(4096))
                    wait_until("refused", lambda: "this process is superseded" in victim.stderr())
                wait_until("linked again", lambda: any(
                    one["id"] == victim.id and one["reachable"] for one in cluster.members()))
                self.assertEqual(victim.put("still", victim.id).status, 200)
            self.assertEqual(len(cluster.alive()), 3)


class Alone(unittest.TestCase):
    """A founder that lost its disk, and is started as the first time before the others are."""

    def test_M22_it_goes_back_by_itself_if_it_took_no_writes(self):
        for restarts in range(2):
            with self.subTest(restarts=restarts), Cluster(3) as cluster:
                old = self.lose_founder(cluster)
                founder, *others = cluster.nodes
                for _ in range(restarts):
                    founder.terminate()
                    founder.start()
                    wait_until("ready again", lambda: is_ready(founder))
                for node in others:
                    node.start()
                wait_until("back", lambda: (founder.status() or {}).get("cluster") == old)
                cluster.wait_voters(3)
                self.assertEqual(founder.get("a").json(), {"a": "1"})
                self.assertEqual(len(cluster.alive()), 3)

    def test_M22_it_keeps_the_writes_that_it_took_and_ends_until_somebody_decides(self):
        with Cluster(3) as cluster:
            self.lose_founder(cluster)
            founder, *others = cluster.nodes
            self.assertEqual(founder.put("mine", "1").status, 200)
            for node in others:
                node.start()
            for _ in range(2):
                self.assertEqual(founder.process.wait(15), 4)
                self.assertIn("the new cluster has accepted writes", founder.stderr())
                founder.start()
            self.assertEqual(founder.process.wait(15), 4)
            founder.start("-force-new-cluster")
            wait_until("ready", lambda: is_ready(founder))
            self.assertEqual(founder.get("mine").json(), {"mine": "1"})
            founder.terminate()
            founder.start()
            wait_until("the others call", lambda: "and both keep running" in founder.stderr())
            time.sleep(1.5)  # they call twice a second
            self.assertEqual(len(cluster.alive()), 3)

    def test_M22_it_does_not_go_on_beside_the_older_one_though_another_has_joined(self):
        with Cluster(3) as cluster, Cluster(1) as strangers:
            self.lose_founder(cluster)
            founder, *others = cluster.nodes
            stranger = strangers.nodes[0]
            stranger.id = "node3"
            stranger.start("-join", http_addresses([founder]))
            wait_until("joined", lambda: len(founder.request("GET", "/v1/members").json()["members"]) == 2)
            self.assertEqual(founder.put("mine", "1").status, 200)
            for node in others:
                node.start()
            self.assertEqual(founder.process.wait(15), 4)
            self.assertIn("has other members, but fewer", founder.stderr())
            self.assertEqual(cluster.wait_leader().get("a").json(), {"a": "1"})

    @staticmethod
    def lose_founder(cluster):
        """Only the founder runs then, with a new directory; the id of the old cluster."""
        cluster.start()
        cluster.wait_leader().put("a", "1")
        cluster.wait_caught_up()
        founder = cluster.nodes[0]
        old = founder.status()["cluster"]
        for node in cluster.nodes:
            node.kill()
        shutil.rmtree(founder.directory)
        founder.start()
        wait_until("ready", lambda: is_ready(founder))
        return old


class Opening(unittest.TestCase):
    def test_what_is_asked_before_there_is_a_cluster_is_refused_and_not_kept_for_later(self):
        with Cluster(2) as cluster:
            first, second = cluster.nodes
            second.start("-join", http_addresses([first]))
            wait_until("the one that waits answers", lambda: is_ready(second, "/livez"))
            for path in ("/readyz", "/metrics", "/v1/status"):
                answer = second.request("GET", path, timeout=2.0)
                self.assertEqual(answer.status, 503, path)
                self.assertIn(b"waiting for its cluster", answer.body)
            checked = run_graftd("node", "check",
                                 *first.command("-join", http_addresses([second]))[2:])
            self.assertIn(f"{second.http_port}: this node is starting", checked.stdout.decode())
            self.assertEqual(second.put("colour", "old", timeout=1.0).status, 503)
            self.assertIn(f"127.0.0.1:{first.http_port}", second.stderr())
            first.start()
            wait_until("the first one is ready", lambda: is_ready(first))
            self.assertEqual(first.put("colour", "new").status, 200)
            wait_until("the other has joined", lambda: is_ready(second))
            self.assertEqual(second.get("colour").json(), {"colour": "new"})


class Peers(unittest.TestCase):
    def test_M22_the_order_of_the_list_founds_no_second_cluster(self):
        with Cluster(3) as cluster:
            nodes = cluster.nodes
            for first, node in enumerate(nodes):
                node.start("-peers", http_addresses(nodes[first:] + nodes[:first]))
            cluster.wait_voters(3)
            self.assertEqual(len({node.status()["cluster"] for node in nodes}), 1)

    def test_a_founder_that_waits_for_the_others_is_ready_for_them_and_says_what_it_refuses(self):
        with Cluster(3) as cluster:
            founder = cluster.nodes[0]
            founder.start("-peers", http_addresses(cluster.nodes))
            wait_until("ready", lambda: is_ready(founder))
            answer = founder.request("GET", "/readyz")
            self.assertIn(b"warning: the cluster is waiting for a quorum: it has 1 of the 3 nodes in -peers",
                          answer.body)
            for method, path in (("DELETE", "/v1/kv/a"), ("POST", "/v1/leases?ttl=1m"),
                                 ("GET", "/v1/leases"), ("GET", "/v1/kv?prefix=a")):
                self.assertEqual(founder.request(method, path).status, 503, (method, path))

    def test_M22_a_founder_promises_nothing_before_it_knows_the_others(self):
        """And so it can go back, when it was not the first."""
        with Cluster(3) as cluster:
            peers = http_addresses(cluster.nodes)
            for node in cluster.nodes:
                node.start("-peers", peers)
            cluster.wait_voters(3)
            self.assertEqual(cluster.wait_leader().put("a", "1").status, 200)
            cluster.wait_caught_up()
            old = cluster.nodes[0].status()["cluster"]
            for node in cluster.nodes:
                node.kill()
            founder, *others = cluster.nodes
            shutil.rmtree(founder.directory)
            for _ in range(2):  # it stays so when it is started again
                founder.start("-peers", peers)
                wait_until("ready", lambda: is_ready(founder))
                refused = founder.put("vanish", "1")
                error = refused.json()["error"]
                self.assertEqual((refused.status, error["retryable"]), (503, True))
                self.assertIn("1 of the 3 nodes in -peers", error["message"])
                self.assertEqual(founder.get("a").status, 503)
                founder.terminate()
            founder.start("-peers", peers)
            wait_until("ready", lambda: is_ready(founder))
            for node in others:
                node.start("-peers", peers)
            wait_until("back", lambda: (founder.status() or {}).get("cluster") == old)
            cluster.wait_voters(3)
            self.assertEqual(founder.get("a").json(), {"a": "1"})
            self.assertEqual(len(cluster.alive()), 3)
            self.assertEqual([node.starts for node in others], [2, 2])

    def test_a_cluster_that_was_made_smaller_goes_on(self):
        with Cluster(3) as cluster:
            peers = http_addresses(cluster.nodes)
            for node in cluster.nodes:
                node.start("-peers", peers)
            cluster.wait_voters(3)
            first = cluster.nodes[0]
            wait_until("known on the disk", lambda: not os.path.exists(
                os.path.join(first.directory, "awaiting-quorum")))
            for node in cluster.nodes[:0:-1]:
                wait_until(f"{node.id} removed", lambda node=node: first.request(
                    "DELETE", f"/v1/members/{node.id}").status in (200, 404))
            first.terminate()
            first.start("-peers", peers)
            wait_until("ready", lambda: is_ready(first))
            self.assertEqual(first.put("a", "1").status, 200)

    def test_who_says_that_it_is_alone_waits_for_nobody(self):
        with Cluster(3) as cluster:
            first = cluster.nodes[0].start("-peers", http_addresses(cluster.nodes))
            wait_until("ready", lambda: is_ready(first))
            self.assertEqual(first.put("a", "1").status, 503)
            first.terminate()
            first.start()
            wait_until("ready", lambda: is_ready(first))
            self.assertEqual(first.put("a", "1").status, 200)


if __name__ == "__main__":
    unittest.main()
