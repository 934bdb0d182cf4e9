"""Tests that this version reads the data directory, backup and archive of every frozen format, and refuses others.

Each directory in test/fixtures/formats was recorded once and must never change. Its name has the format number and
the release. To record one:

  PYTHONPATH=test python3 -m system.e2e.storage.formats_test test/fixtures/formats/3-0.4.0
"""

import glob
import itertools
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import unittest

from harness import REPOSITORY, Cluster, run_graftd, start_graftd, wait_until

FORMATS = sorted(glob.glob(os.path.join(REPOSITORY, "test", "fixtures", "formats", "[0-9]*")))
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


def output_of(*arguments):
    result = run_graftd(*arguments)
    assert result.returncode == 0, result.stderr
    return result.stdout


def archived_history(archive):
    lines = output_of("client", "history", "-from", archive, "-prefix", "-o", "json", "").splitlines()
    return [json.loads(line) for line in lines]


def read_files(directory):
    """Returns the contents of each file below `directory`, and None for each subdirectory."""
    return {path: path.read_bytes() if path.is_file() else None for path in pathlib.Path(directory).rglob("*")}


def unpack(path, cluster):
    with tarfile.open(path) as archive:
        archive.extractall(cluster.directory)


def write_while_archiving(node, archive, name):
    """Leaves an archive with the earlier writes in its base, and those of write_some() in its segments."""
    with start_graftd("archive", "run", "-endpoints", f"127.0.0.1:{node.http_port}", "-interval", "100ms",
                      *node.cluster.credentials(), archive) as archiver:
        try:
            wait_until("the base", lambda: run_graftd("client", "get", "-from", archive, "snapshot/a").returncode == 0)
            write_some(node, name)
            wait_until("the segments", lambda: f"{name}/leased" in json.dumps(archived_history(archive)))
        finally:
            archiver.terminate()


def restored_contents(backup):
    with Cluster(1, secure=True) as cluster:
        node = cluster.nodes[0]
        output_of("restore", "-id", node.id, backup, node.directory)
        cluster.start()
        restored = contents(node)
        write_some(node, "new")
        return restored


def exported_contents(source):
    output_of("export", source, source + ".backup")
    return restored_contents(source + ".backup")


def record(directory):
    """Records a killed node, which has half of its writes only in a snapshot and half only in the log."""
    os.makedirs(directory)
    with Cluster(1, secure=True) as cluster:
        node = cluster.nodes[0].start("-snapshot-threshold", "1", "-snapshot-interval", "100ms", "-trailing-logs", "1",
                                      *KEEP_HISTORY)
        cluster.wait_leader()
        write_some(node, "snapshot")
        wait_until("a snapshot", lambda: node.status()["snapshot_index"] == node.status()["applied_index"])
        node.terminate()
        node.start(*KEEP_HISTORY)
        cluster.wait_leader()
        archive = os.path.join(cluster.directory, "archive")
        write_while_archiving(node, archive, "log")
        node.client("snapshot", "save", os.path.join(directory, "store.backup")).check_returncode()
        with open(os.path.join(directory, "expected.json"), "w", encoding="utf-8") as file:
            json.dump({"contents": contents(node), "history": history(node),
                       "archived_contents": exported_contents(archive),
                       "archived_history": archived_history(archive)}, file, indent=1)
        node.kill()
        for name in (node.id, "archive"):
            subprocess.run(["tar", "-cJf", os.path.join(directory, f"{name}.tar.xz"), "--numeric-owner",
                            "-C", cluster.directory, name], check=True)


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
            unpack(os.path.join(directory, "node0.tar.xz"), cluster)
            node = cluster.nodes[0].start(*KEEP_HISTORY)
            cluster.wait_leader()
            self.assertEqual(contents(node), expected["contents"])
            self.assertEqual(history(node), expected["history"])
            write_some(node, "new")
            self.assertNotIn("damage", node.stderr())

    def test_a_data_directory_is_exported_with_all_its_data(self):
        for directory, expected, cluster in self.each_format():
            unpack(os.path.join(directory, "node0.tar.xz"), cluster)
            self.assertEqual(exported_contents(cluster.nodes[0].directory), expected["contents"])

    def test_another_format_is_refused_before_any_file_changes(self):
        for directory, _, cluster in self.each_format():
            node = cluster.nodes[0]
            unpack(os.path.join(directory, "node0.tar.xz"), cluster)
            member = pathlib.Path(node.directory, "member")
            (member / "members").unlink()  # With this file, a higher number in state.db counts as damage.
            for number, name in itertools.product((1, 9), ("identity", "raft.db", "state.db")):
                offset, byte = (30, str(number).encode()) if name == "identity" else (63, bytes([number]))
                original = (member / name).read_bytes()
                (member / name).write_bytes(original[:offset] + byte + original[offset + 1:])
                before = read_files(member)
                for command in (("node", "-id", node.id, node.directory),
                                ("export", node.directory, os.path.join(cluster.directory, "exported")),
                                ("restore", "-id", node.id, os.path.join(directory, "store.backup"), node.directory)):
                    result = run_graftd(*command)
                    self.assertEqual(result.returncode, 1, result.stderr)
                    self.assertIn(f"{name} has format {number}, but".encode(), result.stderr)
                    self.assertEqual(read_files(member), before)
                (member / name).write_bytes(original)

    def test_a_backup_is_restored_with_all_its_data(self):
        for directory, expected, _ in self.each_format():
            self.assertEqual(restored_contents(os.path.join(directory, "store.backup")), expected["contents"])

    def test_an_archive_is_read_and_restored_with_all_its_data(self):
        for directory, expected, cluster in self.each_format():
            unpack(os.path.join(directory, "archive.tar.xz"), cluster)
            archive = os.path.join(cluster.directory, "archive")
            output_of("archive", "verify", archive)
            self.assertEqual(archived_history(archive), expected["archived_history"])
            self.assertEqual(exported_contents(archive), expected["archived_contents"])

    def test_an_export_drops_the_storage_version_that_its_source_has(self):
        for directory, _, cluster in self.each_format():
            unpack(os.path.join(directory, "archive.tar.xz"), cluster)
            exported = pathlib.Path(cluster.directory, "exported")
            for source in (os.path.join(directory, "store.backup"), os.path.join(cluster.directory, "archive")):
                output_of("export", source, exported)
                self.assertNotIn(b"storageVersion", exported.read_bytes())


if __name__ == "__main__":
    record(os.path.abspath(sys.argv[1]))
