"""Tests `graftd client` against fake servers that return scripted responses."""

import http.server
import json
import socket
import threading
import unittest
import uuid

from harness import Ports, run_client


class ScriptedHandler(http.server.BaseHTTPRequestHandler):
    """Records each request and sends the server's scripted response. A node opens any session."""

    protocol_version = "HTTP/1.1"

    def respond(self):
        if self.path.startswith("/v1/sessions") and self.server.is_node:
            return self.send_reply(201, {}, uuid.uuid4().hex.encode())
        length = int(self.headers.get("Content-Length") or 0)
        self.server.idempotency_keys.append(self.headers.get("Idempotency-Key"))
        self.server.requests.append((self.command, self.path, self.rfile.read(length)))
        return self.send_reply(*self.server.reply)

    def send_reply(self, status, headers, body):
        if status == 0:  # Close the connection without a response.
            self.close_connection = True
            self.connection.shutdown(socket.SHUT_RDWR)
            return
        self.send_response(status)
        if self.server.is_node:
            self.send_header("X-Graftd-Served-By", "node0")
        for name, value in headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass


class Server:
    """A fake node that sends the same response to every request. Use it as a context manager.

    Status 0 closes the connection without a response. If `is_node` is false, the response lacks the header
    that identifies a graftd node.
    """

    def __init__(self, status, body=b"", headers=None, is_node=True):
        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), ScriptedHandler)
        self.http.requests = []
        self.http.is_node = is_node
        self.http.idempotency_keys = []
        self.http.reply = (status, headers or {}, body)
        self.thread = threading.Thread(target=self.http.serve_forever, args=(0.02,), daemon=True)
        self.thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.http.shutdown()
        self.http.server_close()
        self.thread.join()

    @property
    def endpoint(self):
        return f"127.0.0.1:{self.http.server_port}"

    @property
    def idempotency_keys(self):
        return self.http.idempotency_keys

    @property
    def requests(self):
        """The requests received so far, as (method, path, body)."""
        return self.http.requests


def error(code, message="because"):
    return json.dumps({"error": {"code": code, "message": message}}).encode()


def run_against(servers, *arguments, **options):
    """Runs `graftd client` with a 1 s timeout. `servers` contains Server objects or addresses."""
    endpoints = ",".join(server if isinstance(server, str) else server.endpoint
                         for server in servers)
    return run_client("-endpoints", endpoints, "-timeout", "1s", *arguments, **options)


class Failover(unittest.TestCase):
    def test_the_next_endpoint_is_tried_when_the_connection_fails(self):
        with Server(200) as good:
            run = run_against([f"127.0.0.1:{Ports.allocate()}", good], "put", "k", "v")
            self.assertEqual(run.returncode, 0, run.stderr)
            self.assertEqual(len(good.requests), 1)

    def test_a_write_that_was_not_applied_is_retried_on_the_next_endpoint(self):
        for status, code in ((503, "no_quorum"), (503, "not_leader"), (429, "busy")):
            with Server(status, error(code)) as bad, Server(200) as good:
                run = run_against([bad, good], "put", "k", "v")
                self.assertEqual(run.returncode, 0, run.stderr)
                self.assertEqual((len(bad.requests), len(good.requests)), (1, 1))

    def test_K1_a_write_is_retried_with_the_same_idempotency_key(self):
        for status in (504, 0):
            with Server(status, error("outcome_unknown")) as bad, Server(200) as good:
                for arguments in (["put", "k", "v"], ["put", "a", "1", "b", "2"], ["del", "k"]):
                    run = run_against([bad, good], *arguments)
                    self.assertEqual(run.returncode, 0, run.stderr)
                self.assertEqual((len(bad.requests), len(good.requests)), (3, 3))
                self.assertEqual(bad.idempotency_keys, good.idempotency_keys)
                self.assertEqual(len(set(good.idempotency_keys)), 3)
                self.assertNotIn(None, good.idempotency_keys)
            with Server(status, error("outcome_unknown")) as bad:
                run = run_against([bad], "put", "k", "v")
                self.assertEqual(run.returncode, 3, run.stderr)
                self.assertIn(b"outcome unknown", run.stderr)
                self.assertGreater(len(bad.requests), 1)
                self.assertEqual(len(set(bad.idempotency_keys)), 1)

    def test_a_cluster_change_of_unknown_outcome_is_never_retried(self):
        for status in (504, 0):
            with Server(status, error("outcome_unknown")) as bad, Server(200) as good:
                for arguments in (["leader", "transfer"], ["members", "remove", "n"]):
                    before = len(bad.requests)
                    run = run_against([bad, good], *arguments)
                    self.assertEqual(run.returncode, 3, run.stderr)
                    self.assertIn(b"outcome unknown", run.stderr)
                    self.assertEqual(len(bad.requests), before + 1)
                self.assertEqual(good.requests, [])

    def test_a_read_is_retried_after_any_failure(self):
        for status in (504, 0):
            with Server(status) as bad, Server(200, b"v") as good:
                run = run_against([bad, good], "get", "k")
                self.assertEqual((run.returncode, run.stdout), (0, b"v\n"), run.stderr)

    def test_a_response_without_the_node_header_is_ignored(self):
        for status in (200, 404, 502):
            with Server(status, b"<html>", is_node=False) as other, Server(200, b"v") as good:
                run = run_against([other, good], "get", "k")
                self.assertEqual((run.returncode, run.stdout), (0, b"v\n"), run.stderr)
                run = run_against([other, good], "put", "k", "v")
                self.assertEqual((run.returncode, run.stdout), (0, b"OK\n"), run.stderr)
                self.assertEqual(run_against([other], "get", "k").returncode, 3)
        with Server(200, b"{}", is_node=False) as other:
            for arguments in (["put", "k", "v"], ["status"], ["members"],
                              ["bench", "-count", "1", "-connections", "1"]):
                run = run_against([other], *arguments)
                self.assertEqual(run.returncode, 3, (arguments, run.stdout, run.stderr))

    def test_the_error_lists_each_failed_endpoint_once(self):
        unreachable = [f"127.0.0.1:{Ports.allocate()}" for _ in range(2)]
        with Server(502, is_node=False) as proxy:
            output = run_against([*unreachable, proxy], "get", "k").stderr.decode()
            for endpoint in (*unreachable, proxy.endpoint):
                self.assertEqual(output.count(endpoint), 1, output)

    def test_an_unavailable_cluster_exits_with_3(self):
        run = run_against([f"127.0.0.1:{Ports.allocate()}"], "get", "k")
        self.assertEqual((run.returncode, run.stdout), (3, b""))
        with Server(503, error("no_quorum", "two of three nodes are gone")) as bad:
            run = run_against([bad], "put", "k", "v")
            self.assertEqual(run.returncode, 3)
            self.assertIn(b"two of three nodes are gone", run.stderr)
            self.assertGreater(len(bad.requests), 1)


class ArgumentsAndOutput(unittest.TestCase):
    def test_get_prints_only_the_value(self):
        with Server(200, b"\x00\xff", {"X-Graftd-Revision": "7"}) as server:
            self.assertEqual(run_against([server], "get", "k").stdout, b"\x00\xff\n")
            self.assertEqual(run_against([server], "-o", "raw", "get", "k").stdout, b"\x00\xff")
            self.assertEqual(json.loads(run_against([server], "-o", "json", "get", "k").stdout)["key"], "k")
            self.assertIn(b'"value_base64":"AP8="', run_against([server], "-o=json", "get", "k").stdout)

    def test_keys_and_values_are_sent_unchanged(self):
        with Server(200) as server:
            run_against([server], "put", "a/b c%", "[1,2]")
            run_against([server], "put", "k", "-", stdin=b"\x00from stdin\n")
            run_against([server], "put", "k", "--", "-v")
            run_against([server], "put", "k", "@@at")
            run_against([server], "put", "k", f"@{__file__}")
            run_against([server], "put", "k", "-5")
            bodies = [body for _, _, body in server.requests]
            self.assertTrue(server.requests[0][1].startswith("/v1/kv/a%2Fb%20c%25?"))
            with open(__file__, "rb") as file:
                self.assertEqual(bodies, [b"[1,2]", b"\x00from stdin\n", b"-v", b"@at",
                                          file.read(), b"-5"])

    def test_several_pairs_are_one_request(self):
        with Server(200) as server:
            self.assertEqual(run_against([server], "put", "a", "1", "b", '"\n').returncode, 0)
            self.assertEqual(len(server.requests), 1)
            self.assertEqual(json.loads(server.requests[0][2]), {"a": "1", "b": '"\n'})

    def test_a_rejected_request_exits_with_1(self):
        for status in (400, 404, 409, 413):
            with Server(status, error("x", "the reason")) as server:
                run = run_against([server], "put", "k", "v")
                self.assertEqual((run.returncode, run.stdout), (1, b""))
                self.assertIn(b"the reason", run.stderr)

    def test_local_and_timeout_are_sent_as_query_parameters(self):
        with Server(200, b"v") as server:
            run_against([server], "-local", "get", "k")
            self.assertRegex(server.requests[0][1], r"^/v1/kv/k\?level=local&timeout=\d+ms$")

    def test_whoami_shows_the_user_if_authentication_is_enabled(self):
        user = b'{"name":"ann","auth_enabled":true,"read":["a/"],"write":[],"ranges":[],"permissions":[]}'
        with Server(200, user) as server:
            self.assertEqual(run_against([server], "whoami").stdout, b"ann: read=a/\n")
        with Server(200, b'{"name":"","auth_enabled":false}') as server:
            self.assertIn(b"authentication is disabled", run_against([server], "whoami").stdout)

    def test_local_can_be_combined_with_revision(self):
        with Server(200, b"v") as server:
            run_against([server], "-local", "get", "-revision", "7", "k")
            self.assertRegex(server.requests[0][1], r"^/v1/kv/k\?revision=7&level=local&")

    def test_flags_that_would_have_no_effect_are_rejected(self):
        with Server(200, b"v") as server:
            for arguments in (["get", "-revision", "", "k"], ["put", "-if-revision", "", "k", "v"],
                              ["get", "-keys-only", "k"]):
                self.assertEqual(run_against([server], *arguments).returncode, 2, arguments)
            self.assertEqual(server.requests, [])

    def test_endpoints_can_come_from_the_environment(self):
        with Server(200, b"v") as server:
            run = run_client("get", "k", environment={"GRAFTD_ENDPOINTS": server.endpoint})
            self.assertEqual(run.stdout, b"v\n")

    def test_a_response_that_is_not_json_exits_with_3(self):
        with Server(200, b"<html>") as server:
            for arguments in (["status"], ["members"], ["leader"]):
                run = run_against([server], *arguments)
                self.assertEqual(run.returncode, 3, arguments)
                self.assertIn(b"not JSON", run.stderr)
