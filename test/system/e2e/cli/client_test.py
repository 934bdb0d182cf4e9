"""Tests `graftd client` against fake servers that return scripted responses."""

import json
import unittest

from system.e2e.cli.fake_node import Server, run_against
from harness import Ports, run_client


def error(code, message="because"):
    return json.dumps({"error": {"code": code, "message": message}}).encode()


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
            run_against([server], "put", "k", "--", "@at")
            run_against([server], "put", "k", "-5")
            bodies = [body for _, _, body in server.requests]
            self.assertTrue(server.requests[0][1].startswith("/v1/kv/a%2Fb%20c%25?"))
            self.assertEqual(bodies, [b"[1,2]", b"\x00from stdin\n", b"-v", b"@at", b"-5"])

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
