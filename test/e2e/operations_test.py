"""For who runs nodes: a file of settings, a check before the start, systemd, logs for programs."""

import json
import os
import socket
import unittest

from harness import Cluster, Ports, graftd, request, run_graftd, wait_until


def files_in(directory):
    return sorted(os.path.join(path, name) for path, _, names in os.walk(directory)
                  for name in names)


class Operated(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.node = self.cluster.nodes[0]

    def start_with(self, **environment):
        words = [f"{name}={value}" for name, value in environment.items()]
        command = self.node.command()
        self.node.command = lambda *_: ["env", *words, *command]
        self.node.start()

    def settings(self, *more):
        path = os.path.join(self.cluster.directory, "node.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join(["# a node", "id = node0",
                                  f"haddr = 127.0.0.1:{self.node.http_port}",
                                  f"raddr = 127.0.0.1:{self.node.raft_port}",
                                  f"data-dir = {self.node.directory}", *more]))
        return path

    def test_a_node_is_started_by_its_file(self):
        path = self.settings("log-format = json", "events = nowhere")
        self.node.command = lambda *_: ["env", "GRAFTD_EVENTS=-", graftd(), "node", "-config", path]
        self.node.start()
        self.cluster.wait_leader()
        self.assertEqual(self.node.status()["id"], "node0")
        wait_until("events where the environment wants them",
                   lambda: os.path.getsize(self.node.log_path("out")) > 0)
        wait_until("a line", lambda: "elected leader" in self.node.stderr())
        lines = [json.loads(line) for line in self.node.stderr().splitlines()]
        self.assertEqual({line["node"] for line in lines}, {"node0"})

    def test_what_is_wrong_in_the_file_is_told_with_its_line(self):
        for line, sentence in (("hartbeat = 1s", 'unknown setting "hartbeat"; did you mean heartbeat?'),
                               ("heartbeat = 5", '-heartbeat: "5" has no unit')):
            run = run_graftd("node", "-config", self.settings(line))
            self.assertEqual(run.returncode, 2)
            self.assertIn("line 6 of ", run.stderr.decode())
            self.assertIn(sentence, run.stderr.decode())

    def test_a_check_finds_what_would_hinder_a_node_and_leaves_nothing(self):
        words = ["node", "check", "-config", self.settings()]
        run = run_graftd(*words)
        self.assertEqual(run.returncode, 0, run.stdout)
        self.assertRegex(run.stdout.decode(), r"(?m)^\w+ +disk +fsync latency over \d+ writes: p50 ")
        self.assertEqual(files_in(self.cluster.directory), [self.settings()])
        self.cluster.start()
        before = files_in(self.cluster.directory)
        run = run_graftd(*words)
        self.assertEqual(run.returncode, 1, run.stdout)
        for sentence in ("error    ports      -haddr: cannot listen on "
                         f"127.0.0.1:{self.node.http_port}: Address already in use",
                         "is this node already running?"):
            self.assertIn(sentence, run.stdout.decode())
        self.assertEqual(files_in(self.cluster.directory), before)

    def test_a_check_asks_the_members_and_judges_the_address_that_they_are_told(self):
        self.cluster.start()
        other = ["node", "check", "-id", "node1", "-haddr", f"127.0.0.1:{Ports.allocate()}", "-raddr",
                 f"127.0.0.1:{Ports.allocate()}", os.path.join(self.cluster.directory, "node1")]
        run = run_graftd(*other, "-join", f"127.0.0.1:{self.node.http_port}")
        self.assertEqual(run.returncode, 0, run.stdout)
        self.assertIn("is reachable, and its clock differs by less than", run.stdout.decode())
        self.assertNotIn("already", run.stdout.decode())
        other[3] = "node0"
        run = run_graftd(*other, "-join", f"127.0.0.1:{self.node.http_port}")
        self.assertEqual(run.returncode, 1, run.stdout)
        self.assertIn("member node0 is already running at", run.stdout.decode())
        run = run_graftd(*other, "-insecure", "-join", f"192.0.2.1:{self.node.http_port}")
        self.assertEqual(run.returncode, 1, run.stdout)
        self.assertIn("is a loopback address; use one", run.stdout.decode())
        self.assertIn("no -join address passed the check", run.stdout.decode())

    def test_a_directory_with_files_of_others_is_asked_about(self):
        os.mkdir(self.node.directory)
        with open(os.path.join(self.node.directory, "letter.txt"), "w", encoding="utf-8") as file:
            file.write("mine")
        sentence = f"{self.node.directory} has no node data yet, but contains other files: letter.txt; is it"
        run = run_graftd("node", "check", "-config", self.settings())
        self.assertEqual(run.returncode, 0, run.stdout)
        self.assertIn(f"warning  directory  {sentence}", run.stdout.decode())
        self.cluster.start()
        self.cluster.wait_leader()
        self.assertIn(sentence, self.node.stderr())
        self.assertEqual(self.node.terminate(), 0)
        self.node.start()
        self.assertEqual(self.node.stderr().count("letter.txt"), 1)
        self.assertEqual(self.node.stderr().count("mode=bootstrap"), 1)
        wait_until("its return", lambda: "mode=restart" in self.node.stderr())

    def test_systemd_hears_when_it_serves_and_when_it_ends(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.settimeout(15)
            name = f"graftd-test-{os.getpid()}-{self.node.http_port}"
            manager.bind("\0" + name)
            self.start_with(NOTIFY_SOCKET="@" + name, WATCHDOG_USEC="5000000")
            heard = []
            while "READY=1" not in heard:
                heard += manager.recv(4096).decode().split("\n")
            self.assertEqual(request(self.node.http_port, "GET", "/livez").status, 200)
            while not any(line.startswith("STATUS=leader in term") for line in heard):
                heard += manager.recv(4096).decode().split("\n")
            self.assertIn("WATCHDOG=1", heard)
            self.assertEqual(self.node.terminate(), 0)
            while "STOPPING=1" not in heard:
                heard += manager.recv(4096).decode().split("\n")

    def test_the_journal_gets_priorities_and_no_second_time(self):
        with open(self.node.log_path("err"), "ab") as errors:
            facts = os.fstat(errors.fileno())
        self.start_with(JOURNAL_STREAM=f"{facts.st_dev}:{facts.st_ino}")
        self.cluster.wait_leader()
        wait_until("a line", lambda: "elected leader" in self.node.stderr())
        for line in self.node.stderr().splitlines():
            self.assertRegex(line, r"^<[3467]>node0 \w+: ")

    def test_readiness_has_its_reasons(self):
        self.cluster.start()
        wait_until("readiness", lambda: self.node.request("GET", "/readyz").status == 200)
        text = self.node.request("GET", "/readyz").body.decode()
        self.assertRegex(text, r"^ok: node0 is the leader in term \d+\nok: this node is a voter\nok: .*\n$")


if __name__ == "__main__":
    unittest.main()
