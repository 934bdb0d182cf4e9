"""Tests scripts/demo.sh, which starts a three-node cluster and vizor."""

import os
import re
import signal
import socket
import subprocess
import tempfile
import unittest

import harness
from harness import Ports, clean_environment, serial

LEADER_IN_UI_MS_MAX = 5000


class Demo(unittest.TestCase):
    def setUp(self):
        self.base_port = Ports.allocate(3, offsets=(0, 1000))  # The client ports and the peer ports.
        self.vizor_port = Ports.allocate()
        self.command = [os.path.join(harness.REPOSITORY, "scripts", "demo.sh"),
                        "--build", os.path.dirname(os.path.abspath(harness.graftd())),
                        "--base-port", str(self.base_port), "--vizor-port", str(self.vizor_port)]

    @serial
    def test_the_demo_works_twice_in_a_row_on_the_same_data(self):
        data = tempfile.TemporaryDirectory()
        self.addCleanup(data.cleanup)
        for _ in range(2):
            run = subprocess.run([*self.command, "--exit", "--data", data.name], stdin=subprocess.DEVNULL,
                                 capture_output=True, text=True, timeout=60,
                                 env=clean_environment())
            self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
            self.assertIn("\nkj\n", run.stdout)
            self.assertIn(f"http://127.0.0.1:{self.vizor_port}/", run.stdout)
            elapsed = int(re.search(r"(\d+) ms after the start", run.stdout).group(1))
            print(f"         demo: a leader in the web UI after {elapsed} ms")
            self.assertLess(elapsed, LEADER_IN_UI_MS_MAX)
            self.assertTrue(Ports.is_free(self.base_port), "a node outlived the demo")

    def test_a_port_in_use_is_reported_and_no_files_remain(self):
        with socket.socket() as occupied, tempfile.TemporaryDirectory() as directory:
            occupied.bind(("127.0.0.1", self.base_port + 1))
            occupied.listen()
            run = subprocess.run([*self.command, "--exit"], stdin=subprocess.DEVNULL,
                                 capture_output=True, text=True, timeout=30,
                                 env={**clean_environment(), "TMPDIR": directory})
            self.assertEqual(run.returncode, 1)
            self.assertIn(f"port {self.base_port + 1} is in use", run.stderr)
            self.assertEqual(os.listdir(directory), [])

    def test_ctrl_c_stops_everything(self):
        with tempfile.TemporaryDirectory() as directory:
            process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, text=True,
                                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                       start_new_session=True,
                                       # A background job inherits SIGINT as ignored.
                                       preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
                                       env={**clean_environment(), "TMPDIR": directory})
            output = ""
            for line in process.stdout:
                output += line
                if "Ctrl-C" in line:
                    break
            os.killpg(process.pid, signal.SIGINT)
            process.stdout.close()
            self.assertEqual(process.wait(15), 130, output)
            self.assertEqual(os.listdir(directory), [])
            self.assertTrue(Ports.is_free(self.base_port), "a node outlived the demo")

    def test_a_usage_error_exits_with_2(self):
        for arguments in (["--nonsense"], ["--base-port", "x"], ["--base-port"], ["-p", "65000"]):
            run = subprocess.run([self.command[0], *arguments], stdin=subprocess.DEVNULL,
                                 capture_output=True, text=True, timeout=10)
            self.assertEqual(run.returncode, 2, arguments)
            self.assertIn("Try: scripts/demo.sh --help", run.stderr)
