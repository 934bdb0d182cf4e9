"""Compares the verdicts of vizor and `graftd client status` with what clients of real members experience.

GRAFTD_SEED selects the order and the targets of the faults.
"""

import contextlib
import glob
import json
import os
import pathlib
import random
import signal
import subprocess
import time

import harness
from harness import Cluster, Vizor, chaos, request, run_client, wait_until
from troubles_test import TroubleCase, in_own_network

FAILURES_MAX_S = 15  # A longer stretch of failures must not be shown as healthy.
REPORT_AGE_S = 5  # A verdict may describe this long ago, including delays on a loaded machine.
CLIENT_HOST = "127.0.0.2"  # The observers use 127.0.0.1, so that a firewall can tell them apart.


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

    def test_a_survivor_reports_that_it_has_no_leader(self):
        self.start()
        vizor = self.enterContext(Vizor(self.cluster.directory, "serve", "-nodes", self.cluster.endpoints()))
        wait_until("health", lambda: headline(vizor).startswith("All is well."))
        wait_until("health through a follower", lambda: b"All is well." in self.follower.client("status").stdout)
        for node in self.cluster.nodes[1:]:
            node.kill()
        expected = "node1 and node2 are unreachable. node0 has no leader."
        wait_until("the headline", lambda: headline(vizor) == expected)
        status = self.cluster.nodes[0].client("status")
        self.assertEqual(status.returncode, 1)
        self.assertIn(expected + " It is unknown whether writes are available.", status.stdout.decode())

    def test_an_attached_vizor_distinguishes_a_shutdown_from_the_kill_of_all_members(self):
        self.start()
        vizor = self.enterContext(Vizor(self.cluster.directory, "serve", "-nodes", self.cluster.endpoints()))

        def wait_for(text):
            try:
                wait_until(text, lambda: text in json.dumps(vizor.get_json("/api/story")), interval_s=0.1)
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
        wait_for("All three nodes")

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
        with contextlib.closing(harness.http_connection(node.http_port, 2, None)) as connection:
            connection.source_address = (CLIENT_HOST, 0)
            connection.request(method, "/v1/kv/key?timeout=1s", "value" if method == "PUT" else None)
            if connection.getresponse().status == 200:
                self.successes[node, method].append(time.time())

    def writes_between(self, begin, end):
        return sorted(at for node in self.cluster.nodes for at in self.successes[node, "PUT"] if begin < at < end)

    def compare(self, observer, verdict, asked_at):
        self.seen.add(verdict["writes"])
        previous, self.levels[observer] = self.levels.get(observer), verdict["level"]
        if previous == verdict["level"] == "bad":  # One sample can hit an election that fits between two writes.
            begin, end = asked_at - REPORT_AGE_S, time.time()
            times = [begin, *self.writes_between(begin, end), end]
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
        self.compare("vizor", story["now"], asked_at)
        for incident in story["incidents"]:
            begin = incident["from"] / 1e6
            end = begin + incident.get("no_writes_ms", 0) / 1e3
            self.assertFalse(self.writes_between(begin + REPORT_AGE_S, end - REPORT_AGE_S), incident)
        status = self.cluster.client("status", "-o", "json")
        verdict = json.loads(status.stdout)[0]["verdict"]
        self.compare("status", verdict, asked_at)
        self.assertTrue(verdict["writes"] == "available" or status.returncode != 0, verdict)
        return status.returncode == 0 and story["now"]["writes"] == "available"

    @in_own_network
    def test_random_faults(self):
        faketime = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not faketime or harness.is_sanitized():
            self.skipTest("needs faketime, and a build without sanitizers")
        self.random = random.Random(os.environ.get("GRAFTD_SEED", "1"))
        self.seen, self.levels, self.claimed_since = set(), {}, {}
        cluster = Cluster(3)
        for node in cluster.nodes:
            pathlib.Path(node.log_path("clock")).write_text("+0", encoding="ascii")
            node.environment = harness.slow_disk(cluster.directory, node.log_path("delay"))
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
