"""Injects faults into a live cluster, and checks the findings in Chromium and in `graftd client status`.

vizor receives the events through a relay that blanks the announcements of injected faults. The
screenshots are saved in build/ui.
"""

import contextlib
import http.server
import json
import os
import re
import pathlib
import shutil
import signal
import subprocess
import threading
import time
import unittest

import pytest

from harness import Cluster, Vizor, chaos, fake_time, request, slow_disk, wait_until

HERE = os.path.dirname(os.path.abspath(__file__))
DETECTION_S = 10


class Relay(http.server.BaseHTTPRequestHandler):
    """Forwards events to vizor and records them. A fault's events get a type that vizor ignores."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).replace(b'"type":"fault.', b'"type":"hidden.')
        self.server.recording.append(body)
        headers = {name: self.headers[name] for name in ("Content-Type", "User-Agent")}
        self.send_response(request(self.server.vizor_port, "POST", self.path, body, headers=headers).status)
        self.send_header("Content-Length", "0")
        self.send_header("Connection", "close")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.mark.serial
@pytest.mark.usefixtures("io_threads")
class Findings(unittest.TestCase):
    def start(self, secure=False):
        """Starts vizor, a browser and a cluster under load."""
        self.cluster = self.enterContext(Cluster(3, secure=secure))
        self.vizor = self.enterContext(Vizor(self.cluster.directory))
        self.browser = self.enterContext(subprocess.Popen(
            ["node", os.path.join(HERE, "browser", "home_driver.mjs"), self.vizor.url + "/"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.view()
        self.relay = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay))
        self.relay.vizor_port, self.relay.recording = self.vizor.port, []
        threading.Thread(target=self.relay.serve_forever).start()
        self.addCleanup(self.relay.shutdown)
        for node in self.cluster.nodes:
            node.environment = slow_disk(self.cluster.directory, node.log_path("delay"))
        self.cluster.flags += ["-vizor", f"http://127.0.0.1:{self.relay.server_port}", "-quota-bytes", "4MiB"]
        self.leader = self.cluster.start().wait_leader()
        self.followers = [node for node in self.cluster.nodes if node is not self.leader]
        for node in self.cluster.nodes:
            self.start_load(node)
        self.wait_for_all_metrics()

    def start_load(self, node):
        stopped = threading.Event()

        def write():
            while not stopped.wait(0.03):
                with contextlib.suppress(OSError):
                    node.put(node.id, "x" * 200, timeout=1)
        thread = threading.Thread(target=write)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stopped.set)

    def view(self, command=""):
        print(command, file=self.browser.stdin, flush=True)
        return json.loads(self.browser.stdout.readline())

    def capture(self, name):
        self.assertEqual(self.view(name), [])

    def wait_for_all_metrics(self):
        wait_until("a complete member table", lambda: 3 == sum(
            "–" not in "".join(row) for row in self.view()["rows"]), interval_s=0.2)

    def delay_fsync(self, node, ms):
        pathlib.Path(node.log_path("delay")).write_text(str(ms), encoding="ascii")

    def expect(self, cause, nodes, text):
        """Waits until Health shows `cause` for exactly `nodes`, and requires the same of the client."""
        expected = sorted((cause, node.id) for node in nodes)
        wait_until(f"{expected} in Health", lambda: expected == sorted(
            (card["cause"], card["members"]) for card in self.view()["findings"]
            if text in card["text"] and card["members"] in card["text"]), DETECTION_S, 0.2)
        self.assertEqual(len(self.view()["findings"]), len(expected), self.view())
        self.assertEqual(self.client_findings(), expected)

    def client_findings(self):
        entries = json.loads(self.cluster.client("status", "-o", "json").stdout)
        return sorted({(finding["cause"], " ".join(finding["members"]))
                       for entry in entries for finding in entry["findings"]})

    def test_a_rolling_restart_under_load_has_no_finding(self):
        self.start()
        for node in self.cluster.nodes:
            node.terminate()
            if node is self.leader:
                wait_until("a silence beyond the threshold", lambda: any(
                    peer["silent_us"] > 4.5e6 for peer in self.followers[0].status()["health"]["peers"]),
                    interval_s=0.2)
            self.assertEqual(self.client_findings(), [])
            node.start()
            self.cluster.wait_leader()
        self.wait_for_all_metrics()
        self.capture("healthy")
        self.assertEqual((self.view()["findings"], self.client_findings()), ([], []))

    def test_slow_follower_disks_are_found_live_and_in_the_recording(self):
        self.start()
        self.delay_fsync(self.followers[0], 300)
        self.delay_fsync(self.followers[1], 600_000)
        self.expect("slow-disk", self.followers, "has a slow disk")
        self.capture("slow-followers")
        self.assertEqual(sorted(self.view()["roles"]), ["follower", "follower", "leader"])
        self.assertIn(f"warning [slow-disk]: {self.followers[0].id} has a slow disk",
                      self.cluster.client("status").stdout.decode())
        recording = pathlib.Path(self.cluster.directory, "run.ndjson")
        recording.write_bytes(b"".join(self.relay.recording))
        with Vizor(self.cluster.directory, "replay", recording) as replay:
            replayed = json.dumps(replay.get_json("/api/story")["findings"])
        for node in self.followers:
            self.assertIn(f"{node.id} has a slow disk", replayed)

    def test_a_slow_leader_disk(self):
        self.start()
        self.delay_fsync(self.leader, 300)
        self.expect("slow-disk", [self.leader], "has a slow disk")

    def test_a_one_way_partition(self):
        self.start()
        chaos(self.leader, "isolate", "-direction", "in").check_returncode()
        self.expect("network-partition", [self.leader], "one-way")
        self.capture("partition")

    def test_a_paused_member_is_unreachable_until_it_resumes(self):
        self.start()
        self.leader.process.send_signal(signal.SIGSTOP)
        self.expect("peer-unreachable", [self.leader], "is unreachable")
        self.leader.process.send_signal(signal.SIGCONT)
        self.expect("process-paused", [self.leader], "was paused")
        self.capture("paused")

    def test_the_member_table_shows_a_failover_as_soon_as_the_headline_does(self):
        self.start()
        self.leader.kill()
        view = wait_until("the failover", lambda: (view := self.view()) and
                          view["leader"] not in (None, self.leader.id) and view)
        leaders = [row[0] for row in view["rows"] if re.search(r"(?<!no )leader", row[0])]
        self.assertEqual(len(leaders), 1, view["rows"])
        self.assertNotIn(self.leader.id, leaders[0])

    def test_a_full_quota(self):
        self.start()
        wait_until("a rejected write", lambda: self.leader.put(str(time.time()), "x" * 200_000).status != 200)
        self.expect("quota-exceeded", self.cluster.nodes[:1], "is full")
        rejection = self.cluster.client("put", "key", "x" * 100_000).stderr.decode()
        self.assertIn("nothing was written", rejection)
        self.assertNotIn("outcome unknown", rejection)

    @unittest.skipUnless(shutil.which("openssl") and shutil.which("faketime"), "needs openssl and faketime")
    def test_an_expired_certificate(self):
        self.start(secure=True)
        node = self.followers[0]
        # A node does not load an expired certificate, so this one is valid for six more seconds.
        subprocess.run("openssl x509 -x509toreq -copy_extensions copy -in tls.crt -key tls.key | "
                       f"{fake_time(-86394)} openssl x509 -req -copy_extensions copy -days 1 "
                       "-CA ../ca.crt -CAkey ../ca.key -out new.crt && mv new.crt tls.crt",
                       shell=True, cwd=self.cluster.certs(node.id), check=True, capture_output=True)
        self.expect("peer-certificate", [node], "expires in")
        wait_until("the expiry in Health", lambda: [True] == [
            f"certificate of {node.id} expired" in card["text"] for card in self.view()["findings"]], DETECTION_S, 0.2)
        wait_until("the expiry in the client", lambda: b"has expired." in self.cluster.client("status").stdout)
        self.assertEqual(self.client_findings(), [("peer-certificate", node.id)])
