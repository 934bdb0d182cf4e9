"""Tests members that find their log or a small file damaged when they start."""

import itertools
import json
import os
import time
import unittest

from harness import request, require_program, wait_until
from harness.sabotage import flip_in_files
from system.remedies.deployment import DROP_IN, NODE, Deployment
from system.remedies.situations import overwrite, save_and_compact_log

WAITING = "data directory is damaged; waiting for the other members"
REPLACED = "replaced damaged files"


def stored_files(member):
    return {path.name: path.read_bytes() for pattern in ("raft*", "identity", "incarnations", "formation")
            for path in member.file("").glob(pattern)}


def is_in_log(member, text):
    return any(text in path.read_bytes() for path in member.file("").glob("raft*.db*"))


def wait_message(member, text):
    wait_until(f"{text!r} from {member}", lambda: text in member.last_log(), 30)


def damage_log(member):
    member.terminate()
    overwrite(member.file("raft.db"))


class DamagedLog(unittest.TestCase):
    def form(self, mode=DROP_IN):
        self.cluster = self.enterContext(Deployment(mode))
        return self.cluster.form()

    def assert_readmitted(self, member):
        member.header()
        wait_until("the end of the repair", lambda: not member.status()["health"].get("rolled_back")
                   and not list(member.file("").glob("*.damaged")))
        self.cluster.assert_serves()
        other = self.cluster.others(member)[0].halt()
        member.boot().write()  # This needs the member's vote and log.
        other.boot().header()

    def test_each_member_is_repaired_in_turn(self):
        for member in self.form(NODE):  # Their flags name no other member.
            damage_log(member)
            self.assert_readmitted(member.boot())

    def test_a_member_with_a_snapshot_is_repaired_twice(self):
        member = save_and_compact_log(self.form()[2])
        member.halt().file("raft.db-wal").unlink()
        self.assert_readmitted(member.boot())
        member.put(b"k", b"only in the log")
        member.terminate()
        flip_in_files([member.file("raft.db")], b"only in the log")
        wait_message(member.boot(), REPLACED)
        self.assert_readmitted(member)

    def test_a_small_file_is_replaced_only_beside_a_quorum(self):
        _, other, member = self.form()
        for name in ("identity", "incarnations", "formation"):
            other.halt()
            overwrite(member.halt().file(name))
            before = stored_files(member)
            wait_message(member.boot(), WAITING)
            self.assertTrue(stored_files(member) == before, name)
            other.boot()
            self.assert_readmitted(member)

    def test_two_damaged_logs_beside_a_lagging_member_are_kept(self):
        lagging, *damaged = self.form()
        lagging.halt()
        damaged[0].write()
        self.cluster.stop()
        intact = damaged[0].file("raft.db").read_bytes()
        for member in damaged:
            overwrite(member.file("raft.db"))
        before = [stored_files(member) for member in damaged]
        self.cluster.boot()
        for member in damaged:
            wait_message(member, WAITING)
            self.assertIn("graftd export -salvage", member.last_log())
        time.sleep(4)
        self.assertFalse(lagging.is_ready())
        self.assertTrue([stored_files(member) for member in damaged] == before)
        damaged[0].halt().file("raft.db").write_bytes(intact)
        damaged[0].boot()
        self.assert_readmitted(damaged[1])

    def test_a_repair_survives_a_kill_at_each_rename(self):
        member = self.form()[2]
        calls = "?renameat,?renameat2"
        for count in itertools.count(1):
            damage_log(member)
            member.wrapper = [require_program("strace"), "-D", "-f", "-o", os.devnull, f"--trace={calls}",
                              f"--inject={calls}:signal=KILL:when={count}"]
            member.boot().wrapper = []
            wait_until("the kill or the repair", lambda: not member.alive() or REPLACED in member.last_log())
            is_complete = REPLACED in member.last_log()
            member.boot().assert_has(self.cluster.acknowledged)
            wait_until("the readmission", lambda: not list(member.file("").glob("*.damaged")))
            self.cluster.wait_voters()
            if is_complete:
                break
        self.assertGreater(count, 6)
        self.assert_readmitted(member)

    def test_a_read_error_is_damage_only_if_it_lasts(self):
        member = self.form()[2]
        for text, lasts in ((b"a passing error", False), (b"a lasting error", True)):
            member.put(b"k", text)
            # The other two members are a quorum, so the put does not wait for this member's disk.
            wait_until("the member's own write", lambda text=text: is_in_log(member, text))
            member.halt().fail_reads(text)
            wait_message(member.start(), "retrying")
            if lasts:
                wait_message(member, REPLACED)
            else:
                time.sleep(3)
            member.fail_reads()
            member.header()
            self.assertEqual(REPLACED in member.last_log(), lasts)
        self.assert_readmitted(member)

    def test_a_read_error_in_the_state_or_a_small_file_prevents_no_start(self):
        member = self.form()[2]
        for name, lasts in itertools.product(("state.db", "formation"), (False, True)):
            member.halt().fail_reads()
            member.file(name).chmod(0o1600)
            wait_message(member.start(), "retrying")
            if lasts:
                wait_message(member, "repaired this member")
            else:
                member.file(name).chmod(0o600)
            member.header()
            self.assertEqual("repaired this member" in member.last_log(), lasts, name)
        self.assert_readmitted(member)

    def test_one_failed_read_anywhere_in_the_log_is_not_damage(self):
        member = self.form()[2]
        for number in range(60):
            member.put(b"k%d" % number, b"v" * 4000)
        for count in (6, 20, 45):
            member.terminate()
            member.wrapper = [require_program("strace"), "-D", "-f", "-o", os.devnull, "-P", member.file("raft.db"),
                              "--trace=pread64", f"--inject=pread64:error=EIO:when={count}"]
            wait_message(member.boot(), "retrying")
            member.wrapper = []
            member.boot().header()
        self.assertNotIn(REPLACED, member.log())

    def test_a_forced_cluster_keeps_the_log_of_an_unfinished_repair(self):
        member = self.form()[2]
        self.cluster.stop()
        member.file("raft.db.damaged").write_bytes(b"the last copy")
        member.boot(self.cluster.force_flag).write()
        self.assertIn("raft*.kept", member.last_log())
        self.assertEqual(member.file("raft.db.kept").read_bytes(), b"the last copy")

    def test_a_start_that_cannot_succeed_sets_nothing_aside(self):
        member = self.form()[2]
        damage_log(member)
        overwrite(member.file("state.db"))  # It has no snapshot yet, so only the log names the other members.
        before = stored_files(member)
        member.boot().wait_exit()
        self.assertIn("Nothing was deleted", member.last_log())
        self.assertTrue(stored_files(member) == before)

    def test_a_member_that_has_lost_its_users_answers_503_until_it_knows_them(self):
        leader, other, member = self.form(NODE)
        damage_log(member)
        for each in (leader, other):  # They answer its queries, but it gets none of their entries.
            each.boot("GRAFTD_CHAOS=true").header()
            fault = json.dumps({"peer": member.name, "direction": "both", "cut": True})
            self.assertEqual(each.request("PUT", "/chaos/links/member", fault).status // 100, 2)
        wait_message(member.boot(), "started graftd")
        for path in ("/v1/status", "/metrics"):
            response = request(member.http_port, "GET", path)
            self.assertEqual(response.status, 503, response.body)
            self.assertIn(b"does not know its users yet", response.body)
        self.assertNotIn("certificate", self.cluster.attempt("graftd client status").stdout)
        for each in (leader, other):
            each.request("DELETE", "/chaos/links/member")
        self.assert_readmitted(member)

    def test_an_unknown_format_and_an_inaccessible_file_are_not_damage(self):
        member = self.form()[2].halt()
        before = stored_files(member)
        member.file("identity").write_bytes(before["identity"].replace(b"format 2", b"format 9"))
        self.assertIn("has format 9", member.refusal())
        member.file("identity").write_bytes(before["identity"])
        member.wrapper = [require_program("strace"), "-D", "-f", "-o", os.devnull, "-P", "incarnations",
                          "--trace=openat", "--inject=openat:error=EACCES"]
        member.boot().wait_exit()
        self.assertIn("does not have permission", member.last_log())
        self.assertTrue(stored_files(member) == before)

    def test_a_member_that_lost_its_users_with_the_log_gets_them_back(self):
        member = self.form()[2]
        member.enable_auth()
        damage_log(member)
        wait_message(member.boot(), REPLACED)
        member.assert_has(self.cluster.acknowledged)
        self.assertEqual(request(member.http_port, "GET", "/v1/kv/key/0").status, 401)
