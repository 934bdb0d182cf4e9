"""Tests a node's HTTP routes over HTTP/2, and compressed gRPC requests, with curl."""

import gzip
import json
import os
import shutil
import struct
import subprocess
import unittest

from harness import Cluster, Vizor, http_connection, run_graftd, wait_until


def grpc_frame(compressed):
    return struct.pack(">BI", 1, len(compressed)) + compressed


class Http2(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, ("-http-threads", "2"), secure=True)).start()
        self.node = self.cluster.nodes[0]

    def command(self, path, *arguments, user="admin"):
        certs = self.cluster.certs(user)
        identity = [] if user == "anybody" else ["--cert", f"{certs}/tls.crt", "--key", f"{certs}/tls.key"]
        return ["curl", "-sSN", "-m", "20", "--noproxy", "*", "--cacert", f"{certs}/ca.crt", *identity, *arguments,
                f"https://127.0.0.1:{self.node.http_port}{path}"]

    def curl(self, path, *arguments, body=None, user="admin"):
        """Returns the status and the output of a request, for which curl must have chosen HTTP/2."""
        upload = [] if body is None else ["--data-binary", "@-"]
        result = subprocess.run(self.command(path, "-w", "%{stderr}%{http_version} %{http_code}", *upload, *arguments,
                                             user=user), input=body, capture_output=True, check=False)
        self.assertRegex(result.stderr, rb"^2 \d+$")
        return int(result.stderr[2:]), result.stdout

    def test_routes_respond_as_over_http_1(self):
        value = os.urandom(1_400_000)
        self.assertEqual(self.curl("/v1/kv/a", "-XPUT", body=value)[0], 200)
        self.assertEqual(self.curl("/v1/kv/a"), (200, value))
        self.assertIn(b"content-length: 1400000\r\n", self.curl("/v1/kv/a", "-I")[1])
        for path in ("/livez", "/readyz", "/health", "/version", "/openapi.json", "/v1/kv?prefix=a", "/nothing"):
            response = self.node.request("GET", path)
            self.assertEqual(self.curl(path), (response.status, response.body), path)
        self.assertEqual(self.curl("/v3/kv/range", body=b'{"key":"YQ=="}')[1],
                         self.node.request("POST", "/v3/kv/range", '{"key":"YQ=="}').body)
        self.assertIn(b'"key"', self.curl("/v3/lock/lock", body=b'{"name":"bA=="}')[1])
        self.assertTrue(value in self.curl("/v1/snapshot")[1])
        self.assertIn(b'_count{method="PUT",route="/v1/kv/*",status="2xx"} 1\n', self.curl("/metrics")[1])

    def test_a_post_without_a_body_works_with_both_versions(self):
        for version in ("--http1.1", "--http2"):
            self.node.put("a", version)
            for path in ("/v3/cluster/member/list", "/v3/maintenance/status", "/v1/compact"):
                result = subprocess.run(self.command(path, version, "-f", "-XPOST"), capture_output=True, check=False)
                self.assertEqual(result.returncode, 0, (version, path, result.stderr))

    def test_credentials_origins_and_sizes_are_checked(self):
        token = self.node.request("POST", "/v1/tokens", '{"user":"admin","roles":["admin"]}').json()["token"]
        large = bytes(1_000_000)
        self.assertEqual(self.curl("/v1/kv/a", "-XPUT", body=large, user="anybody")[0], 401)
        self.assertEqual(self.curl("/v1/login", body=bytes(5000), user="anybody")[0], 413)
        self.assertEqual(self.curl("/v1/txn", body=9 * large)[0], 413)
        self.assertEqual(self.curl("/v1/kv/a", "-XPUT", "--oauth2-bearer", token, body=large, user="anybody")[0], 200)
        self.assertEqual(self.curl("/v1/kv/a", "-HOrigin: https://evil.example")[0], 403)
        self.assertIn(b"grpc-status: 7", self.grpc("KV/Put", None, "-XPOST", "-HOrigin: https://evil.example"))

    def test_a_watch_streams_until_its_client_leaves_or_the_node_stops(self):
        for stops_node in (False, True):
            command = self.command("/v1/watch?key=a", "-HAccept: application/x-ndjson")
            with subprocess.Popen(command, stdout=subprocess.PIPE) as watch:
                self.assertIn("revision", json.loads(watch.stdout.readline()))
                self.node.put("a", "updates")
                self.assertIn(b"updates", watch.stdout.readline())
                if stops_node:
                    self.assertEqual((self.node.terminate(), watch.wait()), (0, 0))
                else:
                    watch.kill()
                    wait_until("the end of the watch", lambda: self.node.status()["watches"] == 0)

    def test_a_backup_that_a_shutdown_interrupts_does_not_look_complete(self):
        for number in range(24):
            self.assertEqual(self.node.request("PUT", f"/v1/kv/{number}", bytes(1_000_000)).status, 200)
        downloads = {version: self.enterContext(subprocess.Popen(
            self.command("/v1/snapshot", "-f", version), stdout=subprocess.PIPE))
            for version in ("--http1.1", "--http2")}
        watch = self.enterContext(subprocess.Popen(self.command("/v1/watch?key=a"), stdout=subprocess.PIPE))
        for client in (*downloads.values(), watch):
            self.assertTrue(client.stdout.read(1))
        self.node.process.terminate()
        watch.wait()  # The server has begun to stop.
        for version, download in downloads.items():
            with self.subTest(version):
                size = len(download.stdout.read())
                self.assertTrue(size > 24_000_000 or download.wait() != 0, f"curl accepted {size} bytes")
        self.assertEqual(self.node.process.wait(20), 0)

    def test_vizor_does_not_offer_http_2(self):
        context = self.cluster.tls()
        context.set_alpn_protocols(["h2", "http/1.1"])
        with Vizor(self.cluster.directory, "serve", "-certs", self.cluster.certs("node0"), tls=context) as vizor:
            connection = http_connection(vizor.port, 8, context)
            self.addCleanup(connection.close)
            connection.connect()
            self.assertEqual(connection.sock.selected_alpn_protocol(), "http/1.1")

    def test_vizor_presents_a_client_certificate_and_serves_only_loopback(self):
        flags = ["-certs", self.cluster.certs("admin"), "-nodes", self.cluster.endpoints()]
        with Vizor(self.cluster.directory, "serve", *flags) as vizor:
            wait_until("the members", lambda: vizor.get_json("/api/members")["members"])
        self.assertEqual(run_graftd("vizor", "serve", *flags, "-addr", "0.0.0.0:8090").returncode, 2)

    def test_vizor_accepts_a_directory_with_only_the_ca_and_serves_only_loopback(self):
        flags = ["-certs", self.cluster.certs("anybody"), "-nodes", self.cluster.endpoints()]
        with Vizor(self.cluster.directory, "serve", *flags) as vizor:
            self.assertIn("members", vizor.get_json("/api/members"))
        self.assertEqual(run_graftd("vizor", "serve", *flags, "-addr", "0.0.0.0:8090").returncode, 2)

    def test_vizor_refuses_a_client_certificate_where_it_should_require_a_token(self):
        certs = shutil.copytree(self.cluster.certs("admin"), f"{self.cluster.directory}/copy")
        serve = ["vizor", "serve", "-certs", certs, "-nodes", self.cluster.endpoints()]
        self.assertIn(b"is a client's directory", run_graftd(*serve, "-insecure", "-addr", "0.0.0.0:8090").stderr)
        run_graftd("vizor", "token", f"{certs}/vizor-tokens", "ada", "view").check_returncode()
        self.assertIn(b"is a client's directory", run_graftd(*serve).stderr)

    def grpc(self, method, body, *arguments, encoding="gzip", user="admin"):
        """Returns the header, the messages and the trailers of a call."""
        return self.curl("/etcdserverpb." + method, "-D-", "-HContent-Type: application/grpc",
                         f"-Hgrpc-encoding: {encoding}", *arguments, body=body, user=user)[1]

    def test_gzip_messages_are_inflated_within_the_limits(self):
        put = gzip.compress(b"\x0a\x01k\x12\x80\x80\x40" + bytes(1 << 20))
        self.assertIn(b"grpc-status: 0", self.grpc("KV/Put", grpc_frame(put)))
        self.assertEqual(self.curl("/v1/kv/k"), (200, bytes(1 << 20)))
        lease = b"\x08\xf1\xf2\xf3\x74"
        self.assertEqual(self.grpc("Lease/LeaseKeepAlive", 50 * grpc_frame(gzip.compress(lease))).count(lease[1:]), 50)
        bomb = gzip.compress(bytes(20 << 20))
        self.assertIn(b"grpc-status: 8", self.grpc("KV/Put", grpc_frame(bomb)))
        self.assertIn(b"grpc-status: 8", self.grpc("Auth/Authenticate", grpc_frame(put), user="anybody"))
        for invalid in (bomb[:-4] + struct.pack("<I", 100), put + put, b"junk", b""):
            self.assertIn(b"grpc-status: 13", self.grpc("KV/Put", grpc_frame(invalid)))
        self.assertIn(b"grpc-status: 12", self.grpc("KV/Put", grpc_frame(put), encoding="snappy"))
