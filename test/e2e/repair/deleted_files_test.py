"""Tests a member whose open files are deleted or replaced between two scrubs."""

import os
import re
import shutil
import subprocess

from e2e.repair.damage_test import PAIRS, DamageTest, client_status, files, run, wait_saved
from e2e.storage.large_values import post, status
from harness import GRAFTD, gateway, wait_until


def replace_with_copy(path):
    os.rename(shutil.copy(path, f"{path}.copy"), path)


class DeletedFiles(DamageTest):
    def setUp(self):
        self.member, = self.form(1, "0s")

    def assert_written_again(self, pattern):
        for repairs, damage in enumerate((os.unlink, replace_with_copy), 1):
            wait_saved(self.member)
            damage(max(files(self.member, pattern), key=os.path.getsize))
            self.assert_repaired_on_disk(self.member, repairs)

    def test_the_log_is_written_again(self):
        self.assert_written_again("raft*.db")

    def test_the_state_is_written_again(self):
        self.assert_written_again("state.db")

    def test_the_record_of_fsynced_writes_is_written_again(self):
        path = self.member.data_file("synced")
        os.unlink(path)
        wait_until("the new file", lambda: os.path.exists(path))

    def test_a_large_value_file_is_written_again_in_one_repair(self):
        for number in range(10):
            self.member.put(b"large/%d" % number, os.urandom(500_000))
        self.assert_written_again("values-*")

    def test_a_write_to_a_replaced_log_survives_a_crash(self):
        self.member.terminate()
        self.member.environment["GRAFTD_SNAPSHOT_THRESHOLD"] = "1000"
        self.cluster.run(GRAFTD, self.member)
        replace_with_copy(self.member.data_file("raft.db-wal"))
        self.member.put(b"acknowledged")
        self.member.kill()
        self.cluster.run(GRAFTD, self.member)
        self.assertIn("kvs", self.member.call("kv/range", key=b"acknowledged"))

    def assert_refuses_writes(self):
        wait_until("the finding", lambda: "cannot write to its data directory" in client_status(self.member).stdout)
        self.assertIn("do not stop this process", self.member.last_log())
        for path in ("kv/put", "kv/deleterange"):
            self.assertNotEqual(post(self.member, path, key=b"last").status, 200)

    def test_a_member_without_its_directory_stays_up_for_a_backup(self):
        shutil.rmtree(self.member.directory)
        self.assertNotEqual(post(self.member, "kv/put", key=b"lost").status, 200)
        self.assert_refuses_writes()
        backup = os.path.join(self.cluster.directory, "last.backup")
        run("client", "-endpoints", f"127.0.0.1:{self.member.http_port}", "snapshot", "save", backup).check_returncode()
        self.member.terminate()
        self.member.restore(backup)
        self.cluster.run(GRAFTD, self.member)
        self.assert_repaired(self.member, 0)

    def test_writes_resume_when_the_directory_is_moved_back(self):
        directory = self.member.directory
        os.rename(directory, directory + ".moved")
        shutil.copytree(directory + ".moved", directory, symlinks=True)
        self.assert_refuses_writes()
        shutil.rmtree(directory)
        os.rename(directory + ".moved", directory)
        wait_until("the recovery", lambda: status(self.member)["disk_space"] == "enough")
        self.member.put(b"again")
        self.assert_repaired_on_disk(self.member, 0)


class DeletedDirectories(DamageTest):
    def test_all_members_write_their_data_again_when_the_operator_follows_the_hint(self):
        members = self.form(3, "0s")
        for member in members:
            wait_saved(member)
            shutil.rmtree(member.directory)
        commands = [wait_until("the hint", lambda: re.search("`(mkdir .*?)`", member.last_log()))[1]
                    for member in members]
        for command in commands:
            subprocess.run(command, shell=True, check=True)
        for member in members:
            wait_until("the values", lambda: files(member, "values-*"))
            wait_until("a write", lambda: post(member, "kv/put", key=b"again").status == 200)
        self.cluster.stop()
        self.cluster.run(GRAFTD)
        for member in members:
            self.assertIn("kvs", member.call("kv/range", key=b"again"))
            for key, value in PAIRS.items():
                self.assertEqual(member.call("kv/range", key=key)["kvs"][0]["value"], gateway.b64(value))
