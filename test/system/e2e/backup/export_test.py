"""Tests `graftd export`, which writes a backup from the directory of a stopped node, even a damaged one."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import sqlite3
import unittest

from harness import Cluster, Node, file_hashes, run_graftd, wait_until
from harness.sabotage import is_tail_recorded

FREQUENT_SNAPSHOTS = ("-snapshot-threshold", "1", "-trailing-logs", "1", "-snapshot-interval", "100ms")


def write_keys(node, prefix, count, value_bytes=2000):
    """Writes each key in its own log entry, and returns the pairs. Every value begins with <KEY>."""
    pairs = {f"{prefix}{number:03}": f"<{prefix}{number:03}>".ljust(value_bytes, "x") for number in range(count)}
    for key, value in pairs.items():
        assert node.put(key, value).status == 200
    return pairs


def flip_bit(path, marker):
    """Flips a bit in every occurrence of `marker` in the file."""
    file = pathlib.Path(path)
    assert marker in file.read_bytes()
    file.write_bytes(file.read_bytes().replace(marker, bytes([marker[0] ^ 1]) + marker[1:]))


class ExportTestCase(unittest.TestCase):
    def start(self, size, flags=()):
        self.cluster = self.enterContext(Cluster(size, flags)).start()
        self.output = pathlib.Path(self.cluster.directory, "output")
        self.output.mkdir()
        self.file = self.output / "store.backup"
        return self.cluster.wait_leader()

    def export(self, node, *flags, code=0):
        """Exports the stopped `node`, asserts that its directory is unchanged, and returns the output."""
        self.file.unlink(missing_ok=True)
        before = file_hashes(node.directory)
        result = run_graftd("export", *flags, node.directory, self.file)
        self.assertEqual(result.returncode, code, result.stderr)
        self.assertEqual(file_hashes(node.directory), before)
        self.assertEqual(os.listdir(self.output), [] if code else [self.file.name])
        return (result.stderr if code else result.stdout).decode()

    def exported_pairs(self):
        """Restores the exported file into a new node, and returns that node's keys and values."""
        node = Node(self.cluster, len(self.cluster.nodes))
        self.cluster.nodes.append(node)
        run_graftd("restore", "-id", node.id, self.file, node.directory).check_returncode()
        wait_until("leadership of the restored node", node.start().is_leader)
        lines = node.client("-o", "json", "get", "-prefix", "").stdout.splitlines()
        return {pair["key"]: pair["value"] for pair in map(json.loads, lines)}


class Export(ExportTestCase):
    def test_lost_writes_are_reported_until_the_operator_accepts_the_loss(self):
        node = self.start(1)
        write_keys(node, "key", 20)
        wait_until("the record of the last write", lambda: is_tail_recorded(node))
        node.kill()
        wal = node.data_file("raft.db-wal")
        os.truncate(wal, os.path.getsize(wal) // 2)
        for loss in ("it had fsynced entry", "has lost fsynced writes"):  # Before and after a refused start.
            self.assertIn(loss, self.export(node, code=1))
            self.assertRegex(self.export(node, "-salvage"), "Damage: .*" + loss)
            check = run_graftd("node", "check", "-id", node.id, node.directory)
            self.assertIn(loss, (check.stdout + check.stderr).decode())
            self.assertEqual(node.start().wait_exit(), 1)
        self.cluster.flags = ["-force-new-cluster"]
        wait_until("the forced start", node.start().is_leader)
        node.terminate()
        self.export(node)

    def test_a_killed_node_yields_every_write_and_its_last_term_and_index(self):
        node = self.start(1, FREQUENT_SNAPSHOTS)
        pairs = write_keys(node, "saved", 20)
        wait_until("a compacted log", lambda: node.status()["first_index"] > 20)
        node.terminate()
        self.cluster.flags = []
        wait_until("the restart", node.start().is_leader)
        pairs |= write_keys(node, "logged", 20)
        status = node.status()
        node.kill()
        output = self.export(node)
        self.assertIn(f"The log ends at term {status['term']}, index {status['commit_index']}.", output)
        self.assertRegex(output, "stop all members.*highest term.*highest index")
        self.assertEqual(json.loads(self.export(node, "-json")),
                         {"cluster": status["cluster"], "term": status["term"], "index": status["commit_index"],
                          "revision": status["revision"], "keys": 40, "losses": []})
        self.assertEqual(self.exported_pairs(), pairs)

    def test_entries_beyond_the_commit_index_are_applied(self):
        leader = self.start(2)
        follower = next(node for node in self.cluster.nodes if node is not leader)
        pairs = write_keys(leader, "k", 1)
        follower.kill()
        self.assertNotEqual(leader.put("uncommitted", "v", timeout=0.3).status, 200)
        leader.terminate()
        behind, ahead = (json.loads(self.export(node, "-json")) for node in (follower, leader))
        self.assertEqual((behind["keys"], ahead["index"]), (1, behind["index"] + 1))
        self.assertEqual(self.exported_pairs(), {**pairs, "uncommitted": "v"})

    def test_a_running_node_a_missing_directory_and_a_file_among_the_data_are_refused(self):
        node = self.start(1)
        missing = node.directory + "-missing"
        for arguments, message in (((node.directory, self.file), b"has locked it"),
                                   (("-salvage", node.directory, self.file), b"has locked it"),
                                   ((missing, self.file), b"has no data of graftd"),
                                   ((node.directory, node.data_file("state.db")), b"is in the directory to export")):
            result = run_graftd("export", *arguments)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(message, result.stderr)
        os.mkfifo(pipe := node.directory + ".pipe")
        for file in ("-", pipe):
            self.assertIn(b"name a regular file", run_graftd("export", node.directory, file).stderr)
        self.assertEqual(os.listdir(self.output), [])
        self.assertFalse(os.path.exists(missing))
        self.assertEqual(node.put("k", "v").status, 200)


class Salvage(ExportTestCase):
    def stopped_node(self):
        """Returns a node that has the keys saved* only in state.db, and the keys logged* only in raft.db."""
        node = self.start(1)
        self.pairs = write_keys(node, "saved", 200)
        # The snapshot's last revision has one key that the log overwrites, and one that it does not.
        node.request("POST", "/key", json.dumps({"kept": "old", "overwritten": "old"}))
        index = node.status()["commit_index"]
        node.terminate()
        wait_until("the restart", node.start(*FREQUENT_SNAPSHOTS).is_leader)
        wait_until("a compacted log", lambda: node.status()["first_index"] > index)
        node.terminate()
        wait_until("the restart", node.start().is_leader)
        node.put("overwritten", "new")
        self.before_logged = node.status()
        self.pairs |= {"kept": "old", "overwritten": "new", **write_keys(node, "logged", 10)}
        node.terminate()
        return node

    def salvage(self, node, damaged_file):
        """Asserts that only -salvage accepts the node. Returns the reported losses and the missing keys."""
        self.assertRegex(self.export(node, code=1), f"{re.escape(node.data_file(damaged_file))}.*export -salvage")
        losses = json.loads(self.export(node, "-salvage", "-json"))["losses"]
        text = self.export(node, "-salvage")
        self.assertEqual(re.findall("(?m)^Damage: (.*)", text), losses)
        self.assertIn("This file may be incomplete", text)
        self.assertIn(node.data_file(damaged_file), losses[0])
        exported = self.exported_pairs()
        self.assertTrue(exported.items() <= self.pairs.items(), "a key has a value that was never written")
        return losses[1:], sorted(self.pairs.keys() - exported.keys())

    def test_an_intact_directory_has_no_losses(self):
        self.assertEqual(json.loads(self.export(self.stopped_node(), "-salvage", "-json"))["losses"], [])
        self.assertEqual(self.exported_pairs(), self.pairs)

    def test_any_block_of_the_first_page_or_the_fence_may_be_lost(self):
        node = self.stopped_node()
        fence = pathlib.Path(node.data_file("snap/db"))
        for path in (pathlib.Path(node.data_file("state.db")), fence):
            intact = path.read_bytes()
            for offset, filler in itertools.product(range(0, 16384, 4096), (b"\0", b"\xff")):
                with self.subTest(file=path.name, offset=offset, filler=filler):
                    path.write_bytes(intact[:offset] + filler * 4096 + intact[offset + 4096:])
                    losses = json.loads(self.export(node, "-salvage", "-json"))["losses"]
                    self.assertTrue(offset > 0 or str(path) in losses[0], losses)
                    self.assertEqual(self.exported_pairs(), self.pairs)
            path.write_bytes(intact)
        fence.write_bytes(b"")
        self.assertIn("the fence that keeps etcd from starting, is damaged", self.export(node, "-salvage"))
        fence.unlink()
        fence.mkdir()  # Reading it fails.
        self.assertIn(f"Damage: cannot read {fence}", self.export(node, "-salvage"))
        self.assertEqual(self.exported_pairs(), self.pairs)

    def test_a_flipped_bit_in_the_snapshot_loses_only_the_keys_that_are_named(self):
        node = self.stopped_node()
        flip_bit(node.data_file("values-000001"), b"<saved100>")
        losses, missing = self.salvage(node, "values-000001")
        self.assertEqual([re.sub(r"revision \d+", "revision R", loss) for loss in losses],
                         [f'the value that key "{key}" had at revision R is lost' for key in missing])
        self.assertEqual(missing, ["saved100"])

    def test_a_flipped_bit_in_the_wal_does_not_lose_the_later_writes(self):
        node = self.start(1)
        self.pairs = write_keys(node, "logged", 40)
        node.kill()
        wal = pathlib.Path(node.data_file("raft.db-wal"))
        intact = wal.read_bytes()
        first_salt = 32 + 8
        for offset in (0, 10, 17, first_salt, intact.rindex(b"<logged004>")):
            with self.subTest(offset):
                wal.write_bytes(intact[:offset] + bytes([intact[offset] ^ 2]) + intact[offset + 1:])
                losses, missing = self.salvage(node, "raft.db-wal")
                self.assertEqual(missing, ["logged004"] if offset > first_salt else [])
                self.assertEqual(len(losses), len(missing), losses)

    def killed_node_with_two_segments(self):
        """Returns a node whose keys are only in its log. Its first snapshot and segment begin in a random order."""
        for _ in range(20):
            node = self.start(1)
            self.pairs = write_keys(node, "older", 10)
            while not os.path.exists(node.data_file("raft2.db")):
                self.pairs["filler"] = "x" * 300_000
                node.put("filler", self.pairs["filler"])
            self.pairs |= write_keys(node, "newer", 10)
            node.kill()
            if not os.path.exists(node.data_file("values-000001")):
                return node
        raise AssertionError("each node has begun a snapshot")

    def test_the_entries_of_both_log_segments_are_read(self):
        node = self.killed_node_with_two_segments()
        self.export(node)
        self.assertEqual(self.exported_pairs(), self.pairs)
        for name, key in (("raft.db-wal", "older004"), ("raft2.db-wal", "newer004")):
            with self.subTest(name):
                wal = pathlib.Path(node.data_file(name))
                intact = wal.read_bytes()
                wal.write_bytes(intact.replace(f"<{key}>".encode(), f"({key}>".encode()))
                self.assertEqual(self.salvage(node, name)[1], [key])
                wal.write_bytes(intact)

    def test_a_flipped_bit_in_the_log_loses_only_the_entry_that_is_named(self):
        node = self.stopped_node()
        flip_bit(node.data_file("raft.db"), b"<logged004>")
        index, revision = self.before_logged["commit_index"] + 5, self.before_logged["revision"] + 4
        self.assertEqual(self.salvage(node, "raft.db"), (
            [f"the log has lost entry {index}, with the writes that followed revision {revision}"],
            ["logged004"]))

    def test_a_truncated_snapshot_yields_the_blocks_before_the_cut(self):
        node = self.start(1)
        self.pairs = write_keys(node, "long" * 1000, 1500)  # Keys are in state.db, and these values in a file.
        node.terminate()
        self.export(node)
        self.exported_pairs()
        node = self.cluster.nodes[-1]  # Its log has every entry, but none of the restored keys.
        node.terminate()
        for name in ("values-000001", "state.db"):
            path = pathlib.Path(node.data_file(name))
            intact = path.read_bytes()
            for lost_bytes in (100_000, len(intact) // 2):
                os.truncate(path, len(intact) - lost_bytes)
                losses, missing = self.salvage(node, name)
                self.assertTrue(losses)
                self.assertLess(len(missing) * 4000, lost_bytes + (512 << 10))
            path.write_bytes(intact)

    def test_a_truncated_log_yields_the_entries_before_the_cut(self):
        node = self.start(1)
        self.pairs = write_keys(node, "logged", 100)
        node.terminate()
        os.truncate(node.data_file("raft.db"), os.path.getsize(node.data_file("raft.db")) // 2)
        losses, missing = self.salvage(node, "raft.db")
        self.assertIn("the log has lost the entries", losses[0])
        self.assertLess(len(missing), 60)

    def test_a_wal_is_read_although_its_database_is_empty_or_missing(self):
        node = self.start(1)
        self.pairs = write_keys(node, "logged", 20)
        node.kill()
        for damage in (lambda path: os.truncate(path, 0), os.unlink):
            damage(node.data_file("raft.db"))
            self.assertEqual(self.salvage(node, "raft.db"), ([], []))

    def test_a_snapshot_that_was_copied_before_the_log_was_compacted_loses_nothing(self):
        node = self.stopped_node()
        state = pathlib.Path(node.data_file("state.db"))
        earlier = {path: path.read_bytes() for path in (state, *state.parent.glob("values-*"))}
        wait_until("the restart", node.start(*FREQUENT_SNAPSHOTS).is_leader)
        self.pairs |= write_keys(node, "later", 200)
        index = node.status()["commit_index"]
        wait_until("a compacted log", lambda: node.status()["first_index"] >= index)
        node.terminate()
        # The journal is from an even later moment of the copy.
        with contextlib.closing(sqlite3.connect(state)) as database:
            database.execute("PRAGMA synchronous=OFF")
            database.execute("UPDATE snapshot SET checksum = 0")
            journal = pathlib.Path(f"{state}-journal").read_bytes()
        for path, content in earlier.items():
            path.write_bytes(content)
        for content in (b"", journal):
            pathlib.Path(f"{state}-journal").write_bytes(content)
            self.assertEqual(json.loads(self.export(node, "-salvage", "-json"))["losses"], [])
            self.assertEqual(self.exported_pairs(), self.pairs)

    def test_an_unreadable_log_leaves_the_snapshot(self):
        node = self.stopped_node()
        flip_bit(node.data_file("raft.db"), b"SQLite format 3")
        self.pairs["overwritten"] = "old"
        self.assertEqual(self.salvage(node, "raft.db"), (
            ["it is unknown where the log ended, so the latest writes may be lost"],
            [f"logged{number:03}" for number in range(10)]))

    def test_a_complete_log_replaces_a_damaged_snapshot(self):
        node = self.start(1)
        self.pairs = write_keys(node, "saved", 10)
        node.terminate()
        flip_bit(node.data_file("state.db"), b"SQLite format 3")
        self.assertEqual(self.salvage(node, "state.db"), ([], []))

    def test_no_file_is_written_if_nothing_is_intact(self):
        node = self.start(1)
        node.terminate()
        for name in ("raft.db", "state.db"):
            flip_bit(node.data_file(name), b"SQLite format 3")
        self.assertIn("is intact; restore a backup", self.export(node, "-salvage", code=1))
