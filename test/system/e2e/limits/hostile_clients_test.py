"""Tests connection floods, stalled uploads, gzip bombs, forged events and dropping root privileges."""

import contextlib
import gzip
import http.server
import json
import os
import pathlib
import shutil
import socket
import tempfile
import threading
import time
import unittest
from concurrent import futures

import pytest

from harness import REPOSITORY, Cluster, FileLimitedNode, Vizor, graftd, request, wait_until

LIVEZ_REQUEST = b"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"


def partial_upload(path, content_length):
    """Returns a request with just over half of its body, enough for the server to reserve the full size."""
    header = f"POST {path} HTTP/1.1\r\nHost: a\r\nContent-Length: {content_length}\r\n\r\n"
    return header.encode() + bytes(content_length // 2 + 1)


@contextlib.contextmanager
def open_connections(port, count, payload):
    """Opens `count` connections, sends `payload` on each and keeps them open during the context."""
    with contextlib.ExitStack() as connections, futures.ThreadPoolExecutor(8) as pool:
        def connect(_):
            connection = connections.enter_context(socket.create_connection(("127.0.0.1", port), 30))
            with contextlib.suppress(ConnectionError):  # The server may have evicted the connection.
                connection.sendall(payload)
        list(pool.map(connect, range(count)))
        yield


class ConnectionFloods(unittest.TestCase):
    def test_idle_clients_do_not_block_peer_connections(self):
        with Cluster(3) as cluster:
            cluster.nodes = [FileLimitedNode(cluster, number) for number in range(3)]
            cluster.start()
            leader = cluster.wait_leader()
            self.assertIn("at most", leader.stderr())
            follower = next(node for node in cluster.nodes if node is not leader)
            with open_connections(leader.http_port, 500, LIVEZ_REQUEST):
                follower.kill()
                follower.start()
                wait_until("ready again", lambda: (follower.status() or {}).get("leader"))
                self.assertEqual(leader.request("GET", "/livez").status, 200)
                wait_until("eviction of an idle connection",
                           lambda: leader.put("a", "1").status == 200)
            self.assertLessEqual(leader.stderr().count("rejected an HTTP client"), 1)

    def test_health_checks_succeed_while_uploads_stall(self):
        with Cluster(1, ["-client-memory", "128MiB"]) as cluster, Vizor(cluster.directory) as vizor:
            node = cluster.start().nodes[0]
            for port, path, count, content_length, log in (
                    (node.http_port, "/key", 16, 8 << 20, node.stderr),
                    (vizor.port, "/log", 8, 64 << 20, pathlib.Path(vizor.log_path()).read_text)):
                # The server closes a stalled connection after a few seconds. On a slow machine the first
                # ones are closed before the last one is open, so retry.
                for _ in range(5):
                    with open_connections(port, count, partial_upload(path, content_length)):
                        full = self.reaches_limit(log)
                        self.assertEqual(request(port, "GET", "/livez").status, 200)
                    if full:
                        break
                self.assertTrue(full, "the memory limit for request bodies was never reached")

    @staticmethod
    def reaches_limit(log):
        """Returns true if the server logs a shortage within 3 s; it first has to read the uploads."""
        deadline = time.monotonic() + 3
        while "client limit reached" not in log():
            if time.monotonic() > deadline:
                return False
            time.sleep(0.01)
        return True


class GzipBombs(unittest.TestCase):
    @pytest.mark.serial
    def test_a_gzip_bomb_or_a_large_body_does_not_delay_other_requests(self):
        directory = tempfile.mkdtemp(prefix="graftd-e2e-")
        self.addCleanup(shutil.rmtree, directory)
        with Vizor(directory) as vizor:
            bomb = gzip.compress(b"{}\n" * (15 << 20))
            self.assertLess(len(bomb), 50_000)
            begin = time.monotonic()
            response = request(vizor.port, "POST", "/log", bomb)
            self.assertEqual((response.status, response.error_code), (413, "too_large"))
            self.assertLess(time.monotonic() - begin, 1)
            # While an uncompressed body of the maximum size is processed, other requests are still served.
            sender = threading.Thread(
                target=request, args=(vizor.port, "POST", "/log",
                                      b'{"message":"a"}\n' * (4 << 20), 60))
            sender.start()
            begin = time.monotonic()
            response = request(vizor.port, "POST", "/log", b'{"message":"between"}')
            self.assertEqual(response.json()["accepted"], 1)
            self.assertLess(time.monotonic() - begin, 1)
            sender.join()


class RecordingHandler(http.server.BaseHTTPRequestHandler):
    """Accepts every request and records its path."""

    paths = []

    def do_GET(self):
        self.paths.append(self.path)
        self.send_response(200)
        self.end_headers()

    do_POST = do_PUT = do_GET

    def log_message(self, *_):
        pass


class ForgedEvents(unittest.TestCase):
    def test_a_forged_event_cannot_redirect_web_ui_commands(self):
        recorder = http.server.HTTPServer(("127.0.0.1", 0), RecordingHandler)
        self.addCleanup(recorder.server_close)
        self.addCleanup(recorder.shutdown)
        threading.Thread(target=recorder.serve_forever, daemon=True).start()
        put = json.dumps({"method": "POST", "target": "/v1/txn", "body": '{"then":[{"put":"user","value":"kj"}]}'})
        headers = {"Content-Type": "application/json"}
        with Cluster(1) as cluster, Vizor(cluster.directory, "serve", "-allow-chaos", "-allow-writes") as vizor:
            event = {"v": 1, "run": "r", "node": "a-node", "inc": 1, "seq": 1, "hlc": [10**15, 0],
                     "wall": 10**15, "mono": 1, "lvl": "info", "mod": "raft", "type": "node.start",
                     "d": {"http": f"127.0.0.1:{recorder.server_port}"}}
            request(vizor.port, "POST", "/log", json.dumps(event))
            wait_until("the event", lambda: vizor.get_json("/api/status")["state"]["nodes"])
            for path, body in (("/api/command", '{"action":"clear","node":"a-node"}'), ("/api/store", put)):
                response = request(vizor.port, "POST", path, body, headers=headers)
                self.assertIn("-nodes HOST:PORT", response.body.decode())
            cluster.flags = ["-vizor", vizor.url]
            node = cluster.start().nodes[0]
            wait_until("the node", lambda: "node0" in vizor.get_json("/api/status")["state"]["nodes"])
            response = request(vizor.port, "POST", "/api/store", put, headers=headers)
            self.assertEqual(response.status, 200, response.body)
            self.assertEqual(node.get("user").json(), {"user": "kj"})
            response = request(vizor.port, "POST", "/api/command", '{"action":"clear","node":"a-node"}')
            self.assertIn('there is no node "a-node"', response.json()["output"])
            self.assertEqual(RecordingHandler.paths, [])


class ContainerImage(unittest.TestCase):
    def test_the_entrypoint_drops_root_and_the_node_owns_its_directory(self):
        if os.geteuid() != 0:
            self.skipTest("needs root")
        with Cluster(1) as cluster:
            os.chmod(cluster.directory, 0o711)
            shutil.copy(graftd(), cluster.directory)
            node = cluster.nodes[0]
            os.mkdir(node.directory)
            entrypoint = os.path.join(REPOSITORY, "container", "entrypoint.sh")
            arguments = [*node.command()[1:], "-insecure"]
            node.command = lambda *_: ["env", f"PATH={cluster.directory}:{os.environ['PATH']}",
                                       "sh", entrypoint, *arguments]
            node.start()
            cluster.wait_leader()
            self.assertEqual(os.stat(f"/proc/{node.process.pid}").st_uid, 10001)
            self.assertEqual(os.stat(node.directory).st_uid, 10001)
            wait_until("events on stdout, where log-pilot and vizor read them",
                       lambda: os.path.getsize(node.log_path("out")) > 0)
