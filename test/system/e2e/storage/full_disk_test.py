"""Tests the standard cure for a volume that clients have filled."""

import concurrent.futures
import itertools
import json
import os
import shutil
import subprocess
import unittest

from harness import Cluster, EtcdCluster, SmallDisk, request, run_client, run_graftd, wait_until

MIB = 1 << 20


def fill(port, value_bytes, writers, key_bytes=0):
    """Writes keys below 0/, 1/, 2/ and 3/ in turn, until the disk is full. Returns those that were acknowledged."""
    numbers, keys = itertools.count(), set()

    def write(_):
        while True:
            batch = [f"{number % 4}/{number}".ljust(key_bytes, "k")
                     for number in itertools.islice(numbers, 500_000 // (key_bytes + value_bytes))]
            response = request(port, "POST", "/key", json.dumps(dict.fromkeys(batch, "x" * value_bytes)), 30)
            if response.status == 200:
                keys.update(batch)
            elif response.error_code == "no_space":
                return
            else:
                assert response.status > 500, response.body

    with concurrent.futures.ThreadPoolExecutor(writers) as pool:
        list(pool.map(write, range(writers)))
    return keys


def is_full_for_good(status, disk):
    # An idle member measures its free space only twice per second, so it may not know yet that its log has shrunk.
    return (status["disk_space"] != "enough" and status["snapshot_index"] == status["last_index"] and
            disk.bytes_in("member/raft*") < MIB and
            status["health"].get("disk_free_bytes") == shutil.disk_usage(disk.directory).free)


class ReadOnlyDisk(unittest.TestCase):
    def test_the_node_and_its_check_name_the_read_only_mount(self):
        with Cluster(1) as cluster, SmallDisk(cluster.nodes[0].directory, 500 * MIB):
            node = cluster.start().nodes[0]
            node.terminate()
            subprocess.run(["mount", "-o", "remount,ro", node.directory], check=True)
            self.assertEqual(node.start().process.wait(15), 1)
            self.assertIn("Read-only file system", node.stderr())
            self.assertIn(b"mount it writable", run_graftd("node", "check", *node.command()[2:]).stdout)


class FullDisk(unittest.TestCase):
    def fill_for_good(self, ports, disks, value_bytes, writers=1, key_bytes=0):
        """Fills the volumes until a majority of the members cannot make room by shrinking their logs.

        The cluster then refuses all writes, so the volume of another member may never become full.
        """
        keys = set()

        def is_full():
            keys.update(fill(ports[0], value_bytes, writers, key_bytes))
            statuses = [request(port, "GET", "/v1/status").json() for port in ports]
            return sum(map(is_full_for_good, statuses, disks)) > len(ports) / 2

        wait_until("full volumes", is_full, 60, 0.1)
        return keys

    def wait_writable(self, ports):
        for port in ports:
            wait_until("free space", lambda: request(port, "GET", "/v1/status").json()["disk_space"] == "enough")
        wait_until("a write", lambda: request(ports[0], "PUT", "/v1/kv/probe", "v").status == 200)

    def cure_with_etcdctl(self, size, mebibytes, value_bytes, prefix="", writers=1, restarts=False, reserve="64MiB"):
        cluster = self.enterContext(EtcdCluster(size))
        for member in cluster.members:
            member.environment["GRAFTD_DISK_RESERVE"] = reserve
        disks = [self.enterContext(SmallDisk(member.directory, mebibytes * MIB)) for member in cluster.members]
        member, ports = cluster.start().members[0], [member.http_port for member in cluster.members]
        keys = self.fill_for_good(ports, disks, value_bytes, writers)
        self.assertIn("alarm:NOSPACE", member.output("alarm", "list"))
        if restarts:
            member.kill()
            member.start().wait_ready()
        member.output("compact", str(member.json("del", "--prefix", prefix)["header"]["revision"]))
        member.output("defrag", "--cluster")
        member.output("alarm", "disarm")
        self.wait_writable(ports)
        self.assertNotIn("NOSPACE", member.output("alarm", "list"))
        for each in cluster.members:
            each.kill()
        cluster.start()
        found = set(member.output("get", "--prefix", "--keys-only", "").split())
        self.assertEqual(found, {key for key in keys if not key.startswith(prefix)} | {"probe"})

    def test_a_volume_that_is_hardly_larger_than_the_reserve(self):
        self.cure_with_etcdctl(1, 68, 10_000)

    def test_concurrent_writers_and_a_restart(self):
        self.cure_with_etcdctl(1, 200, 500_000, writers=16, restarts=True)

    def test_deleting_a_quarter_of_each_block_suffices(self):
        self.cure_with_etcdctl(1, 128, 5000, prefix="1/")

    def test_a_small_reserve(self):
        self.cure_with_etcdctl(1, 32, 200_000, writers=2, reserve="8MiB")

    def test_three_members(self):
        self.cure_with_etcdctl(3, 90, 50_000)

    def test_a_leader_without_inodes_hands_over_and_recovers(self):
        cluster = self.enterContext(Cluster(3))
        self.enterContext(SmallDisk(cluster.nodes[0].directory, 400 * MIB))
        leader = cluster.start().wait_leader()
        self.assertIs(leader, cluster.nodes[0])

        def leave_inodes(count):
            stats = os.statvfs(leader.directory)
            limit = stats.f_files - stats.f_ffree + count
            subprocess.run(["mount", "-o", f"remount,nr_inodes={limit}", leader.directory], check=True)

        leave_inodes(0)
        for number in range(12):
            leader.put(f"large/{number}", "x" * 500_000)
        wait_until("another leader", lambda: any(node.is_leader() for node in cluster.nodes[1:]))
        wait_until("the finding", lambda: leader.status()["health"]["disk_full"])

        counts = iter(range(1, 100))  # One is enough for a new file, but not for SQLite's journal as well.

        def has_saved_with_another_inode():
            leave_inodes(next(counts))
            return leader.status()["snapshot_index"] > 8
        wait_until("a snapshot", has_saved_with_another_inode, 30, 1)
        leave_inodes(100)
        self.wait_writable([leader.http_port])

    def test_a_large_compaction_frees_space_before_the_disk_is_full(self):
        cluster = self.enterContext(EtcdCluster(1))
        member = cluster.members[0]
        member.environment["GRAFTD_SNAPSHOT_INTERVAL"] = "1h"
        disk = self.enterContext(SmallDisk(member.directory, 200 * MIB))
        cluster.start()
        for number in range(50):
            member.put(b"%d" % number, bytes(500_000))
        wait_until("saved values", lambda: disk.bytes_in("member/values-*") > 19 * MIB)
        member.output("compact", str(member.json("del", "--prefix", "")["header"]["revision"]))
        wait_until("free space", lambda: disk.bytes_in("member/values-*") < 10 * MIB)

    def delete_long_names(self, *keys):
        """Fills a volume with keys whose names exceed both their values and the reserve, and deletes `keys`."""
        cluster = self.enterContext(EtcdCluster(1))
        member = cluster.members[0]
        member.environment["GRAFTD_DISK_RESERVE"] = "16MiB"
        disk = self.enterContext(SmallDisk(member.directory, 80 * MIB))
        cluster.start()
        self.fill_for_good([member.http_port], [disk], 1, key_bytes=1000)
        member.output("compact", str(member.json("del", *keys)["header"]["revision"]))
        wait_until("a write", lambda: request(member.http_port, "PUT", "/v1/kv/probe", "v").status == 200)
        self.wait_writable([member.http_port])

    def test_there_is_room_to_store_the_names_of_all_deleted_keys(self):
        self.delete_long_names("--prefix", "")

    def test_one_compaction_frees_the_names_of_deleted_keys(self):
        self.delete_long_names("0/", "2/")

    def test_a_leader_with_a_larger_volume_does_not_fill_those_of_the_majority(self):
        cluster = self.enterContext(EtcdCluster(3))
        for member, mebibytes in zip(cluster.members, (300, 90, 90)):
            self.enterContext(SmallDisk(member.directory, mebibytes * MIB))
        member = cluster.start().members[0]

        def is_refused_by_the_large_member():
            fill(member.http_port, 50_000, 8)
            return "a majority of the voters" in request(member.http_port, "PUT", "/v1/kv/probe", "v").body.decode()
        wait_until("the refusal", is_refused_by_the_large_member, 60, 0.1)
        member.output("compact", str(member.json("del", "--prefix", "")["header"]["revision"]))
        self.wait_writable([each.http_port for each in cluster.members])

    def test_a_leader_reports_that_its_quorum_needs_a_full_follower(self):
        cluster = self.enterContext(EtcdCluster(3))
        full = cluster.members[2]
        self.enterContext(SmallDisk(full.directory, 100 * MIB))
        cluster.start()
        subprocess.run(["fallocate", "-l", "50M", os.path.join(full.directory, "filler")], check=True)

        def status(member):
            return request(member.http_port, "GET", "/v1/status").json()
        wait_until("a full disk", lambda: status(full)["disk_space"] == "low")
        leader, other = wait_until("a leader with space", lambda: next(
            (pair for pair in itertools.permutations(cluster.members[:2]) if status(pair[0])["role"] == "leader"),
            None))

        def surfaces():
            entries = json.loads(run_client("-endpoints", leader.client_url, "status", "-o", "json").stdout)
            return (request(leader.http_port, "PUT", "/v1/kv/probe", "v").status, entries[0]["verdict"]["writes"],
                    request(leader.http_port, "GET", "/health").status, "NOSPACE" in leader.output("alarm", "list"))
        other.kill()
        wait_until("the rejection on all surfaces", lambda: surfaces() == (503, "rejected", 503, True))
        other.start()
        wait_until("the recovery on all surfaces", lambda: surfaces() == (200, "available", 200, False))

    def test_a_snapshot_that_does_not_fit_is_given_up_and_a_smaller_one_is_received(self):
        cluster = self.enterContext(Cluster(2, flags=["-snapshot-threshold", "1", "-trailing-logs", "1",
                                                      "-snapshot-interval", "100ms", "-disk-reserve", "1MiB"]))
        leader, follower = cluster.nodes
        self.enterContext(SmallDisk(follower.directory, 16 * MIB))
        leader.start()
        for number in range(48):
            self.assertEqual(cluster.wait_leader().put(f"large/{number}", "x" * 500_000).status, 200)
        wait_until("a compacted log", lambda: leader.status()["first_index"] > 40)
        follower.start("-join", f"127.0.0.1:{leader.http_port}")
        wait_until("the failure", lambda: "no room for the snapshot" in follower.stderr())
        for command in (("del", "-prefix", "large/"), ("compact",)):
            leader.client(*command).check_returncode()
        cluster.wait_voters(2)

    def test_the_advice_in_the_log_of_graftd_node(self):
        with Cluster(1) as cluster, SmallDisk(cluster.nodes[0].directory, 80 * MIB) as disk:
            node = cluster.start().nodes[0]
            self.fill_for_good([node.http_port], [disk], 500)
            self.assertIn("delete keys and compact the history", node.stderr())
            for command in (("del", "-prefix", "0/"), ("del", "-prefix", "1/"), ("compact",)):
                node.client(*command).check_returncode()
            self.wait_writable([node.http_port])
