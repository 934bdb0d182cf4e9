"""Tests load balancer probes, log rotation, signals, and the container's health check and entrypoint."""

import os
import signal
import socket
import stat
import subprocess
import tempfile
import unittest

from harness import EVENTS, REPOSITORY, Cluster, Vizor, run_client, run_graftd, wait_until

HEALTH = os.path.join(REPOSITORY, "container", "health.sh")


def raw_request(port, text, host="127.0.0.1"):
    """Sends the bytes in `text` and returns everything received until the server closes the connection."""
    with socket.create_connection((host, port), timeout=8) as connection:
        connection.sendall(text)
        return b"".join(iter(lambda: connection.recv(65536), b""))


def size_of(path):
    return os.path.getsize(path) if os.path.exists(path) else 0


class ProbesAndSignals(unittest.TestCase):
    def test_an_http_1_0_probe_without_a_host_header_succeeds(self):
        with Cluster(1) as cluster:
            cluster.start()
            cluster.wait_leader()
            port = cluster.nodes[0].http_port
            wait_until("readiness", lambda: b" 200 " in raw_request(port, b"GET /readyz HTTP/1.0\r\n\r\n"))
            rejected = raw_request(port, b"GET /readyz HTTP/1.1\r\nConnection: close\r\n\r\n")
            self.assertIn(b" 400 ", rejected)
            self.assertIn(b"\r\nX-Graftd-Served-By: node0\r\n", rejected)

    def test_SIGHUP_reopens_the_output_files(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            events = os.path.join(cluster.directory, "events")
            for flags, files in ((EVENTS, [node.log_path("out")]), (["-events", events], [events])):
                node.start(*flags)
                cluster.wait_leader()
                for path in files:
                    wait_until("events", lambda path=path: size_of(path) > 0)
                    os.rename(path, path + ".1")
                node.process.send_signal(signal.SIGHUP)
                for path in files:
                    wait_until("events in a new file", lambda path=path: size_of(path) > 0)
                self.assertTrue(node.is_leader())
                os.rename(node.log_path("err"), node.log_path("err") + ".1")
                node.process.send_signal(signal.SIGHUP)
                wait_until("a new log", lambda: os.path.exists(node.log_path("err")))
                self.assertEqual(node.terminate(), 0)
                self.assertIn("shutting down", node.stderr())

    def test_SIGHUP_does_not_stop_vizor(self):
        with tempfile.TemporaryDirectory() as directory, Vizor(directory) as vizor:
            os.rename(vizor.log_path(), vizor.log_path() + ".1")
            vizor.process.send_signal(signal.SIGHUP)
            wait_until("a new file", lambda: os.path.exists(vizor.log_path()))
            self.assertTrue(vizor.is_live())

    def test_SIGPIPE_stops_neither_a_node_nor_vizor(self):
        with Cluster(1) as cluster, Vizor(cluster.directory) as vizor:
            node = cluster.start().wait_leader()
            for process in (node.process, vizor.process):
                process.send_signal(signal.SIGPIPE)
            self.assertTrue(node.is_leader())
            self.assertTrue(vizor.is_live())

    def test_a_help_flag_after_arguments_is_a_usage_error(self):
        for arguments in (["put", "k", "v", "-h"], ["get", "k", "--help"], ["del", "k", "-help"]):
            self.assertEqual(run_client(*arguments).returncode, 2, arguments)
        for arguments in (["help", "node"], ["node", "--help"]):
            self.assertIn(b"-raddr", run_graftd(*arguments).stdout)
        self.assertEqual(run_client("put", "--help").returncode, 0)


class Health(unittest.TestCase):
    """Tests container/health.sh.

    A fake `tr` supplies the command line of PID 1; a fake `curl` prints its URL.
    """

    def probed_url(self, *arguments, **environment):
        with tempfile.TemporaryDirectory() as tools:
            for name, text in (("curl", 'for last; do :; done; echo "$last"'),
                               ("tr", '[ "$1" = "\\\\0" ] || exec /usr/bin/tr "$@"; '
                                      'printf "%s\\n" ' + " ".join(f"'{argument}'" for argument in arguments))):
                path = os.path.join(tools, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/sh\n{text}\n")
                os.chmod(path, stat.S_IRWXU)
            path = f"{tools}:{os.environ['PATH']}"
            return subprocess.run(["sh", HEALTH], env={"PATH": path, **environment}, check=True,
                                  capture_output=True, text=True, timeout=10).stdout.strip()

    def test_the_health_check_probes_the_listen_address(self):
        for flags, address in (([], "127.0.0.1:11000"),
                               (["-haddr", "0.0.0.0:8000"], "127.0.0.1:8000"),
                               (["--haddr=10.0.0.1:81"], "10.0.0.1:81"),
                               (["-haddr=[::]:82"], "[::1]:82"),
                               (["-haddr", "[::1]"], "[::1]:11000"),
                               (["-haddr", "node0"], "node0:11000")):
            url = self.probed_url("graftd", "node", "-id", "node0", *flags, "/data")
            self.assertEqual(url, f"http://{address}/readyz")
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write("id = node0\nhaddr = 10.0.0.2:84\n")
            file.flush()
            self.assertEqual(self.probed_url("graftd", "node", "-config", file.name),
                             "http://10.0.0.2:84/readyz")
        self.assertEqual(self.probed_url("raftnode", "/data", GRAFTD_HADDR="10.0.0.1:83"),
                         "http://10.0.0.1:83/readyz")
        self.assertEqual(self.probed_url("graftd", "vizor", "serve", "-addr", "0.0.0.0:84"),
                         "http://127.0.0.1:84/livez")
        self.assertEqual(self.probed_url("bash"), "")


class Entrypoint(unittest.TestCase):
    """Tests container/entrypoint.sh with a fake graftd that prints GRAFTD_INSECURE."""

    def runs_insecure(self, *arguments, **environment):
        with tempfile.TemporaryDirectory() as tools:
            for name, text in (("graftd", 'echo "$GRAFTD_INSECURE"'), ("id", "echo 10001")):
                path = os.path.join(tools, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/sh\n{text}\n")
                os.chmod(path, stat.S_IRWXU)
            run = subprocess.run(
                ["sh", os.path.join(os.path.dirname(HEALTH), "entrypoint.sh"), *arguments],
                env={"PATH": f"{tools}:{os.environ['PATH']}", **environment}, check=True,
                capture_output=True, text=True, timeout=10)
        self.assertEqual(run.stdout == "true\n", "runs with -insecure" in run.stderr)
        return run.stdout == "true\n"

    def test_a_server_without_certificates_runs_insecure_and_warns(self):
        for line in ("node -id a /data/a", "node /data/a", "node graftd node", "vizor serve",
                     "vizor serve -docker"):
            self.assertTrue(self.runs_insecure(*line.split()), line)
            self.assertFalse(self.runs_insecure(*line.split(), "-certs", "/certs"), line)
            self.assertFalse(self.runs_insecure(*line.split(), GRAFTD_CERTS="/certs"), line)
        for line in ("client get a", "node sh -c graftd", "node /bin/sh -c graftd"):
            self.assertFalse(self.runs_insecure(*line.split()), line)
        with tempfile.NamedTemporaryFile("w") as file:
            self.assertTrue(self.runs_insecure("node", "-config", file.name))
            print("certs = /certs", file=file, flush=True)
            self.assertFalse(self.runs_insecure("node", "-config", file.name))
