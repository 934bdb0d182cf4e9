"""Tests that the archiver recovers from outages and slow bases, and that `status` fails meanwhile (tests 3 and 4)."""

import datetime
import os
import re
import signal
import subprocess

from system.e2e.archive.archive_case import ArchiveCase, Relay, compact, delete, issue_certificates, now, values_of
from harness import ETCD, require_program
from harness.archive import revision_of, run
from harness.gateway import Client, Rejected


def is_stale(archive):
    result = archive.status("-max-lag", "1s")
    return result.returncode == 1 and "is stale" in result.stdout


class OutagesOfGraftd(ArchiveCase):
    def test_the_archiver_leaves_a_connection_that_drops_its_packets(self):
        source, archive = self.start_source()
        relay = self.start_relay()
        source.put(b"before")
        archive.start().catch_up()
        lost = relay.connections
        relay.rule = lambda connection, sent_bytes: Relay.HOLD
        source.put(b"during")
        archive.wait("a stale archive", lambda: is_stale(archive))
        relay.rule = lambda connection, sent_bytes: Relay.HOLD if connection < lost else Relay.PASS
        self.assert_complete()

    def test_tls_is_advised_for_a_source_that_needs_it_but_not_for_one_that_stops(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        source.kill()
        archive.wait("a warning", lambda: "cannot follow" in archive.log())
        self.assertNotIn("TLS", archive.log())
        archive.stop()
        cluster = self.new_cluster(scheme="https")
        flags = issue_certificates(cluster)
        self.source = cluster.run(self.program)
        self.archive = archive = self.new_archive(cluster)
        archive.endpoints = archive.endpoints.removeprefix("https://")
        archive.start().wait("the advice", lambda: "give -cacert, -cert and -key" in archive.log())
        archive.stop().start(*flags)
        self.assert_complete()

    def test_the_archiver_prefers_a_follower_and_fails_over(self):
        source, archive = self.start_source(size=3)
        source.put(b"before")
        status = source.call("maintenance/status")
        members = sorted(self.cluster.members, key=lambda member: member.header()["member_id"] != status["leader"])
        archive.endpoints = ",".join(member.client_url for member in members)
        archive.start().catch_up()
        self.assertRegex(archive.log(), rf"following the source endpoint=\S+:{members[1].http_port}")
        members[1].kill()
        self.source = members[0]
        self.source.put(b"after")
        self.assert_complete()

    def test_a_member_without_a_quorum_does_not_keep_the_archive_current(self):
        source, archive = self.start_source(size=3)
        archive.endpoints = source.client_url
        source.put(b"before")
        archive.start().catch_up()
        others = self.cluster.members[1:]
        for member in others:
            member.kill()
        isolated = now()
        archive.wait("a stale archive", lambda: is_stale(archive))
        archive.wait_log("cannot follow the source")
        self.assertIn("does not have", archive.refusal(isolated))
        self.cluster.run(self.program, *others).put(b"after")
        self.assert_complete()

    def test_a_watch_that_is_refused_begins_no_generation(self):
        source, archive = self.start_source()
        source.add_user("ann", "password", b"g")
        source.enable_auth()
        archive.start("-user", "ann:password").wait_log("canceled the watch")
        self.assertEqual(archive.stop().files(), [])

    def test_an_expired_or_revoked_token_is_renewed(self):
        self.cluster = self.new_cluster()
        key, public = (os.path.join(self.cluster.directory, name) for name in ("jwt.key", "jwt.pub"))
        for command in (["genrsa", "-out", key], ["rsa", "-in", key, "-pubout", "-out", public]):
            subprocess.run([require_program("openssl"), *command], check=True, capture_output=True)
        self.cluster.flags.append(f"--auth-token=jwt,priv-key={key},pub-key={public},sign-method=RS256,ttl=2s")
        source = self.source = self.cluster.run(self.program)
        archive = self.archive = self.new_archive(self.cluster)
        source.enable_auth()
        source.put(b"before")
        archive.start().wait_log("give the credentials of root with -user")
        archive.stop().start("-user", ":".join(self.cluster.login), "-base-interval", "500ms").catch_up()
        later_login = Client(source, self.cluster.login)
        later_login.log_in()
        if self.program != ETCD:  # On graftd, the archiver's watch keeps the token from expiring, so revoke it.
            source.call("auth/user/changepw", name="root", password=self.cluster.login[1])

        def has_expired():
            try:
                later_login.attempt("kv/range", key=b"before")
                return False
            except Rejected:
                return True
        archive.wait("the end of a token that is not older than the archiver's", has_expired)
        source.call("lease/grant", ID=7, TTL=3600)
        archive.wait_base(source.put(b"after", lease=7))
        self.assert_complete()

    def test_the_archiver_takes_up_rotated_certificates_without_a_restart(self):
        self.cluster = self.new_cluster(scheme="https")
        flags = issue_certificates(self.cluster)
        source = self.source = self.cluster.run(self.program)
        archive = self.archive = self.new_archive(self.cluster)
        source.put(b"before")
        archive.endpoints = f"127.0.0.1:{source.http_port}"
        archive.start().wait_log("if the source uses TLS, give -cacert, -cert and -key")
        archive.stop().start(*flags).catch_up()
        self.cluster.stop()
        issue_certificates(self.cluster)
        self.cluster.run(self.program).put(b"after")
        self.assert_complete()

    def test_an_idle_source_stays_healthy_and_is_never_written(self):
        source, archive = self.start_source()
        source.put(b"key")
        before, index = source.contents(), source.call("maintenance/status")["raftIndex"]
        archive.start("-base-interval", "300ms").catch_up()
        archive.wait("two seconds of segments", lambda: len(archive.files()) > 25)
        archive.wait("a healthy status", lambda: archive.status("-max-lag", "1s").returncode == 0)
        self.assert_complete()
        self.assertNotIn("warn", archive.log())
        self.assertEqual(source.contents(), before)
        if self.program != ETCD:  # Since 3.5, etcd answers the read AuthStatus through its Raft log.
            self.assertEqual(source.call("maintenance/status")["raftIndex"], index)

    def test_reconnecting_to_a_quiet_compacted_source_makes_no_gap_and_no_base(self):
        source, archive = self.start_source()
        archive.start().catch_up().stop().start().catch_up()  # An empty store has no history either.
        source.call("lease/grant", ID=7, TTL=3600)
        source.put(b"\0leased", lease=7)
        revision = source.put(b"key")
        archive.catch_up()
        compact(source, revision)
        for _ in range(3):
            self.cluster.stop()
            self.cluster.run(self.program)
            archive.catch_up()
        archive.stop()
        source.put(b"while it was away")
        archive.start()
        self.assert_complete()
        self.assertEqual(len(archive.bases()), 1)
        self.assertNotIn("waiting to spare", archive.log())

    def test_an_outage_beyond_the_history_of_the_source_leaves_a_gap(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        kept = source.put(b"key", b"kept")
        archive.catch_up().stop()
        lost, lost_time = source.put(b"key", b"lost"), now()
        compact(source, source.put(b"key", b"found"))
        archive.start()
        self.assert_complete(generations=2)
        self.assertRegex(archive.status().stdout, "Gap from .* because the source had compacted")
        self.assertEqual(archive.values(kept), {"key": "kept"})
        for moment in (lost, lost_time):
            self.assertIn("in a gap", archive.refusal(moment))
            self.assertIn("in a gap", run("client", "get", "-from", archive.path, "-at", moment, "key").stderr)
        self.assertIn("changes may be missing", run("client", "history", "-from", archive.path, "key").stderr)

    def test_the_log_says_until_when_repeated_gaps_delay_a_base_and_a_restart_ends_the_wait(self):
        source, archive = self.start_source()
        for bases in (1, 2):
            # A base is visible before the archiver has counted it, which it does before it logs the base.
            archive.start().catch_up().wait("a counted base", lambda: archive.log().count("saved a base") == bases)
            archive.kill()  # A clean stop would end the delays.
            source.put(b"key")
            source.put(b"key")
            compact(source, source.put(b"key"))
        self.assertNotIn("delaying", archive.log())
        archive.start(interval="100s").wait_log("stop the archiver and start it again")
        until = re.search(r'delaying the next base.* until=(\S+) reason="gaps or damage', archive.log())[1]
        delay = datetime.datetime.fromisoformat(until) - datetime.datetime.fromisoformat(now())
        self.assertTrue(500 < delay.total_seconds() < 600, delay)  # The first delay is six intervals.
        self.assertIn("see the archiver's log", archive.status().stdout)
        archive.stop().start(interval="100s").wait("a base", lambda: len(archive.bases()) == 3)

    def test_the_log_says_that_failed_downloads_delay_a_base(self):
        source, archive = self.start_source()
        source.put(b"large", b"x" * 100_000)
        relay = self.start_relay()
        relay.disturb_bases(Relay.CUT)
        archive.start().wait_log("delaying the next base")
        self.assertRegex(archive.log(), r'until=\S+ reason="the last attempts to save a base have failed"')
        relay.heal()
        self.assert_complete()

    def test_segments_continue_through_writes_and_a_compaction_during_a_slow_base(self):
        source, archive = self.start_source()
        relay = self.start_relay()
        source.put(b"large", b"x" * 100_000)
        archive.start("-base-interval", "1h").catch_up().stop()
        relay.disturb_bases(Relay.HOLD)
        archive.start("-base-interval", "100ms").wait("the beginning of a base", relay.has_acted.is_set)
        expected = {}
        for number in range(3):
            source.put(b"key%d" % number)
            revision = delete(source, b"key%d" % (number - 1))
            expected[revision] = values_of(source)
            archive.catch_up()
            compact(source, revision)
        self.assertEqual(len(archive.bases()), 1)
        relay.heal()
        archive.wait("the slow base and another", lambda: len(archive.bases()) > 2)
        self.assertEqual(archive.bases()[1].last, 2)
        self.assert_complete()
        self.assertEqual({revision: archive.values(revision) for revision in expected}, expected)

    def test_a_compaction_exactly_at_a_delete_never_brings_the_key_back(self):
        source, archive = self.start_source()
        for key in (b"kept", b"seen", b"missed"):
            source.put(key)
        archive.start("-base-interval", "200ms").catch_up()
        seen = delete(source, b"seen")
        archive.catch_up()
        compact(source, seen)
        archive.wait("a base without the tombstone", lambda: archive.bases()[-1].first == seen)
        self.assert_complete()
        compact(source, missed := delete(source, b"missed"))
        archive.start()
        self.assert_complete(generations=2)
        self.assertEqual([list(archive.values(revision)) for revision in (seen - 1, seen, missed)],
                         [["kept", "missed", "seen"], ["kept", "missed"], ["kept"]])

    def test_a_change_that_was_received_late_has_an_interval_or_the_time_of_the_source(self):
        source, archive = self.start_source()
        source.put(b"key", b"old")
        archive.start().catch_up().process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, archive.process.pid, os.WSTOPPED)  # Its threads run on until the signal is handled.
        before = now()
        source.put(b"key", b"new")
        after = now()
        archive.wait("a lag", lambda: archive.status("-max-lag", "3500ms").returncode == 1)
        archive.process.send_signal(signal.SIGCONT)
        self.assert_complete()
        change = archive.history("key")[0]
        result = run("export", "-at", after, archive.path, f"{archive.path}.db")
        revision = int(re.search(r"at revision (\d+)", result.stdout)[1])
        if self.program == ETCD:
            self.assertTrue(change["not_before"] < before < after < change["time"], change)
            self.assertIn("The archiver was behind", result.stderr)
        else:
            self.assertTrue(before < change["time"] < after, change)
            self.assertEqual((revision, result.stderr), (revision_of(source), ""))


class OutagesOfEtcd(OutagesOfGraftd):
    program = ETCD
