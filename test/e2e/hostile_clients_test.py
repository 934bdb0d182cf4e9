"""Clients that nobody invited: crowds, uploads that stall, and events that want to be believed."""

import contextlib
import gzip
import http.server
import json
import os
import shutil
import socket
import tempfile
import threading
import time
import unittest
from concurrent import futures

from harness import (REPOSITORY, Cluster, Node, Vizor, graftd, request, wait_until)

IDLE = b"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"


def stalled(path, announced):
    """A bit more than half of a body: room is made for all of it."""
    head = f"POST {path} HTTP/1.1\r\nHost: a\r\nContent-Length: {announced}\r\n\r\n"
    return head.encode() + bytes(announced // 2 + 1)


@contextlib.contextmanager
def crowd(port, count, says):
    with contextlib.ExitStack() as connections, futures.ThreadPoolExecutor(8) as pool:
        def call(_):
            one = connections.enter_context(socket.create_connection(("127.0.0.1", port), 30))
            one.sendall(says)
        list(pool.map(call, range(count)))
        yield


class FewFiles(Node):
    """As many open files as 150 clients and the node itself need."""

    def command(self, *extra):
        return ["prlimit", "--nofile=300:300", *super().command(*extra)]


class Crowds(unittest.TestCase):
    def test_idle_clients_keep_no_peer_out(self):
        with Cluster(3) as cluster:
            cluster.nodes = [FewFiles(cluster, number) for number in range(3)]
            cluster.start()
            leader = cluster.wait_leader()
            self.assertIn("at most", leader.stderr())
            follower = next(node for node in cluster.nodes if node is not leader)
            with crowd(leader.http_port, 500, IDLE):
                follower.kill()
                follower.start()
                wait_until("ready again", lambda: (follower.status() or {}).get("leader"))
                self.assertEqual(leader.request("GET", "/livez").status, 200)
                wait_until("the place of one who asks nothing",
                           lambda: leader.put("a", "1").status == 200)
            self.assertLessEqual(leader.stderr().count("an HTTP client was refused"), 1)

    @staticmethod
    def is_full(port, path):
        """Soon: the node has to read what was sent."""
        until = time.monotonic() + 3
        while request(port, "POST", path, "{}").status != 429:
            if time.monotonic() > until:
                return False
        return True

    def test_health_is_told_while_uploads_stall(self):
        with Cluster(1) as cluster, Vizor(cluster.directory) as vizor:
            node = cluster.start().nodes[0]
            for port, path, count, announced in ((node.http_port, "/key", 33, 8 << 20),
                                                 (vizor.port, "/log", 5, 64 << 20)):
                # Who stalls is cut off after some seconds: on a slow machine the first of them are
                # gone before the last one is there.
                for _ in range(5):
                    with crowd(port, count, stalled(path, announced)):
                        full = self.is_full(port, path)
                        self.assertEqual(request(port, "GET", "/livez").status, 200)
                    if full:
                        break
                self.assertTrue(full, "the memory for bodies was never taken")


class Bombs(unittest.TestCase):
    def test_a_few_bytes_of_gzip_hold_nobody_up(self):
        directory = tempfile.mkdtemp(prefix="graftd-e2e-")
        self.addCleanup(shutil.rmtree, directory)
        with Vizor(directory) as vizor:
            bomb = gzip.compress(b"{}\n" * (15 << 20))
            self.assertLess(len(bomb), 50_000)
            begin = time.monotonic()
            answer = request(vizor.port, "POST", "/log", bomb)
            self.assertEqual((answer.status, answer.error_code), (413, "too_large"))
            self.assertLess(time.monotonic() - begin, 1)
            # As large as a body may be, and not packed: others are read in between.
            sender = threading.Thread(
                target=request, args=(vizor.port, "POST", "/log",
                                      b'{"message":"a"}\n' * (4 << 20), 60))
            sender.start()
            begin = time.monotonic()
            answer = request(vizor.port, "POST", "/log", b'{"message":"between"}')
            self.assertEqual(answer.json()["accepted"], 1)
            self.assertLess(time.monotonic() - begin, 1)
            sender.join()


class Forger(http.server.BaseHTTPRequestHandler):
    """Takes whatever is written to it."""

    asked = []

    def do_GET(self):
        self.asked.append(self.path)
        self.send_response(200)
        self.end_headers()

    do_POST = do_PUT = do_GET

    def log_message(self, *_):
        pass


class Page(unittest.TestCase):
    def test_an_event_never_decides_where_the_page_writes(self):
        forger = http.server.HTTPServer(("127.0.0.1", 0), Forger)
        self.addCleanup(forger.server_close)
        self.addCleanup(forger.shutdown)
        threading.Thread(target=forger.serve_forever, daemon=True).start()
        put = json.dumps({"action": "put", "key": "user", "value": "kj"})
        with Cluster(1) as cluster, Vizor(cluster.directory, "serve", "-allow-chaos") as vizor:
            event = {"v": 1, "run": "r", "node": "a-node", "inc": 1, "seq": 1, "hlc": [10**15, 0],
                     "wall": 10**15, "mono": 1, "lvl": "info", "mod": "raft", "type": "node.start",
                     "d": {"http": f"127.0.0.1:{forger.server_port}"}}
            request(vizor.port, "POST", "/log", json.dumps(event))
            wait_until("the event", lambda: vizor.get_json("/api/status")["state"]["nodes"])
            answer = request(vizor.port, "POST", "/api/command", put)
            self.assertEqual(answer.status, 400)
            self.assertIn("-nodes HOST:PORT", answer.json()["error"]["message"])
            cluster.flags = ["-vizor", vizor.url]
            node = cluster.start().nodes[0]
            wait_until("the node", lambda: "node0" in vizor.get_json("/api/status")["state"]["nodes"])
            answer = request(vizor.port, "POST", "/api/command", put)
            self.assertEqual(answer.json()["exit"], 0, answer.body)
            self.assertEqual(node.get("user").json(), {"user": "kj"})
            self.assertEqual(Forger.asked, [])


class Image(unittest.TestCase):
    def test_a_node_gives_up_root_and_has_its_data(self):
        if os.geteuid() != 0:
            self.skipTest("giving up root takes root")
        with Cluster(1) as cluster:
            os.chmod(cluster.directory, 0o711)
            shutil.copy(graftd(), cluster.directory)
            node = cluster.nodes[0]
            os.mkdir(node.directory)
            entrypoint = os.path.join(REPOSITORY, "container", "entrypoint.sh")
            words = node.command()[1:]
            node.command = lambda *_: ["env", f"PATH={cluster.directory}:{os.environ['PATH']}",
                                       "sh", entrypoint, *words]
            node.start()
            cluster.wait_leader()
            self.assertEqual(os.stat(f"/proc/{node.process.pid}").st_uid, 10001)
            self.assertEqual(os.stat(node.directory).st_uid, 10001)
            wait_until("events where log-pilot and vizor look for them",
                       lambda: os.path.getsize(node.log_path("out")) > 0)


if __name__ == "__main__":
    unittest.main()
