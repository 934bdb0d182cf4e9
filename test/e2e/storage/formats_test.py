"""Tests that this version opens the data directories and backups of every frozen format.

Each directory in test/fixtures/formats was recorded once and must never change. To record a new format:

  PYTHONPATH=test python3 -m e2e.storage.formats_test test/fixtures/formats/2
"""

import glob
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import unittest

from harness import REPOSITORY, Cluster, run_graftd, wait_until

FORMATS = sorted(glob.glob(os.path.join(REPOSITORY, "test", "fixtures", "formats", "*")))
KEEP_HISTORY = ("-auto-compaction", "100000rev")


def call(node, method, path, body=None, headers=None):
    response = node.request(method, path, body, headers=headers)
    assert response.status == 200, response.body
    return response


def write_some(node, name):
    """Writes something of every kind that the store keeps."""
    call(node, "PUT", f"/v1/kv/{name}/%ff%00", bytes(range(256)) * 4)
    for arguments in (("put", f"{name}/a", "1", f"{name}/gone", "x"), ("put", f"{name}/a", "2"),
                      ("del", f"{name}/gone"), ("put", "-ttl", "1h", f"{name}/leased", "x"),
                      ("role", "set", name, f"write={name}/"), ("user", "set", name, name)):
        result = node.client(*arguments)
        assert result.returncode == 0, result.stderr


def contents(node):
    """Returns what a backup preserves. A restore advances the revision and compacts the history."""
    leases = call(node, "GET", "/v1/leases").json()["leases"]
    return {"keys": call(node, "GET", "/v1/kv?prefix=").json()["keys"],
            "leases": sorted([lease["lease"], lease["ttl_ms"]] for lease in leases),
            "users": call(node, "GET", "/v1/users").json(), "roles": call(node, "GET", "/v1/roles").json()}


def history(node):
    return call(node, "GET", "/v1/history?prefix=").json()["changes"]


def read_files(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.is_file()}


def record(directory):
    """Records a killed node, which has half of its writes in a snapshot and half only in the log."""
    os.makedirs(directory)
    with Cluster(1, secure=True) as cluster:
        node = cluster.nodes[0].start("-snapshot-threshold", "1", "-snapshot-interval", "100ms", *KEEP_HISTORY)
        cluster.wait_leader()
        write_some(node, "snapshot")
        wait_until("a snapshot", lambda: node.status()["snapshot_index"] == node.status()["applied_index"])
        node.terminate()
        node.start(*KEEP_HISTORY)
        cluster.wait_leader()
        write_some(node, "log")
        node.client("snapshot", "save", os.path.join(directory, "store.backup")).check_returncode()
        with open(os.path.join(directory, "expected.json"), "w", encoding="utf-8") as file:
            json.dump({"contents": contents(node), "history": history(node)}, file, indent=1)
        node.kill()
        subprocess.run(["tar", "-cJf", os.path.join(directory, "node0.tar.xz"), "--numeric-owner",
                        "-C", cluster.directory, node.id], check=True)


class FrozenFormats(unittest.TestCase):
    def each_format(self):
        """Yields a format's directory, what was recorded in it, and a cluster that has not started."""
        self.assertTrue(FORMATS)
        for directory in FORMATS:
            with open(os.path.join(directory, "expected.json"), encoding="utf-8") as file:
                expected = json.load(file)
            with Cluster(1, secure=True) as cluster:
                yield directory, expected, cluster

    def test_a_data_directory_opens_with_all_its_data_and_history(self):
        for directory, expected, cluster in self.each_format():
            with tarfile.open(os.path.join(directory, "node0.tar.xz")) as archive:
                archive.extractall(cluster.directory)
            node = cluster.nodes[0].start(*KEEP_HISTORY)
            cluster.wait_leader()
            self.assertEqual({"contents": contents(node), "history": history(node)}, expected)
            write_some(node, "new")

    def test_a_later_format_is_refused_before_any_file_changes(self):
        for directory, _, cluster in self.each_format():
            node = cluster.nodes[0]
            with tarfile.open(os.path.join(directory, "node0.tar.xz")) as archive:
                archive.extractall(cluster.directory)
            member = pathlib.Path(node.directory, "member")
            for name, offset, nine in (("identity", 30, b"9"), ("raft.db", 63, b"\x09"), ("state.db", 63, b"\x09")):
                original = (member / name).read_bytes()
                (member / name).write_bytes(original[:offset] + nine + original[offset + 1:])
                before = read_files(member)
                for command in (("node", "-id", node.id, node.directory),
                                ("export", node.directory, os.path.join(cluster.directory, "exported"))):
                    result = run_graftd(*command)
                    self.assertEqual(result.returncode, 1, result.stderr)
                    self.assertIn(f"{name} has format 9, but".encode(), result.stderr)
                    self.assertEqual(read_files(member), before)
                (member / name).write_bytes(original)

    def test_a_backup_is_restored_with_all_its_data(self):
        for directory, expected, cluster in self.each_format():
            node = cluster.nodes[0]
            result = run_graftd("restore", "-id", node.id, os.path.join(directory, "store.backup"), node.directory)
            self.assertEqual(result.returncode, 0, result.stderr)
            cluster.start()
            self.assertEqual(contents(node), expected["contents"])
            write_some(node, "new")


if __name__ == "__main__":
    record(os.path.abspath(sys.argv[1]))
