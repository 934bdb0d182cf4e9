"""Compares the verdicts of vizor and `graftd client status` with what clients of real members experience.

GRAFTD_SEED selects the order and the targets of the faults.
"""

import contextlib
import glob
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import time

from system.e2e.monitoring.trouble_case import TroubleCase
from harness import (Cluster, Vizor, chaos, http_connection, in_own_network, is_sanitized, request, run_client,
                     run_graftd, slow_disk, wait_until)

FAILURES_MAX_S = 15  # A longer stretch of failures must not be shown as healthy.
REPORT_AGE_S = 5  # A verdict may describe this long ago, including delays on a loaded machine.
CLIENT_HOST = "127.0.0.2"  # The observers use 127.0.0.1, so that a firewall can tell them apart.
CLEAR = "`graftd chaos clear`"


def headline(vizor):
    now = vizor.get_json("/api/story")["now"]
    return " ".join(part for sentence in now["title"] for part in sentence if isinstance(part, str))


class Observers(TroubleCase):
    def test_two_clusters_with_the_same_member_name(self):
        self.start(Cluster(1))
        other = self.enterContext(Cluster(1)).start()
        endpoints = f"{self.cluster.endpoints()},{other.endpoints()}"
        vizor = self.enterContext(Vizor(self.cluster.directory, "serve", "-nodes", endpoints))
        wait_until("the headline", lambda: "different clusters" in headline(vizor))
        status = run_client("-endpoints", endpoints, "status")
        self.assertEqual(status.returncode, 1)
        self.assertIn(b"These members belong to different clusters.", status.stdout)

    def test_both_sides_report_a_split_for_as_long_as_it_lasts(self):
        sides = [self.enterContext(Cluster(1)).start() for _ in range(2)]
        first, second = (side.nodes[0] for side in sides)
        peers = ",".join(side.endpoints() for side in sides)

        def foreign_peers(node):
            return int(re.search(rb"\ngraftd_foreign_peers (\d+)", request(node.http_port, "GET", "/metrics").body)[1])

        for side in sides:
            side.wait_leader().terminate()
        for side in sides:
            side.nodes[0].start("-peers", peers)
            side.wait_leader()
            time.sleep(3)  # The first member has finished the surveys of its start when the second appears.
        vizors = [self.enterContext(Vizor(side.directory, "serve", "-nodes", side.endpoints())) for side in sides]
        for vizor in vizors:
            wait_until("the headline", lambda: "has a peer in another cluster" in headline(vizor))
        for _ in range(20):  # A member forgets an answer after 15 s.
            self.assertEqual([foreign_peers(first), foreign_peers(second)], [1, 1])
            time.sleep(1)
        for self.cluster, other in zip(sides, reversed(sides)):
            findings = self.expect("cluster-id-mismatch", self.cluster.nodes[0], other.endpoints())
            self.assertEqual(findings["cluster-id-mismatch"]["severity"], "critical")
            self.assertNotIn("repeated-warning", findings)
            self.assertEqual(self.cluster.client("status").returncode, 1)
        second.terminate()
        wait_until("the end of the split", lambda: "another cluster" not in headline(vizors[0]), 40, 0.5)
        self.assertEqual(foreign_peers(first), 0)
        self.assertEqual(sides[0].client("status").returncode, 0)

    def test_a_survivor_reports_that_it_has_no_quorum(self):
        self.start()
        vizor = self.enterContext(Vizor(self.cluster.directory, "serve", "-nodes", self.cluster.endpoints()))
        wait_until("health", lambda: headline(vizor).startswith("All is well."))
        wait_until("health through a follower", lambda: b"All is well." in self.follower.client("status").stdout)
        for node in self.cluster.nodes[1:]:
            node.kill()
        expected = ("node0 has no quorum: it reaches 1 of 3 voters, so its writes fail. "
                    "node1 and node2 are unreachable.")
        wait_until("the headline", lambda: headline(vizor) == expected)
        status = self.cluster.nodes[0].client("status")
        self.assertEqual(status.returncode, 1)
        self.assertIn(expected + " Start or resume the other voters.", status.stdout.decode())
        self.assertIn("See docs/operations/troubleshooting.md#no-leader.", status.stdout.decode())

    def test_an_attached_vizor_distinguishes_a_shutdown_from_the_kill_of_all_members(self):
        self.start()
        vizor = self.enterContext(Vizor(self.cluster.directory, "serve", "-nodes", self.cluster.endpoints()))

        def present():
            return json.dumps(vizor.get_json("/api/story") | {"moments": None})

        def wait_for(text):
            try:
                wait_until(text, lambda: text in present(), interval_s=0.1)
            except AssertionError:
                print(*(incident["title"] for incident in vizor.get_json("/api/story")["incidents"]), sep="\n")
                raise
        wait_for("3 of 3 voters")
        wait_for("Leader for")
        self.follower.terminate()
        wait_for("asked to stop")
        self.follower.start()
        wait_for("All is well.")
        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in self.cluster.nodes:
            node.kill()
        wait_for("The state of the cluster is unknown.")
        for node in self.cluster.nodes:
            node.start()
        wait_for("node0, node1 and node2")

    def test_events_that_wait_for_the_disk_do_not_date_a_stop_too_early(self):
        cluster = Cluster(3, flags=["-election-timeout", "3s"])
        delay = pathlib.Path(cluster.directory, "delay")
        for node in cluster.nodes:
            node.environment = slow_disk(cluster.directory, str(delay))
        self.start(cluster)
        vizor = self.enterContext(Vizor(cluster.directory, "serve", "-nodes", cluster.endpoints()))
        wait_until("health", lambda: headline(vizor).startswith("All is well."))

        def stops():
            return [step["at"] for incident in vizor.get_json("/api/story")["incidents"]
                    for step in incident["steps"] if step["icon"] == "stop"]

        delay.write_text("600000", encoding="ascii")
        self.repeat(lambda: self.leader.request("PUT", "/v1/kv/color", b"blue"))
        wait_until("a report during the write", lambda: self.leader.status()["health"].get("fsync_pending_us"))
        killed_us = time.time_ns() // 1000
        self.follower.kill()
        wait_until("a report of the loss", lambda: any(
            peer.get("lost") and peer["id"] == self.follower.id for peer in self.leader.status()["health"]["peers"]))
        delay.unlink()
        self.assertGreaterEqual(min(wait_until("the stop", stops)), killed_us)
        self.leader.put("color", "green")
        events = [json.loads(line) for line in self.leader.request("GET", "/v1/events").body.splitlines()]
        ages_us = [event["wall"] - event["d"]["time_us"] for event in events if event["type"] == "node.stat"]
        self.assertGreaterEqual(min(ages_us), 0)

    def test_replayed_reports_are_not_current(self):
        self.start(Cluster(1))
        wait_until("reports", lambda: self.leader.status()["health"]["uptime_us"] > 2e6)
        events = [json.loads(line) for line in self.leader.request("GET", "/v1/events").body.splitlines()]
        for shift_us in (-3600 * 10**6, 3600 * 10**6):
            with Vizor(self.cluster.directory) as vizor:
                lines = "".join(json.dumps({**event, "wall": event["wall"] + shift_us}) + "\n" for event in events)
                request(vizor.port, "POST", "/ingest", lines, headers={"Content-Type": "application/x-ndjson"})
                writes = wait_until("a verdict", lambda: vizor.get_json("/api/story")["now"].get("writes"))
                self.assertEqual(writes, "unknown")


def plain(text):
    """Flattens a text of the story, or a list of them."""
    if isinstance(text, list):
        return "".join(plain(part) + " " * isinstance(part, list) for part in text)
    return text if isinstance(text, str) else text["t"]


class Experiments(TroubleCase):
    """Breaks real clusters as a student would."""

    def watch(self, size=3, flags=()):
        cluster = Cluster(size, flags)
        self.vizor = self.enterContext(Vizor(cluster.directory))
        cluster.flags += ["-trace", "full", "-vizor", self.vizor.url]
        self.start(cluster)
        self.followers = [node for node in cluster.nodes if node is not self.leader]
        self.both_say("All is well.", f"{size // 2} may fail")

    def story(self):
        return self.vizor.get_json("/api/story")

    def both_say(self, *texts):
        """Waits until the verdict and the findings of both observers have all `texts`, and returns what they say."""
        said = []

        def agree():
            story = self.story()
            findings = [finding for finding in story.get("findings", []) if finding["ongoing"]]
            said[:] = [self.cluster.client("status").stdout.decode(),
                       plain(story["now"]["title"]) + json.dumps([story["now"], findings])]
            return all(text in output for text in texts for output in said)
        try:
            wait_until(f"{texts}", agree, interval_s=0.2)
        except AssertionError:
            print(*said, sep="\n")
            raise
        return "\n".join(said)

    def incident(self, cause):
        return json.dumps(wait_until(f"an incident with the cause {cause}", lambda: next(
            (incident for incident in self.story()["incidents"] if incident.get("cause") == cause), None),
            interval_s=0.2))

    def inject(self, node, *arguments):
        chaos(node, *arguments).check_returncode()

    def check_write(self, node):
        self.assertEqual(node.client("-timeout", "10s", "put", "a", "b").returncode, 0)

    def test_a_long_delay_is_never_called_a_partition(self):
        self.watch()
        self.inject(self.leader, "delay", "10s")
        self.both_say(f"{self.leader} is delayed.", "An injected delay", CLEAR, "none may fail",
                      f"Writes to {self.leader} fail.")
        wait_until("a long silence", lambda: self.leader.status()["health"]["peers"][0]["silent_us"] > 6e6)
        self.assertIn("Injected fault", self.incident("slow-link"))
        wait_until("the late heartbeats", lambda: any(
            peer["id"] == self.leader.id and peer.get("silent_us", 0) < 3e6
            for peer in self.follower.status()["health"]["peers"]), interval_s=0.2)
        self.inject(self.leader, "clear")
        self.both_say("All is well.", "1 may fail")
        self.assertNotIn("network-partition", json.dumps(self.story()))

    def test_a_delayed_leader_has_not_fallen_behind(self):
        self.watch()
        self.inject(self.leader, "delay", "200ms")
        self.assertNotIn("behind", self.both_say(f"{self.leader} has a network delay.", "for 200 ms", "none may fail"))

    def test_a_small_delay_neither_breaks_the_promise_nor_explains_a_kill(self):
        self.watch()
        self.inject(self.follower, "delay", "30ms")
        self.inject(self.leader, "delay", "5ms")
        self.both_say("for 30 ms", "1 may fail")
        self.leader.kill()
        self.check_write(self.follower)
        self.assertNotIn("delay", self.incident("process-stopped"))

    def test_followers_that_cannot_reach_each_other_cannot_replace_the_leader(self):
        self.watch()
        self.inject(self.followers[0], "partition", self.followers[1].id, "-direction", "out")
        self.both_say("An injected one-way partition", "none may fail")
        self.leader.kill()
        self.both_say("Writes are unavailable.", "have no quorum", CLEAR)
        self.assertNotEqual(self.follower.client("-timeout", "1s", "put", "a", "b").returncode, 0)

    def test_five_voters_keep_their_promise_beside_a_delayed_one(self):
        self.watch(5)
        self.inject(self.followers[-1], "delay", "10s")
        self.both_say("4 of 5 voters work normally, and 1 may fail.")
        self.assertIn("Injected fault", self.incident("slow-link"))
        self.leader.kill()
        self.check_write(self.follower)
        self.both_say("3 of 5 voters work normally, and none may fail.")
        self.assertNotIn("network-partition", json.dumps(self.story()))

    def test_a_split_with_the_leader_in_the_minority(self):
        self.watch(5)
        minority = sorted([self.leader, self.follower], key=str)
        for node in (self.follower, self.leader):
            for other in self.followers[1:]:
                self.inject(node, "partition", other.id)
        self.both_say("An injected partition", CLEAR, f"Writes to {minority[0]} and {minority[1]} fail.",
                      "none may fail")
        self.assertIn("Injected fault", self.incident("network-partition"))
        self.check_write(self.followers[-1])

    def test_the_outage_of_a_split_includes_the_election_timeout(self):
        self.watch(5, ["-election-timeout", "2s"])
        run_graftd("chaos", "split", f"{self.leader},{self.follower}",
                   "-endpoints", self.cluster.endpoints()).check_returncode()
        self.assertNotEqual(self.leader.put("impatient", "write", timeout=0.2).status, 200)
        failover = wait_until("the failover", lambda: next((
            incident for incident in self.story()["incidents"]
            if incident["kind"].startswith("leader-") and incident.get("leader")), None), interval_s=0.2)
        self.assertGreaterEqual(failover["no_writes_ms"], 1500, failover)
        self.assertIn("Writes were unavailable", plain(failover["impact"]))

    def test_provoked_elections_are_not_reported_as_churn(self):
        self.watch()
        for _ in range(3):
            self.inject(self.cluster.wait_leader(), "pause", "-for", "2500ms")
        leader = self.cluster.wait_leader()
        wait_until("three elections", lambda: any(node.status()["health"].get("elections", 0) >= 3
                                                  for node in self.cluster.nodes))
        self.inject(leader, "delay", "30ms")  # Its finding shows that vizor has a later report.
        self.both_say("for 30 ms")
        self.assertNotIn("leader-churn", json.dumps(self.story()))

    def test_a_restarted_node_is_not_called_down(self):
        self.watch(5)
        cut_off, healthy = self.followers[:2]
        for command in (["split", cut_off.id], ["kill", cut_off.id]):
            run_graftd("chaos", *command, "-endpoints", self.cluster.endpoints()).check_returncode()
        self.incident("process-stopped")
        wait_until("the restart", cut_off.start().status)
        self.check_write(healthy)
        self.both_say(f"Writes to {cut_off} fail.")
        wait_until("a true title", lambda: not any(
            " is down" in plain(incident["title"]) for incident in self.story()["incidents"]), interval_s=0.2)

    def test_the_advice_for_a_lost_quorum_includes_an_injected_partition(self):
        self.watch()
        self.inject(self.leader, "isolate")
        for node in self.followers:
            node.kill()
        self.both_say(f"{self.leader} has no quorum", "Start or resume", "Also end the injected fault")
        self.follower.start()
        self.inject(self.leader, "clear")
        self.check_write(self.leader)

    def test_a_voter_without_a_quorum_claims_nothing_about_the_others(self):
        self.watch()
        for node in self.followers:
            node.process.send_signal(signal.SIGSTOP)
        said = self.both_say(f"{self.leader} has no quorum: it reaches 1 of 3 voters, so its writes fail.")
        self.assertNotRegex(said, "force|are down|Writes are unavailable")
        self.assertEqual(self.story()["now"]["level"], "bad")


class Truth(TroubleCase):
    """Each fault is a generator that injects it, yields, and ends it."""

    def kill(self, nodes):
        for node in nodes:
            node.kill()
        yield
        for node in nodes:
            node.start()

    def pause(self, nodes):
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        yield
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)

    def isolate(self, nodes):
        for node in nodes:
            chaos(node, "isolate", "-for", f"{FAILURES_MAX_S + 2}s", "-detach").check_returncode()
        yield

    def freeze_disks(self, nodes):
        yield from self.set_files(nodes, "delay", str((FAILURES_MAX_S + 2) * 1000), "0")

    def skew_clocks(self, nodes):
        yield from self.set_files(nodes, "clock", self.random.choice(["+12", "-12", "+3600", "-3600"]), "+0")

    def hide(self, nodes):
        ports = ",".join(str(node.http_port) for node in nodes)
        subprocess.run(["nft", "-f", "-"], text=True, check=True, input=f"""table inet t {{ chain c {{
            type filter hook input priority 0; ip saddr 127.0.0.1 tcp dport {{{ports}}} drop; }}; }}\n""")
        yield
        subprocess.run(["nft", "delete", "table", "inet", "t"], check=True)

    def set_files(self, nodes, kind, during, after):
        for text in (during, after):
            for node in nodes:
                pathlib.Path(node.log_path("new")).write_text(text, encoding="ascii")
                os.rename(node.log_path("new"), node.log_path(kind))
            yield

    def use(self, node, method):
        with contextlib.closing(http_connection(node.http_port, 2, None)) as connection:
            connection.source_address = (CLIENT_HOST, 0)
            connection.request(method, "/v1/kv/key?timeout=1s", "value" if method == "PUT" else None)
            if connection.getresponse().status == 200:
                self.successes[node, method].append(time.time())

    def writes_between(self, begin, end, nodes=None):
        return sorted(at for node in nodes or self.cluster.nodes for at in self.successes[node, "PUT"]
                      if begin < at < end)

    def compare(self, observer, verdict, asked_at, findings):
        self.seen.add(verdict["writes"])
        previous, self.levels[observer] = self.levels.get(observer), verdict["level"]
        if previous == verdict["level"] == "bad":  # One sample can hit an election that fits between two writes.
            begin, end = asked_at - REPORT_AGE_S, time.time()
            # Unless the verdict rules out all writes, it speaks only of the members that have no quorum.
            named = [node for finding in findings for node in self.cluster.nodes
                     if finding["cause"] == "quorum-lost" and finding["ongoing"] and node.id in finding["members"]]
            times = [begin, *self.writes_between(begin, end, named if verdict["writes"] == "unknown" else None), end]
            self.assertGreater(max(b - a for a, b in zip(times, times[1:])), 0.2, verdict)
        any_write = max(self.successes[node, "PUT"][-1] for node in self.cluster.nodes)
        every_client = min(times[-1] for times in self.successes.values())
        for claim, last_success in (("available", any_write), ("ok", every_client)):
            if claim in (verdict["writes"], verdict["level"]):
                since = self.claimed_since.setdefault((observer, claim), asked_at)
                self.assertLess(asked_at - max(since, last_success), FAILURES_MAX_S, verdict)
            else:
                self.claimed_since.pop((observer, claim), None)

    def observe(self):
        """Checks both observers once, and returns true if all members serve."""
        asked_at = time.time()
        story = self.vizor.get_json("/api/story")
        self.compare("vizor", story["now"], asked_at, story.get("findings", []))
        for incident in story["incidents"]:
            begin = incident.get("no_writes_from", 0) / 1e6
            end = begin + incident.get("no_writes_ms", 0) / 1e3
            self.assertFalse(self.writes_between(begin + REPORT_AGE_S, end - REPORT_AGE_S), incident)
        status = self.cluster.client("status", "-o", "json")
        entries = json.loads(status.stdout)
        verdict = entries[0]["verdict"]
        self.compare("status", verdict, asked_at, [finding for entry in entries for finding in entry["findings"]])
        self.assertTrue(verdict["writes"] == "available" or status.returncode != 0, verdict)
        return status.returncode == 0 and story["now"]["writes"] == "available"

    @in_own_network
    def test_random_faults(self):
        faketime = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not faketime or is_sanitized():
            self.skipTest("needs faketime, and a build without sanitizers")
        self.random = random.Random(os.environ.get("GRAFTD_SEED", "1"))
        self.seen, self.levels, self.claimed_since = set(), {}, {}
        cluster = Cluster(3)
        for node in cluster.nodes:
            pathlib.Path(node.log_path("clock")).write_text("+0", encoding="ascii")
            node.environment = slow_disk(cluster.directory, node.log_path("delay"))
            node.environment |= {"LD_PRELOAD": f"{node.environment['LD_PRELOAD']}:{faketime[0]}",
                                 "FAKETIME_TIMESTAMP_FILE": node.log_path("clock"), "FAKETIME_CACHE_DURATION": "1",
                                 "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}
        self.start(cluster)
        self.vizor = self.enterContext(Vizor(cluster.directory, "serve", "-nodes", cluster.endpoints()))
        wait_until("a verdict", lambda: "writes" in self.vizor.get_json("/api/story")["now"])
        self.successes = {(node, method): [time.time()] for node in cluster.nodes for method in ("PUT", "GET")}
        for client in self.successes:
            self.repeat(lambda client=client: self.use(*client), 0.1)
        rounds = [[(self.hide, 2), (self.skew_clocks, 1)], [(self.isolate, 2)], [(self.freeze_disks, 3)]]
        rounds += [[(fault, self.random.randint(1, 2)), (self.hide, 1), (self.skew_clocks, 2)]
                   for fault in (self.kill, self.pause, self.isolate)]
        for faults in self.random.sample(rounds, len(rounds)):
            active = [fault(self.random.sample(cluster.nodes, count)) for fault, count in faults]
            for fault in active:
                next(fault)
            end = time.monotonic() + FAILURES_MAX_S + 2
            while time.monotonic() < end:
                self.observe()
                time.sleep(0.5)
            for fault in active:
                next(fault, None)
            wait_until("the recovery", self.observe, 60, 0.5)
        self.assertLessEqual({"available", "unavailable"}, self.seen)
