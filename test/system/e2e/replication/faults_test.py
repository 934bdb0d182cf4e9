"""Tests nodes that are paused or run out of disk space."""

import json
import os
import resource
import signal
import unittest

from harness import EVENTS, Cluster, SmallDisk, http_connection, wait_until

PAUSES = 3


def next_leader(nodes):
    return wait_until("a new leader",
                      lambda: next((node for node in nodes if node.is_leader()), None))


class Pause(unittest.TestCase):
    def test_R4_a_resumed_leader_does_not_serve_a_stale_read(self):
        """The read is queued before the paused leader resumes, so a lease-based read would be stale."""
        with Cluster(3) as cluster:
            cluster.start()
            for i in range(PAUSES):
                leader = cluster.wait_leader()
                cluster.wait_caught_up()
                others = [node for node in cluster.nodes if node is not leader]
                self.assertEqual(leader.put("user", f"before {i}").status, 200)
                leader.process.send_signal(signal.SIGSTOP)
                self.assertEqual(next_leader(others).put("user", f"after {i}").status, 200)
                response = self.read_on_resume(leader)
                if response.status == 200:
                    self.assertEqual(response.read(), f'{{"user":"after {i}"}}'.encode())
                else:
                    self.assertIn(response.status, (503, 504))

    @staticmethod
    def read_on_resume(node):
        connection = http_connection(node.http_port, 8.0)
        connection.request("GET", "/key/user?timeout=2s")
        node.process.send_signal(signal.SIGCONT)
        return connection.getresponse()


class FullDisk(unittest.TestCase):
    def test_D7_D8_a_leader_exits_after_a_failed_disk_write_and_recovers_on_restart(self):
        with Cluster(3) as cluster:
            for node in cluster.nodes:  # Keep SIGXFSZ ignored, so that a write over the limit fails.
                start = node.start
                node.start = lambda *extra, start=start: start(*extra, restore_signals=False)
            cluster.start()
            leader = cluster.wait_leader()
            others = [node for node in cluster.nodes if node is not leader]
            acknowledged = {}
            size = os.path.getsize(leader.data_file("raft.db-wal"))
            resource.prlimit(leader.process.pid, resource.RLIMIT_FSIZE,
                             (size + 200_000, resource.RLIM_INFINITY))
            for i in range(60):
                self.write(others[i % 2], f"k{i}", "x" * 10_000, acknowledged)
            wait_until("the leader to stop", lambda: not leader.alive())
            self.assertIn("cannot write to", leader.stderr())
            self.assertIn("a failed write is never retried", leader.stderr())
            next_leader(others)
            for i in range(60, 70):
                self.write(others[i % 2], f"k{i}", "y", acknowledged)
            self.assertGreater(len(acknowledged), 50)
            leader.start()
            cluster.wait_leader()
            cluster.wait_caught_up()
            for key, value in acknowledged.items():
                self.assertEqual(leader.get(key, level="local").json(), {key: value})

    def test_D6_D8_a_node_recovers_from_a_temporarily_full_disk(self):
        """The disk fills while the node is a follower, then while it leads. Writes continue both times."""
        with Cluster(3) as cluster, SmallDisk(cluster.nodes[0].directory) as disk:
            cluster.flags += [*EVENTS, "-disk-reserve", "4000000", "-snapshot-bytes-max",
                              "2000000", "-trailing-bytes-max", "1000000"]
            cluster.start()
            node, others = cluster.nodes[0], cluster.nodes[1:]
            acknowledged = {}
            for leads in (False, True):
                self.transfer_leadership(cluster, node if leads else others[0])
                disk.fill()
                wait_until("detection of low disk space",
                           lambda: node.status()["disk_space"] != "enough")
                wait_until("another leader",
                           lambda: any(other.is_leader() for other in others))
                for i in range(60):
                    name = f"k{i} {leads}"
                    self.write(others[i % 2], name, "x" * 100_000, acknowledged)
                self.assertGreater(len(acknowledged), 110 if leads else 55)
                self.assertTrue(node.alive())
                for response in node.get(name), node.put("through", "y"):
                    self.assertEqual(response.status, 503)
                    self.assertIn(b"cannot store the entries", response.body)
                disk.free()
                wait_until("detection of free space", lambda: node.status()["disk_space"] == "enough")
                cluster.wait_caught_up()
            for name, value in acknowledged.items():
                self.assertEqual(node.get(name, level="local").json(), {name: value})
            self.assertEqual(node.starts, 1)
            self.check_events(node)

    def test_a_compaction_frees_a_disk_that_the_history_has_filled(self):
        with Cluster(1) as cluster, SmallDisk(cluster.nodes[0].directory):
            node = cluster.nodes[0].start("-disk-reserve", "16000000", "-snapshot-bytes-max", "1000000",
                                          "-trailing-bytes-max", "1000000", "-snapshot-interval", "1h")
            cluster.wait_leader()
            wait_until("a full disk", lambda: node.put("a", "x" * 300_000).error_code == "no_space", 60)
            wait_until("the last snapshot",
                       lambda: node.status()["applied_index"] - node.status()["snapshot_index"] < 4)
            self.assertEqual(cluster.client("compact").returncode, 0)
            wait_until("a successful write", lambda: node.put("b", "2").status == 200)

    def test_a_node_restarts_although_the_disk_has_no_room_for_a_copy_of_its_wal(self):
        with Cluster(1) as cluster, SmallDisk(cluster.nodes[0].directory) as disk:
            node = cluster.nodes[0].start("-disk-reserve", "4000000")
            cluster.wait_leader()
            for number in range(30):
                self.assertEqual(node.put(f"k{number}", "x" * 300_000).status, 200)
            while node.status()["snapshot_index"] < 28:  # The size at which a save begins is random.
                self.assertEqual(node.put("filler", "x" * 300_000).status, 200)
            node.kill()  # A save that is in progress would take the space that is left below.
            disk.fill(1_000_000)
            for _ in ("after a crash", "after a shutdown"):
                node.start("-disk-reserve", "4000000")
                cluster.wait_leader()
                self.assertEqual(node.get("k29").status, 200)
                node.terminate()

    def test_D6_a_single_node_with_a_full_disk_rejects_writes_and_serves_reads(self):
        with Cluster(1) as cluster, SmallDisk(cluster.nodes[0].directory) as disk:
            node = cluster.nodes[0].start("-disk-reserve", "4000000")
            cluster.wait_leader()
            self.assertEqual(node.put("a", "1").status, 200)
            self.assertEqual(node.put("old", "1").status, 200)
            for free_bytes in (2_000_000, 0):
                disk.fill(free_bytes)
                wait_until("detection of low disk space", lambda: node.status()["disk_space"] != "enough")
                response = node.put("b", "2")
                self.assertEqual((response.status, response.error_code), (503, "no_space"))
                self.assertIn("free some space", response.json()["error"]["message"])
                self.assertEqual(node.get("a").json(), {"a": "1"})
                self.assertEqual(node.get("b").status, 404)
                self.assertEqual(node.request("GET", "/health").json(), {"health": "false", "reason": "DISK FULL"})
                self.assertEqual(node.request("GET", "/readyz").status, 200)
                if free_bytes:  # A delete may use the reserve.
                    self.assertEqual(node.request("DELETE", "/key/old").status, 200)
                disk.free()
                wait_until("a successful write", lambda: node.put("b", "2").status == 200)
                self.assertEqual(node.request("DELETE", "/key/b").status, 200)

    def transfer_leadership(self, cluster, node):
        """Transfers leadership to `node`, retrying until the transfer succeeds."""
        def leads():
            if not node.is_leader():
                node.request("POST", f"/v1/leader/transfer?to={node.id}")
            return node.is_leader()
        wait_until(f"{node.id} to lead", leads, interval_s=0.2)
        self.assertIs(cluster.wait_leader(), node)

    def check_events(self, node):
        def fault_events():
            with open(node.log_path("out"), encoding="utf-8") as file:
                return [json.loads(line) for line in file if '"fault.' in line]
        # An event may be written after the response that it relates to.
        wait_until("the fault.end event", lambda: fault_events()[-1]["type"] == "fault.end")
        faults = fault_events()
        self.assertEqual(faults[0]["type"], "fault.begin")
        self.assertEqual({fault["d"]["kind"] for fault in faults}, {"disk-full"})

    @staticmethod
    def write(node, key, value, acknowledged):
        response = node.put(key, value)
        if response.status == 200:
            acknowledged[key] = value
