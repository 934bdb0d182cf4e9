"""What stands between a node and its users: balancers, rotations of logs, health checks."""

import os
import signal
import socket
import stat
import subprocess
import tempfile
import unittest

from harness import EVENTS, REPOSITORY, Cluster, Vizor, run_client, run_graftd, wait_until

HEALTH = os.path.join(REPOSITORY, "container", "health.sh")


def raw(port, text, host="127.0.0.1"):
    """All that the server says until it ends the connection."""
    with socket.create_connection((host, port), timeout=8) as connection:
        connection.sendall(text)
        return b"".join(iter(lambda: connection.recv(65536), b""))


def size_of(path):
    return os.path.getsize(path) if os.path.exists(path) else 0


class Between(unittest.TestCase):
    def test_a_plain_check_of_a_balancer_finds_a_node_ready(self):
        with Cluster(1) as cluster:
            cluster.start()
            cluster.wait_leader()
            port = cluster.nodes[0].http_port
            wait_until("readiness", lambda: b" 200 " in raw(port, b"GET /readyz HTTP/1.0\r\n\r\n"))
            refused = raw(port, b"GET /readyz HTTP/1.1\r\nConnection: close\r\n\r\n")
            self.assertIn(b" 400 ", refused)
            self.assertIn(b"\r\nX-Graftd-Served-By: node0\r\n", refused)

    def test_SIGHUP_opens_files_anew_and_ends_nobody(self):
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

    def test_SIGHUP_does_not_end_vizor(self):
        with tempfile.TemporaryDirectory() as directory, Vizor(directory) as vizor:
            os.rename(vizor.stderr_path, vizor.stderr_path + ".1")
            vizor.process.send_signal(signal.SIGHUP)
            wait_until("a new file", lambda: os.path.exists(vizor.stderr_path))
            self.assertTrue(vizor.is_live())

    def test_SIGPIPE_ends_nobody(self):
        with Cluster(1) as cluster, Vizor(cluster.directory) as vizor:
            node = cluster.start().wait_leader()
            for process in (node.process, vizor.process):
                process.send_signal(signal.SIGPIPE)
            self.assertTrue(node.is_leader())
            self.assertTrue(vizor.is_live())

    def test_a_key_that_reads_as_help_is_never_dropped_in_silence(self):
        for words in (["put", "k", "v", "-h"], ["get", "k", "--help"], ["del", "k", "-help"]):
            self.assertEqual(run_client(*words).returncode, 2, words)
        for words in (["help", "node"], ["node", "--help"]):
            self.assertIn(b"-raddr", run_graftd(*words).stdout)
        self.assertEqual(run_client("put", "--help").returncode, 0)


class Health(unittest.TestCase):
    """The images' check; a test says what the first process is, and curl only whom it asks."""

    def asked(self, *words, **environment):
        with tempfile.TemporaryDirectory() as tools:
            for name, text in (("curl", 'for last; do :; done; echo "$last"'),
                               ("tr", '[ "$1" = "\\\\0" ] || exec /usr/bin/tr "$@"; '
                                      'printf "%s\\n" ' + " ".join(f"'{word}'" for word in words))):
                path = os.path.join(tools, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/sh\n{text}\n")
                os.chmod(path, stat.S_IRWXU)
            path = f"{tools}:{os.environ['PATH']}"
            return subprocess.run(["sh", HEALTH], env={"PATH": path, **environment}, check=True,
                                  capture_output=True, text=True, timeout=10).stdout.strip()

    def test_it_asks_where_the_server_listens(self):
        for flags, address in (([], "127.0.0.1:11000"),
                               (["-haddr", "0.0.0.0:8000"], "127.0.0.1:8000"),
                               (["--haddr=10.0.0.1:81"], "10.0.0.1:81"),
                               (["-haddr=[::]:82"], "[::1]:82"),
                               (["-haddr", "[::1]"], "[::1]:11000"),
                               (["-haddr", "node0"], "node0:11000")):
            said = self.asked("graftd", "node", "-id", "node0", *flags, "/data")
            self.assertEqual(said, f"http://{address}/readyz")
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write("id = node0\nhaddr = 10.0.0.2:84\n")
            file.flush()
            self.assertEqual(self.asked("graftd", "node", "-config", file.name),
                             "http://10.0.0.2:84/readyz")
        self.assertEqual(self.asked("raftnode", "/data", GRAFTD_HADDR="10.0.0.1:83"),
                         "http://10.0.0.1:83/readyz")
        self.assertEqual(self.asked("graftd", "vizor", "serve", "-addr", "0.0.0.0:84"),
                         "http://127.0.0.1:84/livez")
        self.assertEqual(self.asked("bash"), "")


if __name__ == "__main__":
    unittest.main()


class Entrypoint(unittest.TestCase):
    """The images' first process, with a graftd that only tells what it was told."""

    def trusts(self, *words, **environment):
        with tempfile.TemporaryDirectory() as tools:
            for name, text in (("graftd", 'echo "$GRAFTD_INSECURE"'), ("id", "echo 10001")):
                path = os.path.join(tools, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/sh\n{text}\n")
                os.chmod(path, stat.S_IRWXU)
            run = subprocess.run(
                ["sh", os.path.join(os.path.dirname(HEALTH), "entrypoint.sh"), *words],
                env={"PATH": f"{tools}:{os.environ['PATH']}", **environment}, check=True,
                capture_output=True, text=True, timeout=10)
        self.assertEqual(run.stdout == "true\n", "runs with -insecure" in run.stderr)
        return run.stdout == "true\n"

    def test_a_server_trusts_its_network_and_says_so_unless_it_has_certificates(self):
        for line in ("node -id a /data/a", "node /data/a", "node graftd node", "vizor serve",
                     "vizor serve -docker"):
            self.assertTrue(self.trusts(*line.split()), line)
            self.assertFalse(self.trusts(*line.split(), "-certs", "/certs"), line)
            self.assertFalse(self.trusts(*line.split(), GRAFTD_CERTS="/certs"), line)
        for line in ("client get a", "node sh -c graftd", "node /bin/sh -c graftd"):
            self.assertFalse(self.trusts(*line.split()), line)
        with tempfile.NamedTemporaryFile("w") as file:
            self.assertTrue(self.trusts("node", "-config", file.name))
            print("certs = /certs", file=file, flush=True)
            self.assertFalse(self.trusts("node", "-config", file.name))
